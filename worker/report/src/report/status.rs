//! How a cluster is, in the words of `windlass status`: its state in one sentence, whether a site is
//! down, what needs a person, and the nodes as a table.

mod facts;
mod held_commit;
mod node_stand;
mod steps;
mod went_back;

use jiff::{Timestamp, ZonedDateTime};

pub use facts::{ClusterFacts, LastRoll, RolledBy};
pub use held_commit::{HeldCommit, holders};
pub use node_stand::is_stuck;
pub use steps::stuck_steps;

use windlass_engine::observed::{NodeObservation, Observed};
use windlass_model::ids::NodeName;

use self::node_stand::{NodeStand, NodeStands};
use self::steps::{behind, chosen, steps};
use self::went_back::{cause_steps, went_back};
use super::alert::{Alert, AlertKind};
use super::message::{Level, Message, Step, Text};
use super::node_list::{node_list, part_with_verb, with_verb};
use super::site_health::SiteHealth;
use super::times::when;

/// The first sentence names the worst; the steps and the table have the rest.
const MOST_TROUBLES: usize = 2;

type Is = fn(&NodeStand<'_>) -> bool;

pub fn message(facts: &ClusterFacts) -> Message {
    compose(facts, true)
}

/// In the order of the web UI: a stuck node, outages, a rollback, other alerts.
pub fn with_alerts(facts: &ClusterFacts, alerts: &[Alert]) -> Vec<Message> {
    // Refused logins usually have one reason, which the nodes' message gives once.
    let is_login = |alert: &Alert| {
        let seen = facts.observed.nodes.get(alert.key.subject.as_str());
        let is_closed = seen.is_some() && matches!(NodeStand::of(seen, None), NodeStand::Closed(_));
        alert.key.kind == AlertKind::NodeAway && !alert.urgent && is_closed
    };
    let shown = alerts.iter().filter(|alert| !is_login(alert));
    let mut all: Vec<Message> = shown.map(|alert| alert.message.clone()).collect();
    if all.is_empty() {
        return vec![message(facts)];
    }
    // The alerts report the sites, and what to do about unreachable nodes.
    let mut rest = facts.clone();
    rest.sites = SiteHealth::default();
    let nodes = compose(&rest, false);
    let is_cause = shows_rollback(&facts.observed) && has_empty_node(&facts.observed);
    let place = if is_cause || facts.observed.states().any(is_stuck) {
        0
    } else {
        all.iter()
            .filter(|other| other.level >= nodes.level)
            .count()
    };
    all.insert(place, nodes);
    all
}

/// Whether a node has no release, as a replaced machine. What fails for lack of it needs a roll that
/// succeeds, so a rollback is then reported first.
pub fn has_empty_node(observed: &Observed) -> bool {
    observed.states().any(|state| state.current.is_none())
}

/// Whether the nodes' last roll was rolled back.
pub fn shows_rollback(observed: &Observed) -> bool {
    went_back(observed).is_some()
}

fn compose(facts: &ClusterFacts, is_alone: bool) -> Message {
    let stands = facts.stands();
    let mut steps = steps(facts, &stands, is_alone);
    if let Some(site) = facts.sites.down.first() {
        let text = Text::fill(
            "Check that the application behind {} is running.",
            [&site.url],
        );
        // A node that is down or stuck is the likelier cause, so its steps come first.
        let is_out =
            |stand: &NodeStand<'_>| matches!(stand, NodeStand::Away(_) | NodeStand::Stuck(_));
        let is_node_out = stands.iter().any(|(_, stand)| is_out(stand));
        steps.insert(if is_node_out { steps.len() } else { 0 }, Step::new(text));
    }
    steps.extend(facts.steps.clone());
    if let Some(last) = &facts.last {
        let mut message = last.message.clone();
        message.about.extend(facts.sites.sentence());
        if !facts.sites.down.is_empty() {
            message.level = Level::Trouble;
        }
        message.steps.extend(steps);
        return message;
    }
    let went_back = went_back(&facts.observed).filter(|_| facts.unfinished.is_none());
    let mut message = Message::new(Level::Fine, headline(facts, &stands));
    let is_back = went_back.is_some();
    if let Some(went_back) = went_back {
        let state = std::mem::replace(&mut message.headline, went_back);
        message.about.push(state);
        let again = Step::new(match facts.roller {
            RolledBy::Person => "Commit a fix, or retry:",
            RolledBy::Worker => "Commit a fix, or retry on the worker's machine:",
        });
        steps.insert(0, again.command(&facts.retry));
        message.steps = cause_steps(&facts.observed);
    }
    message.about.extend(facts.sites.sentence());
    message.about.extend(by_itself(facts, &stands));
    message.about.extend(is_alone.then(|| match steps.len() {
        0 => Text::from("Nothing needs attention."),
        1 => "One problem needs attention:".into(),
        _ => "This needs attention:".into(),
    }));
    let is_stuck = stands
        .iter()
        .any(|(_, stand)| matches!(stand, NodeStand::Stuck(_)));
    let is_well = stands.iter().all(|(_, stand)| *stand == NodeStand::Well);
    message.level = if is_stuck || is_back || !facts.sites.down.is_empty() {
        Level::Trouble
    } else if is_well && steps.is_empty() && facts.unfinished.is_none() {
        Level::Fine
    } else {
        Level::Attention
    };
    message.steps.extend(steps);
    message
}

fn headline(facts: &ClusterFacts, stands: &NodeStands<'_>) -> Text {
    let all_are = |is: Is| stands.iter().all(|(_, stand)| is(stand));
    if all_are(|stand| *stand == NodeStand::Empty) {
        return "Nothing was rolled out yet.".into();
    }
    if all_are(|stand| matches!(stand, NodeStand::Example(_))) {
        return "No machine is set up yet: all addresses are examples.".into();
    }
    let mut parts = troubles(facts, stands);
    parts.truncate(MOST_TROUBLES);
    parts.extend(holding(facts, stands));
    let parts = parts.into_iter();
    let text = parts.reduce(|one, other| one.words("; ").join(other));
    text.unwrap_or_default().words(".")
}

/// What is not as it should be, the worst first.
fn troubles(facts: &ClusterFacts, stands: &NodeStands<'_>) -> Vec<Text> {
    let kinds: [(Is, &str, &str); 7] = [
        (
            |stand| matches!(stand, NodeStand::Stuck(_)),
            "is stuck between two releases",
            "are stuck between two releases",
        ),
        (
            |stand| matches!(stand, NodeStand::InTurn),
            "is in its turn",
            "are in their turns",
        ),
        (
            |stand| matches!(stand, NodeStand::GoingBack),
            "rolls back",
            "roll back",
        ),
        (
            |stand| matches!(stand, NodeStand::Away(_)),
            "is unreachable",
            "are unreachable",
        ),
        (
            |stand| matches!(stand, NodeStand::Closed(_)),
            "cannot be queried",
            "cannot be queried",
        ),
        (
            |stand| matches!(stand, NodeStand::Example(_)),
            "has an example address",
            "have example addresses",
        ),
        (
            |stand| matches!(stand, NodeStand::Changed(_)),
            "was changed by hand",
            "were changed by hand",
        ),
    ];
    let kinds = kinds.into_iter();
    let mut troubles: Vec<Text> = kinds
        .filter_map(|(is, one, more)| {
            let nodes = chosen(stands, |_, stand| is(stand));
            (!nodes.is_empty()).then(|| Text::from(with_verb(nodes, one, more)))
        })
        .collect();
    let behind = behind(facts, stands);
    if !behind.is_empty() {
        troubles.push(with_verb(behind, "is behind", "are behind").into());
    }
    troubles
}

/// How many nodes hold the newest commit; where that is not known, how many answer.
fn holding(facts: &ClusterFacts, stands: &NodeStands<'_>) -> Option<Text> {
    let all = stands.len();
    let of = |nodes: &[&NodeName], one: &str, more: &str| match nodes {
        [] => None,
        [only] if all == 1 => Some(format!("{only} {one}")),
        nodes => Some(part_with_verb(nodes.len(), all, one, more)),
    };
    let Some(held) = &facts.held else {
        let answering = chosen(stands, |node, _| {
            let seen = facts.observed.nodes.get(node);
            matches!(seen, Some(NodeObservation::State(_)))
        });
        return of(&answering, "answers", "answer").map(Text::from);
    };
    let holders = chosen(stands, |node, stand| {
        held.nodes.contains(node) && !stand.is_between()
    });
    let hold = of(&holders, "runs ", "run ")?;
    let text = Text::from(hold).join(Text::commit(&held.commit, &held.subject));
    Some(match &held.since {
        Some(since) => text.words(format!(", since {since}")),
        None => text,
    })
}

/// What goes on without a person.
fn by_itself(facts: &ClusterFacts, stands: &NodeStands<'_>) -> Vec<Text> {
    let mut sentences = Vec::new();
    if let Some((commit, subject)) = &facts.unfinished {
        let text = Text::from("The roll of ").join(Text::commit(commit, subject));
        sentences.push(
            text.words(" is unfinished: it is in progress, or the next roll finishes it first."),
        );
    }
    let stuck = chosen(stands, |_, stand| matches!(stand, NodeStand::Stuck(_)));
    if !stuck.is_empty() {
        let well = with_verb(stuck, "is healthy", "are healthy");
        sentences.push(format!("Rolls are blocked until {well}.").into());
    }
    if stands.iter().any(|(_, stand)| *stand == NodeStand::InTurn) {
        sentences.push("A node whose turn is not confirmed rolls back automatically.".into());
    }
    if facts.overwrites
        && stands
            .iter()
            .any(|(_, stand)| matches!(stand, NodeStand::Changed(_)))
    {
        sentences.push("The next roll overwrites what was changed by hand.".into());
    }
    let behind = behind(facts, stands);
    if facts.roller == RolledBy::Worker && !behind.is_empty() {
        let nodes = node_list(behind);
        sentences.push(format!("The worker brings {nodes} up to date.").into());
    }
    sentences
}

pub type NodeTable = ([&'static str; 3], Vec<[String; 3]>);

/// Where it is not known whether the nodes hold the newest commit, each has the one that its files
/// come from.
pub fn table(facts: &ClusterFacts) -> NodeTable {
    let rows = facts.stands().into_iter().map(|(node, stand)| {
        let is_current = facts.is_current(node);
        let newest = facts.held.as_ref().filter(|_| is_current == Some(true));
        let commit = match (newest, facts.observed.nodes.get(node)) {
            _ if stand.is_between() => "unknown".to_owned(),
            (Some(held), _) => digits(&held.commit),
            (None, Some(NodeObservation::State(state))) => {
                let current = state.current.as_ref();
                current.map_or_else(String::new, |own| digits(&own.commit))
            }
            (None, _) => "unknown".to_owned(),
        };
        // Metrics and JSON keep the words `away` and `well`.
        let state = match (stand, is_current) {
            (NodeStand::Away(_), _) => "unreachable",
            (NodeStand::Well, None) => "healthy",
            (stand, _) => stand.word(is_current),
        };
        [node.to_string(), state.to_owned(), commit]
    });
    let last = if facts.held.is_some() {
        "RUNS"
    } else {
        "FILES FROM"
    };
    (["NODE", "STATE", last], rows.collect())
}

fn digits(commit: &str) -> String {
    Text::commit(commit, "").plain()
}

/// The certificate that ends first.
pub fn first_to_end(certificate: &str, until: Timestamp, now: &ZonedDateTime) -> Text {
    let when = when(until, now);
    let text = match until > now.timestamp() {
        true => format!("The first certificate to expire is {certificate}, {when}."),
        false => format!("The certificate {certificate} expired {when}."),
    };
    text.into()
}

#[cfg(test)]
mod tests;
