//! Serves one follower: the steps as they happen, then whether its commit is live.

use std::time::Duration;

use anyhow::Result;
use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};
use tokio::io::AsyncWriteExt as _;
use tokio::net::UnixStream;
use windlass_adapters::git::GitError;
use windlass_adapters::git::mirror::BranchMove;
use windlass_adapters::store::reports::Report;
use windlass_engine::releases::{BranchHistory as _, ReleaseState};
use windlass_report::report::message::{Message, Step};
use windlass_report::report::terminal::Layout;

use super::application_lines::PushedApplications;
use super::ending;
use super::fate::{self, CommitFate};
use crate::daemon::deploy_handler::DeployHandler;
use crate::deploy::fleet::SshFleet;
use crate::overview::ClusterOverview;
use crate::overview::deployment::DeploymentState;
use crate::overview::known::KnownCluster;
use crate::overview::of_reports::not_live;
use crate::overview::short_status::StatusVerdict;
use crate::roll::progress::STALLED_AFTER;
use crate::worker_state::Api;

pub(super) const TICK: Duration = Duration::from_millis(300);
/// For a commit to appear on the branch, as behind a push mirror.
const ARRIVAL: SignedDuration = SignedDuration::from_secs(30);
pub(super) const FETCH_PAUSE: Duration = Duration::from_secs(3);
/// Within this time the worker takes an event that was queued before the follower came.
const PICK_UP: SignedDuration = SignedDuration::from_secs(3);
const REPORTS: u32 = 100;

/// Sent as a line of JSON.
#[derive(Debug, Serialize, Deserialize)]
pub enum FollowUpdate {
    /// A line that stays.
    Step(Timestamp, String),
    /// What is going on now. It is repeated, so that each side notices the loss of the other.
    Waiting(String),
    End(String, StatusVerdict),
}

enum Next {
    Wait(String),
    End((Message, StatusVerdict)),
}

pub(in crate::daemon) struct Follower<'a> {
    pub(in crate::daemon) api: &'a Api,
    pub(in crate::daemon) deployer: &'a DeployHandler<SshFleet>,
    pub(in crate::daemon) stream: UnixStream,
    pub(in crate::daemon) came: Timestamp,
}

/// Where the followed commit stands. It is read again when the cluster's record changes.
struct Position {
    commit: String,
    head: String,
    is_on_branch: bool,
    is_rolled: bool,
    releases: ReleaseState,
    /// Whether the nodes have all that the commit has changed.
    runs: bool,
    reports: Vec<Report>,
    read: Timestamp,
}

impl Follower<'_> {
    /// `commit`: a full id, or `None` for the branch's newest.
    pub(in crate::daemon) async fn serve(
        mut self,
        commit: Option<String>,
        layout: Layout,
    ) -> Result<()> {
        let _counted = self.deployer.followers.subscribe();
        let (mut message, verdict) = self.follow(commit.clone()).await?;
        match Box::pin(self.application_lines(commit, verdict)).await {
            Ok(lines) if lines.is_empty() => {}
            Ok(lines) => message = message.option(Step::new("Applications:").evidence(lines)),
            Err(error) => tracing::warn!(%error, "cannot read the applications' releases"),
        }
        self.send(&FollowUpdate::End(layout.message(&message), verdict))
            .await
    }

    async fn application_lines(
        &self,
        commit: Option<String>,
        verdict: StatusVerdict,
    ) -> Result<Vec<String>> {
        let reconciler = &self.deployer.reconciler;
        let known = KnownCluster::read(self.api, &reconciler.cluster).await?;
        let (source, seen) = (&reconciler.pipeline.source, known.record.seen.as_ref());
        let commit = commit.as_ref().or(seen);
        let Some((commit, head)) = commit.zip(source.last_fetched().await) else {
            return Ok(Vec::new());
        };
        if !self.contains(&head, commit).await {
            return Ok(Vec::new());
        }
        let applications = PushedApplications {
            store: &reconciler.store,
            source,
            cluster: &reconciler.cluster,
            health: known
                .fresh_nodes()
                .map(|_| &*known.observation.applications),
        };
        applications
            .lines(commit, verdict != StatusVerdict::Fine)
            .await
    }

    pub(super) async fn send(&mut self, update: &FollowUpdate) -> Result<()> {
        let line = serde_json::to_string(update)? + "\n";
        Ok(self.stream.write_all(line.as_bytes()).await?)
    }

    pub(super) async fn follow(
        &mut self,
        commit: Option<String>,
    ) -> Result<(Message, StatusVerdict)> {
        let (api, cluster) = (self.api, &self.deployer.reconciler.cluster);
        let seen = api.store.cluster(cluster).await?.seen;
        let progress = api.live.observations().progress(cluster);
        let mut position = match self.arrival(commit).await? {
            Ok(position) => position,
            Err(message) => return Ok((message, StatusVerdict::Findings)),
        };
        // Otherwise the earlier lines are about another commit.
        let is_begun = seen.as_ref() == Some(&position.head);
        let mut line = match is_begun && (progress.has_event || progress.began.is_some()) {
            true => progress.first_line,
            false => progress.total,
        };
        let (mut read_at, mut has_woken) = (None, false);
        loop {
            let overview = ClusterOverview::read(api, cluster).await?;
            let (known, progress) = (&overview.known, &overview.known.observation.progress);
            let record = &known.record;
            let state = (
                known.stored_last,
                record.seen.clone(),
                record.rolled.clone(),
                self.deployer.reconciler.releases().seen().state,
            );
            if read_at.as_ref() != Some(&state) {
                self.locate(&mut position, known).await?;
                read_at = Some(state);
            }
            for (at, words) in progress.lines_from(line) {
                self.send(&FollowUpdate::Step(*at, words.clone())).await?;
            }
            line = progress.total;
            let words = match self.next(&position, &overview).await? {
                Next::End(end) => return Ok(end),
                Next::Wait(words) => progress.activity.clone().unwrap_or(words),
            };
            let now = known.now.timestamp();
            let is_unseen = record.seen.as_ref() != Some(&position.head);
            if is_unseen && !has_woken && now.duration_since(self.came) >= PICK_UP {
                // No webhook came, and the next poll may be a minute away.
                self.deployer.reconciler.roller.newer_commit.poll_now();
                has_woken = true;
            }
            // Rolls and steps end by their own timeouts.
            if !(progress.has_event || progress.has_step)
                && now.duration_since(self.came.max(progress.advanced)) > STALLED_AFTER
            {
                return Ok(ending::stalled(&position.commit, &words, &overview));
            }
            self.send(&FollowUpdate::Waiting(words)).await?;
            tokio::time::sleep(TICK).await;
        }
    }

    /// Waits until the branch has the commit.
    async fn arrival(&mut self, commit: Option<String>) -> Result<Result<Position, Message>> {
        let source = &self.deployer.reconciler.pipeline.source;
        loop {
            let fetched = source.fetch_once().await;
            if let Ok(head) = &fetched
                && self.contains(head, commit.as_ref().unwrap_or(head)).await
            {
                return Ok(Ok(Position {
                    commit: commit.unwrap_or_else(|| head.clone()),
                    head: head.clone(),
                    is_on_branch: true,
                    is_rolled: false,
                    releases: ReleaseState::default(),
                    runs: false,
                    reports: Vec::new(),
                    read: self.came,
                }));
            }
            let may_come = matches!(
                fetched,
                Ok(_) | Err(GitError::Away { .. } | GitError::NoBranch { .. })
            );
            if !may_come || Timestamp::now().duration_since(self.came).abs() >= ARRIVAL {
                return Ok(Err(match fetched {
                    Ok(head) => ending::off_branch(&commit.unwrap_or_default(), &head),
                    Err(error) => ending::unfetched(&error),
                }));
            }
            let words = "waiting for the commit to reach the watched branch";
            self.send(&FollowUpdate::Waiting(words.to_owned())).await?;
            tokio::time::sleep(FETCH_PAUSE).await;
        }
    }

    async fn contains(&self, newer: &str, older: &str) -> bool {
        let source = &self.deployer.reconciler.pipeline.source;
        let step = source.step(older, newer).await;
        step.is_ok_and(|step| step != BranchMove::Rewound)
    }

    async fn locate(&self, position: &mut Position, known: &KnownCluster) -> Result<()> {
        let (reconciler, record) = (&self.deployer.reconciler, &known.record);
        let mut latest = known.latest.iter().map(|report| &report.commit);
        if (record.seen.as_ref() != Some(&position.head) || latest.any(|id| *id != position.head))
            && let Ok(head) = reconciler.pipeline.source.fetch_once().await
        {
            position.head = head;
        }
        let (commit, head) = (&position.commit, &position.head);
        position.is_on_branch = self.contains(head, commit).await;
        position.is_rolled = match &record.rolled {
            Some(rolled) => {
                self.contains(rolled, commit).await && self.contains(head, rolled).await
            }
            None => false,
        };
        let reports = reconciler.store.reports(Some(&known.cluster), REPORTS);
        position.reports = reports.await?;
        position.releases = Box::pin(reconciler.releases().current()).await?;
        position.runs = self.runs(position).await?;
        position.read = Timestamp::now();
        Ok(())
    }

    async fn runs(&self, position: &Position) -> Result<bool> {
        let Some(live) = position
            .releases
            .live
            .clone()
            .filter(|_| position.is_rolled)
        else {
            return Ok(false);
        };
        let (source, commit) = (
            &self.deployer.reconciler.pipeline.source,
            position.commit.clone(),
        );
        let runs = source.with_history(move |history| {
            let areas = history.own_areas(&commit).unwrap_or_default();
            let is_live = |area: &String| {
                let since = history.changed(&commit, live.origin(area));
                since.is_some_and(|changed| !changed.contains(area))
            };
            !areas.is_empty() && areas.iter().all(is_live)
        });
        Ok(runs.await?)
    }

    async fn next(&self, position: &Position, overview: &ClusterOverview) -> Result<Next> {
        let (commit, head, known) = (&position.commit, &position.head, &overview.known);
        if !position.is_on_branch {
            let message = ending::off_branch(commit, head);
            return Ok(Next::End((message, StatusVerdict::Findings)));
        }
        let is_busy = known.observation.progress.has_event || known.is_busy();
        let fate = fate::of_commit(commit, head, position.is_rolled, &position.reports);
        let nodes = (&position.releases, position.runs);
        Ok(
            match fate::by_nodes(fate, (commit, head), nodes, &position.reports) {
                // Its report may still be on its way, or a retry about to begin.
                CommitFate::LeftOut(change) if !is_busy && !self.may_get_report(position) => {
                    Next::End((not_live(change, None, known), StatusVerdict::Findings))
                }
                CommitFate::Failed(report) => {
                    let is_old = report.commit == *head && report.ended < self.came;
                    if is_old && (is_busy || self.may_be_retried(report).await?) {
                        Next::Wait("waiting for the worker".to_owned())
                    } else {
                        Next::End(ending::failed(commit, report, known))
                    }
                }
                CommitFate::OnNodes if !is_busy || commit != head => {
                    self.serving(position, overview)
                }
                CommitFate::OnNodes | CommitFate::Pending | CommitFate::LeftOut(_) => {
                    Next::Wait(match known.observation.broker_away {
                        Some(_) => "waiting for the broker, which is unreachable".to_owned(),
                        None => "waiting for the worker".to_owned(),
                    })
                }
            },
        )
    }

    fn may_get_report(&self, position: &Position) -> bool {
        let patience = match self.api.queue.is_shared() {
            true => ARRIVAL,
            false => PICK_UP,
        };
        Timestamp::now().duration_since(position.read).abs() < patience
    }

    /// As in `windlass retry && windlass status --wait`.
    async fn may_be_retried(&self, report: &Report) -> Result<bool> {
        let Some(bundle) = report.bundle else {
            return Ok(false);
        };
        if Timestamp::now().duration_since(self.came).abs() < PICK_UP {
            return Ok(true);
        }
        // Of another worker's retry, only the lifted quarantine shows here.
        let quarantined = self.api.store.quarantined_bundles(&report.cluster).await?;
        Ok(self.api.queue.is_shared()
            && report.outcome.quarantines()
            && !quarantined.contains(&bundle))
    }

    fn serving(&self, position: &Position, overview: &ClusterOverview) -> Next {
        let (commit, known) = (&position.commit, &overview.known);
        let is_reported = |report: &Report| {
            fate::has_succeeded(report) && known.record.rolled.as_ref() == Some(&report.commit)
        };
        // Another worker's report arrives after the news that its commit is rolled out.
        if self.api.queue.is_shared()
            && !position.reports.iter().any(is_reported)
            && self.may_get_report(position)
        {
            return Next::Wait("waiting for the worker".to_owned());
        }
        let is_old = known.fresh_nodes().is_some_and(|last| last.at < self.came);
        if is_old && known.observation.progress.check_from < self.came {
            self.deployer
                .change_progress(|progress| progress.check_from = self.came);
            return Next::Wait("checking that everything serves".to_owned());
        }
        match DeploymentState::of(known) {
            DeploymentState::Deploying(awaited) => Next::Wait(awaited.plain()),
            DeploymentState::Failing(why) | DeploymentState::Uncertified(why) => {
                Next::End(ending::not_serving(commit, why))
            }
            DeploymentState::Serving => {
                let is_head = *commit == position.head;
                let undone = ending::undone(commit, known).filter(|_| is_head);
                Next::End(
                    undone.unwrap_or_else(|| ending::live(commit, &position.reports, overview)),
                )
            }
        }
    }
}
