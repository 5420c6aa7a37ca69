//! The owner's everyday commands, on the main job's application. `data/everyday.sh` has two nodes.

use std::process::{Command, Stdio};

use anyhow::{Context as _, Result, ensure};
use windlass_tests::applications::Platform;
use windlass_tests::cluster::{Said, UnderWay};

use super::main_job::{NODE, serves};

const EDGE_LOG: &str = "journalctl --sync && journalctl -o cat -u haproxy";

fn succeeds(platform: &Platform, words: &[&str]) -> Result<Said> {
    Ok(platform.cluster.says(words)?.ended(0))
}

/// Runs a command that commits, and waits until the worker has rolled that out.
fn deploy(platform: &Platform, words: &[&str]) -> Result<Said> {
    let said = succeeds(platform, words)?;
    let report = platform.outcome(&platform.cluster.head()?)?;
    ensure!(report.outcome == "rolled-out", "{}", report.text);
    Ok(said)
}

pub(super) fn search_logs(platform: &Platform) -> Result<()> {
    succeeds(platform, &["app", "logs", "notes", "--grep", "PAYMENTS"])?
        .names(&["web@vps1 | ModuleNotFoundError: No module named 'payments'"])
        .hides("Booting worker");
    succeeds(platform, &["app", "logs", "notes", "web", "--since", "1h"])?
        .names(&["version 2 replaces 1", "version crash replaces 2"]);
    succeeds(platform, &["app", "logs", "notes", "db"])?.names(&["db@vps1 | "]);
    let edge = platform.home().sh(EDGE_LOG)?;
    ensure!(edge.contains("/new-year"), "the edge logs no visitor");
    let probe = "curl -s -A windlass -H 'Host: notes.example.org' 127.0.0.1/a-probe";
    platform.home().sh(probe)?;
    let edge = platform.home().sh(EDGE_LOG)?;
    ensure!(!edge.contains("/a-probe"), "the edge logs a node's probe");
    Ok(())
}

pub(super) fn use_database(platform: &Platform) -> Result<()> {
    let count = "SELECT CONCAT(COUNT(*), ' notes') FROM notes_note";
    succeeds(platform, &["db", "shell", "notes", "--", "-NBe", count])?.names(&["3 notes"]);

    let dump = platform.cluster.dir().join("notes.sql.gz");
    let words = ["db", "dump", "notes", "-o", &dump.display().to_string()].map(str::to_owned);
    let words = words.each_ref().map(String::as_str);
    succeeds(platform, &words)?;
    Said::of(Command::new("zcat").arg(&dump))?.names(&["the first note", "Dump completed"]);
    platform.cluster.says(&words)?.ended(2).names(&["exists"]);

    let hold = "BEGIN; UPDATE notes_note SET words = 0; DO SLEEP(60)";
    let wait = "UPDATE notes_note SET text = text WHERE text != 'private'";
    let mut sessions = Vec::new();
    for statements in [hold, wait] {
        let mut shell =
            (platform.cluster).windlass(&["db", "shell", "notes", "--", "-e", statements]);
        sessions.push(shell.stdin(Stdio::null()).stderr(Stdio::null()).spawn()?);
        platform.until("the first session holds its locks", || {
            let holders =
                "SELECT trx_id FROM information_schema.innodb_trx WHERE trx_rows_modified";
            platform.sql(NODE, holders).is_ok_and(|it| !it.is_empty())
        })?;
    }
    let queries = succeeds(platform, &["db", "queries", "notes"])?
        .names(&["has waited", "WHERE text != ?", "Running during the last"])
        .hides("private");
    println!("{}", queries.out);
    let (_, blocker) = queries
        .out
        .split_once("for session ")
        .context("no blocker")?;
    let kill = format!("KILL {}", blocker.split(',').next().unwrap_or_default());
    succeeds(platform, &["db", "shell", "notes", "--", "-e", &kill])?;
    let ended = sessions
        .iter_mut()
        .map(|session| Ok(session.wait()?.success()));
    ensure!(ended.collect::<Result<Vec<_>>>()? == [false, true]);

    let port = windlass_tests::port::free()?.to_string();
    let mut tunnel = (platform.cluster).windlass(&["db", "tunnel", "notes", "--port", &port]);
    let tunnel = UnderWay::start(&mut tunnel, "Ctrl-C closes")?;
    let greeting = format!("exec 3<>/dev/tcp/127.0.0.1/{port}; timeout 20 head -c 40 <&3");
    let greeting = Said::of(Command::new("bash").args(["-c", &greeting]));
    tunnel.interrupt()?;
    tunnel.finish()?.ended(0).names(&["--show-password"]);
    greeting?.names(&["MariaDB"]);
    Ok(())
}

pub(super) fn maintain(platform: &Platform) -> Result<()> {
    let said = deploy(platform, &["app", "maintenance", "notes", "on"])?;
    let (_, token) = said.out.split_once("example.org/?").context("no link")?;
    let link = format!("/?{}", token.trim());
    let jar = platform.cluster.dir().join("cookies").display().to_string();
    let browser = ["--location", "--cookie", &jar, "--cookie-jar", &jar];
    for path in ["/", "/?windlass-bypass=guess"] {
        let refused = platform.fetch(NODE, "notes", path, &browser).err();
        ensure!(refused.is_some_and(|it| it.to_string().contains("503")));
    }
    ensure!(platform.fetch(NODE, "notes", &link, &browser)? == "notes 2");
    ensure!(platform.fetch(NODE, "notes", "/health", &browser)? == "ok");
    ensure!(!platform.home().sh(EDGE_LOG)?.contains(token.trim()));

    succeeds(
        platform,
        &["run", "stacks", "stop", "notes", "worker", "--yes"],
    )?;
    let status = platform.home().sh("windlass-stacks status notes")?;
    ensure!(status.contains("during maintenance"), "{status}");
    succeeds(platform, &["status"])?;

    deploy(platform, &["app", "stop", "notes"])?;
    let running = "docker ps --format '{{.Label \"windlass.service\"}}' | grep .";
    ensure!(platform.home().sh(running)?.trim() == "redis");
    succeeds(platform, &["status"])?;
    let script =
        "from notes.models import Note; print(Note.objects.count(), open('media/1.txt').read())";
    let words = [
        "app",
        "run",
        "notes",
        "--",
        "python",
        "manage.py",
        "shell",
        "-c",
        script,
    ];
    succeeds(platform, &words)?.names(&["3 the first note"]);

    succeeds(platform, &["app", "start", "notes"])?;
    deploy(platform, &["app", "maintenance", "notes", "off"])?;
    serves(platform, "2")
}
