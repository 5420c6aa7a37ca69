//! The one sentence about a cluster: the worst that is true.

use windlass_engine::outcome::Outcome;
use windlass_report::health::{HealthState, TrackedAlert};
use windlass_report::report::alert::{Alert, AlertKind};
use windlass_report::report::message::{Level, Message, Text};
use windlass_report::report::node_list::{part, part_with_verb, with_verb};
use windlass_report::report::status;

use super::deployment;
use super::gather::ClusterOverview;
use super::known::KnownCluster;
use crate::roll::observation_details::RollbackTurn;
use crate::roll::trace::{RollTrace, TraceStand};

/// Each has a shape and a colour in the web UI; the worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum StateMark {
    Stop,
    Back,
    Warn,
    Busy,
    Wait,
    Ok,
}

impl StateMark {
    pub(crate) fn class(self) -> &'static str {
        match self {
            Self::Stop => "stop",
            Self::Back => "back",
            Self::Warn => "warn",
            Self::Busy => "busy",
            Self::Wait => "wait",
            Self::Ok => "ok",
        }
    }

    pub(crate) fn of_health(state: HealthState) -> Self {
        match state {
            HealthState::Down => Self::Stop,
            HealthState::Degraded => Self::Warn,
            HealthState::Unknown => Self::Wait,
            HealthState::Up => Self::Ok,
        }
    }

    pub(crate) fn of_alert(alert: &Alert) -> Self {
        match (alert.key.kind, alert.message.level) {
            (AlertKind::RolledBack, _) => Self::Back,
            (_, Level::Trouble) => Self::Stop,
            _ => Self::Warn,
        }
    }

    pub(crate) fn of_outcome(outcome: &Outcome) -> Self {
        match outcome {
            Outcome::RolledOut { .. } => Self::Ok,
            Outcome::Unchanged { .. } | Outcome::Overtaken { .. } => Self::Wait,
            _ if outcome.was_called_off() || outcome.waits_for_action() => Self::Wait,
            Outcome::RolledBack { .. } | Outcome::TakenBack { .. } => Self::Back,
            Outcome::Refused { .. } => Self::Warn,
            Outcome::Stuck { .. } => Self::Stop,
        }
    }
}

pub(crate) struct ClusterHeadline<'a> {
    pub(crate) mark: StateMark,
    pub(crate) message: Message,
    /// The one that the message is about.
    pub(crate) alert: Option<&'a Alert>,
}

pub(crate) fn headline(overview: &ClusterOverview) -> ClusterHeadline<'_> {
    let known = &overview.known;
    let worst = overview
        .alerts
        .firing()
        .min_by_key(|own| StateMark::of_alert(own));
    // A roll may be what mends the rest.
    let is_first = |own: &&Alert| !known.is_busy() || StateMark::of_alert(own) == StateMark::Stop;
    let lost = lost_node(known, worst);
    let alert = blocking_rollback(overview).or_else(|| match lost {
        Some(lost) => {
            let mut firing = overview.alerts.firing();
            firing.find(|it| it.key == lost.diagnosis.alert.key)
        }
        None => worst.filter(is_first),
    });
    let (mark, message) = match (alert, &known.rolling) {
        (Some(own), _) => (
            StateMark::of_alert(worst.unwrap_or(own)),
            own.message.clone(),
        ),
        (None, Some(trace)) => {
            let (mark, mut message) = rolling(known, trace);
            message
                .about
                .extend(deployment::activity(known).filter(|_| trace.awaited.is_none()));
            (mark, message)
        }
        (None, None) => match (&known.observation.rollback, lost) {
            (Some(turn), _) => (StateMark::Busy, taking_back(turn)),
            (None, Some(lost)) => {
                let mut message = lost.diagnosis.pending().message;
                message.steps.clear();
                (StateMark::Warn, message)
            }
            (None, None) => match deployment::in_progress(known) {
                Some(message) => (StateMark::Busy, message),
                None => with_health(known, at_rest(known)),
            },
        },
    };
    ClusterHeadline {
        mark,
        message,
        alert,
    }
}

/// The node that became unreachable last, even before its alert opens. Only an outage, a stuck node
/// and a later rollback come before it.
fn lost_node<'a>(known: &'a KnownCluster, worst: Option<&Alert>) -> Option<&'a TrackedAlert> {
    let is_current = !known.is_busy() && known.fresh_nodes().is_some();
    let health = known.observation.health.as_ref().filter(|_| is_current)?;
    let tracked = health.tracker.alerts.values();
    let lost = tracked
        .filter(|it| it.is_present && it.diagnosis.alert.key.kind == AlertKind::NodeAway)
        .max_by_key(|it| it.since)?;
    let comes_later = worst.is_some_and(|worst| match StateMark::of_alert(worst) {
        StateMark::Stop => true,
        StateMark::Back => {
            let mut latest = known.latest.iter();
            latest.any(|it| worst.report == Some(it.id) && it.ended > lost.since)
        }
        _ => false,
    });
    (!comes_later).then_some(lost)
}

/// The latest roll's rollback, if it has left a node without a release and no node is stuck.
fn blocking_rollback(overview: &ClusterOverview) -> Option<&Alert> {
    let known = &overview.known;
    let of_kind = |kind| {
        overview
            .alerts
            .firing()
            .filter(move |it| it.key.kind == kind)
    };
    let latest = known.latest.as_ref()?.id;
    let blocks = !known.is_busy()
        && status::has_empty_node(&known.fresh_nodes()?.facts.observed)
        && of_kind(AlertKind::Stuck).next().is_none();
    of_kind(AlertKind::RolledBack).find(|alert| blocks && alert.report == Some(latest))
}

pub(crate) fn rolling(known: &KnownCluster, trace: &RollTrace) -> (StateMark, Message) {
    let commit = deployment::release_of(known, &trace.commit);
    let holding = trace.with(TraceStand::Done).len() + trace.unchanged;
    let (turn, back) = (
        trace.with(TraceStand::InTurn),
        trace.with(TraceStand::GoesBack),
    );
    let (mark, words) = if trace.has_failed() && back.is_empty() {
        (StateMark::Back, " is being rolled back.".to_owned())
    } else if trace.has_failed() {
        let back = with_verb(back, "rolls back", "roll back");
        (StateMark::Back, format!(" is being rolled back; {back}."))
    } else if !turn.is_empty() {
        let turn = with_verb(turn, "has its turn", "have their turns");
        (
            StateMark::Busy,
            format!(" is on {} of {} nodes; {turn}.", holding, trace.all()),
        )
    } else if holding > trace.unchanged {
        (
            StateMark::Busy,
            format!(" is on {}.", part(holding, trace.all())),
        )
    } else {
        (
            StateMark::Busy,
            " is sent to the nodes, and checked there.".to_owned(),
        )
    };
    let mut message = Message::new(Level::Fine, commit.words(words));
    let awaited = trace.awaited.as_ref();
    let awaited = awaited.map(|(node, words)| Text::told(&format!("{node} {words}")).ended());
    message.about.extend(awaited);
    (mark, message)
}

fn taking_back(turn: &RollbackTurn) -> Message {
    let words = format!(" is being rolled back; {} has its turn.", turn.node);
    Message::new(Level::Fine, Text::commit(&turn.commit, "").words(words))
}

/// Puts the last health check before what the nodes run, unless that needs attention itself.
fn with_health(known: &KnownCluster, (mark, rolled): (StateMark, Message)) -> (StateMark, Message) {
    let Some(health) = known
        .observation
        .health
        .as_ref()
        .filter(|_| known.fresh_nodes().is_some())
    else {
        return (mark, rolled);
    };
    let tracked = health.tracker.alerts.values();
    let present = tracked
        .filter(|tracked| tracked.is_present)
        .map(|tracked| &tracked.diagnosis);
    if let Some(worst) = present.min_by_key(|found| (found.is_converging(), !found.alert.urgent)) {
        let mut message = worst.pending().message;
        message.steps.clear();
        let mark = if worst.is_converging() {
            StateMark::Busy
        } else {
            StateMark::Warn
        };
        return (mark, message);
    }
    if mark != StateMark::Ok {
        return (mark, rolled);
    }
    let (summary, is_complete) = if health.is_stale(&known.now) {
        ("Health is unknown: the check is overdue.".to_owned(), false)
    } else {
        health.grid.summary(&health.facts)
    };
    let mark = if is_complete { mark } else { StateMark::Wait };
    (
        mark,
        Message::new(Level::Fine, summary).about(rolled.headline),
    )
}

fn at_rest(known: &KnownCluster) -> (StateMark, Message) {
    let plain = |mark, headline: Text| (mark, Message::new(Level::Fine, headline));
    if let Some(report) = known.taken_back() {
        let mut message = known.told(report, &report.outcome);
        message.steps.append(&mut message.options);
        return (StateMark::Wait, message);
    }
    if let Some(report) = known.latest.as_ref().filter(|it| it.awaits_first_push())
        && let Outcome::Refused { findings } = &report.outcome
    {
        let mut message = Message::new(Level::Fine, "Waiting for the first push.");
        message
            .about
            .extend(findings.iter().map(|it| Text::sentence(&it.message)));
        return (StateMark::Wait, message);
    }
    let Some(observation) = known.fresh_nodes() else {
        return match (&known.latest, known.nodes()) {
            (Some(report), Some(_)) if report.outcome.exit_code() == 0 => {
                plain(StateMark::Ok, known.told(report, &report.outcome).headline)
            }
            (None, _) if known.record.rolled.is_none() => {
                plain(StateMark::Wait, "Nothing was rolled out yet.".into())
            }
            _ => plain(StateMark::Wait, "Checking the nodes.".into()),
        };
    };
    let facts = &observation.facts;
    let mut status = status::message(facts);
    let mark = match status.level {
        Level::Fine => StateMark::Ok,
        _ if facts.observed.states().any(|own| own.is_changing()) => StateMark::Busy,
        // Not yet for long enough to need a person.
        _ if !observation.faults.is_empty() => StateMark::Warn,
        _ => StateMark::Wait,
    };
    // The nodes remember a rollback for longer than it matters.
    if status.level == Level::Trouble && observation.faults.is_empty() {
        let held = facts
            .held
            .as_ref()
            .filter(|own| own.nodes.len() == facts.order.len());
        if let Some(held) = held {
            let all = part_with_verb(held.nodes.len(), facts.order.len(), "runs ", "run ");
            let headline = Text::from(all).join(Text::commit(&held.commit, &held.subject));
            status.headline = headline.words(".");
            return plain(StateMark::Ok, status.headline);
        }
    }
    let (mark, mut message) = plain(mark, status.headline);
    message.about.extend(facts.sites.sentence());
    (mark, message)
}
