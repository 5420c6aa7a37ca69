//! `windlass drill` on two edges and a third member of a clustered service.

use std::fs;
use std::os::unix::process::CommandExt as _;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use windlass_tests::cluster::{Cluster, Said, UnderWay};
use windlass_tests::lab::{Lab, LabSpec, wait_until};

type Case = fn(&Lab, &Cluster) -> Result<()>;

const BOOT_ID: &str = "/proc/sys/kernel/random/boot_id";
const NO_TRACE: &str = "! { iptables-save; ip6tables-save; } | grep DRILL && \
                        ! grep -sx idle /var/lib/windlass/rolling/run/phase";

#[test]
#[ignore = "lab: needs root"]
fn a_drill_measures_the_loss_of_a_node_and_always_ends() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&["vps1", "vps2", "homelab"]))?;
    let cluster = deploy(&lab)?;
    let cases: [Case; 7] = [
        refuses,
        survives_and_keeps_others_out,
        reports_an_outage,
        ends_at_ctrl_c,
        ends_without_the_command,
        ends_at_a_reboot,
        reports_what_does_not_recover,
    ];
    let mut failures = Vec::new();
    for case in cases {
        let is_clean = || lab.nodes().iter().all(|node| node.sh(NO_TRACE).is_ok());
        let result = case(&lab, &cluster).and(until("rules and lease are gone", is_clean));
        if let Err(error) = result {
            let journal = lab.node("vps1").sh("journalctl -n 30 -u 'windlass-drill*'");
            println!("FAILED: {error:#}\n{}", journal.unwrap_or_default());
            failures.push(error);
        }
    }
    ensure!(failures.is_empty(), "{failures:#?}");
    Ok(())
}

fn deploy(lab: &Lab) -> Result<Cluster> {
    let cluster = Cluster::make(lab)?;
    cluster.write_examples("clustered-components")?;
    cluster.replace("components/club/component.yaml", "{ role: club }", "all")?;
    cluster.write_site("solo", 8082)?;
    cluster.replace("sites/solo.yaml", "role: web", "nodes: [vps2]")?;
    cluster.replace("cluster.yaml", "deadline: 12s", "deadline: 60s")?;
    cluster.replace("cluster.yaml", "deadline: 8s", "deadline: 30s")?;
    cluster.commit("Add a service, and a site on one node")?;
    says(&cluster, "roll --yes", 0, "")?;
    for (name, address) in [("vps1", "fd00:81::1"), ("vps2", "fd00:81::2")] {
        lab.node(name).sh(&format!(
            "sysctl -w net.ipv6.conf.host0.disable_ipv6=0; ip address add {address}/64 dev host0 nodad"
        ))?;
    }
    Ok(cluster)
}

fn ended(said: Said, code: i32, words: &str) -> Result<Said> {
    println!("{said}");
    let text = Vec::from_iter(said.to_string().split_whitespace()).join(" ");
    ensure!(
        said.code == Some(code) && text.contains(words),
        "expected {code} and {words:?}: {said}"
    );
    Ok(said)
}

fn says(cluster: &Cluster, command: &str, code: i32, words: &str) -> Result<Said> {
    ended(
        cluster.says(&Vec::from_iter(command.split(' ')))?,
        code,
        words,
    )
}

fn until(what: &str, condition: impl FnMut() -> bool) -> Result<()> {
    wait_until(Duration::from_mins(2), condition).with_context(|| format!("never: {what}"))
}

/// Whether vps2 reaches vps1 over IPv4, and over IPv6.
fn pings(lab: &Lab) -> [bool; 2] {
    [lab.node("vps1").ip().to_string(), "fd00:81::1".to_owned()]
        .map(|to| lab.node("vps2").sh(&format!("ping -c 1 -W 1 {to}")).is_ok())
}

fn until_healthy(cluster: &Cluster) -> Result<()> {
    until("the cluster is healthy", || {
        cluster
            .says(&["status"])
            .is_ok_and(|said| said.code == Some(0))
    })
}

fn isolate(lab: &Lab, cluster: &Cluster, duration: &str) -> Result<UnderWay> {
    until_healthy(cluster)?;
    let mut command = cluster.windlass(&["drill", "vps1", "--yes", "--duration", duration]);
    let drill = UnderWay::start(command.process_group(0), "is isolated")?;
    until("vps1 is isolated", || pings(lab) == [false; 2])?;
    Ok(drill)
}

fn refuses(lab: &Lab, cluster: &Cluster) -> Result<()> {
    until_healthy(cluster)?;
    says(cluster, "drill --plan", 0, "vps2 site solo")?;
    says(cluster, "drill vps9", 2, "no node is named vps9")?;
    ended(
        says(cluster, "drill vps2", 1, "give --yes")?,
        1,
        "site solo",
    )?;

    lab.node("homelab").sh("systemctl stop club")?;
    let unhealthy = says(cluster, "drill vps1 --yes", 1, "not healthy");
    lab.node("homelab").sh("systemctl start club")?;

    let (vps1, own_id) = (lab.node("vps1"), fs::read_to_string(BOOT_ID)?);
    vps1.sh(&format!(
        "printf '{own_id}' >/run/id; umount {BOOT_ID}; mount --bind /run/id {BOOT_ID}"
    ))?;
    let own_machine = says(cluster, "drill vps1 --yes", 1, "runs on vps1");
    vps1.sh("cat /proc/sys/kernel/random/uuid >/run/id")?;
    unhealthy.and(own_machine).map(drop)
}

fn survives_and_keeps_others_out(lab: &Lab, cluster: &Cluster) -> Result<()> {
    ensure!(pings(lab) == [true; 2]);
    let drill = isolate(lab, cluster, "50s")?;
    lab.node("vps1")
        .sh("systemctl daemon-reload && systemctl restart windlass-firewall")?;
    let after_reload = pings(lab);
    let refused = ["drill vps2 --yes", "roll --yes"]
        .map(|command| says(cluster, command, 1, "failover-drill is in progress"));
    let said = ended(drill.finish()?, 0, "survived 50 s without vps1")?;
    ended(said, 0, "service club degraded")?;
    ensure!(after_reload == [false; 2] && pings(lab) == [true; 2]);
    refused.into_iter().try_for_each(|result| result.map(drop))
}

fn reports_an_outage(_: &Lab, cluster: &Cluster) -> Result<()> {
    let report = says(
        cluster,
        "drill vps2 --yes --duration 30s --format json",
        1,
        "",
    )?
    .json()?;
    let rows = report["measurements"]
        .as_array()
        .context("no measurements")?;
    let row = |name: &str| {
        rows.iter()
            .find(|row| row["subject"]["name"] == name)
            .unwrap_or(&Value::Null)
    };
    ensure!(report["outcome"] == "outage" && report["recovery_seconds"].is_u64());
    ensure!(row("solo")["without_node"] == "down");
    ensure!(matches!(
        row("solo")["down_seconds"].as_u64(),
        Some(20..=60)
    ));
    ensure!(row("www")["without_node"] == "degraded" && row("www")["down_seconds"] == 0);
    Ok(())
}

fn ends_at_ctrl_c(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let drill = isolate(lab, cluster, "60s")?;
    drill.interrupt_group()?;
    ended(drill.finish()?, 1, "vps1 is connected;")?;
    ensure!(pings(lab) == [true; 2]);
    Ok(())
}

/// The script on the node is stopped too, which leaves only systemd's time limit.
fn ends_without_the_command(lab: &Lab, cluster: &Cluster) -> Result<()> {
    isolate(lab, cluster, "20s")?.kill()?;
    lab.node("vps1")
        .sh("systemctl kill --signal=STOP windlass-drill && systemctl daemon-reload")?;
    until("vps1 is connected", || pings(lab) == [true; 2])
}

fn ends_at_a_reboot(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let (drill, vps1) = (isolate(lab, cluster, "3m")?, lab.node("vps1"));
    vps1.kill()?;
    vps1.start()?;
    until("the site runs", || {
        vps1.sh("systemctl start hello@www").is_ok()
    })?;
    ended(drill.finish()?, 1, "the isolation ended early").map(drop)
}

fn reports_what_does_not_recover(lab: &Lab, cluster: &Cluster) -> Result<()> {
    cluster.replace(
        "cluster.yaml",
        "healthy_deadline: 60s",
        "healthy_deadline: 20s",
    )?;
    cluster.replace(
        "cluster.yaml",
        "reconnect_deadline: 30s",
        "reconnect_deadline: 8s",
    )?;
    cluster.replace(
        "cluster.yaml",
        "progress_deadline: 2m",
        "progress_deadline: 30s",
    )?;
    let drill = isolate(lab, cluster, "20s")?;
    lab.node("vps1").sh("systemctl stop club")?;
    ended(drill.finish()?, 3, "has not recovered").map(drop)
}
