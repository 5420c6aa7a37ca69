//! Makes a machine of the lab resemble a VPS that was just rented.

use std::fs;
use std::time::Duration;

use anyhow::Result;
use windlass_tests::lab::{Node, SlowLink};

use super::owner::Owner;

/// What the quick start installs.
pub(super) const PACKAGES: &str = "age bubblewrap ca-certificates curl git haproxy iptables iputils-ping \
    openssl procps socat wireguard-go wireguard-tools";
/// What `dns-failover` installs.
pub(super) const DNS_PACKAGES: &str = "bind9 bind9-dnsutils bind9-utils python3";
pub(super) const BUSY_APT: &str = include_str!("../../lab/busy-apt.sh");
/// In each direction.
const DELAY: Duration = Duration::from_millis(50);

pub(super) fn rent_nearby(owner: &Owner, node: &Node, packages: &str) -> Result<()> {
    node.offer_packages(&Vec::from_iter(packages.split(' ')))?;
    fs::copy(
        owner.home.join(".resolv.conf"),
        node.root().join("etc/resolv.conf"),
    )?;
    uncover_kmsg(node)
}

/// nspawn covers this file at each boot, which keeps the worker's sandbox from mounting /proc.
pub(super) fn uncover_kmsg(node: &Node) -> Result<()> {
    node.sh("umount /proc/kmsg").map(drop)
}

pub(super) fn rent(owner: &Owner, node: &Node, packages: &str) -> Result<SlowLink> {
    rent_nearby(owner, node, packages)?;
    SlowLink::start(node, DELAY)
}
