//! Workers start rolling tasks, and finish them after their own machine has rebooted.

use std::fs;

use anyhow::{Context, Result, ensure};
use windlass_tests::cluster::{Cluster, program};
use windlass_tests::lab::{Lab, LabSpec, Node};

use super::fixture::{THREE, boot_ids, explained, firmware, on_all, rebooted_since, roll, until};
use super::turns::{FILE, chores, has_notes, notes, turns};

/// Due once, since some minutes, in the nodes' time zone.
fn scheduled(lab: &Lab) -> Result<Cluster> {
    let cluster = chores(lab)?;
    on_all(
        lab,
        "ln -sf /usr/share/zoneinfo/Asia/Shanghai /etc/localtime",
    )?;
    let at = lab.node("vps1").sh("date -d '-5 min' '+%F %T'")?;
    cluster.replace(FILE, "at: \"\"", &format!("at: '{}'", at.trim()))?;
    roll(&cluster)?;
    cluster.push()?;
    Ok(cluster)
}

fn is_closed(lab: &Lab) -> bool {
    let phases = on_all(lab, "cat /var/lib/windlass/rolling/run/phase");
    phases.is_ok_and(|phases| phases.iter().all(|phase| phase == "closed"))
}

fn install_worker(cluster: &Cluster, node: &Node, unit: &str) -> Result<()> {
    let folder = node.root().join("opt").join(unit);
    fs::create_dir_all(&folder)?;
    fs::copy(program()?, folder.join("windlass"))?;
    fs::copy(cluster.ssh_key(), folder.join("key"))?;
    cluster.git(&[
        "clone",
        "--bare",
        "--no-hardlinks",
        ".",
        &folder.join("git").display().to_string(),
    ])?;
    let config = format!(
        "state: state\nsweep: 3s\nssh: {{ identity_file: key }}\n\
         clusters: [{{ name: demo, repository: {{ url: /opt/{unit}/git, branch: main }} }}]\n"
    );
    fs::write(folder.join("worker.yaml"), config)?;
    let text = format!(
        "[Service]\nExecStart=/opt/{unit}/windlass worker --config /opt/{unit}/worker.yaml\n\
         [Install]\nWantedBy=multi-user.target\n"
    );
    fs::write(
        node.root()
            .join(format!("etc/systemd/system/{unit}.service")),
        text,
    )?;
    node.sh(&format!("systemctl enable {unit}")).map(drop)
}

#[test]
#[ignore = "lab: needs root"]
fn two_workers_run_it_once_and_reboot_their_own_node_last() -> Result<()> {
    let lab = Lab::boot(&LabSpec {
        disk: windlass_tests::lab::Disk::Memory { mib: 2048 },
        ..LabSpec::only(&THREE)
    })?;
    let _firmware = firmware(&lab);
    let (cluster, vps1, before) = (scheduled(&lab)?, lab.node("vps1"), boot_ids(&lab)?);
    on_all(&lab, "echo 'exit 194' >/var/script")?;
    install_worker(&cluster, vps1, "windlass-a")?;
    install_worker(&cluster, vps1, "windlass-b")?;
    vps1.sh("systemctl start windlass-a windlass-b")?;
    explained(
        &lab,
        until("the last turn", || notes(&lab).contains("vps1:work")),
    )?;
    explained(&lab, until("the run ends", || is_closed(&lab)))?;
    has_notes(&lab, &turns(&["vps2", "vps3", "vps1"]))?;
    ensure!(rebooted_since(&lab, &before)? == [true; 3]);
    on_all(&lab, "! cat /var/lib/windlass/rolling/*.failed").map(drop)
}

#[test]
#[ignore = "lab: needs root"]
fn a_push_waits_a_lock_stops_the_run_and_a_failure_alerts() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&["vps1", "vps2"]))?;
    let (cluster, vps1) = (scheduled(&lab)?, lab.node("vps1"));
    vps1.sh("touch /var/pause")?;
    let worker = cluster.worker_with_token("0123456789abcdef0123456789abcdef", "")?;
    let wait = |what: &str, condition: &dyn Fn() -> bool| {
        until(what, condition).with_context(|| worker.log_tail(40))
    };
    let logs = |words: &str| wait(words, &|| worker.log().is_ok_and(|log| log.contains(words)));
    wait("the task runs", &|| notes(&lab).contains("vps1:work"))?;

    let lock = "policy:\n  lock: { reason: an audit }\n";
    cluster.replace("cluster.yaml", "policy:\n", lock)?;
    let commit = cluster.commit("Lock the cluster")?;
    cluster.push()?;
    let is_deferred = |events: String| events.contains("chores.work is in progress");
    wait("the push waits", &|| {
        worker.get("/api/v1/events").is_ok_and(is_deferred)
    })?;
    ensure!(worker.report(&commit)?.is_none());
    vps1.sh("rm /var/pause")?;
    logs("stopped, because the cluster is locked: an audit")?;
    wait("the push is handled", &|| {
        worker.report(&commit).is_ok_and(|it| it.is_some())
    })?;
    has_notes(&lab, &turns(&["vps1"]))?;

    vps1.sh("echo 'echo no room; exit 3' >/var/script")?;
    cluster.replace("cluster.yaml", lock, "policy:\n")?;
    let at = vps1.sh("date -d '+2 sec' '+%F %T'")?;
    cluster.append(
        "cluster.yaml",
        &format!(
            "components: {{ chores: {{ vars: {{ at: '{}' }} }} }}\n",
            at.trim()
        ),
    )?;
    cluster.commit("Schedule another run")?;
    cluster.push()?;
    logs("the rolling task failed")?;
    wait("the alert", &|| {
        worker
            .get("/clusters/demo")
            .is_ok_and(|page| page.contains("no room"))
    })?;
    has_notes(
        &lab,
        &format!(
            "vps1:drain vps1:undrain vps2:drain vps2:undrain {}",
            turns(&["vps1"])
        ),
    )
}
