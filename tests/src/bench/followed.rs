//! What an owner waits for: the releases of a followed application with default settings, beside
//! `docker build` and `docker service update`. `bench/followed.py` takes the times.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs::File;
use std::path::Path;
use std::process::Command;

use anyhow::{Result, ensure};
use serde::{Deserialize, Serialize};

use super::numbers::Spread;
use super::tool::recipes;
use crate::applications::VPSS;
use crate::cluster::Said;
use crate::lab::{Base, Disk, Lab, LabSpec};

/// What starts a release.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Occasion {
    Baseline,
    Polling,
    Webhook,
    Env,
    Rollback,
}

impl Occasion {
    fn title(self) -> &'static str {
        match self {
            Self::Baseline => "`docker build` and `service update`",
            Self::Polling => "A push, with polling",
            Self::Webhook => "A push, with a webhook",
            Self::Env => "`app env`",
            Self::Rollback => "`app rollback`",
        }
    }
}

/// One release, in seconds.
#[derive(Debug, Serialize, Deserialize)]
pub struct TimedRelease {
    scenario: Occasion,
    nodes: usize,
    served: f64,
    reported: f64,
    phases: Vec<(String, f64)>,
}

/// The orders that a bad release has failed.
#[derive(Debug, Serialize, Deserialize)]
pub struct FaultCost {
    fault: String,
    nodes: usize,
    /// Orders a second.
    rate: u32,
    /// `None` if the release was not rolled back.
    failed: Option<u32>,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum ResultLine {
    Release(TimedRelease),
    Fault(FaultCost),
}

/// A later failure keeps what was measured.
pub fn followed(
    program: &Path,
    rounds: usize,
    log: &Path,
    releases: &mut Vec<TimedRelease>,
    costs: &mut Vec<FaultCost>,
) -> Result<()> {
    let image = Said::of(&mut Command::new(recipes().join("../lab/images/node.sh")))?;
    ensure!(image.code == Some(0), "{image}");
    let lab = Lab::boot(&LabSpec {
        base: Base::Stack,
        disk: Disk::Host,
        ..LabSpec::only(&VPSS)
    })?;
    lab.node("vps1")
        .offer_packages(&["age", "bubblewrap", "git"])?;
    let output = lab
        .run_in_net(recipes().join("followed.sh"))
        .arg(lab.number().to_string())
        .arg(program.canonicalize()?)
        .args([image.out.trim(), &rounds.to_string()])
        .stderr(File::create(log)?)
        .output()?;
    for line in String::from_utf8(output.stdout)?.lines() {
        match serde_json::from_str(line)? {
            ResultLine::Release(release) => releases.push(release),
            ResultLine::Fault(cost) => costs.push(cost),
        }
    }
    ensure!(output.status.success(), "see {}", log.display());
    Ok(())
}

fn median(values: impl Iterator<Item = f64>) -> Option<f64> {
    Some(Spread::of(&values.collect::<Vec<_>>())?.median)
}

/// The median of the seconds until every node serves the release.
pub(super) fn served(releases: &[TimedRelease], scenario: Occasion, nodes: usize) -> Option<f64> {
    let alike = releases
        .iter()
        .filter(|release| (release.scenario, release.nodes) == (scenario, nodes));
    median(alike.map(|release| release.served))
}

pub(super) fn table(text: &mut String, releases: &[TimedRelease]) {
    if releases.is_empty() {
        return;
    }
    let mut rows: BTreeMap<_, Vec<&TimedRelease>> = BTreeMap::new();
    for release in releases {
        let key = (release.nodes, release.scenario);
        rows.entry(key).or_default().push(release);
    }
    text.push_str(
        "| Nodes | Release | Served, s | Reported, s | Phases, s |\n|--:|---|--:|--:|---|\n",
    );
    for ((nodes, scenario), rounds) in rows {
        let shown = |figure: &dyn Fn(&TimedRelease) -> Option<f64>| {
            let seconds = median(rounds.iter().filter_map(|round| figure(round)));
            format!("{:.1}", seconds.unwrap_or_default())
        };
        let phases: Vec<String> = rounds[0]
            .phases
            .iter()
            .map(|(name, _)| {
                let seconds = shown(&|round| {
                    let phase = round.phases.iter().find(|(other, _)| other == name);
                    phase.map(|(_, seconds)| *seconds)
                });
                format!("{name} {seconds}")
            })
            .collect();
        _ = writeln!(
            text,
            "| {nodes} | {} | {} | {} | {} |",
            scenario.title(),
            shown(&|round| Some(round.served)),
            shown(&|round| Some(round.reported)),
            phases.join("; ")
        );
    }
    text.push('\n');
}

/// Of the dearest fault at this rate; infinite if one stayed.
pub(super) fn highest_cost(costs: &[FaultCost], rate: u32) -> Option<f64> {
    let alike = costs.iter().filter(|cost| cost.rate == rate);
    let failed = alike.map(|cost| cost.failed.map_or(f64::INFINITY, f64::from));
    failed.reduce(f64::max)
}

pub(super) fn cost_table(text: &mut String, costs: &[FaultCost]) {
    if costs.is_empty() {
        return;
    }
    text.push_str("| Nodes | Bad release | Orders a second | Failed orders |\n|--:|---|--:|--:|\n");
    for cost in costs {
        let rate = Some(cost.rate).filter(|rate| *rate > 0);
        let rate = rate.map(|rate| rate.to_string()).unwrap_or_default();
        let failed = cost.failed.map(|failed| failed.to_string());
        let failed = failed.as_deref().unwrap_or("all, until it is reverted");
        _ = writeln!(
            text,
            "| {} | {} | {rate} | {failed} |",
            cost.nodes, cost.fault
        );
    }
    text.push('\n');
}
