//! The starter's etcd alone. The tests of PostgreSQL take it through more.

use anyhow::Result;
use windlass_tests::cluster::{Cluster, bare};
use windlass_tests::lab::Lab;

use super::fixture::{THREE, add, connect, give, stack_lab};
use super::lifecycle::{self, Setting, System};

const ETCD: System = System {
    component: "etcd",
    unit: "windlass-etcd",
    prepare: "true",
    write: "windlass-etcdctl put /numbers/$1 $1",
    read: "windlass-etcdctl get --consistency=s --print-value-only --prefix /numbers/",
    catches_up: lifecycle::PROMPTLY,
    setting: Setting {
        file: "components/etcd/component.yaml",
        line: "heartbeat_ms: {}",
        values: ["300", "310", "320"],
        in_effect: "sed -nz s/^ETCD_HEARTBEAT_INTERVAL=//p /proc/$(pidof etcd)/environ | tr -d '\\0'",
    },
};

/// Three nodes in a mesh. The secrets are still to be made.
pub fn with_role(role: &str) -> Result<(Lab, Cluster)> {
    let lab = stack_lab(&THREE)?;
    let mut cluster = bare(&lab, &["base", "firewall", "netfilter", "wireguard"])?;
    connect(&mut cluster, &lab)?;
    add(&cluster, &[role])?;
    give(&cluster, role, &THREE)?;
    Ok((lab, cluster))
}

#[test]
#[ignore = "lab: needs root"]
fn lifecycle() -> Result<()> {
    let (mut lab, cluster) = with_role("etcd")?;
    cluster.says(&["secret", "make"])?.ended(0);
    lifecycle::run(&mut lab, &cluster, &ETCD)
}
