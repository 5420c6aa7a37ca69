//! What a health check needs of the history: which commit the nodes should hold, and when each
//! changed. It follows the reports, so that none is read twice.

use std::collections::{BTreeMap, BTreeSet};

use jiff::{Timestamp, ZonedDateTime};
use windlass_adapters::store::latest_roll::ROLLBACK;
use windlass_adapters::store::reports::Report;
use windlass_adapters::store::{Store, StoreError};
use windlass_engine::observed::Observed;
use windlass_engine::outcome::Outcome;
use windlass_model::ids::{ClusterName, NodeName};
use windlass_report::report::status::HeldCommit;
use windlass_report::report::times::moment;

use crate::overview::latest::touched;
use crate::overview::pushed_keys::is_planned_push;
use crate::roll::cluster_observation::CommitCredit;

/// All that are kept.
const MOST: u32 = 1000;

#[derive(Debug, Default)]
pub(super) struct HistoryDigest {
    pub(super) stored_last: Option<i64>,
    pub(super) changed: BTreeMap<NodeName, Timestamp>,
    /// The latest roll that ended well.
    settled: Option<Report>,
    /// When its commit reached the nodes.
    since: Option<Timestamp>,
    /// Commits of later rolls, which some nodes may have kept.
    later: BTreeSet<String>,
    is_taken_back: bool,
    /// The latest commit that got as far as a plan.
    planned: Option<String>,
    /// The same without rolls of earlier commits, as for a certificate.
    pushed: Option<String>,
}

impl HistoryDigest {
    /// Reads the reports that are new, and returns their commits.
    pub(super) async fn follow(
        &mut self,
        store: &Store,
        cluster: &ClusterName,
    ) -> Result<BTreeSet<String>, StoreError> {
        let stored_last = store.report_stored_last(cluster).await?;
        let Some(last) = stored_last.filter(|_| stored_last != self.stored_last) else {
            return Ok(BTreeSet::new());
        };
        // One more, in case another worker's report came late and is not the newest.
        let new = last
            .saturating_sub(self.stored_last.unwrap_or(0))
            .saturating_add(1);
        let limit = u32::try_from(new).map_or(MOST, |new| new.min(MOST));
        let reports = store.reports(Some(cluster), limit).await?;
        self.stored_last = stored_last;
        let commits = reports.iter().map(|own| own.commit.clone()).collect();
        reports.into_iter().rev().for_each(|own| self.add(own));
        Ok(commits)
    }

    fn add(&mut self, report: Report) {
        for (node, _) in touched(&report.outcome) {
            self.changed.insert(node.clone(), report.ended);
        }
        if report.bundle.is_some() {
            self.planned = Some(report.commit.clone());
        }
        if is_planned_push(&report) {
            self.pushed = Some(report.commit.clone());
        }
        let is_same = self
            .settled
            .as_ref()
            .is_some_and(|own| own.commit == report.commit);
        match &report.outcome {
            Outcome::RolledOut { .. } | Outcome::Unchanged { .. } => {
                if !is_same || self.is_taken_back {
                    self.since = Some(report.ended);
                }
                (self.later, self.is_taken_back) = (BTreeSet::new(), false);
                self.settled = Some(report);
            }
            Outcome::TakenBack { .. } => self.is_taken_back = true,
            Outcome::Stuck { .. } if report.trigger == ROLLBACK => self.is_taken_back = true,
            Outcome::Refused { .. } => {}
            _ if is_same => {}
            _ => drop(self.later.insert(report.commit)),
        }
    }

    pub(super) fn is_settled(&self) -> bool {
        self.settled.is_some()
    }

    /// The commit that says where the nodes are. The newest one may be unsigned or broken.
    pub(super) fn defining(&self) -> Option<&str> {
        let settled = self.settled.as_ref().map(|own| own.commit.as_str());
        settled.or(self.planned.as_deref())
    }

    /// A planned commit that is newer than the defining one.
    pub(super) fn pushed(&self) -> Option<&str> {
        self.pushed
            .as_deref()
            .filter(|commit| Some(*commit) != self.defining())
    }

    /// `None` where the nodes hold different commits on purpose: then each names its own.
    pub(super) fn held(
        &self,
        observed: &Observed,
        credits: &BTreeMap<String, CommitCredit>,
    ) -> Option<HeldCommit> {
        let report = self.settled.as_ref().filter(|_| !self.is_taken_back)?;
        let mut releases = observed.states().filter_map(|own| own.current.as_ref());
        if releases.any(|own| self.later.contains(&own.commit)) {
            return None;
        }
        let (Outcome::RolledOut { skipped, .. } | Outcome::Unchanged { skipped }) = &report.outcome
        else {
            return None;
        };
        let nodes = observed.nodes.keys().filter(|node| {
            observed
                .state(node)
                .is_some_and(|own| own.current.is_some())
                && !skipped.iter().any(|own| own.node == **node)
        });
        let title = credits
            .get(&report.commit)
            .and_then(|own| own.title.as_ref());
        Some(HeldCommit {
            commit: report.commit.clone(),
            subject: title.unwrap_or(&report.subject).clone(),
            nodes: nodes.cloned().collect(),
            since: self.since.map(|since| moment(since, &ZonedDateTime::now())),
        })
    }
}
