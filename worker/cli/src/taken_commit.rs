//! Finds out which commit a rollback takes back, and what the nodes had before it.

use std::collections::BTreeSet;

use futures_util::future::join_all;
use jiff::ZonedDateTime;
use windlass_adapters::node::Nodes;
use windlass_adapters::ports::NodeWriter as _;
use windlass_adapters::store::reports::Report;
use windlass_engine::observed::{Observed, TurnRecord};
use windlass_engine::outcome::Outcome;
use windlass_engine::plan::{TakingBack, taken_back};
use windlass_model::ids::{NodeName, is_full_commit};
use windlass_report::report::rollback::{NamedCommit, TakenCommit};
use windlass_report::report::status::RolledBy;
use windlass_report::report::times::when;

use super::session::Session;

const READ_SECONDS: u32 = 10;

/// What nodes and history say before anything is taken back.
pub(super) struct BeforeRollback<'a> {
    pub(super) observed: &'a Observed,
    /// How the last roll by hand ended.
    pub(super) latest: Option<&'a Report>,
}

impl BeforeRollback<'_> {
    pub(super) async fn taken(
        &self,
        session: &Session<'_>,
        nodes: &Nodes,
        taking: &TakingBack,
    ) -> TakenCommit {
        TakenCommit {
            before: self.before(session, nodes, taking).await,
            earlier: taking.turns.is_empty().then(|| self.earlier()),
            ..self.commit(session, &taking.turns)
        }
    }

    /// For a rollback that cannot begin, because a node does not answer.
    pub(super) fn refused(
        &self,
        session: &Session<'_>,
        order: &[NodeName],
        wanted: &BTreeSet<NodeName>,
    ) -> TakenCommit {
        let answers = |node: &&NodeName| self.observed.state(node).is_some();
        let answering: Vec<NodeName> = order.iter().filter(answers).cloned().collect();
        let others = taken_back(self.observed, &answering, wanted);
        let others = others.into_iter().flat_map(|taking| taking.turns);
        let named = wanted.iter().map(|node| format!(" {node}"));
        TakenCommit {
            typed: format!("windlass rollback{}", named.collect::<String>()),
            others: others.map(|(node, _)| node).collect(),
            ..self.commit(session, &[])
        }
    }

    /// Whether the history has this outcome already, or there is none.
    pub(super) fn knows(&self, taken: &TakenCommit, outcome: &Outcome) -> bool {
        match outcome {
            Outcome::TakenBack { nodes, .. } if nodes.is_empty() => true,
            _ => taken.earlier.is_some() && self.last_rollback().is_some(),
        }
    }

    /// The commit is the one that a node still holds; where none does, that of the latest report.
    fn commit(&self, session: &Session<'_>, turns: &[(NodeName, TurnRecord)]) -> TakenCommit {
        let held = turns.iter().find_map(|(node, turn)| {
            let current = self.observed.state(node)?.current.as_ref()?;
            (current.digest == turn.target).then(|| with_subject(session, &current.commit))
        });
        let reported = || {
            let report = self.latest?;
            Some((report.commit.clone(), report.subject.clone()))
        };
        TakenCommit {
            commit: held.or_else(reported).filter(|(id, _)| !id.is_empty()),
            retry: RolledBy::Person.retry(""),
            ..TakenCommit::default()
        }
    }

    /// `None` where the nodes had different commits, or it cannot be read.
    async fn before(
        &self,
        session: &Session<'_>,
        nodes: &Nodes,
        taking: &TakingBack,
    ) -> Option<NamedCommit> {
        let turns = taking.turns.iter();
        let reading = turns.map(|(node, turn)| stored_commit(nodes, node, turn));
        let mut commits: BTreeSet<Option<String>> = join_all(reading).await.into_iter().collect();
        commits.extend(taking.back.iter().map(|node| {
            let current = self.observed.state(node)?.current.as_ref()?;
            Some(current.commit.clone())
        }));
        let commit = commits.pop_first()??;
        commits.is_empty().then(|| with_subject(session, &commit))
    }

    /// When the latest roll was taken back.
    fn earlier(&self) -> String {
        let Some(report) = self.last_rollback() else {
            return "already".to_owned();
        };
        when(report.ended, &ZonedDateTime::now())
    }

    fn last_rollback(&self) -> Option<&Report> {
        let is_back = |report: &&Report| matches!(report.outcome, Outcome::TakenBack { .. });
        self.latest.filter(is_back)
    }
}

fn with_subject(session: &Session<'_>, commit: &str) -> NamedCommit {
    let snapshot = session.snapshot(Some(commit));
    let subject = snapshot.map(|snapshot| snapshot.subject.clone());
    (commit.to_owned(), subject.unwrap_or_default())
}

/// The commit of the release that a node goes back to. The agent reports only the current one, and
/// keeps the other beside it.
async fn stored_commit(nodes: &Nodes, node: &NodeName, turn: &TurnRecord) -> Option<String> {
    let base = turn.base?;
    let script = format!(
        "head -c 2000 /var/lib/windlass/releases/{base}/release.json | grep -o '\"commit\":\"[0-9a-f]*\"' | head -n 1"
    );
    let (_, said) = nodes.run(node, &script, READ_SECONDS).await.ok()?;
    let commit = said.split('"').nth(3)?;
    is_full_commit(commit).then(|| commit.to_owned())
}
