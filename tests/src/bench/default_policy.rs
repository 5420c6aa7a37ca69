//! What a new repository's policy adds to the roll that the tools are compared by.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use serde::Serialize;

use super::cluster::NO_SOAK;
use super::nodes;
use super::numbers::Spread;
use super::rounds::{first_roll, run};
use super::tool::{Scenario, Tool, recipes, roll_steps};
use super::workspace::Workspace;
use crate::lab::Lab;

const SOAK_SECONDS: f64 = 10.0;

#[derive(Debug, Serialize)]
pub struct DefaultPolicy {
    pub time: Spread,
    pub without_soaks: Spread,
    /// The turns of the last roll that waited for a whole soak.
    pub soaks: f64,
}

pub fn default_policy(
    lab: &Lab,
    work: &mut Workspace,
    rounds: usize,
    logs: &Path,
) -> Result<DefaultPolicy> {
    work.set_version("prepared")?;
    nodes::prepare(lab, work, &[Tool::Windlass])?;
    first_roll(lab, work, logs)?;
    let template = work.cluster().join("cluster.yaml.in");
    let definition = fs::read_to_string(&template)?;
    let mut measure = |name: &str, policy: &str| -> Result<Spread> {
        fs::write(&template, definition.replace(NO_SOAK, policy))?;
        let mut times = Vec::new();
        for round in 0..rounds {
            work.set_version(&format!("{name}{round}"))?;
            let log = logs.join(format!("policy-{name}-{round}.log"));
            times.push(run(lab, work, Tool::Windlass, Scenario::Change, &log)?.millis);
        }
        Spread::of(&times).context("no rounds")
    };
    let without_soaks = measure("plain", NO_SOAK)?;
    let time = measure("default", &starter_policy()?)?;
    let steps = roll_steps(&work.dir().join("state/rolls.db"))?;
    eprintln!("bench: seconds for each step under the default policy:\n{steps}");
    let soaks = steps
        .lines()
        .filter_map(|line| line.split_once(" soak ")?.1.parse::<f64>().ok())
        .filter(|seconds| *seconds >= SOAK_SECONDS);
    Ok(DefaultPolicy {
        soaks: soaks.count() as f64,
        time,
        without_soaks,
    })
}

fn starter_policy() -> Result<String> {
    let starter = fs::read_to_string(recipes().join("../../repo-template/cluster.yaml"))?;
    let (_, rest) = starter.split_once("\npolicy:\n").context("no policy")?;
    let keys = rest
        .lines()
        .take_while(|line| line.is_empty() || line.starts_with(' '));
    let policy = format!("policy:\n{}", Vec::from_iter(keys).join("\n"));
    ensure!(
        policy.contains(&format!("min_healthy_time: {SOAK_SECONDS}s")),
        "the starter's soak has changed: {policy}"
    );
    Ok(policy)
}
