//! How long each view of the web UI takes and how large it is, with many sites on real nodes and a
//! full history. The aim is under 100 ms and 200 kB.

use std::fmt::Write as _;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use jiff::Timestamp;
use serde::Serialize;

use super::many_sites::{ManySites, PATIENCE};
use super::numbers::{Spread, shown};
use super::previews::post;
use super::workspace::succeed;
use crate::lab::wait_until;

const MOST_MILLIS: f64 = 100.0;
const MOST_BYTES: usize = 200_000;
/// All that the worker keeps.
const REPORTS: usize = 1000;

/// A thousand rolls would take hours, so the real roll's report is copied, each an hour earlier.
const COPY_REPORT: &str = r#"
import sqlite3, sys
with sqlite3.connect(sys.argv[1], timeout=30) as db:
    for hours in range(1, int(sys.argv[2])):
        db.execute("""
            INSERT INTO report (cluster, "commit", started, ended, outcome, body, name, at, told)
            SELECT cluster, "commit", started - :ms, ended - :ms, outcome,
                   json_set(body, '$.roll', :name), :name, at - :ms, 1
            FROM report WHERE id = 1""", {"ms": hours * 3600000, "name": f"copy-{hours}"})
"#;

#[derive(Debug, Serialize)]
pub struct Views {
    pub sites: u16,
    pub reports: usize,
    pub views: Vec<ViewCost>,
}

#[derive(Debug, Serialize)]
pub struct ViewCost {
    pub view: &'static str,
    /// From connecting to the last byte.
    pub time: Spread,
    pub bytes: usize,
}

pub fn views(windlass: &Path, sites: u16, rounds: usize, logs: &Path) -> Result<Views> {
    let rolled = ManySites::roll(windlass, sites, &logs.join("views.log"))?;
    let preview = preview(&rolled, sites)?;
    fill_history(&rolled)?;
    let last_site = format!("site-{:04}", sites - 1);
    let search = format!("/clusters/demo/sites?q={last_site}");
    // Each with words that only a view with its data has.
    let paths = [
        ("Now", "/clusters/demo", "vps3"),
        ("Roll", "/clusters/demo/rolls/1", "vps3"),
        ("History", "/clusters/demo/history", "rolled out"),
        ("Node", "/clusters/demo/nodes/vps1", "haproxy.cfg"),
        ("Sites", "/clusters/demo/sites", "site-0000"),
        ("Sites, searched", &search, &format!("{last_site}.")),
        ("Certificates", "/clusters/demo/certificates", "wildcard"),
        ("Waiting", "/clusters/demo/waiting", "#1"),
        ("Difference", &preview, "haproxy.cfg"),
    ];
    let mut views = Vec::new();
    for (view, path, words) in paths {
        let url = format!("http://127.0.0.1:{}{path}", rolled.worker.port);
        let (mut times, mut bytes) = (Vec::new(), 0);
        for _ in 0..rounds {
            let (page, millis) = load(&url)?;
            ensure!(page.contains(words), "{path} lacks \"{words}\":\n{page}");
            times.push(millis);
            bytes = bytes.max(page.len());
        }
        let time = Spread::of(&times).context("no rounds")?;
        views.push(ViewCost { view, time, bytes });
    }
    Ok(Views {
        sites,
        reports: REPORTS,
        views,
    })
}

/// Opens a pull request, and returns the path of its page.
fn preview(rolled: &ManySites, sites: u16) -> Result<String> {
    post(&rolled.forge, &rolled.worker, sites, 1)?;
    let state = rolled.forge.state();
    let comments = state.own(1);
    let link = comments
        .iter()
        .find_map(|it| it.body.split_once("/previews/"));
    let (_, rest) = link.context("the comment links to no page")?;
    let id: String = rest.chars().take_while(char::is_ascii_hexdigit).collect();
    Ok(format!("/previews/{id}"))
}

/// Returns when the worker has the reports, and has asked the nodes since.
fn fill_history(rolled: &ManySites) -> Result<()> {
    let before = Timestamp::now().as_second();
    succeed(
        Command::new("/usr/bin/python3")
            .args(["-c", COPY_REPORT])
            .arg(rolled.cluster.dir().join("state/windlass.db"))
            .arg(REPORTS.to_string()),
    )?;
    wait_until(PATIENCE, || {
        let metrics = rolled.worker.get("/metrics");
        let value = |name: &str| -> Option<i64> {
            let line = metrics.lines().find(|line| line.starts_with(name))?;
            line.rsplit(' ').next()?.parse().ok()
        };
        value("windlass_rolls{") == i64::try_from(REPORTS).ok()
            && value("windlass_survey_timestamp_seconds{") >= Some(before)
    })
    .with_context(|| format!("the history was not read\n{}", rolled.worker.log()))
}

/// The page, and the milliseconds that it took.
fn load(url: &str) -> Result<(String, f64)> {
    let output = Command::new("curl")
        .args(["--silent", "--fail", "--write-out", "\n%{time_total}", url])
        .env("LC_ALL", "C")
        .output()?;
    ensure!(output.status.success(), "{url}: curl: {}", output.status);
    let text = String::from_utf8(output.stdout)?;
    let (page, seconds) = text.rsplit_once('\n').context("curl told no time")?;
    Ok((page.to_owned(), seconds.parse::<f64>()? * 1000.0))
}

pub(super) fn table(text: &mut String, measured: &Views) {
    let (sites, reports) = (measured.sites, measured.reports);
    _ = writeln!(
        text,
        "### The page with {sites} sites and {reports} reports\n\n\
         | view | median | min – max | size | under 100 ms and 200 kB |\n|---|--:|--:|--:|---|"
    );
    for ViewCost { view, time, bytes } in &measured.views {
        let is_met = time.median < MOST_MILLIS && *bytes < MOST_BYTES;
        let [median, min, max] = [time.median, time.min, time.max].map(shown);
        _ = writeln!(
            text,
            "| {view} | {median} | {min} – {max} | {} kB | {} |",
            bytes.div_ceil(1000),
            if is_met { "yes" } else { "**no**" }
        );
    }
    text.push('\n');
}
