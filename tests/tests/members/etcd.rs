//! The starter's etcd alone. The tests of PostgreSQL take it through more.

use anyhow::Result;
use windlass_tests::cluster::{Cluster, bare};
use windlass_tests::lab::Lab;

use super::fixture::{THREE, add, connect, give, roll, stack_lab, status_says};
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

/// etcd's database has no checksums, so a value of the same length can be swapped in it.
fn diverged_members_are_repaired(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let value = |name| {
        lab.node(name)
            .sh("windlass-etcdctl get /probe --print-value-only")
    };
    lab.node("vps3").sh("set -e
        windlass-etcdctl put /probe first-value
        systemctl stop windlass-etcd
        sed -i s/first-value/other-value/g /var/lib/windlass-etcd/member/snap/db
        systemctl start windlass-etcd")?;
    status_says(cluster, "windlass run etcd repair")?.ended(1);
    let repair = ["run", "etcd", "repair", "--yes", "from=vps2"];
    cluster
        .says(&repair[..4])?
        .ended(1)
        .names(&["Add from=NODE"]);
    let said = cluster.says(&repair)?.ended(0);
    said.names(&["vps3 has rejoined with the same keys."]);
    assert_eq!(value("vps3")?.trim(), "first-value");
    lab.node("vps3")
        .sh("grep -q other-value /var/lib/windlass-etcd.left/member/snap/db")?;
    status_says(cluster, "etcd is up on vps1, vps2 and vps3.")?.ended(0);
    let again = cluster.says(&repair)?.ended(0);
    again.names(&["All members have the same keys."]);
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn diverged_members_raise_an_alert_whose_advice_repairs_them() -> Result<()> {
    let (lab, cluster) = with_role("etcd")?;
    cluster.says(&["secret", "make"])?.ended(0);
    roll(&cluster, "Add etcd")?.ended(0);
    diverged_members_are_repaired(&lab, &cluster)
}

#[test]
#[ignore = "lab: needs root"]
fn lifecycle() -> Result<()> {
    let (mut lab, cluster) = with_role("etcd")?;
    cluster.says(&["secret", "make"])?.ended(0);
    lifecycle::run(&mut lab, &cluster, &ETCD)
}
