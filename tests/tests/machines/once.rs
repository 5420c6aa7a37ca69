//! Actions that act on the whole cluster from one node: which version is in force afterwards.

use anyhow::{Context, Result};
use windlass_tests::cluster::{Cluster, Said};
use windlass_tests::lab::{Lab, LabSpec};

/// Its name begins like the reason that nodes store for a cancelled roll. Version 9 crashes, and
/// version 8 is not there yet.
const ORDERS: &str = r#"name: cancelled-orders
on: all
vars: { version: 1 }
files: [{ path: /etc/orders, content: "{{ vars.version }}" }]
apply:
  - once: true
    label: deploy the orders
    run: |
      version=$(cat /etc/orders)
      [ "$version" != 8 ] || [ -e /run/published ] || exit 75
      echo "$(date +%s%N) $version" >>/var/tmp/deployed
      if [ "$version" = 8 ]; then touch /run/broken; else rm -f /run/broken; fi
      [ "$version" != 9 ]
gates:
  - { label: it works, command: 'test ! -e /run/broken && ! grep -x 7 /etc/orders', deadline: 1s }
"#;

fn deploy(cluster: &Cluster, version: u8) -> Result<Said> {
    let text = ORDERS.replace("version: 1", &format!("version: {version}"));
    cluster.write("components/cancelled-orders/component.yaml", &text)?;
    cluster.commit(&format!("Version {version}"))?;
    cluster.says(&["roll", "--yes"])
}

/// The version that any node deployed last.
fn in_force(lab: &Lab) -> Result<String> {
    let mut lines = Vec::new();
    for node in lab.nodes() {
        let log = node.sh("cat /var/tmp/deployed 2>/dev/null || true")?;
        lines.extend(log.lines().map(str::to_owned));
    }
    let last = lines.into_iter().max().context("nothing was deployed")?;
    Ok(last.rsplit(' ').take(1).collect())
}

#[test]
#[ignore = "lab: needs root"]
fn a_rollback_restores_the_newest_version_and_a_late_action_is_judged() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&["vps1", "homelab"]))?;
    let cluster = Cluster::with_note(&lab)?;
    deploy(&cluster, 2)?.ended(0);

    deploy(&cluster, 7)?.ended(1).names(&["Rolled back"]);
    lab.node("homelab").sh("test -s /var/lib/windlass/failed")?;

    // The first node of the order misses a version.
    lab.node("homelab").sh("systemctl stop ssh")?;
    deploy(&cluster, 3)?.names(&["homelab is behind"]);
    lab.node("homelab").sh("systemctl start ssh")?;
    deploy(&cluster, 9)?.ended(1).names(&["Rolled back"]);
    assert_eq!(in_force(&lab)?, "3");

    deploy(&cluster, 4)?.ended(0);
    deploy(&cluster, 5)?.ended(0);
    cluster.says(&["rollback", "vps1", "--yes"])?.ended(0);
    assert_eq!(in_force(&lab)?, "4");

    cluster.replace("cluster.yaml", "policy:\n", "policy:\n  on_failure: stop\n")?;
    deploy(&cluster, 6)?.ended(0);
    deploy(&cluster, 9)?.ended(1).names(&["homelab keeps"]);
    assert_eq!(in_force(&lab)?, "6");

    deploy(&cluster, 8)?.names(&["not yet"]);
    lab.node("vps1").sh("touch /run/published")?;
    // The second command must not excuse what the first one broke.
    for _ in 0..2 {
        let said = cluster.says(&["roll", "--yes"])?.ended(1);
        said.names(&["these gates fail", "it works on vps1"]);
    }
    let runs = lab.node("vps1").sh("grep -c ' 8$' /var/tmp/deployed")?;
    assert_eq!(runs, "1", "a step that succeeded was repeated");
    deploy(&cluster, 1)?.ended(0);
    assert_eq!(in_force(&lab)?, "1");
    lab.node("vps1")
        .sh("test ! -e /var/lib/windlass/components/cancelled-orders/due-once")?;
    Ok(())
}
