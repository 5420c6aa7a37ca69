//! GlusterFS over the mesh: no synced file is lost, and each crashed process returns.

use std::time::Duration;

use anyhow::{Result, ensure};
use windlass_tests::cluster::Cluster;
use windlass_tests::lab::{Lab, Node};

use super::fixture::{
    THREE, add, bare, connect, give, private, roll, runs, stack_lab, status_says, step, take,
};
use super::lifecycle::{self, Setting, System};
use super::swarm::{IMAGE, eventually};

const COMPONENT: &str = "components/gluster/component.yaml";
const ALL_IN: &str = "gluster is up on vps1, vps2 and vps3.";
const CONTAINER: &str = "docker run --detach --name reader --stop-timeout 1 --restart always \
--mount type=bind,source=/srv/shared/files,target=/files box /busybox sleep 9999";
const READ_IN_CONTAINER: &str = "docker exec reader /busybox cat /files/first";
/// Kills the next join once it has added the brick.
const INTERRUPT_JOIN: &str = r#"cat >/usr/local/sbin/gluster <<'END' && chmod +x /usr/local/sbin/gluster
#!/bin/sh
/usr/sbin/gluster "$@" || exit
case $* in *add-brick*) mv "$0" /root/interrupted && pkill -KILL -f '^sh member.sh join' ;; esac
END"#;

fn defined(lab: &Lab, members: &[&str]) -> Result<Cluster> {
    let mut cluster = bare(lab, &["base", "firewall", "netfilter", "wireguard"])?;
    add(&cluster, &["gluster"])?;
    connect(&mut cluster, lab)?;
    give(&cluster, "gluster", members)?;
    cluster.replace(COMPONENT, "settle: 60s", "settle: 20s")?;
    cluster.says(&["secret", "make"])?.ended(0);
    Ok(cluster)
}

#[test]
#[ignore = "lab: needs root"]
fn lifecycle() -> Result<()> {
    let system = System {
        component: "gluster",
        unit: "glusterd",
        prepare: "mkdir /srv/shared/files",
        write: r#"sleep 0.5 && echo "$1" | dd of="/srv/shared/files/$1" conv=fsync status=none"#,
        // From this node's own copy.
        read: "find /srv/brick/shared/files -type f -exec cat {} +",
        // Healing creates all of a folder's files before it fills the first.
        catches_up: Duration::from_secs(120),
        setting: Setting {
            file: COMPONENT,
            line: "log_level: {}\n",
            values: ["INFO", "WARNING", "ERROR"],
            in_effect: "ps -o args= -C glusterd | sed 's/.*--log-level //'",
        },
    };
    let mut lab = stack_lab(&THREE)?;
    let cluster = defined(&lab, &THREE)?;
    lifecycle::run(&mut lab, &cluster, &system)
}

#[test]
#[ignore = "lab: needs root"]
fn one_node_grows_restarts_without_its_clients_and_shrinks() -> Result<()> {
    let lab = stack_lab(&THREE)?;
    let (vps1, vps3) = (lab.node("vps1"), lab.node("vps3"));
    let cluster = defined(&lab, &["vps1"])?;
    roll(&cluster, "Add a volume")?.ended(0);
    vps1.sh("echo 1 >/srv/shared/first")?;
    vps3.sh("mkdir -p /srv/brick/shared && echo 1 >/srv/brick/shared/stale")?;
    give(&cluster, "gluster", &["vps2", "vps3"])?;
    roll(&cluster, "Grow")?.ended(0).names(&[ALL_IN]);
    eventually(vps3, "grep 1 /srv/brick/shared/first")?;
    vps3.sh("test ! -e /srv/shared/stale && ls /srv/brick/shared.*/stale")?;
    let listeners = vps3.sh("ss -Hltnp | awk '/gluster/ { print $4 }' | cut -d : -f 1")?;
    assert_eq!(listeners, format!("{0}\n{0}", private(vps3)));

    let clients = runs(&lab, "windlass-shared")?;
    vps1.sh("systemd-run --unit=writer sh -ec 'while sleep 0.2; do date >>/srv/shared/log; done'")?;
    cluster.replace(COMPONENT, "log_level: INFO", "log_level: ERROR")?;
    cluster.replace(COMPONENT, "ping_timeout: 10s", "ping_timeout: 7s")?;
    roll(&cluster, "Change settings")?.ended(0);
    assert_eq!(runs(&lab, "windlass-shared")?, clients);
    vps1.sh("systemctl is-active writer && systemctl stop writer")?;
    vps3.sh("gluster volume info shared | grep 'ping-timeout: 7'")?;
    vps3.sh("gluster volume info shared | grep 'granular-entry-heal: enable'")?;

    take(&cluster, "gluster", "vps1")?;
    let shrunk = roll(&cluster, "Shrink")?.ended(0);
    shrunk.names(&["forgot vps1", "gluster is up on vps2 and vps3."]);
    vps1.sh("grep 1 /srv/brick/shared/first && ! pgrep gluster && test ! -e /srv/shared")?;
    vps3.sh("echo 2 >>/srv/shared/first").map(drop)
}

#[test]
#[ignore = "lab: needs root"]
fn a_restart_waits_while_healing_makes_progress() -> Result<()> {
    let lab = stack_lab(&["vps1", "vps2"])?;
    let (vps1, vps2) = (lab.node("vps1"), lab.node("vps2"));
    let cluster = defined(&lab, &["vps1"])?;
    add(&cluster, &["upgrades"])?;
    cluster.replace(
        "components/gluster/member.sh",
        "patience=420",
        "patience=12",
    )?;
    roll(&cluster, "Add a volume")?.ended(0);
    step(vps1, "write_files")?;
    vps2.limit_network(Some(2500))?;
    give(&cluster, "gluster", &["vps2"])?;
    roll(&cluster, "Grow")?.names(&["vps2 joined"]);
    vps1.sh("! windlass-gluster healed && ! windlass-gluster watch healed")?;
    cluster.replace(COMPONENT, "log_level: INFO", "log_level: ERROR")?;
    eprintln!("{}", roll(&cluster, "Restart the bricks")?.ended(0));
    let sums = "cd /srv/brick/shared && cat large small/* | sha256sum";
    assert_eq!(vps1.sh(sums)?, vps2.sh(sums)?);

    step(vps1, "release_upgrade_is_refused; stall_healing")?;
    cluster.replace(COMPONENT, "log_level: ERROR", "log_level: WARNING")?;
    roll(&cluster, "Restart them again")?
        .names(&["wait until the volume is healed: exit status 1"]);
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn faults_in_a_join_in_processes_and_in_a_majority() -> Result<()> {
    let lab = stack_lab(&THREE)?;
    let cluster = defined(&lab, &["vps1", "vps2"])?;
    roll(&cluster, "Add a volume")?.ended(0);
    an_interrupted_join_is_repeated(&lab, &cluster)?;
    crashes_are_repaired(lab.node("vps1"))?;
    a_minority_writes_nothing(&lab, &cluster)
}

fn an_interrupted_join_is_repeated(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let (vps1, vps3) = (lab.node("vps1"), lab.node("vps3"));
    vps1.sh("echo 1 >/srv/shared/first")?;

    vps3.sh(INTERRUPT_JOIN)?;
    give(cluster, "gluster", &["vps3"])?;
    roll(cluster, "Grow")?;
    vps3.sh("test -e /root/interrupted")?;
    cluster.says(&["roll", "--yes"])?.ended(0);
    vps1.sh("gluster volume info shared | grep 'self-heal-daemon: on'")?;
    eventually(vps3, "grep 1 /srv/brick/shared/first")?;
    vps3.sh("echo 2 >/srv/shared/second")?;
    eventually(vps1, "windlass-gluster healed")?;
    status_says(cluster, ALL_IN).map(drop)
}

fn crashes_are_repaired(vps1: &Node) -> Result<()> {
    vps1.sh("mkdir /srv/shared/files && echo 1 >/srv/shared/files/first")?;
    vps1.sh(&format!(
        "systemctl enable --now docker && {IMAGE} && {CONTAINER}"
    ))?;

    let kill_client = "systemctl kill --signal=KILL windlass-shared";
    vps1.sh(&format!("{READ_IN_CONTAINER} && {kill_client}"))?;
    eventually(vps1, &format!("sleep 2 && {READ_IN_CONTAINER}"))?;
    vps1.sh("systemctl stop windlass-shared && ! touch /srv/shared/lost")?;
    vps1.sh("systemctl start windlass-shared")?;

    vps1.sh("kill -KILL $(cat /run/gluster/vols/shared/*-shared.pid)")?;
    eventually(vps1, "windlass-gluster watch online | grep offline")?;
    eventually(vps1, "windlass-gluster online && windlass-gluster healed")
}

fn a_minority_writes_nothing(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let vps1 = lab.node("vps1");
    lab.node("vps2").kill()?;
    // It is sent before glusterd has noticed the loss, and must not keep the volume locked.
    vps1.sh("timeout 60 gluster volume status shared; gluster volume status shared")?;
    lab.node("vps3").kill()?;
    let written = vps1.sh("echo 2 | dd of=/srv/shared/files/alone conv=fsync");
    ensure!(written.is_err(), "one brick of three accepted a write");
    vps1.restart()?;
    eventually(vps1, "systemctl is-active docker")?;
    status_says(cluster, "all bricks are online")?.names(&["/srv/shared is mounted"]);
    lab.node("vps2").start()?;
    eventually(vps1, "echo 3 >/srv/shared/files/second")
}
