//! How a node stands, with what must be said of it.

use windlass_engine::observed::{NodeObservation, NodeState, TurnRecordPhase};
use windlass_model::ids::NodeName;

/// What follows the reason why a node did not answer.
const SUFFIX: &str = " (ssh to ";

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NodeStand<'a> {
    /// Going back failed half way; why.
    Stuck(&'a str),
    /// Its files and services are being changed, or nobody has confirmed them yet.
    InTurn,
    GoingBack,
    /// Its file has an address that is for documentation; what to do.
    Example(&'a str),
    Away(Silence<'a>),
    /// Nobody gets in: another host key, no usable key. Why.
    Closed(&'a str),
    /// How many files were changed by hand.
    Changed(usize),
    /// Nothing was ever rolled out to it.
    Empty,
    Well,
}

/// Where a node was asked in vain, and what came back.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Silence<'a> {
    pub host: &'a str,
    pub port: &'a str,
    pub reason: String,
}

impl<'a> NodeStand<'a> {
    /// `example`: what to do about an address that is for documentation.
    pub(crate) fn of(seen: Option<&'a NodeObservation>, example: Option<&'a String>) -> Self {
        match (seen, example) {
            (_, Some(todo)) => Self::Example(todo),
            (Some(NodeObservation::State(state)), _) => Self::of_state(state),
            (Some(NodeObservation::Unreachable(why)), _) => {
                Silence::of(why).map_or(Self::Closed(why), Self::Away)
            }
            (Some(NodeObservation::Refused(why)), _) => Self::Closed(why),
            (None, _) => Self::Closed("it was not queried"),
        }
    }

    fn of_state(state: &'a NodeState) -> Self {
        let turn = state.latest_turn.as_ref();
        match turn.map(|turn| (turn.phase, turn.reason.as_str())) {
            Some((TurnRecordPhase::Stuck, reason)) => Self::Stuck(reason),
            Some((TurnRecordPhase::Activating | TurnRecordPhase::Activated, _)) => Self::InTurn,
            Some((TurnRecordPhase::RollingBack, _)) => Self::GoingBack,
            _ if !state.drift.is_empty() => Self::Changed(state.drift.len()),
            _ if state.current.is_none() => Self::Empty,
            _ => Self::Well,
        }
    }

    /// Whether it holds neither the old release nor the new one for certain.
    pub(crate) fn is_between(&self) -> bool {
        matches!(self, Self::Stuck(_) | Self::InTurn | Self::GoingBack)
    }

    /// In a table. `is_current`: whether it holds the commit that the others hold, where that is
    /// known.
    pub fn word(&self, is_current: Option<bool>) -> &'static str {
        match self {
            Self::Stuck(_) => "stuck",
            Self::InTurn => "in its turn",
            Self::GoingBack => "going back",
            Self::Example(_) => "no address",
            Self::Away(_) => "away",
            Self::Closed(_) => "no access",
            Self::Changed(_) => "changed by hand",
            Self::Empty => "empty",
            Self::Well => match is_current {
                Some(true) => "current",
                Some(false) => "behind",
                None => "well",
            },
        }
    }
}

impl<'a> Silence<'a> {
    /// From the reason that the connection gives: "…: Connection timed out (ssh to HOST port PORT:
    /// …)". `None` where it says something else.
    fn of(why: &'a str) -> Option<Self> {
        let (said, place) = why.split_once(SUFFIX)?;
        let (host, rest) = place.split_once(" port ")?;
        let (port, _) = rest.split_once(": ")?;
        let reason = said.rsplit(": ").next()?.trim();
        let mut letters = reason.chars();
        let first = letters.next()?.to_lowercase();
        Some(Self {
            host,
            port,
            reason: first.chain(letters).collect(),
        })
    }
}

pub fn is_stuck(state: &NodeState) -> bool {
    matches!(NodeStand::of_state(state), NodeStand::Stuck(_))
}

/// All nodes with how each stands, in the order of their turns.
pub(crate) type NodeStands<'a> = Vec<(&'a NodeName, NodeStand<'a>)>;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn why_a_node_does_not_answer_is_read_from_the_connection() {
        let of =
            |why: &str| Silence::of(why).map(|it| format!("{}|{}|{}", it.host, it.port, it.reason));
        let timed_out = "ssh: connect to host 2001:db8::7 port 22: Connection timed out\r (ssh to 2001:db8::7 port 22: \
                         check that the machine is up, the address is right and the port is open)";
        let seen = of(timed_out).unwrap();
        assert_eq!(seen, "2001:db8::7|22|connection timed out");
        assert_eq!(of("192.0.2.7 port 22 refuses the SSH key"), None);
    }
}
