//! What `windlass check` takes on the generated repositories of `bench/repository.sh`, beside how
//! much they render to and how much `windlass diff` prints for one changed line.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use serde::Serialize;

use super::numbers::{Spread, millis, shown};
use super::tool::recipes;
use super::workspace::succeed;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct RepositorySize {
    pub nodes: usize,
    pub sites: usize,
    /// With any, the repository is the example `stack`, and each further stack adds a site.
    pub stacks: usize,
}

impl RepositorySize {
    pub(super) const FULL_STACK: Self = Self::new(6, 3, 2);
    pub(super) const TEN_NODES: Self = Self::new(10, 1000, 0);
    pub(super) const HUNDRED_NODES: Self = Self::new(100, 1000, 0);
    pub const ALL: [Self; 4] = [
        Self::FULL_STACK,
        Self::new(6, 21, 20),
        Self::TEN_NODES,
        Self::HUNDRED_NODES,
    ];

    const fn new(nodes: usize, sites: usize, stacks: usize) -> Self {
        Self {
            nodes,
            sites,
            stacks,
        }
    }
}

#[derive(Debug, Serialize)]
pub struct CheckTime {
    pub size: RepositorySize,
    pub time: Spread,
    pub rendered_bytes: u64,
    pub diff_bytes: usize,
}

pub fn check_time(windlass: &Path, size: RepositorySize, rounds: usize) -> Result<CheckTime> {
    let dir = tempfile::tempdir()?;
    let (repository, out) = (dir.path().join("cluster"), dir.path().join("out"));
    succeed(
        Command::new(recipes().join("repository.sh"))
            // `init` keeps the key of the example's secrets there.
            .env("XDG_CONFIG_HOME", dir.path())
            .arg(windlass.canonicalize()?)
            .arg(&repository)
            .args([size.nodes, size.sites, size.stacks].map(|count| count.to_string())),
    )?;
    let run = |arguments: &[&str]| -> Result<usize> {
        let output = Command::new(windlass)
            .env("XDG_CONFIG_HOME", dir.path())
            .arg("-C")
            .arg(&repository)
            .args(arguments)
            .output()?;
        let printed = String::from_utf8_lossy(&output.stdout);
        let error = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "{arguments:?}: {printed}{error}");
        Ok(printed.len())
    };
    let mut times = Vec::new();
    for _ in 0..rounds {
        let began = Instant::now();
        run(&["check"])?;
        times.push(millis(began.elapsed()));
    }
    run(&["render", "--out", out.to_str().context("a path in UTF-8")?])?;
    Ok(CheckTime {
        size,
        time: Spread::of(&times).context("no rounds")?,
        rendered_bytes: bytes_below(&out)?,
        diff_bytes: run(&["diff"])?,
    })
}

fn bytes_below(path: &Path) -> Result<u64> {
    if path.is_dir() {
        fs::read_dir(path)?
            .map(|entry| bytes_below(&entry?.path()))
            .sum()
    } else {
        Ok(fs::metadata(path)?.len())
    }
}

pub(super) fn table(text: &mut String, rows: &[CheckTime]) {
    if rows.is_empty() {
        return;
    }
    text.push_str("| nodes | sites | stacks | `windlass check` | rendered | diff of one line |\n");
    text.push_str("|--:|--:|--:|--:|--:|--:|\n");
    for row in rows {
        _ = writeln!(
            text,
            "| {} | {} | {} | {} | {} KiB | {} bytes |",
            row.size.nodes,
            row.size.sites,
            row.size.stacks,
            shown(row.time.median),
            row.rendered_bytes / 1024,
            row.diff_bytes
        );
    }
    text.push('\n');
}
