//! What `windlass bootstrap` and `windlass resync` say before they discard data.

use windlass_engine::members::{AnswerWord, MembershipCheck, ResyncRefusal, Standing};
use windlass_model::ids::{ComponentName, NodeName};
use windlass_report::report::members::answers;
use windlass_report::report::message::{Level, Message, Step, Text};

const BUSY: &str = "a membership step is running; try again when it has ended";

/// Whether a node keeps a copy of the data that it erases.
pub(super) enum ErasePreview {
    /// The component's own sentence.
    Reported(String),
    Failed(String),
    Unsupported,
    Unreachable,
}

pub(super) fn copy(component: &ComponentName, node: &NodeName, preview: &ErasePreview) -> Text {
    match preview {
        ErasePreview::Reported(line) => Text::told(&format!("{node}: {}.", line.trim_end_matches('.'))),
        ErasePreview::Failed(line) => Text::told(&format!(
            "{node}: Expect no copy, because the check for one failed: {line}"
        )),
        ErasePreview::Unsupported => format!(
            "{node}: Expect no copy, because its version of the component {component} promises none. Save what you need first."
        )
        .into(),
        ErasePreview::Unreachable => format!(
            "{node} is unreachable, so it is unknown whether it can keep a copy when it returns."
        )
        .into(),
    }
}

pub(super) fn bootstrap(
    check: &MembershipCheck<'_>,
    standing: &Standing,
    node: &NodeName,
    erased: &[NodeName],
) -> Message {
    let name = check.component;
    let answer = check.answers().get(node).and_then(Option::as_ref);
    let headline = match answer.map(|answer| (answer.word, answer.position)) {
        Some((AnswerWord::In, _)) => format!("{name} will keep running with the data on {node}."),
        Some((AnswerWord::Out, Some(position))) => {
            format!("{name} will restart from the data on {node} (position {position}).")
        }
        Some((AnswerWord::Out, None)) => format!("{name} will restart from the data on {node}."),
        _ => format!("{name} will restart EMPTY, because {node} has no data."),
    };
    let mut message = with_states(headline, standing);
    let ahead: Vec<&NodeName> = erased
        .iter()
        .filter(|other| check.may_be_ahead(other, node))
        .collect();
    if !ahead.is_empty() {
        message = message.about(format!(
            "Warning: writes that exist only on {} are lost to the cluster.",
            list(ahead)
        ));
    }
    message.about(match erased {
        [] => "No data is erased.".to_owned(),
        _ => format!(
            "This ERASES the data on {} and copies it from {node}.",
            list(erased)
        ),
    })
}

pub(super) fn no_bootstrap(
    check: &MembershipCheck<'_>,
    standing: &Standing,
    node: &NodeName,
) -> Message {
    let why = if check.is_busy() {
        BUSY
    } else if standing.is_down() {
        "it does not report its state, or is not a member"
    } else {
        "other members are serving. `windlass resync` repairs a single member"
    };
    with_states(
        format!(
            "{} cannot be bootstrapped from {node}: {why}.",
            check.component
        ),
        standing,
    )
}

pub(super) fn resync(standing: &Standing, node: &NodeName) -> Message {
    let name = &standing.component;
    let headline =
        format!("This ERASES the data of {name} on {node} and copies it from the cluster.");
    with_states(headline, standing).about(format!(
        "Writes that exist only on {node} are lost to the cluster. If its disk is full or not mounted, fix that first."
    ))
}

pub(super) fn no_resync(standing: &Standing, node: &NodeName, refusal: ResyncRefusal) -> Message {
    let why = match refusal {
        ResyncRefusal::NoMember => "it is not a member",
        ResyncRefusal::NoAnswer => "it does not report its state",
        ResyncRefusal::Healthy => {
            "it is up. Name the broken member, or stop the service there first"
        }
        ResyncRefusal::NoSource => {
            "no other member is up to copy from. `windlass status` shows how to recover"
        }
        ResyncRefusal::SplitBrain => {
            "the cluster is split. `windlass bootstrap` chooses the side to keep"
        }
        ResyncRefusal::Busy => BUSY,
    };
    with_states(
        format!(
            "{} cannot be resynced on {node}: {why}.",
            standing.component
        ),
        standing,
    )
}

fn with_states(headline: String, standing: &Standing) -> Message {
    let states = Step::new("The members report:").evidence(answers(standing));
    Message::new(Level::Attention, headline).option(states)
}

/// Never shortened: each of them loses data.
fn list<'a>(nodes: impl IntoIterator<Item = &'a NodeName>) -> String {
    Text::list(nodes.into_iter().map(NodeName::as_str), usize::MAX).plain()
}
