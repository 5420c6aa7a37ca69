//! Describes a roll's events in a few words, for the terminal, the log and the API.

use windlass_engine::outcome::RollFailure;
use windlass_engine::plan::Plan;
use windlass_engine::roll::{
    Failing, RollEvent, RollState, TurnAction, TurnPhase, TurnRecordStatus,
};
use windlass_model::finding::{Findings, Severity};
use windlass_model::ids::NodeName;
use windlass_model::reason::NotYet;

use super::failure::{gate_name, reason};
use super::message::Text;

/// Something about a node, or about several where there is no name.
pub type OfNode<'a, T> = (Option<&'a NodeName>, T);

/// A step that is over, for a line that stays. `state`: after the event.
pub fn finished<'a>(
    plan: &Plan,
    state: &RollState,
    event: &'a RollEvent,
) -> Option<OfNode<'a, Text>> {
    let text = match event {
        RollEvent::Done {
            act: TurnAction::Check,
            ..
        } => return staged(state).map(|text| (None, text)),
        RollEvent::Done {
            act: TurnAction::Confirm,
            ..
        }
        | RollEvent::Learned {
            fate: TurnRecordStatus::Confirmed,
            ..
        } => Text::from("runs ").join(Text::commit(&plan.commit, "")),
        RollEvent::Done {
            act: TurnAction::Rollback,
            ..
        } => Text::from("has its previous files again"),
        RollEvent::Learned {
            fate: TurnRecordStatus::WentBack { reason },
            ..
        } => Text::from("rolled back automatically: ").join(Text::told(reason)),
        RollEvent::Failed { .. } => failed_step(event)?,
        RollEvent::Refused { findings, .. } => {
            Text::from("rejects its files: ").join(first_error(findings))
        }
        RollEvent::Declined { message, .. } => Text::told(message),
        RollEvent::Lost { node, message, .. } => silent(node, message),
        RollEvent::GivenUp { .. } => Text::from("stopped responding"),
        RollEvent::Stuck { message, .. } => Text::from("is stuck: ").join(Text::told(message)),
        RollEvent::Fenced { message, .. } => {
            Text::from("was taken over by a newer roll: ").join(Text::told(message))
        }
        RollEvent::Prechecked { failing, .. } if state.is_untouched() => {
            return failed_before(failing).map(|text| (None, text));
        }
        RollEvent::Overdue => return Some((None, "no node became healthy in time".into())),
        _ => return None,
    };
    Some((event.node(), text))
}

/// What is waited for after the event, in a few words.
pub fn awaited<'a>(state: &RollState, event: &'a RollEvent) -> Option<OfNode<'a, String>> {
    let words = match event {
        RollEvent::Opened { .. }
        | RollEvent::Begun {
            act: TurnAction::Stage | TurnAction::Check,
            ..
        }
        | RollEvent::Done {
            act: TurnAction::Stage | TurnAction::Check,
            ..
        } => {
            let nodes = state.nodes.values();
            let ready = nodes.filter(|node| node.phase >= TurnPhase::Ready).count();
            let words = match state.nodes.len() {
                1 => "sending the release to the node".to_owned(),
                all => format!("sending the release to the nodes: {ready} of {all} done"),
            };
            return Some((None, words));
        }
        RollEvent::Begun { act, .. } => doing(*act).to_owned(),
        RollEvent::Lost { node, message, .. } | RollEvent::NoAnswer { node, message } => {
            silent(node, message).plain()
        }
        _ => return None,
    };
    Some((event.node(), words))
}

/// The actions that a node runs after the event, if it begins to change or to roll back.
pub fn running<'a>(plan: &Plan, event: &'a RollEvent) -> Option<OfNode<'a, String>> {
    const MOST_ACTIONS: usize = 4;
    let RollEvent::Begun { node, act } = event else {
        return None;
    };
    let commands = match act {
        TurnAction::Activate => &plan.turns.get(node)?.forward,
        TurnAction::Rollback => &plan.turns.get(node)?.backward,
        _ => return None,
    };
    let labels = commands.iter().map(|command| command.label.as_str());
    let labels = Text::list(labels, MOST_ACTIONS).plain();
    (!commands.is_empty()).then(|| (Some(node), format!("{}: {labels}", doing(*act))))
}

/// A gate that a node's turn waits for: its own, or that of another node.
pub fn waits_for(node: &NodeName, gate_of: &NodeName, label: &str, seen: &str) -> String {
    let gate = gate_name(label, gate_of);
    let on = if gate_of == node {
        String::new()
    } else {
        format!(" on {gate_of}")
    };
    let seen = if seen.is_empty() {
        String::new()
    } else {
        format!(": {seen}")
    };
    format!("checking: {gate}{on}{seen}")
}

/// Once every node has its files.
fn staged(state: &RollState) -> Option<Text> {
    let mut nodes = state.nodes.values();
    let all = nodes.all(|node| node.phase == TurnPhase::Ready);
    all.then(|| match state.nodes.len() {
        1 => "the node has its files, and its checks passed".into(),
        count => format!("{count} nodes have their files, and their checks passed").into(),
    })
}

fn failed_step(event: &RollEvent) -> Option<Text> {
    let RollEvent::Failed {
        node,
        act,
        what,
        message,
        culprit,
        ..
    } = event
    else {
        return None;
    };
    if what == NotYet::STEP {
        return Some(Text::told(&waits(message)));
    }
    let of = culprit.as_ref().unwrap_or(node);
    let mut text = reason(&RollFailure::new(of, act.word(), what, message));
    if of != node {
        text = Text::from(format!("{of}: ")).join(text);
    }
    Some(match act {
        TurnAction::Rollback => Text::from("cannot roll back: ").join(text),
        TurnAction::Before => text.words(": its turn does not begin"),
        _ => text.words(": rolls back"),
    })
}

/// Of an action that cannot be done yet.
pub(super) fn waits(message: &str) -> String {
    format!("has to wait: {}", NotYet(message).awaited())
}

fn failed_before(failing: &[Failing]) -> Option<Text> {
    let Failing { node, gate, seen } = failing.first()?;
    let first = reason(&RollFailure::new(
        node,
        TurnAction::Gates.word(),
        gate,
        seen,
    ));
    let words = match failing.len() {
        1 => "1 check was failing already, so it cannot stop this roll: ".to_owned(),
        count => format!(
            "{count} checks were failing already, so they cannot stop this roll. The first: "
        ),
    };
    Some(Text::from(words).join(first))
}

fn first_error(findings: &Findings) -> Text {
    let mut errors = findings.iter();
    let first = errors.find(|found| found.severity == Severity::Error);
    first.map_or_else(Text::default, |found| Text::told(&found.message))
}

fn silent(node: &NodeName, message: &str) -> Text {
    let prefix = format!("{node} cannot be reached: ");
    let why = message.strip_prefix(&prefix).unwrap_or(message);
    Text::from("does not answer: ").join(Text::told(why))
}

/// The event's node, and what happened there; `None` for an event that concerns no node.
pub fn describe(event: &RollEvent) -> Option<(&NodeName, String)> {
    let text = match event {
        RollEvent::Begun { act, .. } => format!("{} …", doing(*act)),
        RollEvent::Done { act, .. } => describe_done(*act).to_owned(),
        RollEvent::Failed { what, message, .. } if what == NotYet::STEP => waits(message),
        RollEvent::Failed {
            act, what, message, ..
        } => format!("{}: {what}: {message}", failed(*act)),
        RollEvent::Declined { message, .. } => format!("refused: {message}"),
        RollEvent::Refused { .. } => "refused by a check on the node".to_owned(),
        RollEvent::Lost { message, .. } | RollEvent::NoAnswer { message, .. } => {
            format!("no answer: {message}")
        }
        RollEvent::Learned { fate, .. } => format!("answers again: {}", learned(fate)),
        RollEvent::GivenUp { .. } => "given up".to_owned(),
        RollEvent::Stuck { message, .. } => format!("STUCK: {message}"),
        RollEvent::Fenced { message, .. } => format!("taken over by a newer roll: {message}"),
        RollEvent::Prechecked { failing, .. } => {
            let first = failing.first()?;
            let words = format!(
                "{} was failing already, so it cannot stop this roll: {}",
                first.gate, first.seen
            );
            return Some((&first.node, words));
        }
        _ => return None,
    };
    event.node().map(|node| (node, text))
}

fn doing(act: TurnAction) -> &'static str {
    match act {
        TurnAction::Stage => "is sent its release",
        TurnAction::Check => "checks it",
        TurnAction::Before => "waits for the gates before its turn",
        TurnAction::Drain => "is drained",
        TurnAction::Activate => "is changed",
        TurnAction::Extend => "is reached over a new connection",
        TurnAction::Gates => "is probed",
        TurnAction::Undrain => "is put back into service",
        TurnAction::Soak => "must stay healthy",
        TurnAction::Confirm => "is confirmed",
        TurnAction::Rollback => "rolls back",
    }
}

fn describe_done(act: TurnAction) -> &'static str {
    match act {
        TurnAction::Stage => "has its release",
        TurnAction::Check => "checked, waits for its turn",
        TurnAction::Before => "may begin",
        TurnAction::Drain => "drained",
        TurnAction::Activate => "changed",
        TurnAction::Extend => "reached over a new connection",
        TurnAction::Gates => "every gate passes",
        TurnAction::Undrain => "in service again",
        TurnAction::Soak => "stayed healthy",
        TurnAction::Confirm => "runs the new release",
        TurnAction::Rollback => "has its previous files again",
    }
}

fn failed(act: TurnAction) -> &'static str {
    match act {
        TurnAction::Gates | TurnAction::Soak | TurnAction::Before => "gate failed",
        TurnAction::Rollback => "could not roll back",
        _ => "failed",
    }
}

fn learned(fate: &TurnRecordStatus) -> String {
    match fate {
        TurnRecordStatus::Untouched => "nothing was changed".to_owned(),
        TurnRecordStatus::Busy => "it is still working".to_owned(),
        TurnRecordStatus::Activated => "it is changed and waits to be confirmed".to_owned(),
        TurnRecordStatus::Confirmed => "it runs the new release".to_owned(),
        TurnRecordStatus::WentBack { reason } => format!("it rolled back: {reason}"),
        TurnRecordStatus::Stuck { message } | TurnRecordStatus::Fenced { message } => {
            message.clone()
        }
    }
}
