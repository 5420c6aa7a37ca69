//! Follows one branch or tag: reports its last release, queries it, and releases what is new.

use std::sync::Arc;
use std::time::{Duration, Instant};

use jiff::{SignedDuration, Timestamp};
use tokio::sync::watch;
use tokio::time::sleep;
use windlass_adapters::forge::{CiVerdict, ForgeClientExt as _};
use windlass_adapters::ports::forge::ForgeError;
use windlass_model::snapshot::Snapshot;
use windlass_report::report::alert::Alert;

use super::context::FollowContext;
use super::forge::ReleaseStage;
use super::history::{self, ReleaseCommit};
use super::order::ReleaseFailure;
use super::outcome::{self, ReleaseOutcome};
use super::pace::{self, QUIET, Sighting};
use super::problem::FollowProblem;
use super::release;
use super::rule::{FollowRule, FollowedBranch, FollowedSource};
use super::upstream::SourceAccess;

const SOON: Duration = Duration::from_secs(2);
const CI_POLL: Duration = Duration::from_secs(15);
const CI_STARTS_WITHIN: Duration = Duration::from_mins(30);
/// How long a release that is still rolling delays the next.
const LONGEST_ROLL: SignedDuration = SignedDuration::from_mins(15);
/// The reports of an older release may be gone.
const REPORTED_FOR: SignedDuration = SignedDuration::from_hours(24);

pub(super) struct SourceFollower {
    context: Arc<FollowContext>,
    name: String,
    rule: FollowRule,
    memory: Memory,
}

/// Only saves repeated work.
#[derive(Default)]
struct Memory {
    newest: Option<Sighting>,
    must_query: bool,
    has_tried_webhook: bool,
    /// A version that the history has.
    released: Option<String>,
    unusable: Option<(String, ReleaseFailure)>,
    /// The last status for a released commit, and the last commit with the status `NotReleased`.
    reported: Option<(String, ReleaseOutcome)>,
    reported_failure: Option<String>,
    status_error: Option<ForgeError>,
    failures: u32,
    failing_since: Option<Instant>,
}

/// What is read once for each commit of the cluster.
struct AtHead {
    commit: String,
    upstream: SourceAccess,
    latest: Option<ReleaseCommit>,
}

enum Pass {
    Idle,
    /// A release is under way, so an alert stays until its result is known.
    AgainIn(Duration),
}

impl SourceFollower {
    pub(super) fn new(context: Arc<FollowContext>, name: String, rule: FollowRule) -> Self {
        Self {
            context,
            name,
            rule,
            memory: Memory::default(),
        }
    }

    /// Runs until it is dropped.
    pub(super) async fn run(mut self, mut heads: watch::Receiver<Arc<Snapshot>>) {
        let url = self.branch().map_or("", |branch| &branch.url);
        let mut pushes = self
            .context
            .deployer
            .reconciler
            .roller
            .live
            .pushes
            .subscribe(url);
        let mut head = None;
        loop {
            let snapshot = Arc::clone(&heads.borrow_and_update());
            let result = Box::pin(self.pass(&mut head, snapshot)).await;
            let delay = self.conclude(result, head.as_ref());
            tokio::select! {
                () = sleep(delay) => {}
                Ok(()) = heads.changed() => {}
                Ok(()) = pushes.changed() => self.memory.must_query = true,
            }
        }
    }

    fn branch(&self) -> Option<&FollowedBranch> {
        match &self.rule.source {
            FollowedSource::Branch(branch) => Some(branch),
            FollowedSource::Image(_) => None,
        }
    }

    async fn pass(
        &mut self,
        cached: &mut Option<AtHead>,
        snapshot: Arc<Snapshot>,
    ) -> Result<Pass, FollowProblem> {
        let head = match cached.take().filter(|head| head.commit == snapshot.commit) {
            Some(head) => cached.insert(head),
            None => cached.insert(self.read(snapshot).await?),
        };
        if self.report_latest(head).await? {
            return Ok(Pass::AgainIn(SOON));
        }
        let newest = self.query(head).await?;
        let version = &newest.version;
        if self.memory.released.as_ref() == Some(version)
            || history::has(&self.context, &head.commit, &self.rule, version).await?
        {
            self.memory.released = Some(newest.version);
            return Ok(Pass::Idle);
        }
        if !newest.is_settled() {
            return Ok(Pass::AgainIn(QUIET));
        }
        match self.ci(head, version).await? {
            CiVerdict::Passed => self
                .release(head, version)
                .await
                .map(|()| Pass::AgainIn(SOON)),
            CiVerdict::Absent if newest.first_seen.elapsed() > CI_STARTS_WITHIN => {
                Err(FollowProblem::NoCi)
            }
            CiVerdict::Absent | CiVerdict::Running => {
                Ok(Pass::AgainIn(CI_POLL.min(self.context.poll())))
            }
            CiVerdict::Failed => Ok(Pass::Idle),
        }
    }

    async fn read(&mut self, snapshot: Arc<Snapshot>) -> Result<AtHead, FollowProblem> {
        let commit = snapshot.commit.clone();
        let (context, source) = (Arc::clone(&self.context), self.rule.source.clone());
        let opening =
            tokio::task::spawn_blocking(move || SourceAccess::open(&context, &snapshot, source));
        let upstream = opening.await.map_err(anyhow::Error::from)??;
        // The owner may have corrected the stack.
        self.memory.unusable = None;
        let latest = history::latest(&self.context, &commit, &self.rule).await?;
        Ok(AtHead {
            commit,
            upstream,
            latest,
        })
    }

    /// Sets the status of the last released commit. Returns whether the next must wait for its roll.
    async fn report_latest(&mut self, head: &AtHead) -> anyhow::Result<bool> {
        let Some(latest) = &head.latest else {
            return Ok(false);
        };
        let age = Timestamp::now().duration_since(latest.time);
        let reported = self
            .memory
            .reported
            .as_ref()
            .filter(|(version, _)| *version == latest.version);
        let reported = reported.map(|(_, outcome)| *outcome);
        if age > REPORTED_FOR || matches!(reported, Some(ReleaseOutcome::Live(_))) {
            self.memory.status_error = None;
            return Ok(false);
        }
        let outcome = outcome::of_release(&self.context, &latest.id, &head.commit).await?;
        let is_pending = outcome == ReleaseOutcome::Pending;
        let stage = ReleaseStage::Released(outcome);
        if reported != Some(outcome)
            && (self.set_status(head, &latest.version, stage).await || is_pending)
        {
            self.memory.reported = Some((latest.version.clone(), outcome));
        }
        Ok(is_pending && age < LONGEST_ROLL)
    }

    /// Returns whether that is done. A token may be read-only on purpose, unless the rule names its forge.
    async fn set_status(&mut self, head: &AtHead, commit: &str, stage: ReleaseStage) -> bool {
        let Some(forge) = &head.upstream.forge else {
            return true;
        };
        let error = forge
            .set_status(&self.context, &self.rule.stack, commit, stage)
            .await
            .err();
        if let Some(error) = error
            .as_ref()
            .filter(|_| self.memory.status_error.is_none())
        {
            tracing::warn!(stack = self.rule.stack, %error, "cannot set the status of an application's commit");
        }
        let is_outage = matches!(error, Some(ForgeError::Away { .. }));
        let is_required = self.branch().is_some_and(|branch| branch.forge.is_some());
        self.memory.status_error = error.filter(|_| is_required && !is_outage);
        !is_outage && self.memory.status_error.is_none()
    }

    async fn query(&mut self, head: &AtHead) -> Result<Sighting, FollowProblem> {
        let memory = &mut self.memory;
        if let Some(known) = &memory.newest
            && !memory.must_query
            && (known.is_settled() || memory.released.as_ref() == Some(&known.version))
            && known.last_seen.elapsed() < pace::interval(&self.rule.source, self.context.poll())
        {
            return Ok(known.clone());
        }
        let version = head.upstream.newest().await?;
        memory.must_query = false;
        if let Some(forge) = &head.upstream.forge
            && !std::mem::replace(&mut memory.has_tried_webhook, true)
            && let Err(error) = forge.add_webhook(&self.context).await
        {
            tracing::warn!(stack = self.rule.stack, %error, "cannot create the application's webhook; see `windlass help push-to-deploy`");
        }
        let newest = Sighting::after(memory.newest.take(), version, Instant::now());
        Ok(memory.newest.insert(newest).clone())
    }

    async fn ci(&self, head: &AtHead, commit: &str) -> Result<CiVerdict, FollowProblem> {
        if !self.branch().is_some_and(|branch| branch.wait_for_ci) {
            return Ok(CiVerdict::Passed);
        }
        let forge = head.upstream.forge.as_ref().ok_or(FollowProblem::NoForge)?;
        forge.client.ci(commit).await.map_err(FollowProblem::Forge)
    }

    async fn release(&mut self, head: &AtHead, version: &str) -> Result<(), FollowProblem> {
        if let Some((_, failure)) = self
            .memory
            .unusable
            .as_ref()
            .filter(|(known, _)| known == version)
        {
            return Err(FollowProblem::Release(failure.clone()));
        }
        let Some(failure) =
            release::run(&self.context, &self.rule, version, &head.upstream).await?
        else {
            self.memory.must_query = true;
            return Ok(());
        };
        if matches!(failure, ReleaseFailure::Unusable(_)) {
            self.memory.unusable = Some((version.to_owned(), failure.clone()));
        }
        if self
            .memory
            .reported_failure
            .replace(version.to_owned())
            .as_deref()
            != Some(version)
        {
            self.set_status(head, version, ReleaseStage::NotReleased)
                .await;
        }
        Err(FollowProblem::Release(failure))
    }

    /// A problem that stops no release.
    fn remark(&self, head: &AtHead) -> Option<FollowProblem> {
        let is_changed = || {
            let (latest, newest) = head.latest.as_ref().zip(self.memory.newest.as_ref())?;
            let differs = latest.compose_blob.as_ref()? != self.branch()?.compose_blob.as_ref()?;
            // `app sync` may have taken the file of a newer commit.
            (differs && latest.version == newest.version).then_some(FollowProblem::ComposeChanged)
        };
        is_changed().or_else(|| self.memory.status_error.clone().map(FollowProblem::Forge))
    }

    /// Updates the alert, and returns the delay until the next pass.
    fn conclude(&mut self, result: Result<Pass, FollowProblem>, head: Option<&AtHead>) -> Duration {
        let poll = self.context.poll();
        let failures = std::mem::take(&mut self.memory.failures) + 1;
        let since = self
            .memory
            .failing_since
            .take()
            .unwrap_or_else(Instant::now);
        let (problem, delay, is_certain) = match result {
            Ok(Pass::AgainIn(delay)) => return delay,
            Ok(Pass::Idle) => (head.and_then(|head| self.remark(head)), poll, true),
            Err(problem) if problem.may_pass() => {
                tracing::warn!(
                    stack = self.rule.stack,
                    ?problem,
                    "cannot follow an application"
                );
                self.memory.failures = failures;
                self.memory.failing_since = Some(since);
                (
                    Some(problem),
                    pace::retry(failures),
                    since.elapsed() >= poll.min(Duration::from_mins(1)),
                )
            }
            Err(problem) => (Some(problem), poll, true),
        };
        let alert = problem.map(|problem| Alert {
            silenced: !is_certain,
            ..problem.alert(&self.rule.stack, &self.name)
        });
        self.context.set_alert(&self.name, alert);
        delay
    }
}
