//! Runs one preview of a pull request: the stages of ARCHITECTURE.md up to the plan. A newer
//! preview of the same request cancels it, so that an old result never replaces a new one.

use std::time::Duration;

use jiff::Timestamp;
use tokio_util::sync::CancellationToken;
use windlass_adapters::git::merge::Merged;
use windlass_adapters::secrets;
use windlass_engine::observed::Observed;
use windlass_engine::plan::{Inventory, Plan, harm};
use windlass_engine::roll::history::narrow_reasons;
use windlass_model::codes::checks;
use windlass_model::finding::{Finding, Findings, Severity};
use windlass_model::model::Model;
use windlass_model::release::Bundle;
use windlass_model::snapshot::Snapshot;
use windlass_render::check::located;
use windlass_report::preview::built_in::UpdateBundles;
use windlass_report::preview::{Against, Preview, PullRequest, Verdict};
use windlass_report::report::diff::{self, Fingerprints};
use windlass_report::report::{alike, commands};

use super::added_findings::{Before, without_warnings_of};
use super::assemble::{self, Diffs};
use super::baseline::{Baseline, PendingObservations};
use super::outside::{self, PendingPorts};
use super::read_only_fleet::ReadOnlyFleet;
use super::sandbox_protocol::RenderResponse;
use super::setup::{Failed, Pages, PreviewRunner, error_text, load};
use super::slots::Superseded;
use super::stand_ins::StandIns;
use super::unchanged_secrets::keep_unchanged;
use crate::deploy::renamed_cluster;
use crate::pipeline::plan::{of_pull_request, old_contents};

/// All checks of one pull request together.
const LONGEST_CHECKS: Duration = Duration::from_secs(300);

/// The pull request to preview, as the forge describes it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PullRequestToPreview {
    pub number: u64,
    /// `refs/pull/12/head`, `refs/merge-requests/12/head`.
    pub reference: String,
    /// The only commit to preview. The policy allowed this one, and not a commit that was pushed
    /// since.
    pub head: String,
    /// The watched branch, for people.
    pub branch: String,
    /// Whether someone who may merge wrote it, or asked for this preview. Only then the nodes are
    /// asked which ports are in use.
    pub is_trusted: bool,
}

const NO_CLUSTER: &str = "it defines no cluster that can be read";

/// What the sandbox made of the merged pull request.
#[derive(Clone, Copy)]
struct RenderedHead<'a> {
    bundle: &'a Bundle,
    snapshot: &'a Snapshot,
}

impl RenderedHead<'_> {
    /// Adds the commands and public effects that differ from what was rolled out.
    fn compare(
        self,
        preview: &mut Preview,
        (live, old): (&Baseline, &Model),
        (model, observed): (&Model, &Observed),
    ) {
        let commands = match &live.bundle {
            Some(bundle) => commands::of_bundle(bundle),
            None => commands::of_nodes(observed),
        };
        preview.commands = commands::changes(&commands, &commands::of_bundle(self.bundle));
        let shown = live.shown_in(&self.bundle.remarks);
        preview.effects =
            outside::changes((old, live.bundle.as_ref()), (model, self.bundle), shown);
    }
}

impl<R: ReadOnlyFleet> PreviewRunner<R> {
    /// Previews what merging would do. A newer preview of the same pull request cancels this one.
    pub async fn preview(
        &self,
        asked: &PullRequestToPreview,
        stop: &CancellationToken,
    ) -> Result<Preview, Superseded> {
        let cancel = self.slots.begin(asked.number, stop);
        let _place = self.slots.place(&cancel).await?;
        let preview = tokio::select! {
            () = cancel.cancelled() => return Err(Superseded),
            preview = self.run_stages(asked, &cancel) => preview,
        };
        cancel.cancel();
        Ok(self.store_page(preview).await)
    }

    /// Stores the preview for its page. If that fails, it is published without one.
    async fn store_page(&self, preview: Preview) -> Preview {
        let Some(Pages { store, address }) = &self.pages else {
            return preview;
        };
        match store.add_preview(preview.clone(), address.as_deref()).await {
            Ok(kept) => kept,
            Err(error) => {
                tracing::warn!(%error, "cannot store a preview; publishing it without its page");
                preview
            }
        }
    }

    async fn run_stages(
        &self,
        asked: &PullRequestToPreview,
        cancel: &CancellationToken,
    ) -> Preview {
        let pull_request = PullRequest {
            number: asked.number,
            head: String::new(),
            base: String::new(),
            branch: asked.branch.clone(),
        };
        let mut preview = Preview::new(self.cluster.clone(), pull_request, Verdict::Checking);
        if let Err(why) = self.fill(&mut preview, asked, cancel).await {
            preview.verdict = Verdict::Failed { why };
        }
        preview
    }

    async fn fill(
        &self,
        preview: &mut Preview,
        asked: &PullRequestToPreview,
        cancel: &CancellationToken,
    ) -> Result<(), Failed> {
        let (early, is_trusted) = (self.ask_early(), asked.is_trusted);
        let (fetched, available, begun) = tokio::join!(
            self.fetch(asked),
            self.renderer.available(),
            self.renderer.start()
        );
        let (base, head) = fetched?;
        preview.pull_request.base.clone_from(&base);
        preview.pull_request.head.clone_from(&head);
        if let Err(why) = available {
            preview.verdict = Verdict::NotRun { why };
            return Ok(());
        }
        let snapshot = match self.source.merge(&base, &head).await.map_err(error_text)? {
            Merged::Conflicted { files, diffs } => {
                preview.conflicts = diffs;
                assemble::conflicted(preview, files);
                return Ok(());
            }
            Merged::Clean { tree, snapshot } => {
                preview.tree = Some(tree);
                self.without_failed_releases(snapshot).await
            }
        };
        let stand_ins = StandIns::from_directories(&self.directories).map_err(error_text)?;
        // The base's own findings do not count against the pull request, which may be the one that
        // repairs it.
        let (asked, rendered) = tokio::join!(
            self.observe_baseline(early, &base, &stand_ins),
            self.renderer
                .render(begun.map_err(error_text)?, &snapshot, &stand_ins)
        );
        let answers = asked?;
        preview.broken.clone_from(&answers.baseline.broken);
        let RenderResponse { findings, bundle } = rendered.map_err(error_text)?;
        let findings = without_warnings_of(findings, &answers.baseline.findings);
        assemble::findings(preview, &findings, &snapshot);
        let Some(head) = bundle.filter(|_| !preview.has_errors()) else {
            preview.verdict = Verdict::Refused;
            return Ok(());
        };
        preview.shows(head.reviewable());
        let how = (is_trusted, cancel);
        let head = RenderedHead {
            bundle: &head,
            snapshot: &snapshot,
        };
        self.plan(preview, answers, head, how).await
    }

    async fn fetch(&self, asked: &PullRequestToPreview) -> Result<(String, String), Failed> {
        let fetched = self.source.fetch_pull_request(&asked.reference).await;
        let (base, head) = fetched.map_err(error_text)?;
        if head != asked.head {
            return Err("it was just updated by a push".to_owned());
        }
        Ok((base, head))
    }

    async fn plan(
        &self,
        preview: &mut Preview,
        mut answers: PendingObservations<R::Nodes>,
        rendered: RenderedHead<'_>,
        (is_trusted, cancel): (bool, &CancellationToken),
    ) -> Result<(), Failed> {
        let (head, snapshot) = (rendered.bundle, rendered.snapshot);
        // Loading is safe outside the sandbox: there, the same bytes were loaded within its limits.
        let (refused, model, observed) = tokio::join!(
            self.check(head, cancel),
            load(snapshot),
            answers.for_bundle(head)
        );
        let mut findings = located(refused, snapshot);
        let (model, mut observed) = (model?.ok_or(NO_CLUSTER)?, observed?);
        let branch = &preview.pull_request.base;
        let of_ours = renamed_cluster::examine(&self.source, branch, &model, &mut observed);
        of_ours.await.map_err(error_text)?;
        let base = &answers.baseline;
        findings.extend(self.examine(&model)?);
        let (Some(of_base), Some(nodes)) = (&base.model, &answers.nodes) else {
            assemble::findings(preview, &findings.sorted(), snapshot);
            assemble::alone(preview, head);
            return Ok(());
        };
        // The roll starts from what was rolled out, which the branch may be ahead of.
        let live = self.live(base, &observed).await;
        let old = live.model.as_ref().unwrap_or(of_base);
        let ports = match is_trusted {
            true => PendingPorts::ask(nodes, old, (&model, head), &observed),
            false => PendingPorts::none(),
        };
        let kept = match &live.bundle {
            Some(bundle) => keep_unchanged(head, bundle, &observed),
            None => head.clone(),
        };
        let inventory = Inventory::before(old, &model);
        let mut plan = of_pull_request(&model, &kept, snapshot, &observed, &inventory);
        narrow_reasons(&mut plan, &base.snapshot, snapshot);
        plan.add_cautions(&rendered.bundle.remarks);
        harm::add_warnings(&mut plan, old, (&model, head));
        findings.extend(plan.findings.clone());
        findings.extend(live.data_warnings(&model, snapshot));
        let before = Before {
            base,
            live: &live,
            model: of_base,
            snapshot,
            observed: &observed,
        };
        let added = self.added(preview, findings.sorted(), before, cancel);
        let added = self.lead_to_owner(added.await?, before, head).await;
        assemble::findings(preview, &added, snapshot);
        assemble::predict_acceptance(preview, &model);
        let differences = self.differences(nodes.as_ref(), &plan, (head, &kept), before);
        let (against, diffs) = differences.await;
        rendered.compare(preview, (&live, old), (&model, &observed));
        let inventories = (Some(&inventory), &Inventory::from_model(&model));
        assemble::planned(preview, &plan, inventories, against, &diffs);
        preview.alike = alike::groups(&preview.diffs, &alike::addresses(&model));
        self.fold_update(preview, &live, rendered).await;
        preview.silent = ports.silent().await;
        let added = self.add_branch_state(preview, (&live, base), snapshot);
        added.await.map_err(error_text)
    }

    /// `None` if nothing can be folded.
    async fn fold_update(
        &self,
        preview: &mut Preview,
        live: &Baseline,
        head: RenderedHead<'_>,
    ) -> Option<()> {
        let old = live.bundle.as_ref().filter(|_| live.broken.is_none())?;
        let update = self.source.built_in_update(&live.snapshot, head.snapshot);
        let update = update.await?;
        let begun = self.renderer.start().await.ok()?;
        let rendered = self.renderer.render(begun, &update.alone, &live.stand_ins);
        let alone = &rendered.await.ok()?.bundle?;
        let new = head.bundle;
        update.fold(preview, UpdateBundles { old, alone, new });
        Some(())
    }

    /// What changes on the nodes; against the last rollout, unless every node could be asked. In `kept` the
    /// secret files that the pull request does not change are as the nodes hold them.
    async fn differences(
        &self,
        nodes: &R::Nodes,
        plan: &Plan,
        (head, kept): (&Bundle, &Bundle),
        before: Before<'_>,
    ) -> (Against, Diffs) {
        let live = before.live.bundle.as_ref();
        if !assemble::all_answered(before.observed) {
            return (Against::Base, assemble::against_base(live, head, &self.key));
        }
        let held = old_contents(nodes, plan, before.base.bundle.as_ref()).await;
        let diffs = diff::of_plan(plan, &held, kept, &Fingerprints(&self.key));
        (Against::Nodes, diffs)
    }

    pub(super) async fn check(&self, head: &Bundle, cancel: &CancellationToken) -> Findings {
        let quiet = |_| {};
        let checks = self.checker.run(head, &self.check_cache, &quiet, cancel);
        match tokio::time::timeout(LONGEST_CHECKS, checks).await {
            Ok(Ok(findings)) => findings,
            // Cancelled: the result is not used.
            Ok(Err(_)) => Findings::default(),
            Err(_) => {
                let seconds = LONGEST_CHECKS.as_secs();
                let message =
                    format!("the checks of the pull request took more than {seconds} s together");
                [Finding::error(checks::CHECK_TIMED_OUT, message)]
                    .into_iter()
                    .collect()
            }
        }
    }

    /// Checks the worker's certificates against the pull request's definitions. No template sees
    /// them.
    pub(super) fn examine(&self, model: &Model) -> Result<Findings, Failed> {
        let (mut materials, found) = secrets::load(&self.directories).map_err(error_text)?;
        let mut findings = self.of_machine(found);
        findings.extend(secrets::by_secret(model, &mut materials));
        findings.extend(secrets::ordered(&self.directories, model, &mut materials));
        findings.extend(secrets::examine(model, &materials, Timestamp::now()));
        Ok(findings)
    }

    /// Logs findings about the worker's own files, and returns one error in their place: a
    /// pull request's author cannot correct them, and strangers must not learn their paths.
    fn of_machine(&self, found: Findings) -> Findings {
        let errors = found.iter().find(|found| found.severity == Severity::Error);
        let error = errors.map(|error| {
            let message =
                "the worker cannot use one of its own certificates or secrets; its log shows which";
            Finding::error(error.code, message)
        });
        let mut logged = self.machine.lock();
        if *logged != found {
            for finding in &found {
                let hint = finding.hint.as_deref();
                tracing::warn!(cluster = %self.cluster, code = %finding.code, hint, "{}", finding.message);
            }
            *logged = found;
        }
        error.into_iter().collect()
    }
}
