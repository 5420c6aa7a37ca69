//! Icinga beside sites, DNS, Galera and GlusterFS: its generated checks pass, and fail when they should.

use std::fs::{self, File};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use windlass_tests::cluster::{Cluster, Said};
use windlass_tests::lab::{Lab, Node, wait_until};

use super::fixture::{add, connect, give, roll, stack_lab};

const PATIENCE: Duration = Duration::from_secs(150);
const VARS: &str = r#"components:
  icinga2:
    vars:
      interval: 10s
      attempts: 2
      notify: echo "$TYPE $NODE/$CHECK $STATE $(cat "$SECRET_FILE")" >>/tmp/notifications
      notify_secret: alert_token
      skip: ["*/unwanted"]
      config: ""
  icinga2-agent:
    vars:
      disk_warning: 100
      disk_critical: 100
      checks: { flag: "test ! -e /run/flag || exit 2", unwanted: exit 2 }
"#;
/// The turn lasts until the test has seen its downtime.
const SLOW: &str = "name: slow\non: { nodes: [vps1] }\nfiles: [{ path: /etc/slow, content: x }]
apply: [{ run: 'until [ -e /run/seen ]; do sleep 0.2; done', timeout: 4m }]\n";

fn monitored(lab: &Lab) -> Result<Cluster> {
    let mut cluster = Cluster::make(lab)?;
    add(&cluster, &["icinga2", "gluster"])?;
    connect(&mut cluster, lab)?;
    give(&cluster, "monitor", &["homelab"])?;
    for role in ["monitored", "galera", "gluster"] {
        give(&cluster, role, &["vps1"])?;
    }
    cluster.append("cluster.yaml", VARS)?;
    cluster.says(&["secret", "make"])?.ended(0);
    let token = cluster.dir().join("token");
    fs::write(&token, "swordfish")?;
    let mut set = cluster.windlass(&["secret", "set", "alert_token"]);
    Said::of(set.stdin(File::open(token)?))?.ended(0);
    roll(&cluster, "Monitor the cluster")?.ended(0);
    all_ok(lab)?;
    Ok(cluster)
}

/// Waits until each pattern has matched a line of the command's output.
fn prints(node: &Node, command: &str, patterns: &[&str]) -> Result<()> {
    for pattern in patterns {
        let script = format!("{command} | grep -E '{pattern}' || {{ sleep 2; false; }}");
        wait_until(PATIENCE, || node.sh(&script).is_ok()).with_context(|| {
            let last = node.sh(command).unwrap_or_else(|error| error.to_string());
            format!("no line matches {pattern}:\n{last}")
        })?;
    }
    Ok(())
}

fn shows(lab: &Lab, patterns: &[&str]) -> Result<()> {
    prints(lab.node("homelab"), "windlass-icinga checks", patterns)
}

fn notified(lab: &Lab, patterns: &[&str]) -> Result<()> {
    prints(lab.node("homelab"), "cat /tmp/notifications", patterns)
}

fn all_ok(lab: &Lab) -> Result<()> {
    shows(lab, &[r"^([0-9]+) of \1 checks are OK"])
}

#[test]
#[ignore = "lab: needs root"]
fn checks_notice_faults_and_rolls_go_on() -> Result<()> {
    let lab = stack_lab(&["homelab", "vps1"])?;
    let cluster = monitored(&lab)?;
    cluster
        .says(&["run", "icinga2", "checks"])?
        .ended(0)
        .names(&["vps1/galera: replication: Primary, Synced, 1 of 1 members"])
        .hides("unwanted");
    a_turn_is_a_downtime(&lab, &cluster)?;
    problems_and_recoveries_are_notified(&lab, &cluster)?;
    a_broken_monitor_stops_no_roll(&lab, &cluster)?;
    each_kind_of_check_notices_its_fault(&lab, &cluster)
}

/// Ends with vps1 dead.
fn each_kind_of_check_notices_its_fault(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let vps1 = lab.node("vps1");
    vps1.sh("systemctl stop haproxy mariadb glusterd windlass-gluster-repair
         systemd-run socat TCP-LISTEN:3306,fork,reuseaddr /dev/null
         iptables -t mangle -I PREROUTING -p tcp --dport 3306 -j ACCEPT
         truncate -s 8M /disk && mkdir /full && mount -t tmpfs -o size=1M /disk /full && ! cat /disk >/full/file")?;
    lab.node("homelab")
        .sh("sed -i '/^www .* A /s/[0-9]*$/99/' /etc/bind/zones/*.db && systemctl restart named")?;
    shows(
        lab,
        &[
            "^CRITICAL vps1/haproxy: https://www",
            "^CRITICAL vps1/services: .*haproxy.service is inactive",
            "^CRITICAL vps1/galera: replication: MariaDB does not respond",
            "^CRITICAL vps1/gluster: all bricks are online",
            "^CRITICAL vps1/disk: /full uses 100% of its space",
            "^CRITICAL vps1/port 3306 is closed in public",
            "^OK +vps1/port 4567 is closed in public",
            r"^CRITICAL homelab/bind-primary: .*www.* A is [0-9.]*\.99, expected",
        ],
    )?;
    cluster.says(&["run", "icinga2", "problems"])?.ended(1);

    vps1.kill()?;
    shows(
        lab,
        &["^UNKNOWN +vps1/port 4567 is closed", "^UNKNOWN +vps1/flag"],
    )?;
    notified(lab, &["PROBLEM vps1/node DOWN"])?;
    lab.node("homelab")
        .sh("! sed -n '/node DOWN/,$p' /tmp/notifications | grep 'vps1/.*UNKNOWN'")
        .map(drop)
}

fn a_turn_is_a_downtime(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let (monitor, vps1) = (lab.node("homelab"), lab.node("vps1"));
    cluster.write("components/slow/component.yaml", SLOW)?;
    cluster.commit("Take a while")?;
    let turn = cluster.until_turn(vps1)?;
    shows(
        lab,
        &[
            r"vps1/node \(in downtime\)",
            r"vps1/flag \(in downtime\)",
            "vps1/port 3306 is closed in public:",
            "homelab/flag:",
        ],
    )?;
    vps1.sh("touch /run/seen")?;
    turn.finish()?.ended(0);
    ensure!(!monitor.sh("windlass-icinga checks")?.contains("downtime"));
    Ok(())
}

fn problems_and_recoveries_are_notified(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let (monitor, vps1) = (lab.node("homelab"), lab.node("vps1"));
    let test = ["run", "icinga2", "test-notification"];
    cluster.says(&test)?.ended(0).hides("swordfish");
    notified(lab, &["CUSTOM homelab/test OK swordfish"])?;

    monitor.sh("rm -f /tmp/notifications && systemctl kill --signal=KILL icinga2")?;
    vps1.sh("touch /run/flag")?;
    notified(lab, &["PROBLEM vps1/flag CRITICAL"])?;
    vps1.sh("rm /run/flag")?;
    notified(lab, &["RECOVERY vps1/flag OK"])?;

    vps1.sh("systemctl stop windlass-icinga-agent")?;
    notified(lab, &["PROBLEM vps1/agent UNKNOWN"])?;
    shows(lab, &["^UNKNOWN +vps1/flag"])?;
    vps1.sh("systemctl start windlass-icinga-agent")?;
    notified(lab, &["RECOVERY vps1/agent OK"])?;
    monitor.sh("! grep 'vps1/flag UNKNOWN' /tmp/notifications")?;

    // Another key is refused, even with the node's name.
    vps1.sh("cd /tmp && windlass-icinga-agent test homelab
         openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=vps1 -keyout key -out crt && cat key crt >pem
         unshare -m sh -ec 'mount --bind pem /etc/windlass/icinga2-agent/node.pem; ! windlass-icinga-agent test homelab'")?;
    Ok(())
}

fn a_broken_monitor_stops_no_roll(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let (monitor, vps1) = (lab.node("homelab"), lab.node("vps1"));
    let (good, bad) = (r#"config: """#, r#"config: 'object Hots "nas" { }'"#);
    cluster.replace("cluster.yaml", good, bad)?;
    let refused = roll(cluster, "Mistype a host")?.names(&["Hots"]);
    ensure!(refused.code != Some(0), "{refused}");
    monitor.sh("! grep Hots /etc/windlass/icinga2/local.conf")?;
    cluster.replace("cluster.yaml", bad, good)?;

    monitor.sh("systemctl stop icinga2")?;
    cluster.replace("components/slow/component.yaml", "content: x", "content: z")?;
    roll(cluster, "Change a file")?.ended(0);
    vps1.sh("grep z /etc/slow")?;
    monitor.sh("rm /tmp/notifications && systemctl start icinga2")?;
    all_ok(lab)
}
