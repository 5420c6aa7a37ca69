//! The view of one roll, under way or past: a column for each node, a line for each step.

use std::sync::Arc;

use axum::response::Response;
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};
use windlass_adapters::store::latest_roll::ROLLBACK;
use windlass_adapters::store::reports::Report;
use windlass_engine::outcome::Outcome;
use windlass_model::fence::generation;
use windlass_model::finding::Severity;
use windlass_report::report::escape::clean;
use windlass_report::report::message::{Message, Text};

use super::html::sentence;
use super::layout::{self, Template};
use super::top::{Top, link};
use super::view::{PageView, digits, missing};
use crate::overview::deployment;
use crate::overview::headline::{StateMark, rolling};
use crate::roll::StoreJournal;
use crate::roll::trace::{NodeTrace, RollTrace, TraceStand};

static ROLL: Template = Template::new(include_str!("roll.html"));

/// A roll under way has no report yet, and is named by the time at which it began.
const BEGAN: &str = "began-";
/// Among how many reports that of such a roll is looked for.
const LOOK_BACK: u32 = 100;
/// Further findings are left to `windlass check`.
const MOST_FINDINGS: usize = 40;

pub(super) fn path(view: &PageView, trace: &RollTrace) -> String {
    view.known()
        .path(&format!("rolls/{BEGAN}{}", trace.began.as_millisecond()))
}

pub(super) fn mark(stand: TraceStand) -> StateMark {
    match stand {
        TraceStand::Waits => StateMark::Wait,
        TraceStand::InTurn => StateMark::Busy,
        TraceStand::Done => StateMark::Ok,
        TraceStand::GoesBack | TraceStand::Back => StateMark::Back,
        TraceStand::Stuck => StateMark::Stop,
    }
}

pub(super) async fn show(view: PageView) -> Response {
    let (report, trace, number) = match find(&view).await {
        Ok(found) => found,
        Err(error) => return layout::failed(&error),
    };
    let trace = trace.map(|it| view.shown(Arc::unwrap_or_clone(it)));
    let (top, message) = match (&report, &trace) {
        (Some(report), _) => ended(&view, report),
        (None, Some(trace)) => {
            let (mark, message) = rolling(view.known(), trace);
            (Top::new(&view, mark, &message), message)
        }
        (None, None) => return missing("There is no such roll, or it was too old to be kept."),
    };
    let main = main(&view, &top, report.as_ref(), trace.as_ref(), number);
    view.respond("history", &message.headline, main)
}

/// With the roll's number in the log, where the journal has it.
type FoundRoll = (Option<Report>, Option<Arc<RollTrace>>, Option<u64>);

async fn find(view: &PageView) -> anyhow::Result<FoundRoll> {
    let (api, known) = (&view.api, view.known());
    let began = view
        .name
        .strip_prefix(BEGAN)
        .and_then(|own| own.parse().ok());
    let began = began.and_then(|began| Timestamp::from_millisecond(began).ok());
    let report = match (began, view.name.parse()) {
        (Some(began), _) => {
            let end = began.saturating_add(SignedDuration::from_millis(1))?;
            let active = known
                .rolling
                .clone()
                .filter(|own| (began..end).contains(&own.began));
            if active.is_some() {
                return Ok((None, active, None));
            }
            let reports = api.store.reports(Some(&known.cluster), LOOK_BACK).await?;
            let mut reports = reports.into_iter();
            let Some(report) = reports.find(|own| own.started <= end && began <= own.ended) else {
                // Its report is about to be stored, or another worker has the next turn.
                return Ok((
                    None,
                    api.live.earlier_trace(&known.cluster, (began, end)),
                    None,
                ));
            };
            Some(report)
        }
        (None, Ok(id)) => api.store.report(id).await?,
        (None, Err(_)) => None,
    };
    let Some(report) = report.filter(|own| own.cluster == known.cluster) else {
        return Ok((None, None, None));
    };
    // The search for a roll that does not exist would read all of them.
    let is_idle = matches!(
        report.outcome,
        Outcome::Refused { .. } | Outcome::Unchanged { .. }
    );
    if is_idle || report.trigger == ROLLBACK {
        return Ok((Some(report), None, None));
    }
    let time = (report.started, report.ended);
    let journal = StoreJournal::new(api.store.clone());
    let stored = journal.begun_between(&known.cluster, time).await?;
    let number = stored
        .as_ref()
        .filter(|(plan, _)| plan.commit == report.commit)
        .map(|(plan, _)| generation(plan.fence));
    let trace = match stored {
        Some((plan, entries)) => RollTrace::of_journal(&plan, &entries).map(Arc::new),
        None => api.live.earlier_trace(&known.cluster, time),
    };
    let trace = trace.filter(|own| own.commit == report.commit);
    Ok((Some(report), trace, number))
}

fn ended(view: &PageView, report: &Report) -> (Top, Message) {
    let known = view.known();
    let mut message = known.told(report, &report.outcome);
    let is_latest = known.latest.as_ref().is_some_and(|own| own.id == report.id);
    if is_latest
        && known.observation.progress.is_unsettled(report)
        && let Some(deploying) = deployment::in_progress(known)
    {
        return (Top::new(view, StateMark::Busy, &deploying), deploying);
    }
    if !is_latest {
        // What was to be typed then would now be about another roll.
        message
            .steps
            .retain(|step| step.command.is_none() || !step.evidence.is_empty());
        if matches!(report.outcome, Outcome::TakenBack { .. }) {
            message.steps.clear();
        }
        message
            .steps
            .iter_mut()
            .for_each(|step| step.command = None);
        message.about.push("There is a later report.".into());
    }
    let mut top = Top::new(view, StateMark::of_outcome(&report.outcome), &message);
    if !message.steps.is_empty() {
        top.shape = report.outcome.word().to_owned();
    }
    let mut firing = view.overview.alerts.firing();
    if let Some(alert) = firing.find(|alert| alert.report == Some(report.id)) {
        top.buttons_html = Top::of_alert(view, alert).buttons_html;
    } else if is_latest && matches!(report.outcome, Outcome::Stuck { .. }) {
        top.add(&link(&known.path(""), "Current state of the nodes"));
    }
    (top, message)
}

fn main(
    view: &PageView,
    top: &Top,
    report: Option<&Report>,
    trace: Option<&RollTrace>,
    number: Option<u64>,
) -> anyhow::Result<String> {
    let clock = |at| view.time(at, "%H:%M:%S");
    let about = match (report, trace) {
        (Some(own), _) => {
            let (day, from) = (view.time(own.started, "%-d %B"), clock(own.started));
            let (what, why) = (
                view.credited(&own.commit, &own.subject),
                sentence(&Text::told(&own.trigger)),
            );
            format!(
                "{what}: {day}, {from} to {}, triggered by {why}.",
                clock(own.ended)
            )
        }
        (None, Some(own)) => {
            format!(
                "{}: since {}.",
                view.credited(&own.commit, &own.subject),
                clock(own.began)
            )
        }
        (None, None) => String::new(),
    };
    let nodes = trace.iter().flat_map(|trace| {
        trace
            .nodes
            .iter()
            .map(|own| column(view, trace, own, report.is_some()))
    });
    let has_turns = report.is_some_and(|own| {
        !matches!(
            own.outcome,
            Outcome::Refused { .. } | Outcome::Unchanged { .. }
        )
    });
    let changes = report.filter(|own| has_turns && own.bundle.is_some());
    ROLL.render(&json!({
        "top_html": top.render()?,
        "about_html": about,
        "number": number,
        "root": view.known().path(""),
        "changes": changes.map(|own| own.id),
        "findings": report.map(|own| findings(view, own)).unwrap_or_default(),
        "nodes": nodes.collect::<Vec<_>>(),
        "is_untraced": has_turns && trace.is_none(),
    }))
}

fn column(view: &PageView, trace: &RollTrace, own: &NodeTrace, is_over: bool) -> Value {
    let steps = own.steps.iter().map(|step| {
        let (time, words) = (view.time(step.at, "%H:%M:%S"), clean(&step.words));
        json!({ "time": time, "words": words, "failed": step.failed })
    });
    let state = match own.stand {
        TraceStand::Waits if is_over || trace.has_failed() => "was not touched".to_owned(),
        TraceStand::InTurn | TraceStand::GoesBack if is_over => {
            "its later steps are not known here".to_owned()
        }
        TraceStand::Done => format!("runs {}", digits(&trace.commit)),
        TraceStand::Back => "rolled back".to_owned(),
        TraceStand::Stuck => "stuck".to_owned(),
        _ => clean(&own.doing),
    };
    json!({
        "name": own.node,
        "mark": mark(own.stand).class(),
        "state": state,
        "work_html": sentence(&own.work),
        "steps": steps.collect::<Vec<_>>(),
    })
}

/// The places of a refusal's errors, which its sentences leave out.
fn findings(view: &PageView, report: &Report) -> Vec<Value> {
    let Outcome::Refused { findings } = &report.outcome else {
        return Vec::new();
    };
    let errors = findings
        .iter()
        .filter(|own| own.severity == Severity::Error);
    let placed = errors.filter_map(|own| {
        let at = own.at.as_ref()?;
        let line = (at.line > 0).then(|| format!(":{}", at.line));
        let place = clean(&format!("{}{}", at.file, line.unwrap_or_default()));
        Some(json!({ "place": place, "html": view.sentence(&Text::told(&own.message)) }))
    });
    placed.take(MOST_FINDINGS).collect()
}
