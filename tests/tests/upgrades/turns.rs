//! `turn: true` and `always: true`, with a component that logs what it is asked to do.

use std::fs;

use anyhow::{Result, ensure};
use windlass_tests::cluster::Cluster;
use windlass_tests::lab::{Lab, LabSpec};

use super::fixture::{
    THREE, bare, boot_ids, ended, explained, firmware, on_all, rebooted_since, roll, says, until,
};

pub const FILE: &str = "components/chores/component.yaml";
const CHORES: &str = r##"name: chores
on: all
vars: { at: "" }
files:
  - { path: /usr/local/bin/note, mode: "0755", content: "#!/bin/sh\necho \"$(date +%s%N) $(hostname):$*\" >>/var/notes\n" }
drain: [{ run: note drain, always: true }, { run: test ! -e /var/undrainable }]
undrain: [{ run: note undrain, always: true }]
gates: [{ label: not broken, command: test ! -e /var/broken }]
tasks:
  restore: { confirm: Careful, run: "echo restoring >&2; sleep 600" }
  work:
    turn: true
    at: "{{ vars.at }}"
    args: { word: { type: text, default: work } }
    run: |
      note "$word" "$@"
      while [ -e /var/pause ]; do sleep 0.2; done
      if [ -e /var/script ]; then . /var/script; fi
"##;
const RUN: &str = "run chores work";

pub fn chores(lab: &Lab) -> Result<Cluster> {
    let cluster = bare(lab, &[])?;
    cluster.write(FILE, CHORES)?;
    Ok(cluster)
}

/// Of all nodes, in the order of time.
pub fn notes(lab: &Lab) -> String {
    let files = lab.nodes().iter().map(|node| node.root().join("var/notes"));
    let text: String = files
        .filter_map(|file| fs::read_to_string(file).ok())
        .collect();
    let mut lines = Vec::from_iter(text.lines().filter_map(|line| line.split_once(' ')));
    lines.sort_unstable();
    Vec::from_iter(lines.into_iter().map(|(_, note)| note)).join(" ")
}

/// Also forgets them.
pub fn has_notes(lab: &Lab, expected: &str) -> Result<()> {
    let found = notes(lab);
    ensure!(found == expected, "expected {expected:?}, found {found:?}");
    on_all(lab, "rm -f /var/notes").map(drop)
}

pub fn turns(nodes: &[&str]) -> String {
    Vec::from_iter(
        nodes
            .iter()
            .map(|it| format!("{it}:drain {it}:work {it}:undrain")),
    )
    .join(" ")
}

#[test]
#[ignore = "lab: needs root"]
fn a_rolling_task_takes_one_node_at_a_time() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&THREE))?;
    let _firmware = firmware(&lab);
    let cluster = chores(&lab)?;
    cluster.write_examples("clustered-components")?;
    cluster.replace(
        "components/club/component.yaml",
        "on: { role: club }",
        "on: all",
    )?;
    cluster.replace(
        "cluster.yaml",
        "healthy_deadline: 12s",
        "healthy_deadline: 5s",
    )?;
    cluster.replace(
        "cluster.yaml",
        "progress_deadline: 2m",
        "progress_deadline: 30s",
    )?;
    roll(&cluster)?;
    let cases = [
        always_runs_in_rolls,
        failures_stop_the_rest,
        reboots,
        keeps_the_quorum,
        excludes_others,
        waits_for_other_tasks,
        heeds_a_freeze,
    ];
    let mut failures = Vec::new();
    for case in cases {
        failures.extend(explained(&lab, case(&lab, &cluster)).err());
        on_all(
            &lab,
            "cd /var; rm -f notes pause script broken undrainable; systemctl start club",
        )?;
    }
    ensure!(failures.is_empty(), "{failures:#?}");
    Ok(())
}

fn always_runs_in_rolls(lab: &Lab, cluster: &Cluster) -> Result<()> {
    on_all(lab, "touch /var/undrainable")?;
    let other = "name: other\non: { nodes: [vps2] }\nfiles: [{ path: /etc/other, content: a }]\n";
    cluster.write("components/other/component.yaml", other)?;
    roll(cluster)?;
    has_notes(lab, "vps2:drain vps2:undrain")
}

fn failures_stop_the_rest(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let (vps1, vps2) = (lab.node("vps1"), lab.node("vps2"));
    vps2.sh("echo 'echo no room; exit 3' >/var/script")?;
    says(
        cluster,
        RUN,
        1,
        &["stopped at vps2", "exit status 3: no room", "vps3: skipped"],
    )?;
    has_notes(lab, &turns(&["vps1", "vps2"]))?;
    says(cluster, "status", 1, &["rolling task work", "no room"])?;

    vps1.sh("touch /var/undrainable")?;
    says(cluster, RUN, 1, &["stopped at vps1", "undrainable"])?;
    has_notes(lab, "vps1:drain vps1:undrain")?;

    vps1.sh("rm /var/undrainable; echo 'touch /var/broken' >/var/script")?;
    says(cluster, RUN, 1, &["stopped at vps1", "not broken"])?;
    has_notes(lab, "vps1:drain vps1:work")?;
    says(cluster, RUN, 1, &["before the turn of vps1", "not broken"])?;

    vps1.sh("echo 'rm /var/broken' >/var/script")?;
    says(cluster, "run chores work $(it's) --node vps1 -- ;b", 0, &[])?;
    has_notes(lab, "vps1:drain vps1:$(it's) ;b vps1:undrain")
}

fn reboots(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let before = boot_ids(lab)?;
    lab.node("vps2").sh("echo 'exit 194' >/var/script")?;
    // As in a release upgrade, while awk's libraries are replaced.
    let broken_awk = "ln -s /bin/false /usr/local/bin/awk; sleep 5; rm /usr/local/bin/awk";
    lab.node("vps1")
        .sh(&format!("echo '{broken_awk}' >/var/script"))?;
    says(cluster, RUN, 0, &["chores.work is done"])?;
    has_notes(lab, &turns(&THREE))?;
    ensure!(rebooted_since(lab, &before)? == [false, true, false]);
    says(cluster, "status", 0, &[])
}

fn keeps_the_quorum(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let vps3 = lab.node("vps3");
    vps3.sh("systemctl stop club")?;
    says(cluster, RUN, 1, &["club is not healthy on vps3"])?;
    vps3.sh("systemctl start club; systemctl stop ssh")?;
    let all = says(cluster, RUN, 1, &["vps3 is unreachable"]);
    let one = says(
        cluster,
        "run chores work --node vps1",
        1,
        &["club would lose its quorum"],
    );
    vps3.sh("systemctl start ssh")?;
    all.and(one).and(has_notes(lab, ""))
}

fn excludes_others(lab: &Lab, cluster: &Cluster) -> Result<()> {
    lab.node("vps1").sh("touch /var/pause")?;
    let mut first = cluster.until(&["run", "chores", "work"], "vps1: draining")?;
    until("the task runs", || notes(lab).contains("vps1:work"))?;
    cluster.replace(
        "components/other/component.yaml",
        "content: a",
        "content: b",
    )?;
    cluster.commit("Change a file")?;
    let busy = ["chores.work is in progress"];
    let refused = [RUN, "roll --yes"].map(|command| says(cluster, command, 1, &busy));
    let rollback = cluster.says(&["rollback", "vps2", "--yes"])?;
    first.interrupt()?;
    first.go_on_until("Stopping before")?;
    lab.node("vps1").sh("rm /var/pause")?;
    ended(&first.finish()?, 1, &["cancelled", "vps2: skipped"])?;
    refused.into_iter().collect::<Result<()>>()?;
    ensure!(rollback.to_string().contains("chores.work"), "{rollback}");
    has_notes(lab, &turns(&["vps1"]))?;

    cluster.replace(
        FILE,
        "test ! -e /var/broken",
        "test ! -e /var/broken && sleep 3",
    )?;
    cluster.replace(FILE, "#!/bin/sh", "#!/bin/dash")?;
    cluster.commit("Change all nodes")?;
    let rolling = cluster.until_turn(lab.node("vps1"))?;
    let refused = says(cluster, RUN, 1, &["a roll is in progress"]);
    ended(&rolling.finish()?, 0, &[]).and(refused)
}

fn waits_for_other_tasks(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let restore = ["run", "chores", "restore", "--node", "vps2", "--yes"];
    let restore = cluster.until(&restore, "restoring")?;
    let refused = says(cluster, RUN, 1, &["chores.restore is in progress"]);
    restore.interrupt()?;
    restore.finish()?;
    refused.and(has_notes(lab, ""))
}

fn heeds_a_freeze(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let freeze = "policy:\n  freeze: [{ from: '2001-01-01T00:00[UTC]', until: '2199-01-01T00:00[UTC]', reason: holidays }]\n";
    cluster.replace("cluster.yaml", "policy:\n", freeze)?;
    says(cluster, RUN, 1, &["frozen: holidays"])?;
    has_notes(lab, "")
}
