//! Finds what a person should know beside a plan: what changes for the outside, which commits the
//! roll takes back, and which changes are missing because they are in no commit.

use std::collections::BTreeSet;

use windlass_adapters::git::checkout;
use windlass_engine::effects::{PublicChange, between_commits, shown_between};
use windlass_engine::observed::Observed;
use windlass_engine::plan::Plan;
use windlass_model::model;
use windlass_model::pin::without_pinned;
use windlass_model::snapshot::Snapshot;
use windlass_report::report::message::Step;
use windlass_report::report::plan::{self, PlanSubject};
use windlass_report::report::terminal::Layout;
use windlass_service::pipeline::prepare::RenderedCommit;

use super::session::Session;

#[derive(Debug, Default)]
pub(super) struct Outlook {
    effects: Vec<PublicChange>,
    taken_back: usize,
    uncommitted: Vec<String>,
}

impl Outlook {
    /// `head`: the plan's snapshot if it is the newest commit, which lacks what is not committed.
    pub(super) fn new(
        session: &Session<'_>,
        plan: &Plan,
        rendered: &RenderedCommit,
        observed: &Observed,
        head: Option<&Snapshot>,
    ) -> Self {
        if plan.turns.is_empty() {
            return Self::default();
        }
        let held = observed.states().filter_map(|state| state.current.as_ref());
        let held: BTreeSet<&str> = held.map(|release| release.commit.as_str()).collect();
        Self {
            effects: effects(session, rendered, observed).unwrap_or_default(),
            taken_back: checkout::count_beyond(session.repo(), &plan.commit, held),
            uncommitted: head.map_or_else(Vec::new, |head| uncommitted(session, head)),
        }
    }

    /// The plan with all of this. `retry`: what to type to try again what went back.
    pub(super) fn text(
        &self,
        plan: &Plan,
        retry: &str,
        differences: Option<&str>,
        options: &[Step],
        layout: &Layout,
    ) -> String {
        let of = PlanSubject {
            effects: &self.effects,
            taken_back: self.taken_back,
            uncommitted: &self.uncommitted,
            differences,
            retry,
            options,
        };
        plan::text(plan, &of, layout)
    }
}

/// `None` where it is not known what the nodes hold.
fn effects(
    session: &Session<'_>,
    rendered: &RenderedCommit,
    observed: &Observed,
) -> Option<Vec<PublicChange>> {
    let held = session.rolled_before(observed)?;
    let held = session.render(Some(held)).ok()?.rendered?;
    let mut changes = between_commits(
        (&held.model, &held.bundle),
        (&rendered.model, &rendered.bundle),
    );
    changes.extend(shown_between(
        &held.bundle.remarks,
        &rendered.bundle.remarks,
    ));
    Some(changes)
}

/// Files that Windlass would read, and that are not as in this commit.
fn uncommitted(session: &Session<'_>, head: &Snapshot) -> Vec<String> {
    let Ok(worktree) = session.snapshot(None) else {
        return Vec::new();
    };
    let brought = model::brought_folders(&worktree);
    let [head, worktree] = [head, &worktree].map(|all| without_pinned(all.clone()));
    let paths = worktree.entries.keys().chain(head.entries.keys());
    let is_brought = |path: &str| {
        path.split_once('/')
            .is_some_and(|(own, _)| brought.contains(own))
    };
    let paths = paths.filter(|path| model::is_read(path) || is_brought(path));
    let paths: BTreeSet<&String> = paths.collect();
    let differs = |path: &&String| worktree.entries.get(*path) != head.entries.get(*path);
    paths.into_iter().filter(differs).cloned().collect()
}
