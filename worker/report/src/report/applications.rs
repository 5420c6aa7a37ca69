//! The version and health of each application on each node.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Serialize;
use windlass_model::collect::CollectMap as _;
use windlass_model::gate::ApplicationOutput;
use windlass_model::ids::NodeName;

use super::escape::clean;
use super::message::Text;
use super::public::Public;
use super::terminal::Layout;

const LONGEST_NAME: usize = 80;
const LONGEST_REASON: usize = 300;
const LONGEST_CAUSE: usize = 160;
const TIMED_OUT: &str = "its check timed out";

/// The worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ApplicationHealth {
    Unhealthy,
    /// The node did not answer, or is in its turn.
    Unknown,
    Healthy,
}

/// One application on one node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct ApplicationState {
    pub health: ApplicationHealth,
    /// Null where the node reported none.
    pub version: Option<String>,
    /// Why it is not healthy.
    pub reason: Option<String>,
    /// The part of `reason` that quotes no log.
    #[serde(skip)]
    public_reason: Option<String>,
}

impl ApplicationState {
    pub const UNKNOWN: Self = Self {
        health: ApplicationHealth::Unknown,
        version: None,
        reason: None,
        public_reason: None,
    };

    /// `exit`: `None` if the command timed out.
    pub fn of_probe(exit: Option<i32>, output: &str) -> Self {
        let ApplicationOutput { version, reason } = ApplicationOutput::parse(output);
        let reason = match split_cause(reason) {
            Some((cause, "")) => cause.to_owned(),
            Some((cause, detail)) => format!("{cause}: {detail}"),
            None => reason.to_owned(),
        };
        let (health, reason, public_reason) = match exit {
            Some(0) => (ApplicationHealth::Healthy, "", None),
            Some(_) => (ApplicationHealth::Unhealthy, reason.as_str(), cause(output)),
            None => (
                ApplicationHealth::Unhealthy,
                TIMED_OUT,
                Some(TIMED_OUT.to_owned()),
            ),
        };
        Self {
            health,
            version: shown(version, LONGEST_NAME),
            reason: shown(reason, LONGEST_REASON),
            public_reason,
        }
    }

    /// A node that has none of the application's containers is healthy too, and has no version.
    fn is_running(&self) -> bool {
        self.health == ApplicationHealth::Healthy && self.version.as_deref() != Some("-")
    }

    /// "1.4.2 healthy".
    pub fn words(&self) -> String {
        let health = match self.health {
            ApplicationHealth::Unhealthy => "unhealthy",
            ApplicationHealth::Unknown => "unknown",
            ApplicationHealth::Healthy => "healthy",
        };
        match &self.version {
            // The node could run the application, but has none of its containers.
            Some(version) if version == "-" && self.health == ApplicationHealth::Healthy => {
                version.clone()
            }
            Some(version) => format!("{version} {health}"),
            None => health.to_owned(),
        }
    }
}

/// The part of a check's output that it offers for notifications. The rest may quote a log.
pub(crate) fn cause(output: &str) -> Option<String> {
    let ApplicationOutput { version, reason } = ApplicationOutput::parse(output);
    // Without a version the line comes from standard error.
    let (cause, _) = split_cause(reason).filter(|_| !version.is_empty())?;
    shown(cause, LONGEST_CAUSE)
}

/// `cause: SUMMARY | DETAIL`.
fn split_cause(reason: &str) -> Option<(&str, &str)> {
    let rest = reason.strip_prefix("cause: ")?;
    let (cause, detail) = rest.split_once('|').unwrap_or((rest, ""));
    Some((cause.trim(), detail.trim()))
}

/// A node's text, cut and without hidden characters; `None` if it is empty.
fn shown(text: &str, longest: usize) -> Option<String> {
    let mut characters = text.trim().chars();
    let mut start: String = characters.by_ref().take(longest).collect();
    start.extend(characters.next().map(|_| '…'));
    (!start.is_empty()).then(|| clean(&start))
}

/// By application, then by node. A node that does not run an application is left out.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct ApplicationTable(BTreeMap<String, BTreeMap<NodeName, ApplicationState>>);

impl Public for ApplicationTable {
    fn public(&self) -> Self {
        let mut table = self.clone();
        for state in table.0.values_mut().flat_map(BTreeMap::values_mut) {
            state.reason.clone_from(&state.public_reason);
        }
        table
    }
}

impl ApplicationTable {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Of several entries for one application on one node, the worst counts.
    pub fn add(&mut self, name: &str, node: &NodeName, state: ApplicationState) {
        let name = shown(name, LONGEST_NAME).unwrap_or_default();
        let row = self.0.entry(name).or_default();
        if row
            .get(node)
            .is_none_or(|known| state.health < known.health)
        {
            row.insert(node.clone(), state);
        }
    }

    /// An unreachable node may run any application, also one that only `earlier` still names.
    pub fn add_unreachable(&mut self, nodes: &[&NodeName], earlier: &Self) {
        for (name, row) in &earlier.0 {
            if nodes.iter().any(|node| row.contains_key(*node)) {
                self.0.entry(name.clone()).or_default();
            }
        }
        let unknown = |node: &&NodeName| ((*node).clone(), ApplicationState::UNKNOWN);
        for row in self.0.values_mut() {
            row.extend(nodes.iter().map(unknown));
        }
    }

    pub fn rows(&self) -> &BTreeMap<String, BTreeMap<NodeName, ApplicationState>> {
        &self.0
    }

    /// Names an application's release, without saying that it runs where its row shows otherwise.
    pub fn release_line(&self, name: &str, code: &Text) -> Text {
        let runs = |row: &BTreeMap<_, _>| row.values().any(ApplicationState::is_running);
        let words = match self.0.get(name).is_none_or(runs) {
            true => "{} runs ",
            false => "{} is not known to be running. Its release is ",
        };
        Text::fill(words, [name]).join(code.clone()).words(".")
    }

    /// Without the healthiest rows beyond `count`.
    pub fn worst(&self, count: usize) -> Self {
        let mut rows = Vec::from_iter(self.0.clone());
        rows.sort_by_key(|(_, row)| row.values().map(|state| state.health).min());
        Self(rows.into_iter().take(count).collect_map())
    }

    /// The nodes that have a cell, in this order.
    pub fn columns<'n>(&self, order: &'n [NodeName]) -> Vec<&'n NodeName> {
        let has_cell = |node: &&NodeName| self.0.values().any(|row| row.contains_key(*node));
        order.iter().filter(has_cell).collect()
    }

    /// How many applications are healthy on all their nodes.
    pub fn healthy(&self) -> usize {
        let is_healthy = |state: &ApplicationState| state.health == ApplicationHealth::Healthy;
        let rows = self.0.values();
        rows.filter(|row| row.values().all(is_healthy)).count()
    }

    pub fn text(&self, order: &[NodeName], layout: &Layout) -> String {
        let columns = self.columns(order);
        let mut head = vec!["APPLICATION".to_owned()];
        head.extend(columns.iter().map(ToString::to_string));
        let mut lines = vec![head];
        for (name, row) in &self.0 {
            let cells = columns.iter().map(|node| row.get(*node));
            let cells =
                cells.map(|state| state.map_or_else(|| "-".to_owned(), ApplicationState::words));
            lines.push(std::iter::once(name.clone()).chain(cells).collect());
        }
        layout.grid(&lines)
    }
}
