//! `windlass run`, timers, and the table of applications. homelab comes first, and is reached
//! through vps1 as a user with sudo.

use std::fs::{self, File};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result};
use windlass_tests::cluster::{Cluster, Said};
use windlass_tests::lab::{Lab, LabSpec, wait_until};
use windlass_tests::terminal::Shown;

use super::fixture::{change, roll};

const TOY: &str = "components/toy/component.yaml";
const SECRET: &str = "s3cr[t/.*&-of-toy";
const WAITING: &str = "Waiting for a roll to end on homelab.";
const PATIENCE: Duration = Duration::from_secs(60);
const TASKS: &str = r#"name: toy
on: all
secrets: [toy]
files: [{ path: /etc/toy, content: "{{ secrets.toy }}", secret: true }]
apply: [{ run: echo >>/run/applied }]
tasks:
  say:
    description: Prints what it gets.
    args: { first: { type: text, required: true }, second: text, count: { type: integer, default: 3 } }
    run: sh say.sh "$@"
  leak: { run: 'cat /etc/toy; cat /etc/toy >&2; exit 255' }
  export: { verbatim: true, run: &bytes 'cat /etc/toy /bin/bash; cat /etc/toy /bin/sh >&2' }
  console: { terminal: true, run: *bytes }
  sum: { run: '[ {{ node.name }} = vps1 ] || { head -c 9 >/dev/null; exit 75; }; wc -c' }
  each: { on_each: true, run: 'echo on {{ node.name }}; test ! -e /run/broken' }
  wipe: { confirm: "Wipes {{ node.name }}.", run: touch /run/wiped }
  follow: { run: 'echo following >&2; sleep 987 | cat' }
  slow: { timeout: 1s, run: sleep 60 }
  copy:
    when: node.name == "vps1"
    args: { status: { type: integer, default: 0 } }
    input: &input { when: node.name == "homelab", run: 'cat /etc/toy /bin/bash; exit "$status"' }
    run: cat >/run/part; mv /run/part /run/copy
  staged:
    args: { status: { type: integer, default: 0 } }
    input: *input
    prepare: '[ {{ node.name }} = vps1 ] || exit 75; cat >"/run/$WINDLASS_RUN"; echo would replace'
    confirm: Replaces the copy.
    run: mv "/run/$WINDLASS_RUN" /run/copy
  refill:
    when: node.name == "homelab"
    input: { run: echo data }
    prepare: 'cat >/dev/null; echo preparing >&2; while [ -e /run/hold ]; do sleep 0.2; done; touch /run/prepared'
    confirm: Replaces the data.
    run: touch /run/refilled
  shell: { terminal: true, run: 'tty || true; exit 4' }
"#;
const SCHEDULED: &str = r#"name: toy
on: all
tasks:
  tick:
    when: node.name == "vps1"
    at: "*:*:0/2"
    args: { word: { type: text, default: "it's broken" } }
    run: 'echo >>/run/ticks; [ ! -e /run/broken ] || { echo "$word"; exit 3; }'
  rare: { when: node.name == "vps1", at: "2099-01-01", late: 1h, run: "true" }
watch:
  - { application: shop, command: '[ ! -e /run/down ] || { echo "1.4.1: <b>web</b> exited"; exit 1; }; echo 1.4.2' }
  - { application: blog, when: node.name == "vps1", command: echo 6.8 }
"#;

fn cluster(lab: &Lab, toy: &str) -> Result<Cluster> {
    let cluster = Cluster::make(lab)?;
    for folder in ["components", "sites", "zones", "certificates"] {
        fs::remove_dir_all(cluster.checkout().join(folder))?;
    }
    fs::write(cluster.secrets().join("toy"), SECRET)?;
    cluster.write(TOY, toy)?;
    let say = r#"printf '<%s>' "$first" "$second" "$count" "$@""#;
    cluster.write("components/toy/say.sh", say)?;
    let login = "jump: vps1, user: admin, sudo: true,";
    change(
        &cluster,
        "Add a toy",
        &[("nodes/homelab.yaml", "user: root,", login)],
    )?;
    roll(&cluster)?;
    Ok(cluster)
}

fn run(cluster: &Cluster, words: &[&str]) -> Result<Said> {
    cluster.says(&[&["run", "toy"], words].concat())
}

#[test]
#[ignore = "lab: needs root"]
fn tasks_run_on_demand() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&["vps1", "homelab"]))?;
    let cluster = cluster(&lab, TASKS)?;
    let usage = "windlass run toy say FIRST [SECOND] [COUNT]";
    cluster
        .says(&["run"])?
        .ended(0)
        .names(&[usage, "Prints what it gets."]);
    run(&cluster, &["say"])?
        .ended(2)
        .names(&["`first` is missing", usage]);

    // Only a roll changes a task, and that runs no action of its component.
    change(
        &cluster,
        "Use brackets",
        &[("components/toy/say.sh", "<%s>", "[%s]")],
    )?;
    let said = run(&cluster, &["say", "$(id) 'a", "--", "-f", "", "b\n"])?.ended(0);
    assert_eq!(said.out, "<$(id) 'a><><3><-f><><b\n>");
    roll(&cluster)?;
    assert_eq!(run(&cluster, &["say", "count=7", "a"])?.out, "[a][][7]");
    assert_eq!(lab.node("vps1").sh("wc -l </run/applied")?, "1");

    streams_and_signals(&lab, &cluster)?;
    input_from_another_node(&lab, &cluster)?;
    several_nodes(&lab, &cluster)?;
    lab.node("homelab").sh("! ls -d /run/windlass-task-*")?;
    Ok(())
}

fn streams_and_signals(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let said = run(cluster, &["leak"])?
        .ended(255)
        .hides(SECRET)
        .hides("broke off");
    assert_eq!(said.out, "<secret>");
    let sums = |file: &str| format!("cat /etc/toy {file} | sha256sum");
    for task in ["export", "console"] {
        let ended = cluster.windlass(&["run", "toy", task]).output()?;
        for (bytes, file) in [(ended.stdout, "/bin/bash"), (ended.stderr, "/bin/sh")] {
            let copy = cluster.dir().join("output");
            fs::write(&copy, bytes)?;
            let sum = Said::of(Command::new("sha256sum").stdin(File::open(copy)?))?;
            assert_eq!(sum.out.trim(), lab.node("homelab").sh(&sums(file))?);
        }
    }
    run(cluster, &["slow"])?.ended(124).names(&["timed out"]);
    run(cluster, &["shell"])?.ended(4).names(&["not a tty"]);
    let shown = Shown::of(&cluster.windlass(&["run", "toy", "shell"]), 24, 80)?;
    assert!(
        shown.lines.concat().contains("/dev/pts/"),
        "{:?}",
        shown.lines
    );
    assert_eq!(shown.code, Some(4));

    let following = cluster.until(&["run", "toy", "follow"], "following")?;
    following.interrupt()?;
    following.finish()?.ended(130);
    lab.node("homelab").sh("! pgrep -x sleep")?;
    Ok(())
}

fn input_from_another_node(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let vps1 = lab.node("vps1");
    for task in ["copy", "staged"] {
        run(cluster, &[task, "3", "--yes"])?
            .ended(3)
            .names(&["Stopped at homelab: exit status 3."]);
    }
    run(cluster, &["staged"])?
        .ended(1)
        .names(&["would replace", "Replaces the copy."]);
    vps1.sh("test ! -e /run/copy")?;
    for words in [["copy", "--node=vps1"], ["staged", "--yes"]] {
        run(cluster, &words)?.ended(0).hides(SECRET);
        vps1.sh("cat /etc/toy /bin/bash | cmp - /run/copy && rm /run/copy")?;
    }
    Ok(())
}

fn several_nodes(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let (home, input) = (lab.node("homelab"), cluster.dir().join("input"));
    fs::write(&input, vec![0; 5_000_000])?;
    let mut sum = cluster.windlass(&["run", "toy", "sum"]);
    assert_eq!(
        Said::of(sum.stdin(File::open(input)?))?.ended(0).out,
        "5000000\n"
    );
    run(cluster, &["sum", "--node", "homelab"])?.ended(75);

    assert_eq!(
        run(cluster, &["each"])?.ended(0).out,
        "on homelab\non vps1\n"
    );
    home.sh("touch /run/broken")?;
    assert_eq!(run(cluster, &["each"])?.ended(1).out, "on homelab\n");

    run(cluster, &["wipe"])?
        .ended(1)
        .names(&["Wipes homelab.", "--yes"]);
    let slow = "apply: [{ run: 'until [ -e /run/go ] || [ {{ node.name }} = vps1 ]; do sleep 0.2; done' }, ";
    let edits = [(TOY, "apply: [", slow), (TOY, "/etc/toy,", "/etc/toy2,")];
    change(cluster, "Roll slowly", &edits)?;
    let rolling = cluster.until_turn(home)?;
    run(cluster, &["wipe", "--yes"])?
        .ended(2)
        .names(&["in a roll"]);
    run(cluster, &["say", "a"])?.ended(0);
    let waiting = cluster.until(&["run", "toy", "refill", "--yes"], WAITING)?;
    home.sh("test ! -e /run/wiped && test ! -e /run/prepared && touch /run/go")?;
    rolling.finish()?.ended(0);
    waiting.finish()?.ended(0);
    home.sh("rm /run/prepared /run/refilled /run/go")?;
    a_roll_begins_between_two_steps(lab, cluster)?;
    run(cluster, &["wipe", "--yes"])?.ended(0);
    home.sh("test -e /run/wiped && systemctl stop ssh")?;

    let said = run(cluster, &["each"])?.ended(1);
    said.names(&["on vps1\n", "did not run on homelab"]);
    run(cluster, &["copy"])?
        .ended(2)
        .names(&["no reachable node has the input"]);
    Ok(())
}

/// The roll also replaces the release from which the task was read.
fn a_roll_begins_between_two_steps(lab: &Lab, cluster: &Cluster) -> Result<()> {
    let home = lab.node("homelab");
    home.sh("touch /run/hold")?;
    let refilling = cluster.until(&["run", "toy", "refill", "--yes"], "preparing")?;
    change(cluster, "Roll again", &[(TOY, "/etc/toy2,", "/etc/toy3,")])?;
    let rolling = cluster.until_turn(home)?;
    home.sh("rm /run/hold; until [ -e /run/prepared ]; do sleep 0.2; done")?;
    home.sh("while ls -d /run/windlass-task-*; do sleep 0.2; done")?;
    home.sh("test ! -e /run/refilled && touch /run/go")?;
    rolling.finish()?.ended(0);
    refilling.finish()?.ended(0);
    home.sh("test -e /run/refilled")?;
    Ok(())
}

fn status_names(cluster: &Cluster, words: &str) -> Result<()> {
    let mut last = String::new();
    let waited = wait_until(PATIENCE, || {
        last = cluster
            .says(&["status"])
            .map(|said| said.to_string())
            .unwrap_or_default();
        last.contains(words)
    });
    waited.with_context(|| format!("no {words:?} in {last}"))
}

#[test]
#[ignore = "lab: needs root"]
fn timers_and_applications_show_in_status() -> Result<()> {
    let lab = Lab::boot(&LabSpec::only(&["vps1", "homelab"]))?;
    let (cluster, vps1) = (cluster(&lab, SCHEDULED)?, lab.node("vps1"));
    let ticks = || wait_until(PATIENCE, || vps1.sh("rm /run/ticks").is_ok());
    ticks()?;
    let table =
        "blog         -              6.8 healthy\nshop         1.4.2 healthy  1.4.2 healthy\n";
    cluster.says(&["status"])?.ended(0).names(&[table]);

    vps1.sh(
        "touch /run/broken; touch -d '2 hours ago' /var/lib/windlass/tasks/toy.rare/installed",
    )?;
    status_names(&cluster, "with status 3: it's broken")?;
    cluster
        .says(&["status"])?
        .ended(1)
        .names(&["late: no success"]);
    vps1.sh("rm /run/broken")?;
    run(&cluster, &["rare"])?.ended(0);
    status_names(&cluster, "All healthy")?;

    cluster.replace(TOY, "2099-01-01", "fortnightly")?;
    cluster.says(&["check"])?.names(&["`at` of the task rare"]);
    cluster.write(TOY, "name: toy\non: all\n")?;
    cluster.commit("Remove the tasks")?;
    roll(&cluster)?;
    cluster.is_whole(&lab)?;
    vps1.sh("rm -f /run/ticks")?;
    cluster.says(&["rollback", "--yes"])?.ended(0);
    ticks()?;

    cluster.write(TOY, &format!("{SCHEDULED}apply: [{{ run: 'true' }}]\n"))?;
    cluster.commit("Bring the tasks back")?;
    cluster.push()?;
    unhealthy_and_unknown(&lab, &cluster)
}

fn unhealthy_and_unknown(lab: &Lab, cluster: &Cluster) -> Result<()> {
    lab.node("vps1").sh("touch /run/down")?;
    let worker = cluster.worker()?;
    let has = |path, words| worker.get(path).is_ok_and(|text| text.contains(words));
    let counts = r#""applications_ok":1,"applications":2"#;
    wait_until(PATIENCE, || has("/api/v1/summary", counts)).with_context(|| worker.log_tail(30))?;
    wait_until(PATIENCE, || has("/", "&lt;b&gt;web&lt;"))?;
    drop(worker);

    lab.node("homelab").sh("systemctl stop ssh")?;
    let status = cluster
        .says(&["status", "--format", "json"])?
        .ended(1)
        .json()?;
    let shop = &status["applications"]["shop"];
    assert_eq!(shop["homelab"]["health"], "unknown");
    assert_eq!(shop["vps1"]["health"], "unhealthy");
    assert_eq!(shop["vps1"]["version"], "1.4.1");
    assert_eq!(
        status["components"][0]["watched"][0]["label"],
        "toy: application shop on vps1"
    );
    Ok(())
}
