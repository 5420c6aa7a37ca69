//! The rounds: in each, every tool does every scenario once, one after the other on the same nodes.
//! The order rotates, so that no tool always comes first.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use serde::Serialize;

use super::nodes;
use super::numbers::{Spread, millis, shown};
use super::tool::{Scenario, Tool, print_roll_steps};
use super::workspace::Workspace;
use crate::lab::{Lab, SlowLink};

pub(super) const ROUND_TRIP: Duration = Duration::from_millis(50);

/// One tool in one scenario.
#[derive(Debug, Clone, Serialize)]
pub struct Measured {
    pub tool: Tool,
    pub scenario: Scenario,
    /// Absent where no run succeeded.
    pub time: Option<Spread>,
    /// To the floor's median.
    pub ratio: Option<f64>,
    /// The median of the processes and threads that began on all nodes during a run.
    pub processes: Option<f64>,
    /// Derived, not counted: the time that the delay adds, in round trips for each node. It
    /// includes a node's share of the steps that all nodes take at once.
    pub round_trips: Option<f64>,
    pub failed: usize,
    /// Why the last failed run failed.
    pub why: Option<String>,
}

#[derive(Default)]
struct Runs {
    times: Vec<f64>,
    processes: Vec<f64>,
    failed: usize,
    why: Option<String>,
}

pub(super) struct Sample {
    pub(super) millis: f64,
    processes: Option<u32>,
}

/// A tool that fails is reported in the result and does not end the others' rounds.
pub struct ToolRounds<'a> {
    pub lab: &'a Lab,
    pub tools: &'a [Tool],
    pub rounds: usize,
    /// In how many of the rounds pyinfra and Ansible take part.
    pub slow_rounds: usize,
    pub logs: &'a Path,
}

impl ToolRounds<'_> {
    /// Prepares the nodes, and measures without a delay.
    pub fn nearby(&self, work: &mut Workspace) -> Result<Vec<Measured>> {
        work.set_version("prepared")?;
        nodes::prepare(self.lab, work, self.tools)?;
        if self.tools.contains(&Tool::Windlass) {
            first_roll(self.lab, work, self.logs)?;
        }
        self.measure(work, self.tools, &Scenario::NEARBY)
    }

    /// Changes all files over delayed links, without Ansible. The nodes are unreachable afterwards.
    pub fn distant(&self, work: &mut Workspace, nearby: &[Measured]) -> Result<Vec<Measured>> {
        let mut links = Vec::new();
        for node in self.lab.nodes() {
            links.push(SlowLink::start(node, ROUND_TRIP / 2)?);
        }
        let mut tools = self.tools.to_vec();
        tools.retain(|tool| matches!(tool, Tool::Floor | Tool::Windlass | Tool::Pyinfra));
        let mut rows = self.measure(work, &tools, &[Scenario::Distant])?;
        for row in &mut rows {
            row.round_trips = round_trips(row, nearby, links.len());
        }
        Ok(rows)
    }

    fn measure(
        &self,
        work: &mut Workspace,
        tools: &[Tool],
        scenarios: &[Scenario],
    ) -> Result<Vec<Measured>> {
        let mut runs: BTreeMap<(Scenario, Tool), Runs> = BTreeMap::new();
        for round in 0..self.rounds {
            let mut order = tools.to_vec();
            order.retain(|tool| {
                round < self.slow_rounds || matches!(tool, Tool::Floor | Tool::Windlass)
            });
            let first = round % order.len().max(1);
            order.rotate_left(first);
            for &scenario in scenarios {
                let version = format!("{}-{round}", scenario.word());
                if scenario != Scenario::Nothing {
                    work.set_version(&version)?;
                }
                for &tool in &order {
                    let name = format!("{}-{version}", tool.word());
                    let log = self.logs.join(format!("{name}.log"));
                    let entry = runs.entry((scenario, tool)).or_default();
                    match run(self.lab, work, tool, scenario, &log) {
                        Ok(sample) => {
                            eprintln!("bench: {name}: {}", shown(sample.millis));
                            entry.times.push(sample.millis);
                            entry.processes.extend(sample.processes.map(f64::from));
                        }
                        Err(error) => {
                            eprintln!("bench: {name}: FAILED: {error:#}");
                            entry.failed += 1;
                            entry.why = Some(format!("{error:#}"));
                        }
                    }
                }
            }
        }
        print_roll_steps(&work.dir().join("state/rolls.db"));
        Ok(summed(&runs))
    }
}

fn round_trips(distant: &Measured, nearby: &[Measured], turns: usize) -> Option<f64> {
    let undelayed = nearby
        .iter()
        .find(|row| row.tool == distant.tool && row.scenario == Scenario::Change)?;
    let added = distant.time.as_ref()?.median - undelayed.time.as_ref()?.median;
    Some(added / millis(ROUND_TRIP) / turns as f64)
}

/// Windlass adopts new nodes; every other tool finds its files there already.
pub(super) fn first_roll(lab: &Lab, work: &Workspace, logs: &Path) -> Result<()> {
    let log = logs.join("windlass-first.log");
    run(lab, work, Tool::Windlass, Scenario::Change, &log)
        .context("Windlass cannot take the nodes over")?;
    Ok(())
}

pub(super) fn run(
    lab: &Lab,
    work: &Workspace,
    tool: Tool,
    scenario: Scenario,
    log: &Path,
) -> Result<Sample> {
    let out = File::create(log)?;
    let mut command = tool.command(scenario, work);
    command
        .stdin(Stdio::null())
        .stderr(out.try_clone()?)
        .stdout(out);
    let before = nodes::next_process_ids(lab)?;
    let start = Instant::now();
    let status = command
        .status()
        .with_context(|| format!("cannot run {:?}", command.get_program()))?;
    let time = millis(start.elapsed());
    if !status.success() {
        anyhow::bail!("{status}, see {}", log.display());
    }
    let processes = nodes::started_between(&before, &nodes::next_process_ids(lab)?);
    if matches!(scenario, Scenario::Change | Scenario::Distant) {
        nodes::verify(lab, work, tool)?;
    }
    Ok(Sample {
        millis: time,
        processes,
    })
}

fn summed(runs: &BTreeMap<(Scenario, Tool), Runs>) -> Vec<Measured> {
    let floor = |scenario| {
        let runs = runs.get(&(scenario, Tool::Floor))?;
        Spread::of(&runs.times).map(|time| time.median)
    };
    runs.iter()
        .map(|((scenario, tool), runs)| {
            let time = Spread::of(&runs.times);
            let ratio = time
                .as_ref()
                .zip(floor(*scenario))
                .map(|(own, floor)| own.median / floor);
            Measured {
                tool: *tool,
                scenario: *scenario,
                time,
                ratio,
                processes: Spread::of(&runs.processes).map(|count| count.median),
                round_trips: None,
                failed: runs.failed,
                why: runs.why.clone(),
            }
        })
        .collect()
}
