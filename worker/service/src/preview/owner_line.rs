//! Leads what a program refuses to the line that the pull request's author wrote. For that the
//! request is rendered again without single changes: in the sandbox like the request itself, and
//! only for a few seconds.

use std::time::Duration;

use tokio::time::timeout;
use windlass_model::finding::{Finding, Findings, Severity};
use windlass_model::release::Bundle;
use windlass_model::snapshot::Snapshot;
use windlass_render::check::OwnerSearch;

use super::added_findings::{Before, is_of_check};
use super::read_only_fleet::ReadOnlyFleet;
use super::setup::PreviewRunner;

/// For all renderings together. If they take longer, the findings name the template's line.
const LONGEST: Duration = Duration::from_secs(3);

impl<R: ReadOnlyFleet> PreviewRunner<R> {
    /// The same findings, with the author's lines as far as they are found.
    pub(super) async fn lead_to_owner(
        &self,
        findings: Findings,
        before: Before<'_>,
        head: &Bundle,
    ) -> Findings {
        let is_refusal = |it: &Finding| it.severity == Severity::Error && is_of_check(it);
        if !findings.iter().any(is_refusal) {
            return findings;
        }
        let base = &before.base.snapshot;
        let search = OwnerSearch::new(findings.clone(), base, before.snapshot, head);
        let led = timeout(LONGEST, self.search_owner(search, before));
        led.await.unwrap_or(findings)
    }

    async fn search_owner(&self, mut search: OwnerSearch<'_>, before: Before<'_>) -> Findings {
        while let Some((value, changed)) = search.wanted() {
            let bundle = self.render_changed(&changed, before).await;
            search.answer(value, bundle.as_ref());
        }
        search.findings()
    }

    /// `None` if it does not render.
    async fn render_changed(&self, changed: &Snapshot, before: Before<'_>) -> Option<Bundle> {
        let begun = self.renderer.start().await.ok()?;
        let stand_ins = &before.base.stand_ins;
        let rendered = self.renderer.render(begun, changed, stand_ins).await;
        rendered.ok()?.bundle
    }
}
