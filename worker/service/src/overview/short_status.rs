//! `windlass status` from what the worker knows. A health check that is overdue, or older than the
//! last roll, is never shown as the present.

use serde::{Deserialize, Serialize};
use windlass_report::health::{HealthState, StatusTables, rounded_duration};
use windlass_report::report::alert::{Alert, AlertKind};
use windlass_report::report::message::{Level, Text};
use windlass_report::report::terminal::Layout;

use super::deployment::is_deploying;
use super::gather::ClusterOverview;
use super::headline::{StateMark, headline};
use super::known::KnownCluster;
use crate::roll::observation_details::HealthSnapshot;

/// Alerts or sites; further ones are counted.
const MOST_LISTED: usize = 5;

#[derive(Debug, Serialize, Deserialize)]
pub struct ShortStatus {
    pub text: String,
    pub verdict: StatusVerdict,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum StatusVerdict {
    Fine,
    Findings,
    Stuck,
}

impl ShortStatus {
    /// `None` where only a new health check can tell whether anything is wrong.
    pub(crate) fn of(overview: &ClusterOverview, layout: &Layout) -> Option<Self> {
        let (known, first) = (&overview.known, headline(overview));
        let tables = tables(known);
        // Every roll counts as deploying until the check that follows it.
        let awaits_check = first.alert.is_none()
            && !known.is_busy()
            && is_deploying(known)
            && !known.observation.progress.has_step;
        let is_quiet = awaits_check || matches!(first.mark, StateMark::Ok | StateMark::Wait);
        if is_quiet && tables.is_none() && known.record.rolled.is_some() {
            return None;
        }
        let mut message = first.message;
        if let Some(tables) = &tables {
            tables.drop_repetitions(&mut message);
        }
        message.about.extend(down_in_roll(known));
        let verdict = verdict(overview, first.mark);
        match first.mark {
            StateMark::Ok if verdict == StatusVerdict::Fine => {
                message = message.about("Nothing needs attention.");
            }
            StateMark::Warn if first.alert.is_none() => {
                message.level = message.level.max(Level::Attention);
                message = message.about("The worker checks again before it raises an alert.");
            }
            _ => {}
        }
        let others = overview
            .alerts
            .firing()
            .filter(|alert| Some(*alert) != first.alert);
        let mut blocks = vec![layout.message(&message)];
        blocks.extend(listed(&Vec::from_iter(others), layout));
        let waits = known.observation.follow_waits.values();
        let waits: String = waits.map(|wait| layout.paragraph(wait)).collect();
        blocks.extend(Some(waits).filter(|lines| !lines.is_empty()));
        blocks.extend(tables.map(|tables| tables.short(layout)));
        let risks = known
            .observation
            .single_points
            .as_ref()
            .map(|line| layout.paragraph(line));
        blocks.push(risks.unwrap_or_default() + layout.paragraph(&age(known).into()).as_str());
        Some(Self {
            text: blocks.join("\n"),
            verdict,
        })
    }
}

fn current_health(known: &KnownCluster) -> Option<&HealthSnapshot> {
    let health = known.observation.health.as_deref()?;
    let is_outdated =
        known.is_busy() || known.fresh_nodes().is_none() || health.is_stale(&known.now);
    (!is_outdated).then_some(health)
}

fn tables(known: &KnownCluster) -> Option<StatusTables<'_>> {
    let health = current_health(known)?;
    Some(StatusTables {
        nodes: &known.nodes()?.facts,
        health: &health.facts,
        grid: &health.grid,
        applications: &known.observation.applications,
        remarks: known
            .observation
            .code
            .iter()
            .take(MOST_LISTED)
            .map(|(name, code)| known.observation.applications.release_line(name, code))
            .collect(),
    })
}

/// A fault counts before its alert opens, as it does when `status` probes.
fn verdict(overview: &ClusterOverview, mark: StateMark) -> StatusVerdict {
    let (known, alerts) = (&overview.known, &overview.alerts);
    if alerts
        .firing()
        .any(|alert| alert.key.kind == AlertKind::Stuck)
    {
        return StatusVerdict::Stuck;
    }
    let mut faults = known
        .observation
        .health
        .iter()
        .flat_map(|health| health.tracker.alerts.values());
    let has_findings = mark < StateMark::Busy
        || alerts.firing().next().is_some()
        || faults.any(|fault| fault.is_present)
        || is_deploying(known)
        || down_in_roll(known).is_some();
    if has_findings {
        StatusVerdict::Findings
    } else {
        StatusVerdict::Fine
    }
}

/// Only the sites are probed during a roll, and no alert opens.
fn down_in_roll(known: &KnownCluster) -> Option<Text> {
    let health = known
        .observation
        .health
        .as_ref()
        .filter(|_| known.is_busy())?;
    let sites = health.facts.sites.iter();
    let down =
        sites.filter(|site| site.state == HealthState::Down && !health.tracker.is_deploying(site));
    let names = Text::list(down.map(|site| &site.name), MOST_LISTED);
    (!names.is_empty()).then(|| Text::from("Down at the moment: ").join(names).ended())
}

fn listed(alerts: &[&Alert], layout: &Layout) -> Option<String> {
    let shown = alerts.iter().take(MOST_LISTED);
    let lines: String = shown
        .map(|alert| layout.beside("- ", &alert.message.headline))
        .collect();
    match alerts.len() {
        0 => None,
        1..=MOST_LISTED => Some(format!("Also open:\n{lines}")),
        all => Some(format!(
            "Also open:\n{lines}- and {} more\n",
            all - MOST_LISTED
        )),
    }
}

fn age(known: &KnownCluster) -> String {
    let Some(observation) = known.nodes() else {
        return "The worker has not checked the nodes yet.".to_owned();
    };
    let age = known.now.timestamp().duration_since(observation.at).abs();
    let age = rounded_duration(age.as_secs_f64());
    let checked = match current_health(known) {
        Some(_) => format!("Checked {age} ago."),
        None => format!("The last health check, {age} ago, is out of date."),
    };
    format!("{checked} `windlass status --full` checks now and shows everything.")
}
