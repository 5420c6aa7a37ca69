//! The result as JSON for programs and as tables for people.

use std::fmt::Write as _;

use serde::Serialize;

use super::applications::IdleNode;
use super::checks::{self, CheckTime};
use super::default_policy::DefaultPolicy;
use super::edge::EdgeLoad;
use super::first_push::Milestone;
use super::followed::{self, FaultCost, TimedRelease};
use super::hooks::Hooks;
use super::idle::Idle;
use super::imports::{self, ImportTime};
use super::machine::Machine;
use super::new_tag::NewTag;
use super::numbers::{Spread, shown};
use super::previews::Previews;
use super::pushes::Pushes;
use super::rounds::{Measured, ROUND_TRIP};
use super::scale::Scale;
use super::tool::{Scenario, Tool};
use super::views::{self, Views};

#[derive(Debug, Default, Serialize)]
pub struct Report {
    pub machine: Machine,
    pub nodes: Vec<Measured>,
    pub core: Vec<Scale>,
    pub checks: Vec<CheckTime>,
    pub imports: Vec<ImportTime>,
    pub idle: Option<Idle>,
    pub hooks: Option<Hooks>,
    pub pushes: Option<Pushes>,
    pub followed: Vec<TimedRelease>,
    pub fault_costs: Vec<FaultCost>,
    pub new_tag: Option<NewTag>,
    /// From the push of a release that answers 500 until its error is shown.
    pub failing_tag_seconds: Option<f64>,
    pub edge: Option<EdgeLoad>,
    pub default_policy: Option<DefaultPolicy>,
    pub idle_cluster: Vec<IdleNode>,
    pub first_push: Vec<Milestone>,
    pub previews: Option<Previews>,
    pub views: Option<Views>,
    /// Parts that could not be measured, and why.
    pub missing: Vec<String>,
}

impl Report {
    /// Every part and every tool that failed. A missed aim is no failure.
    pub fn failures(&self) -> Vec<String> {
        let tools = self.nodes.iter().filter_map(|row| {
            let (tool, scenario) = (row.tool.title(), row.scenario.word());
            Some(format!("{tool}, {scenario}: {}", row.why.as_ref()?))
        });
        tools.chain(self.missing.iter().cloned()).collect()
    }
}

/// The tables as `docs/benchmarks.md` shows them.
pub fn markdown(report: &Report) -> String {
    let mut text = String::new();
    machine(&mut text, &report.machine);
    followed::table(&mut text, &report.followed);
    followed::cost_table(&mut text, &report.fault_costs);
    for scenario in Scenario::NEARBY {
        nodes(&mut text, scenario, &report.nodes);
    }
    distant(&mut text, &report.nodes);
    core(&mut text, &report.core);
    checks::table(&mut text, &report.checks);
    imports::table(&mut text, &report.imports);
    if let Some(idle) = &report.idle {
        _ = writeln!(
            text,
            "Idle worker, after {} s: {:.1} MiB resident, {:.1} MiB of it its own memory; {:.1} MiB at its peak. Binary: {:.1} MiB.\n",
            idle.seconds, idle.resident_mib, idle.own_mib, idle.peak_mib, idle.binary_mib
        );
    }
    if let Some(measured) = &report.hooks {
        hooks(&mut text, measured);
    }
    if let Some(Pushes { embedded, amqp }) = &report.pushes {
        _ = writeln!(
            text,
            "From `git push` to the first node that is changed: {} through the embedded queue, {} through RabbitMQ.\n",
            around(embedded),
            around(amqp)
        );
    }
    if let Some(measured) = &report.new_tag {
        _ = writeln!(
            text,
            "A new tag on three nodes: {}. `docker service update`: {}; × {:.1}.\n",
            around(&measured.windlass),
            around(&measured.docker),
            measured.ratio
        );
    }
    if let Some(measured) = &report.previews {
        _ = writeln!(
            text,
            "From a request's webhook to its comment ({} sites, {} nodes, one line changed): {}. The programs alone: {}; × {:.1}.\n",
            measured.sites,
            measured.nodes,
            around(&measured.posted),
            around(&measured.programs),
            measured.ratio
        );
    }
    if let Some(measured) = &report.views {
        views::table(&mut text, measured);
    }
    clusters(&mut text, report);
    for why in &report.missing {
        _ = writeln!(text, "Not measured: {why}\n");
    }
    text
}

fn distant(text: &mut String, measured: &[Measured]) {
    nodes(text, Scenario::Distant, measured);
    for row in measured {
        if let Some(round_trips) = row.round_trips {
            _ = writeln!(
                text,
                "{}: {round_trips:.0} round trips a turn, derived as the added time ÷ {} ms ÷ the nodes.\n",
                row.tool.title(),
                ROUND_TRIP.as_millis()
            );
        }
    }
}

fn clusters(text: &mut String, report: &Report) {
    if let Some(seconds) = report.failing_tag_seconds {
        _ = writeln!(
            text,
            "A release that answers 500: its error is shown {seconds:.1} s after the push.\n"
        );
    }
    if let Some(measured) = &report.edge {
        _ = writeln!(text, "**Requests through the edge**\n\n{}", measured.table);
    }
    if let Some(measured) = &report.default_policy {
        _ = writeln!(
            text,
            "All files with a new repository's policy: {}. Without soaks: {}.\n",
            around(&measured.time),
            around(&measured.without_soaks)
        );
    }
    for idle in &report.idle_cluster {
        _ = writeln!(
            text,
            "Idle {}, with the blog checked at {}: {:.0} GB a month; {:.1} % of a core, of which {:.1} % are Windlass' checks and timers.\n",
            idle.node,
            idle.health_path.as_deref().unwrap_or("the default path"),
            idle.gb_per_month,
            idle.total_cpu_percent,
            idle.windlass_cpu_percent
        );
    }
    for Milestone { seconds, reached } in &report.first_push {
        _ = writeln!(text, "First push, after {seconds} s: {reached}.\n");
    }
}

fn machine(text: &mut String, machine: &Machine) {
    let Machine {
        processor,
        cores,
        memory_gib,
        system,
        ..
    } = machine;
    _ = writeln!(
        text,
        "{processor}, {cores} cores, {memory_gib} GiB, {system}; {}. Load before {}, after {}.",
        machine.versions.join(", "),
        machine.load_before,
        machine.load_after
    );
    if let Some(login) = &machine.login {
        _ = writeln!(text, "One new SSH connection to a node: {}.", around(login));
    }
    text.push('\n');
}

fn nodes(text: &mut String, scenario: Scenario, measured: &[Measured]) {
    let rows: Vec<&Measured> = measured
        .iter()
        .filter(|row| row.scenario == scenario)
        .collect();
    if rows.is_empty() {
        return;
    }
    let windlass = rows.iter().find(|row| row.tool == Tool::Windlass);
    let windlass = windlass
        .and_then(|row| row.time.as_ref())
        .map(|time| time.median);
    let title = match scenario {
        Scenario::Change => "All files change, one node at a time",
        Scenario::Nothing => "Nothing changed",
        Scenario::Diff => "Diff only, all files would change",
        Scenario::Distant => "All files change, over delayed links",
    };
    _ = writeln!(
        text,
        "**{title}**\n\n| tool | median | min – max | runs | × floor | × Windlass | processes and threads on the nodes |\n|---|--:|--:|--:|--:|--:|--:|"
    );
    for row in rows {
        let name = row.tool.title();
        let Some(time) = &row.time else {
            _ = writeln!(
                text,
                "| {name} | failed | {} | 0 | | | |",
                row.why.as_deref().unwrap_or_default()
            );
            continue;
        };
        let failed = if row.failed > 0 {
            format!(" ({} failed)", row.failed)
        } else {
            String::new()
        };
        _ = writeln!(
            text,
            "| {name} | {} | {} – {} | {}{failed} | {} | {} | {} |",
            shown(time.median),
            shown(time.min),
            shown(time.max),
            time.runs,
            times(row.ratio),
            times(windlass.map(|windlass| time.median / windlass)),
            times(row.processes)
        );
    }
    text.push('\n');
}

fn core(text: &mut String, scales: &[Scale]) {
    if scales.is_empty() {
        return;
    }
    _ = writeln!(
        text,
        "**Core alone: load, cross-check and render 3 nodes**\n\n\
         | sites | files | first | of it model / render | one line changed | of it model / render | peak memory |\n\
         |--:|--:|--:|--:|--:|--:|--:|"
    );
    for scale in scales {
        let (first, change) = (&scale.first_parts, &scale.change_parts);
        _ = writeln!(
            text,
            "| {} | {} | {} | {} / {} | {} | {} / {} | {:.0} MiB |",
            scale.sites,
            scale.files,
            around(&scale.first),
            shown(first.model),
            shown(first.render),
            around(&scale.change),
            shown(change.model),
            shown(change.render),
            scale.peak_mib.median
        );
    }
    text.push('\n');
}

fn hooks(text: &mut String, hooks: &Hooks) {
    _ = writeln!(
        text,
        "**Hooks, each with its event at RabbitMQ**\n\n| | a second | min – max | × published |\n|---|--:|--:|--:|"
    );
    let rows = [
        ("published by lapin alone, confirmed", &hooks.published),
        ("hooks answered", &hooks.answered),
        (
            "hooks answered and their events confirmed",
            &hooks.confirmed,
        ),
    ];
    for (name, rate) in rows {
        let Spread {
            median, min, max, ..
        } = rate;
        let ratio = median / hooks.published.median;
        _ = writeln!(
            text,
            "| {name} | {median:.0} | {min:.0} – {max:.0} | {ratio:.2} |"
        );
    }
    text.push('\n');
}

fn around(spread: &Spread) -> String {
    let Spread {
        median, min, max, ..
    } = spread;
    format!("{} ({} – {})", shown(*median), shown(*min), shown(*max))
}

fn times(ratio: Option<f64>) -> String {
    match ratio {
        None => String::new(),
        Some(ratio) if ratio < 10.0 => format!("{ratio:.1}"),
        Some(ratio) => format!("{ratio:.0}"),
    }
}
