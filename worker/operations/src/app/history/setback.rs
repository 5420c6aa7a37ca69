//! Finds the changes of an application that were rolled back and are still committed. Any further
//! commit to the application would take them along.

use std::collections::BTreeSet;

use windlass_adapters::git::checkout;
use windlass_engine::releases::AppFiles;
use windlass_model::release::RolledFiles;
use windlass_report::report::escape::clean;
use windlass_report::report::message::{Step, Text};
use windlass_service::app_history::listed_changes;

use super::records::{AppRecords, HistoryDepth, RecordGap};
use crate::checkout::Checkout;

pub(crate) struct Setback {
    pub(crate) name: String,
    pub(crate) running: AppFiles,
    pub(crate) live: RolledFiles,
    /// The commit whose roll was rolled back.
    pub(crate) tried: String,
    /// What has failed with it, which may include other applications.
    pub(crate) areas: BTreeSet<String>,
    /// The application in the checkout's commit.
    committed: AppFiles,
    /// The commits to the application since the running release, the oldest first.
    changes: Vec<AppFiles>,
}

impl Setback {
    /// Queries the nodes. The command continues if they do not respond, because it only commits.
    pub(crate) fn find(session: &Checkout, name: &str) -> Option<Self> {
        Self::query(session, name, HistoryDepth::Present)
    }

    /// Queries the nodes, for a command that deploys the application again.
    pub(crate) fn announcement(session: &Checkout, name: &str) -> Option<Text> {
        Self::query(session, name, HistoryDepth::Glance)?.carried_settings()
    }

    fn query(session: &Checkout, name: &str, depth: HistoryDepth) -> Option<Self> {
        let warn = |error: &anyhow::Error| {
            let why = format!("The nodes' releases cannot be read ({error:#})");
            note_uncertainty(session, name, &why);
        };
        let mut records = AppRecords::read(session, name, depth)
            .inspect_err(warn)
            .ok()?;
        // A release needs no access to the nodes, so their silence is no news.
        if depth == HistoryDepth::Glance && records.gap == Some(RecordGap::Unreachable) {
            return None;
        }
        Self::of(session, name, &mut records)
    }

    /// Tells the owner if the records do not suffice to find one.
    pub(crate) fn of(session: &Checkout, name: &str, records: &mut AppRecords) -> Option<Self> {
        if let Some(gap) = records.gap {
            let why = match gap {
                RecordGap::Unreachable => "No node responds",
                RecordGap::MissingCommit => "This checkout lacks the commit that the nodes run",
            };
            note_uncertainty(session, name, why);
            return None;
        }
        let (running, live) = (records.live.clone()?, records.state.live.clone()?);
        let reader = &mut records.reader;
        let committed = reader.files(&RolledFiles::whole(&checkout::head(session.repo())?))?;
        // A worker records its failures on the nodes. A manual roll has only its report.
        let recorded = records.failed.iter();
        let mut candidates = Vec::from_iter(recorded.map(|it| (it.head.clone(), it.areas.clone())));
        candidates.retain(|(_, areas)| reader.has_any(&committed.commit, areas));
        let manual = records
            .history
            .rolled_back()
            .and_then(|it| it.roll.as_ref());
        candidates.extend(manual.map(|roll| (roll.commit.clone(), BTreeSet::new())));
        let changes = reader.changes_since(&committed.commit, &running);
        let (tried, areas) = candidates.into_iter().find(|(commit, _)| {
            let failed = reader.files(&RolledFiles::whole(commit));
            failed.is_some_and(|failed| committed.repeats(&failed, &running, &changes))
        })?;
        Some(Self {
            name: name.to_owned(),
            changes,
            running,
            live,
            tried,
            areas,
            committed,
        })
    }

    pub(crate) fn listed_changes(&self) -> Text {
        listed_changes(self.changes.iter())
    }

    /// For a command whose change may be the correction, and so goes to the committed version.
    pub(crate) fn recipient(&self) -> Vec<Text> {
        let (own, running) = (&self.committed.version, &self.running.version);
        let mut sentences = match own.is_like(running) {
            true => vec![Text::fill(
                "The running version {} gets this change.",
                [&running.name],
            )],
            false => vec![Text::fill(
                "The version {} gets this change, and its failed release is tried again. Until that succeeds, {} runs without the change.",
                [&own.name, &running.name],
            )],
        };
        sentences.extend(self.carried_settings());
        sentences
    }

    fn carried_settings(&self) -> Option<Text> {
        let settings = self.running.version.settings_changes(&self.changes);
        let words = "These changes are not live after a failed release, and take effect too: ";
        (!settings.is_empty()).then(|| {
            Text::from(words)
                .join(listed_changes(settings.into_iter()))
                .ended()
        })
    }

    /// A rollback to the running version only reverts.
    pub(crate) fn discard_step(&self, words: &str) -> Step {
        let (name, commit) = (&self.name, &self.running.commit);
        Step::new(words).command(format!("windlass app rollback {name} --to {commit:.12}"))
    }
}

fn note_uncertainty(session: &Checkout, name: &str, why: &str) {
    let text = format!("{why}, so it is unknown whether the last release of {name} has failed.");
    session.console().note(&clean(&text));
}
