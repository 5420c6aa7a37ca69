//! How components with members stand, and what a person can do about it.

use jiff::ZonedDateTime;
use windlass_engine::members::policy::StepError;
use windlass_engine::members::{Standing, StepKind, Wait};
use windlass_model::ids::NodeName;
use windlass_model::reason::ExplainedFailure;

use super::message::{Level, Message, Step, Text};
use super::node_list::with_verb;
use super::times::{moment, when};
use super::{failure, progress};

/// More names are counted.
const MOST: usize = 5;

fn list(nodes: &[NodeName]) -> String {
    Text::list(nodes.iter().map(NodeName::as_str), MOST).plain()
}

pub fn message(standing: &Standing, now: &ZonedDateTime) -> Message {
    let level = match standing {
        _ if standing.is_well() => Level::Fine,
        _ if standing.is_down() => Level::Trouble,
        _ => Level::Attention,
    };
    let mut message = Message::new(level, headline(standing, now));
    message.about.extend(outlook(standing));
    if !standing.machines.iter().all(|member| member.is_in) || standing.wait.is_some() {
        message = message.step(Step::new("The members report:").evidence(answers(standing)));
    }
    message.steps.extend(failures(standing, now));
    for watched in &standing.watched {
        let text = Text::fill("This check fails: {}.", [&watched.label]);
        message = message.step(Step::new(text).evidence([watched.seen.clone()]));
    }
    let choice = standing.choice.as_ref();
    message
        .steps
        .extend(choice.and_then(|node| last_resort(standing, node)));
    message
}

pub(crate) fn failures(standing: &Standing, now: &ZonedDateTime) -> Vec<Step> {
    let steps = standing.failed.iter().flat_map(|failed| {
        let again = failed.again.map_or_else(
            || "the worker or `windlass roll` retries it".to_owned(),
            |at| format!("it is retried {}", when(at, now)),
        );
        let words = format!(
            "This step failed: {}. Nothing was rolled back; {again}.",
            failed.step
        );
        let mut steps = failure::explanation(&failed.why);
        let why =
            failure::headline(&failed.why).map_or_else(|| failed.why.clone(), |text| text.plain());
        steps.insert(0, Step::new(Text::told(&words)).evidence([why]));
        steps
    });
    steps.collect()
}

/// "vps1: out id=a position=8812".
pub fn answers(standing: &Standing) -> Vec<String> {
    let machines = standing.machines.iter();
    machines
        .map(|own| format!("{}: {}", own.node, own.says))
        .collect()
}

pub(crate) fn headline(standing: &Standing, now: &ZonedDateTime) -> String {
    let name = &standing.component;
    let members = |is_in: bool| -> Vec<NodeName> {
        let chosen = standing
            .machines
            .iter()
            .filter(|member| member.is_in == is_in);
        chosen.map(|member| member.node.clone()).collect()
    };
    let (up, down) = (members(true), members(false));
    let state = match (standing.founded, standing.since) {
        _ if standing.machines.is_empty() && standing.is_well() => "is healthy".to_owned(),
        _ if standing.machines.is_empty() => "is unhealthy".to_owned(),
        _ if down.is_empty() => format!("is up on {}", list(&up)),
        _ if !up.is_empty() => format!(
            "is degraded: {} of {} members {} up, {} down",
            up.len(),
            standing.machines.len(),
            if up.len() == 1 { "is" } else { "are" },
            with_verb(&down, "is", "are"),
        ),
        (None, _) => "is not bootstrapped yet".to_owned(),
        (_, Some(since)) => format!("has been DOWN since {}", moment(since, now)),
        (_, None) => "is DOWN".to_owned(),
    };
    let why = match &standing.wait {
        None => String::new(),
        Some(Wait::Emptied(nodes)) if nodes.len() == standing.machines.len() => {
            let founded = standing.founded.map(|at| format!(" {}", when(at, now)));
            let founded = founded.unwrap_or_default();
            return format!(
                "{name} is DOWN: it was bootstrapped{founded}, and none of its machines has the data."
            );
        }
        Some(wait) => reason(wait),
    };
    format!("{name} {state}{why}.")
}

/// What follows the state in its sentence.
fn reason(wait: &Wait<NodeName>) -> String {
    match wait {
        Wait::Two(nodes) => {
            format!(
                ", but as two clusters (split brain): one of them on {}",
                list(nodes)
            )
        }
        Wait::Foreign(nodes) => format!("; the data on {} belongs to another cluster", list(nodes)),
        Wait::Lost(nodes) => format!("; its data is missing or invalid on {}", list(nodes)),
        Wait::Late(_) => String::new(),
        Wait::Silent(nodes) | Wait::Unfounded(nodes) => format!(" and waits for {}", list(nodes)),
        Wait::Emptied(nodes) => format!("; nothing is left of its data on {}", list(nodes)),
        Wait::Beginner(node) => format!("; {node} was chosen to bootstrap it, and no longer can"),
        Wait::Settling(node) => format!("; {node} bootstraps it unless a member's state changes"),
        Wait::NoMajority => " and has no quorum".to_owned(),
        Wait::Histories => ", and its members have the data of different clusters".to_owned(),
        Wait::ByHand(nodes) => format!("; it was stopped manually on {}", list(nodes)),
        Wait::Unconnected(nodes) => format!(" and waits for the network on {}", list(nodes)),
    }
}

/// What happens if the operator does nothing, and what to check first.
pub(crate) fn outlook(standing: &Standing) -> Vec<Text> {
    let waiting = standing.wait.as_ref().and_then(|wait| match wait {
        Wait::Silent(nodes) | Wait::Unfounded(nodes) => Some(format!(
            "{} stays down until {}, which may have the newest data. Then the worker or `windlass roll` starts it.",
            standing.component,
            with_verb(nodes, "responds", "respond"),
        )),
        Wait::Lost(_) => Some("If no cause is known, check first that the disk is mounted and has room.".to_owned()),
        Wait::Emptied(_) => Some("Restore first, if the newest data was there.".to_owned()),
        Wait::ByHand(nodes) => Some(format!(
            "{} stays stopped on {} until you start it or reboot.{}",
            standing.component,
            list(nodes),
            if standing.is_down() {
                " If that start fails because no member is up, the worker or `windlass roll` then bootstraps it."
            } else {
                ""
            },
        )),
        _ => None,
    });
    let next = (!standing.next.is_empty() && standing.failed.is_empty()).then(|| {
        format!(
            "The worker or `windlass roll` does this next: {}.",
            standing.next.join(", ")
        )
    });
    waiting.into_iter().chain(next).map(Text::from).collect()
}

/// The command that ends the wait by discarding data, with its warning.
pub(crate) fn last_resort(standing: &Standing, choice: &NodeName) -> Option<Step> {
    let name = &standing.component;
    let words = match standing.wait.as_ref()? {
        Wait::ByHand(_) | Wait::Unconnected(_) if !standing.is_down() => return None,
        Wait::Foreign(nodes) | Wait::Lost(nodes) | Wait::Late(nodes) if !standing.is_down() => {
            let node = nodes.first()?;
            let words = format!(
                "If nothing else helps, resync {node}. Warning: this ERASES the data of {name} on {node} and copies it from the cluster:"
            );
            return Some(Step::new(words).command(format!("windlass resync {name} {node}")));
        }
        Wait::Silent(nodes) | Wait::Unfounded(nodes) => format!(
            "If you cannot wait, start {name} from the data on {choice}. Warning: writes that only {} are lost:",
            with_verb(nodes, "has", "have"),
        ),
        Wait::Two(_) => format!(
            "Keep the cluster of {choice}. Warning: this ERASES the data of {name} in the other cluster:"
        ),
        _ => format!(
            "If nothing else helps, start {name} from the data on {choice}. Warning: this ERASES its data on all other nodes:"
        ),
    };
    Some(Step::new(words).command(format!("windlass bootstrap {name} {choice}")))
}

/// A step that is done. `founded`: somebody was in before.
pub fn done(node: &NodeName, kind: &StepKind, founded: bool) -> String {
    match kind {
        StepKind::Bootstrap if founded => format!("bootstrapped again on {node}"),
        StepKind::Bootstrap => format!("bootstrapped on {node}"),
        StepKind::Join => format!("{node} joined"),
        StepKind::Start => format!("{node} is back"),
        StepKind::Wake => format!("started on {node}"),
        StepKind::Invite(other) => format!("{node} invited {other}"),
        StepKind::Forget(other) => format!("{node} forgot {other}"),
        StepKind::Remove => format!("{node} left"),
        StepKind::Apply => format!("applied on {node}"),
        StepKind::Once => format!("{node} ran the cluster-wide actions"),
    }
}

/// A step that has failed, or that has to wait.
pub fn not_done(node: &NodeName, kind: &StepKind, error: &StepError) -> String {
    if let StepError::NotYet(why) = error {
        return format!("{node} {}", progress::waits(why));
    }
    let why = error.to_string();
    let step = match kind {
        StepKind::Bootstrap => "bootstrap".to_owned(),
        StepKind::Join => "join".to_owned(),
        StepKind::Start | StepKind::Wake => "start".to_owned(),
        StepKind::Invite(other) => format!("invite {other}"),
        StepKind::Forget(other) => format!("forget {other}"),
        StepKind::Remove => "leave".to_owned(),
        StepKind::Apply => "finish its setup".to_owned(),
        StepKind::Once => "run the cluster-wide actions".to_owned(),
    };
    match ExplainedFailure::parse(&why) {
        Some(explained) => format!("{}: {}", explained.headline, explained.cause),
        None => format!("{node} could not {step}: {why}"),
    }
}

/// What `windlass bootstrap` is about to do.
pub fn chosen(standing: &Standing, node: &NodeName, given_up: &[NodeName]) -> Message {
    let name = &standing.component;
    let headline = format!("{name} would restart from the data on {node}, even if it has none.");
    let price = match given_up {
        [] => "No data is erased.".to_owned(),
        nodes => format!(
            "This ERASES the data on {} and copies it from the cluster.",
            list(nodes)
        ),
    };
    Message::new(Level::Attention, headline)
        .about(price)
        .step(Step::new("The members report:").evidence(answers(standing)))
}

#[cfg(test)]
mod tests;
