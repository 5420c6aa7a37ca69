//! Requests a second through the edge beside a plain HAProxy, as `bench/edge.py` measures them.

use std::path::Path;
use std::process::Command;

use anyhow::{Result, ensure};
use serde::Serialize;

use super::tool::recipes;
use crate::cluster::Said;

#[derive(Debug, Serialize)]
pub struct EdgeLoad {
    /// In Markdown.
    pub table: String,
    /// To the plain HAProxy; `None` if the table lacks it.
    pub ratio: Option<f64>,
}

pub fn edge(windlass: &Path) -> Result<EdgeLoad> {
    // `init` keeps the key of the example's secrets there.
    let config = tempfile::tempdir()?;
    let mut script = Command::new(recipes().join("edge.py"));
    script.env("XDG_CONFIG_HOME", config.path());
    let said = Said::of(script.arg(windlass.canonicalize()?))?;
    ensure!(said.code == Some(0), "{said}");
    Ok(EdgeLoad {
        ratio: ratio(&said.out),
        table: said.out,
    })
}

fn ratio(table: &str) -> Option<f64> {
    let row = table.lines().find(|row| row.starts_with("| Windlass"))?;
    row.split('|').nth(3)?.trim().parse().ok()
}
