//! Machines for systems with members, and what tests wait for there.

use std::io::Write as _;
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result};
pub use windlass_tests::cluster::bare;
use windlass_tests::cluster::{Cluster, Said, Worker};
use windlass_tests::lab::{Base, Disk, Lab, LabSpec, Node, wait_until};

pub const THREE: [&str; 3] = ["vps1", "vps2", "vps3"];
/// For a database that starts beside other tests.
pub const PATIENCE: Duration = Duration::from_secs(300);

pub fn lab() -> Result<Lab> {
    members_lab(&["vps1", "vps2", "vps3", "homelab"])
}

/// Machines with MariaDB, Unbound and Consul's program.
pub fn members_lab(names: &[&str]) -> Result<Lab> {
    Lab::boot(&LabSpec {
        base: Base::Members,
        disk: Disk::Memory { mib: 2048 },
        ..LabSpec::only(names)
    })
}

/// Machines with Docker, GlusterFS and the registry.
pub fn stack_lab(names: &[&str]) -> Result<Lab> {
    Lab::boot(&LabSpec {
        base: Base::Stack,
        disk: Disk::Host,
        ..LabSpec::only(names)
    })
}

/// Copies components that `windlass init` leaves out.
pub fn add(cluster: &Cluster, components: &[&str]) -> Result<()> {
    for component in components {
        cluster.says(&["component", "add", component])?.ended(0);
    }
    Ok(())
}

pub fn give(cluster: &Cluster, role: &str, nodes: &[&str]) -> Result<()> {
    let with = format!("roles: [{role}, ");
    let mut files = nodes.iter().map(|name| format!("nodes/{name}.yaml"));
    files.try_for_each(|file| cluster.replace(&file, "roles: [", &with))
}

pub fn take(cluster: &Cluster, role: &str, node: &str) -> Result<()> {
    cluster.replace(&format!("nodes/{node}.yaml"), &format!("{role}, "), "")
}

pub fn private(node: &Node) -> String {
    format!("10.8.0.{}", node.ip().octets()[3])
}

/// Puts all machines into a mesh. The keys are still to be made.
pub fn connect(cluster: &mut Cluster, lab: &Lab) -> Result<()> {
    cluster.encrypt_secrets()?;
    cluster.replace(
        "cluster.yaml",
        "networks: { ",
        "networks: { mesh: 10.8.0.0/24, ",
    )?;
    // Handshakes are repeated after five seconds, and machines are busy with their databases.
    cluster.replace(
        "cluster.yaml",
        "healthy_deadline: 12s",
        "healthy_deadline: 40s",
    )?;
    cluster.replace(
        "cluster.yaml",
        "progress_deadline: 2m",
        "progress_deadline: 5m",
    )?;
    cluster.replace(
        "cluster.yaml",
        "reconnect_deadline: 8s",
        "reconnect_deadline: 30s",
    )?;
    for node in lab.nodes() {
        let with = format!("addresses: {{ mesh: {}, ", private(node));
        cluster.replace(
            &format!("nodes/{}.yaml", node.name()),
            "addresses: { ",
            &with,
        )?;
        give(cluster, "wireguard", &[node.name()])?;
    }
    Ok(())
}

/// Commits and rolls.
pub fn roll(cluster: &Cluster, subject: &str) -> Result<Said> {
    cluster.commit(subject)?;
    cluster.says(&["roll", "--yes"])
}

/// Runs the program at a terminal where these lines are typed. All that it shows is in `out`.
pub fn typing(cluster: &Cluster, arguments: &[&str], lines: &str) -> Result<Said> {
    let command = cluster.windlass(arguments);
    let words = std::iter::once(command.get_program()).chain(command.get_args());
    let words: Vec<String> = words.map(|word| format!("'{}'", word.display())).collect();
    let line = format!("stty rows 50 cols 200 && exec {}", words.join(" "));
    let mut terminal = Command::new("script");
    terminal.args(["--quiet", "--return", "--command", &line, "/dev/null"]);
    for (name, value) in command.get_envs() {
        match value {
            Some(value) => terminal.env(name, value),
            None => terminal.env_remove(name),
        };
    }
    let terminal = terminal.env("SHELL", "/bin/sh").env("NO_COLOR", "1");
    let mut terminal = terminal
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()?;
    // It stays open to the end, as a keyboard does.
    let mut keyboard = terminal.stdin.take().context("no pipe")?;
    keyboard.write_all(lines.as_bytes())?;
    let output = terminal.wait_with_output()?;
    Ok(Said {
        code: output.status.code(),
        out: String::from_utf8_lossy(&output.stdout).into_owned(),
        err: String::new(),
    })
}

/// The first `status` that has these words.
pub fn status_says(cluster: &Cluster, words: &str) -> Result<Said> {
    let mut last = None;
    let found = wait_until(PATIENCE, || {
        last = cluster.says(&["status", "--full"]).ok();
        last.as_ref().is_some_and(|said| said.out.contains(words))
    });
    let last = last.context("status does not run")?;
    found.with_context(|| format!("status never says {words:?}:\n{last}"))?;
    Ok(last)
}

/// Waits until the worker has logged these words after the first `skipped` bytes.
pub fn logs(worker: &Worker, skipped: usize, words: &str) -> Result<()> {
    let has = |log: String| log.get(skipped..).is_some_and(|new| new.contains(words));
    wait_until(PATIENCE, || worker.log().is_ok_and(has))
        .with_context(|| format!("the worker never logs {words:?}:\n{}", worker.log_tail(30)))
}

/// Runs a command on the node, with the functions of `steps.sh`.
pub fn step(node: &Node, command: &str) -> Result<String> {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/members/steps.sh");
    let functions = std::fs::read_to_string(path)?;
    let wait = include_str!("../../lab/wait.sh");
    eprintln!("{}: {command}", node.name());
    node.sh(&format!("cat >/run/steps.sh <<'END'\n{wait}{functions}END"))?;
    node.sh(&format!(". /run/steps.sh; {command}"))
}

/// Changes whenever the unit is started anew.
pub fn runs(lab: &Lab, unit: &str) -> Result<Vec<String>> {
    let ask = format!("systemctl show --property=InvocationID --value {unit}");
    THREE.iter().map(|name| lab.node(name).sh(&ask)).collect()
}
