//! Makes a machine of the lab resemble a VPS that was just rented.

use std::fs;
use std::net::TcpStream;
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use windlass_tests::lab::{Node, wait_until};

use super::owner::Owner;

/// What the quick start installs.
pub(super) const PACKAGES: &str = "age bubblewrap ca-certificates curl git haproxy iptables iputils-ping \
    openssl procps socat wireguard-go wireguard-tools";
/// What `dns-failover` installs.
pub(super) const DNS_PACKAGES: &str = "bind9 bind9-dnsutils bind9-utils python3";
pub(super) const BUSY_APT: &str = include_str!("../../lab/busy-apt.sh");
/// In each direction.
const DELAY: Duration = Duration::from_millis(50);

/// The machine is reachable until this is dropped.
#[must_use]
pub(super) struct SlowLink(Child);

pub(super) fn rent_nearby(owner: &Owner, node: &Node, packages: &str) -> Result<()> {
    node.offer_packages(&Vec::from_iter(packages.split(' ')))?;
    fs::copy(
        owner.home.join(".resolv.conf"),
        node.root().join("etc/resolv.conf"),
    )?;
    // nspawn covers this file, which keeps the worker's sandbox from mounting /proc.
    node.sh("umount /proc/kmsg")?;
    Ok(())
}

pub(super) fn rent(owner: &Owner, node: &Node, packages: &str) -> Result<SlowLink> {
    rent_nearby(owner, node, packages)?;
    SlowLink::start(owner, node, DELAY)
}

impl SlowLink {
    pub(super) fn start(owner: &Owner, node: &Node, each_way: Duration) -> Result<Self> {
        let mut delay = owner.lab.run_in_net("setpriv");
        delay
            .args(["--pdeathsig", "KILL"])
            .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/lab/delay.py"))
            .arg(format!("vb-w{}-{}", owner.lab.number(), node.name()))
            .arg((each_way.as_secs_f64() * 1000.0).to_string());
        let link = Self(delay.stdin(Stdio::null()).spawn()?);
        wait_until(Duration::from_secs(60), || {
            let began = Instant::now();
            TcpStream::connect_timeout(&(node.ip(), 22).into(), Duration::from_secs(2)).is_ok()
                && began.elapsed() >= 2 * each_way
        })
        .context("the link has no delay")?;
        Ok(link)
    }
}

impl Drop for SlowLink {
    fn drop(&mut self) {
        drop(self.0.kill());
        drop(self.0.wait());
    }
}
