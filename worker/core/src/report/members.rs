//! How components with members stand, and what a person can do about it.

use jiff::Zoned;

use super::message::{Level, Message, Step, Text};
use super::times::{moment, when};
use crate::ids::NodeName;
use crate::members::{JobKind, Standing, Wait};

/// More names are counted.
const MOST: usize = 5;

fn list(nodes: &[NodeName]) -> String {
    Text::list(nodes.iter().map(NodeName::as_str), MOST).plain()
}

pub fn message(standing: &Standing, now: &Zoned) -> Message {
    let level = match standing {
        _ if standing.is_well() => Level::Fine,
        _ if standing.is_down() => Level::Trouble,
        _ => Level::Attention,
    };
    let mut message = Message::new(level, headline(standing, now));
    message
        .about
        .extend(standing.wait.as_ref().and_then(outlook));
    if !standing.next.is_empty() && standing.failed.is_empty() {
        message = message.about(format!(
            "Next, by a worker or by `windlass roll`: {}.",
            standing.next.join(", ")
        ));
    }
    if !standing.machines.iter().all(|own| own.is_in) || standing.wait.is_some() {
        message = message.step(Step::new("The machines say:").evidence(answers(standing)));
    }
    for failed in &standing.failed {
        let again = failed.again.map_or_else(
            || "`windlass roll` tries again, and so does a worker".to_owned(),
            |at| format!("tried again {}", when(at, now)),
        );
        let words = format!("Not done: {}. No release went back; {again}.", failed.step);
        message = message.step(Step::new(Text::told(&words)).evidence([failed.why.clone()]));
    }
    for watched in &standing.watched {
        let text = Text::fill("This does not hold: {}.", [&watched.label]);
        message = message.step(Step::new(text).evidence([watched.seen.clone()]));
    }
    if let Some((wait, node)) = standing.wait.as_ref().zip(standing.choice.as_ref()) {
        let command = format!("windlass bootstrap {} {node}", standing.component);
        message = message.step(Step::new(price(wait, node)).command(command));
    }
    message
}

/// "vps1: out id=a position=8812".
pub fn answers(standing: &Standing) -> Vec<String> {
    let machines = standing.machines.iter();
    machines
        .map(|own| format!("{}: {}", own.node, own.says))
        .collect()
}

fn headline(standing: &Standing, now: &Zoned) -> String {
    let name = &standing.component;
    let inside = standing.machines.iter().filter(|own| own.is_in);
    let inside: Vec<NodeName> = inside.map(|own| own.node.clone()).collect();
    let since = standing
        .since
        .map(|at| format!(" since {}", moment(at, now)));
    let state = match standing.founded {
        _ if standing.machines.is_empty() && standing.is_well() => "is well".to_owned(),
        _ if standing.machines.is_empty() => "is not as it should be".to_owned(),
        _ if !inside.is_empty() => format!("is in on {}", list(&inside)),
        None => "is not founded yet".to_owned(),
        Some(_) => format!("is out on every machine{}", since.unwrap_or_default()),
    };
    let why = match &standing.wait {
        None => String::new(),
        Some(Wait::Emptied(nodes)) if nodes.len() == standing.machines.len() => {
            let founded = standing.founded.map(|at| format!(" {}", when(at, now)));
            let founded = founded.unwrap_or_default();
            return format!("{name} was founded{founded}, and none of its machines has the data.");
        }
        Some(wait) => reason(wait),
    };
    format!("{name} {state}{why}.")
}

/// What follows the state in its sentence.
fn reason(wait: &Wait<NodeName>) -> String {
    match wait {
        Wait::Two(nodes) => format!(", but as two clusters: one of them on {}", list(nodes)),
        Wait::Foreign(nodes) => {
            format!(
                ", and leaves {} alone: data of another cluster is there",
                list(nodes)
            )
        }
        Wait::Lost(nodes) => format!(", and its data is gone on {}", list(nodes)),
        Wait::Late(nodes) => format!(", and does not come in on {}", list(nodes)),
        Wait::Silent(nodes) | Wait::Unfounded(nodes) => format!(" and waits for {}", list(nodes)),
        Wait::Emptied(nodes) => format!("; nothing is left of its data on {}", list(nodes)),
        Wait::Beginner(node) => format!("; {node} was to begin, and that no longer holds"),
        Wait::Settling(node) => format!("; {node} begins if no answer changes"),
        Wait::NoMajority => " and finds no majority".to_owned(),
        Wait::Histories => ", and its machines do not hold the data of one cluster".to_owned(),
        Wait::ByHand(nodes) => format!("; somebody stopped it on {}", list(nodes)),
        Wait::Unconnected(nodes) => format!(" and waits for the network on {}", list(nodes)),
    }
}

fn outlook(wait: &Wait<NodeName>) -> Option<Text> {
    let words = match wait {
        Wait::Silent(nodes) | Wait::Unfounded(nodes) => {
            let answer = if nodes.len() == 1 {
                "answers"
            } else {
                "answer"
            };
            format!(
                "When {} {answer}, all goes on by itself. Without a worker, roll once more then.",
                list(nodes)
            )
        }
        Wait::Lost(_) => "Is a disk not mounted?".to_owned(),
        Wait::Emptied(_) => "Restore first, if the newest data was there.".to_owned(),
        Wait::ByHand(_) => {
            "It stays so until it is started by hand, or the machine boots.".to_owned()
        }
        _ => return None,
    };
    Some(words.into())
}

/// What `windlass bootstrap` would cost.
fn price(wait: &Wait<NodeName>, choice: &NodeName) -> String {
    match wait {
        Wait::Silent(nodes) | Wait::Unfounded(nodes) => {
            format!("To go on now, giving up what is only on {}:", list(nodes))
        }
        Wait::Two(nodes) | Wait::Foreign(nodes) | Wait::Lost(nodes) | Wait::Late(nodes) => {
            format!(
                "To fill {} anew, giving up what is only there:",
                list(nodes)
            )
        }
        _ => format!("To go on with what {choice} holds, giving up all else:"),
    }
}

/// A step that is done. `founded`: somebody was in before.
pub fn done(node: &NodeName, kind: &JobKind, founded: bool) -> String {
    match kind {
        JobKind::Bootstrap if founded => format!("begun again on {node}"),
        JobKind::Bootstrap => format!("founded on {node}"),
        JobKind::Join => format!("{node} joined"),
        JobKind::Start => format!("{node} is back"),
        JobKind::Wake => format!("started on {node}"),
        JobKind::Invite(other) => format!("{node} invited {other}"),
        JobKind::Forget(other) => format!("{node} forgot {other}"),
        JobKind::Remove => format!("{node} left"),
        JobKind::Apply => format!("applied on {node}"),
        JobKind::Once => format!("{node} did what was due once"),
    }
}

/// What `windlass bootstrap` is about to do.
pub fn chosen(standing: &Standing, node: &NodeName, given_up: &[NodeName]) -> Message {
    let name = &standing.component;
    let headline = format!("{name} would go on with what {node} holds, even if that is nothing.");
    let price = match given_up {
        [] => "Nothing is given up.".to_owned(),
        nodes => format!(
            "What is only on {} is given up: they are filled anew.",
            list(nodes)
        ),
    };
    Message::new(Level::Attention, headline)
        .about(price)
        .step(Step::new("The machines say:").evidence(answers(standing)))
}

/// Why `windlass bootstrap` is refused.
pub fn not_chosen(standing: &Standing, node: &NodeName) -> Message {
    let name = &standing.component;
    let why = match standing.is_down() {
        true => "it gives no answer, does not have the component, or a step is under way",
        false => "others serve without it, or a step is under way",
    };
    Message::new(
        Level::Attention,
        format!("{name} cannot go on with {node}: {why}."),
    )
    .step(Step::new("The machines say:").evidence(answers(standing)))
}
