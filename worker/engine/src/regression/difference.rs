//! A change for the worse, and how it is reported.

use std::collections::BTreeSet;
use std::fmt;

use windlass_model::ids::NodeName;
use windlass_model::model::regressions::{RegressionId, RegressionKind};

use super::query::ProbeQuery;

/// A failure is stored, and travels in messages.
const MOST_ENTRIES: usize = 200;

#[derive(Debug, Clone)]
pub struct Regression {
    pub(super) id: RegressionId,
    pub node: NodeName,
    /// `None` where the node itself reported it.
    pub query: Option<ProbeQuery>,
    sentence: String,
    /// Its query got no answer in time.
    pub(super) is_timeout: bool,
}

impl Regression {
    /// `RollFailure::what` of a turn that failed the comparison. No gate has this label.
    pub const FAILURE: &'static str = "regression";

    pub(super) fn on(node: &NodeName, kind: RegressionKind, subject: &str, sentence: &str) -> Self {
        let subject = subject.to_owned();
        Self {
            id: RegressionId { kind, subject },
            node: node.clone(),
            query: None,
            sentence: sentence
                .chars()
                .filter(|c| !c.is_control())
                .take(300)
                .collect(),
            is_timeout: false,
        }
    }

    pub(super) fn of(query: &ProbeQuery, kind: RegressionKind, subject: &str, what: &str) -> Self {
        let from = query.from.as_ref().map_or("the worker", NodeName::as_str);
        let sentence = format!("{what} (at {}, from {from})", query.to.ip());
        Self {
            query: Some(query.clone()),
            ..Self::on(&query.node, kind, subject, &sentence)
        }
    }

    /// Whether a second observation shows the same, perhaps with another error.
    pub fn is_same(&self, other: &Self) -> bool {
        (&self.id, &self.node, &self.query) == (&other.id, &other.node, &other.query)
    }

    /// Whether a service that is still starting, or a tunnel that reconnects, looks the same.
    pub fn may_recover(&self) -> bool {
        use RegressionKind as Kind;
        matches!(
            self.id.kind,
            Kind::PortClosed
                | Kind::ForwardSilent
                | Kind::NameLost
                | Kind::LameServer
                | Kind::SiteBroken
                | Kind::SlowClient
                | Kind::ParallelClient
                | Kind::ServiceFailed
                | Kind::AddressLost
                | Kind::AcmeBlocked
                | Kind::Unhealthy
        )
    }

    pub(super) fn is_accepted_by(&self, entry: &RegressionId) -> bool {
        let on_node = entry.subject.strip_suffix(&format!(" on {}", self.node));
        // A page that is closed on purpose is closed to every client.
        let is_implied = entry.kind == RegressionKind::SiteBroken
            && matches!(
                self.id.kind,
                RegressionKind::SlowClient | RegressionKind::ParallelClient
            );
        (entry.kind == self.id.kind || is_implied)
            && on_node.unwrap_or(&entry.subject) == self.id.subject
    }

    /// Lines for `policy.accept`, each with its reason as a comment.
    pub fn entries(all: &[Self]) -> Vec<String> {
        let mut seen = BTreeSet::new();
        all.iter()
            .filter(|found| seen.insert(&found.id))
            .take(MOST_ENTRIES)
            .map(|found| Self::entry(&found.id, &found.to_string()))
            .collect()
    }

    pub fn entry(id: &RegressionId, reason: &str) -> String {
        format!("- {id}  # {reason}")
    }
}

/// Reads a line of `Regression::entries`.
pub(crate) fn parse_entry(line: &str) -> Option<RegressionId> {
    let (entry, _) = line.strip_prefix("- ")?.split_once("  # ")?;
    entry.to_owned().try_into().ok()
}

impl fmt::Display for Regression {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.node, self.sentence)
    }
}

/// What a comparison reports without failing the turn.
#[derive(Debug, Clone)]
pub enum ComparisonWarning {
    Regression(Box<Regression>),
    NoBaseline,
    /// The turn was begun on another machine.
    NoWorkerBaseline,
    NoResult(NodeName),
}

impl ComparisonWarning {
    /// One for each regression, however many probes show it.
    pub fn of_regressions(mut all: Vec<Regression>) -> Vec<Self> {
        all.dedup_by(|one, other| one.id == other.id);
        all.into_iter()
            .map(Box::new)
            .map(Self::Regression)
            .collect()
    }
}

impl fmt::Display for ComparisonWarning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Regression(found) => write!(f, "regression `{}` on {found}", found.id),
            Self::NoBaseline => {
                f.write_str("not compared: there is no baseline from before this turn")
            }
            Self::NoWorkerBaseline => f.write_str(
                "not compared from the worker: its baseline was taken on another machine",
            ),
            Self::NoResult(node) => {
                write!(f, "not compared in full: probes on {node} gave no result")
            }
        }
    }
}
