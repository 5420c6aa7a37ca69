//! Reports the roll of a merged pull request in its comment and status. The first report that
//! contains the merge counts; where that roll waited or was retried, or a later commit was rolled
//! out, a later one. Where a person must act, a
//! notice follows: a new comment, because forges send no mail for an edited one.

use std::collections::BTreeSet;

use windlass_adapters::git::mirror::BranchMove;
use windlass_adapters::ports::forge::{ForgePullRequest, ForgeWriter};
use windlass_adapters::queue::EventKind;
use windlass_adapters::store::pull_requests::{PullRequestPhase, PullRequestRecord};
use windlass_adapters::store::reports::Report;
use windlass_engine::outcome::Outcome;
use windlass_engine::plan::ReviewState;
use windlass_model::finding::Severity;
use windlass_model::ids::{Digest, is_full_commit};
use windlass_report::preview::{
    CommentMetadata, PostMerge, Preview, PullRequest, Sequel, Verdict, comment_merged, noticed,
    repeats, result_comment, result_notice, result_status, status_merged, waits,
};

use super::handler::{Previewer, PullRequestHandler, is_final};
use crate::deploy::unresolved::is_good;
use crate::pipeline::error::EventError;

/// How many reports to read at once. If none of the newest contains the merge, older ones are not
/// searched.
const REPORTS: u32 = 50;

/// The report of a merge's roll.
struct Found {
    report: Report,
    /// The merge's own roll failed, and this is the first later one that did not.
    is_late: bool,
}

impl<F: ForgeWriter, P: Previewer> PullRequestHandler<F, P> {
    pub(super) async fn merged(
        &self,
        request: &ForgePullRequest,
        mut known: PullRequestRecord,
        commit: Option<&str>,
    ) -> Result<(), EventError> {
        if known.stage == PullRequestPhase::Over && known.merged.is_some() {
            return Ok(());
        }
        // If the forge does not name the merge's commit, the head stands for it.
        let commit = commit.unwrap_or(&request.head).to_owned();
        known.stage = PullRequestPhase::Merged;
        known.merged = Some(commit.clone());
        match self.report(&commit, known.told.as_deref()).await? {
            Some(found) => self.publish_outcome(request, known, &found).await,
            // Its report was deleted by age; the published result stays.
            None if known.told.is_some() => {
                // Another worker may have published it from a report that is not replicated yet.
                if !self.store.forgets_reports(&self.cluster).await? {
                    return Ok(());
                }
                known.stage = PullRequestPhase::Over;
                Ok(self
                    .store
                    .remember_pull_request(&self.cluster, &known)
                    .await?)
            }
            None => self.publish_waiting(request, known).await,
        }
    }

    /// Sets the outcome as the status of the rolled commit. A commit that was pushed without a
    /// pull request has no other report at the forge.
    pub(crate) async fn tell_commit(&self, report: &Report) -> Result<(), EventError> {
        if !is_full_commit(&report.commit) || report.is_refused_rollback() {
            return Ok(());
        }
        let no_request = PullRequest {
            number: 0,
            head: report.commit.clone(),
            base: String::new(),
            branch: self.branch.clone(),
        };
        let unseen = Preview::new(self.cluster.clone(), no_request, Verdict::Checking);
        let after = PostMerge {
            reviewed: &unseen,
            planned: None,
            released: false,
            outcome: &report.outcome,
            sequel: self.is_deploying(report).then_some(&Sequel::Deploying),
            roll: "",
        };
        let status = result_status(&after);
        let mut of_branch = PullRequestRecord::new(0);
        of_branch.merged = Some(report.commit.clone());
        self.set_status(&report.commit, &mut of_branch, status, None)
            .await
    }

    async fn publish_waiting(
        &self,
        request: &ForgePullRequest,
        mut known: PullRequestRecord,
    ) -> Result<(), EventError> {
        let shown = self.shown(&known).await?;
        // Else another worker has told how the roll ended, and its report is not here yet.
        if shown.as_ref().is_none_or(|shown| shown.told.is_none()) {
            self.say_merged(request, &mut known, shown).await?;
            let status = status_merged(&self.cluster, known.held.as_deref());
            self.set_status(&request.head, &mut known, status, None)
                .await?;
        }
        Ok(self
            .store
            .remember_pull_request(&self.cluster, &known)
            .await?)
    }

    /// Says in the comment that the merge waits for its roll. `shown`: what the comment shows, which
    /// counts as reviewed. So it stays where another worker has previewed the pull request since.
    async fn say_merged(
        &self,
        request: &ForgePullRequest,
        known: &mut PullRequestRecord,
        shown: Option<CommentMetadata>,
    ) -> Result<(), EventError> {
        // A preview that was only recalled from the comment lacks what the comment shows.
        let Some(mut reviewed) = known.preview.clone().filter(is_final) else {
            return Ok(());
        };
        if shown.and_then(|shown| shown.reviewable()) != reviewed.reviewable() {
            return Ok(());
        }
        if reviewed.pull_request.head != request.head {
            // What the commits after it change is not known.
            reviewed.verdict = Verdict::Checking;
            reviewed.effects.clear();
        }
        let text = comment_merged(&reviewed, known.held.as_deref(), &self.limits);
        self.say_in_place(known, &text, true).await.map(drop)
    }

    async fn publish_outcome(
        &self,
        request: &ForgePullRequest,
        mut known: PullRequestRecord,
        Found { report, is_late }: &Found,
    ) -> Result<(), EventError> {
        if known.told.is_none() || known.told != report.roll {
            let unseen = self.blank(request, Verdict::Checking);
            let previewed = known.preview.clone();
            // If nothing was to change and nothing did, no comment is begun.
            let quiet = previewed.is_none() && matches!(report.outcome, Outcome::Unchanged { .. });
            let preview = previewed.unwrap_or(unseen);
            let nothing = preview.verdict == Verdict::NoChange && is_good(&report.outcome);
            let planned = self.planned(&preview, report, known.merged.as_deref());
            let planned = planned.await?;
            let sequel = self.sequel(&known, report, *is_late).await?;
            let has_ended = sequel != Some(Sequel::Deploying);
            let roll = if has_ended {
                occasion(report)
            } else {
                String::new()
            };
            let after = PostMerge {
                reviewed: &preview,
                planned: planned.as_ref(),
                released: known.waits.is_some(),
                outcome: &report.outcome,
                sequel: sequel.as_ref(),
                roll: &roll,
            };
            let text = result_comment(&after, &self.limits);
            let quiet = (quiet || nothing) && planned.is_none();
            let is_new = self.say_in_place(&mut known, &text, quiet).await?;
            let status = result_status(&after);
            let page = planned.as_ref().unwrap_or(&preview).page.as_deref();
            self.set_status(&request.head, &mut known, status.clone(), page)
                .await?;
            let is_own = sequel.is_none() || known.merged.as_ref() == Some(&report.commit);
            if report.commit != request.head && is_own {
                // The rolled commit gets the status too, because the branch's page shows that one.
                self.set_status(&report.commit, &mut known, status, page)
                    .await?;
            }
            // A new comment is a notice by itself.
            if !is_new {
                self.notify(request.number, &after).await?;
            }
            if !has_ended {
                return Ok(self
                    .store
                    .remember_pull_request(&self.cluster, &known)
                    .await?);
            }
            known.told.clone_from(&report.roll);
            known.waits = waiting(report, planned.as_ref(), request.number);
        }
        if is_good(&report.outcome) {
            known.stage = PullRequestPhase::Over;
        }
        Ok(self
            .store
            .remember_pull_request(&self.cluster, &known)
            .await?)
    }

    /// Writes the notice, if a person must act and was not told of it yet.
    async fn notify(&self, request: u64, after: &PostMerge<'_>) -> Result<(), EventError> {
        let Some(text) = result_notice(after, &self.limits) else {
            return Ok(());
        };
        let is_it = |text: &str| noticed(text, &self.cluster) == Some(after.roll);
        self.write_once(request, &text, is_it).await
    }

    /// The preview of what was planned after the merge, if that differs from what was reviewed.
    async fn planned(
        &self,
        preview: &Preview,
        report: &Report,
        merged: Option<&str>,
    ) -> Result<Option<Preview>, EventError> {
        let Some(reviewed) = report.reviewed else {
            return Ok(None);
        };
        let number = preview.pull_request.number;
        let latest = self.store.latest_preview(&self.cluster, number).await?;
        let Some((latest, planned)) = latest.and_then(|it| Some((it.reviewable()?, it))) else {
            return Ok(None);
        };
        if preview.reviewable().is_some_and(|own| own.is(&latest)) {
            return Ok(None);
        }
        if planned.reviewed(&reviewed) {
            return Ok(Some(planned));
        }
        // It was released, and then rolled together with later merges.
        let is_after = match merged {
            Some(merged) if !waits(&report.outcome) => {
                self.contains(&planned.pull_request.base, merged).await
            }
            _ => false,
        };
        Ok(is_after.then_some(planned))
    }

    /// The report of the first commit that contains the merge; if it was tried again, of the last
    /// attempt. `published` is the report that was published last.
    async fn report(
        &self,
        merged: &str,
        published: Option<&str>,
    ) -> Result<Option<Found>, EventError> {
        let mut seen = Seen::default();
        let (mut oldest, mut is_kept) = (None, published.is_none());
        loop {
            let page = self.store.reports_before(&self.cluster, oldest, REPORTS);
            let page = page.await?;
            let is_last = page.len() < REPORTS as usize;
            for report in page {
                oldest = Some(report.id);
                is_kept |= published.is_some() && report.roll.as_deref() == published;
                if !self.add_report(&mut seen, report, merged).await {
                    return Ok(seen.found());
                }
            }
            if is_last {
                return Ok(seen.found().filter(|_| is_kept));
            }
            if seen.is_nothing() {
                return Ok(None);
            }
        }
    }

    /// Adds the next older report, and returns whether an even older one may matter.
    async fn add_report(&self, seen: &mut Seen, report: Report, merged: &str) -> bool {
        if report.is_refused_rollback() {
            return true;
        }
        if repeats(&report.outcome) && self.contains(&report.commit, merged).await {
            seen.repeated.get_or_insert(report);
            return true;
        }
        match &seen.first {
            // A roll that waited or was overtaken was finished by that of a later commit.
            Some(_) if waits(&report.outcome) || overtaken(&report.outcome) => return false,
            Some(_) if report.outcome.waits_for_action() => return false,
            Some(newer) if newer.commit == report.commit => return true,
            _ => {}
        }
        if !self.contains(&report.commit, merged).await {
            return seen.first.is_none();
        }
        let newer = seen.first.replace(report);
        if let Some(newer) = newer.filter(|newer| is_good(&newer.outcome)) {
            seen.passed = Some(newer);
        }
        true
    }

    async fn contains(&self, commit: &str, merged: &str) -> bool {
        if commit == merged {
            return true;
        }
        let step = self.source.step(merged, commit).await;
        matches!(step, Ok(BranchMove::Same | BranchMove::Forward))
    }
}

/// The state of a search through the reports, from the newest to the oldest.
#[derive(Default)]
struct Seen {
    /// The newest report of the oldest commit so far that contains the merge.
    first: Option<Report>,
    repeated: Option<Report>,
    /// The oldest rollout after `first`.
    passed: Option<Report>,
}

impl Seen {
    fn is_nothing(&self) -> bool {
        self.first.is_none() && self.repeated.is_none()
    }

    fn found(self) -> Option<Found> {
        let own = self.first.or(self.repeated)?;
        let later = self.passed.filter(|_| !is_good(&own.outcome));
        Some(Found {
            is_late: later.is_some(),
            report: later.unwrap_or(own),
        })
    }
}

/// What of this pull request waits for a release, if anything.
fn waiting(report: &Report, planned: Option<&Preview>, request: u64) -> Option<Digest> {
    let Outcome::Refused { findings } = &report.outcome else {
        return None;
    };
    let planned = planned.and_then(Preview::reviewable);
    let shown = planned.map(|planned| planned.digest()).or(report.reviewed);
    shown.filter(|_| ReviewState::waits(findings, request))
}

/// Names what people get one notice for: the roll. A refusal is none, and sweeps and later merges
/// find it again; so its reasons name it, unless someone asked for another try.
fn occasion(report: &Report) -> String {
    match &report.outcome {
        Outcome::Refused { findings } if report.trigger != EventKind::Asked.word() => {
            let errors = findings
                .iter()
                .filter(|found| found.severity == Severity::Error);
            let codes: BTreeSet<&str> = errors.map(|found| found.code.as_str()).collect();
            codes.into_iter().collect::<Vec<_>>().join("-")
        }
        _ => report.roll.clone().unwrap_or_default(),
    }
}

fn overtaken(outcome: &Outcome) -> bool {
    matches!(outcome, Outcome::Overtaken { .. })
}
