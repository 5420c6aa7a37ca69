//! What `windlass import` takes on the generated input of `bench/import-input.sh`, at a usual size
//! and at ten times that.

use std::fmt::Write as _;
use std::path::Path;
use std::process::Command;
use std::time::Instant;

use anyhow::{Context, Result};
use serde::Serialize;

use super::numbers::{Spread, millis, shown};
use super::tool::recipes;
use super::workspace::succeed;

const INPUTS: [(&str, usize); 4] = [
    ("zone", 200),
    ("zone", 2000),
    ("haproxy", 20),
    ("haproxy", 200),
];

#[derive(Debug, Serialize)]
pub struct ImportTime {
    pub kind: &'static str,
    /// Records of a zone, or sites of HAProxy.
    pub entries: usize,
    pub time: Spread,
}

pub fn imports(windlass: &Path, rounds: usize) -> Result<Vec<ImportTime>> {
    let mut rows = Vec::new();
    for (kind, entries) in INPUTS {
        let times: Vec<f64> = (0..rounds)
            .map(|_| import(windlass, kind, entries))
            .collect::<Result<_>>()?;
        let time = Spread::of(&times).context("no rounds")?;
        rows.push(ImportTime {
            kind,
            entries,
            time,
        });
    }
    Ok(rows)
}

fn import(windlass: &Path, kind: &str, entries: usize) -> Result<f64> {
    let dir = tempfile::tempdir()?;
    let (repository, input) = (dir.path().join("cluster"), dir.path().join("input"));
    succeed(Command::new(windlass).arg("init").arg(&repository))?;
    succeed(
        Command::new(recipes().join("import-input.sh"))
            .args([kind, &entries.to_string()])
            .arg(&input),
    )?;
    let began = Instant::now();
    succeed(
        Command::new(windlass)
            .arg("-C")
            .arg(&repository)
            .args(["import", kind])
            .arg(&input),
    )?;
    Ok(millis(began.elapsed()))
}

pub(super) fn table(text: &mut String, rows: &[ImportTime]) {
    if rows.is_empty() {
        return;
    }
    text.push_str("| import | records or sites | time |\n|---|--:|--:|\n");
    for row in rows {
        _ = writeln!(
            text,
            "| {} | {} | {} |",
            row.kind,
            row.entries,
            shown(row.time.median)
        );
    }
    text.push('\n');
}
