//! Connects the pull request handler with the preview runner; tests put a fake in its place.

use tokio_util::sync::CancellationToken;
use windlass_adapters::ports::forge::ForgePullRequest;
use windlass_report::preview::Preview;

use super::handler::Previewer;
use crate::preview::read_only_fleet::ReadOnlyFleet;
use crate::preview::runner::PullRequestToPreview;
use crate::preview::setup::PreviewRunner;

impl<R: ReadOnlyFleet> Previewer for PreviewRunner<R> {
    async fn preview(
        &self,
        request: &ForgePullRequest,
        is_trusted: bool,
        stop: &CancellationToken,
    ) -> Option<Preview> {
        let asked = PullRequestToPreview {
            number: request.number,
            reference: request.reference.clone(),
            head: request.head.clone(),
            branch: request.branch.clone(),
            is_trusted,
        };
        Self::preview(self, &asked, stop).await.ok()
    }
}
