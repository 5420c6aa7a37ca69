//! Two workers with a database each preview the same pull request before anything was replicated
//! between them.

use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;
use windlass_adapters::ports::forge::ForgePullRequest;
use windlass_adapters::queue::embedded::EmbeddedQueue;
use windlass_adapters::queue::{Event, EventKind};
use windlass_model::ids::Digest;
use windlass_report::preview::{
    CommentLimits, CommentMetadata, ForgeKind, Preview, PullRequest, Verdict,
};

use super::fake_forge::Paper;
use super::fixture::DeployFixture;
use crate::pull_request::handler::{Previewer, PullRequestHandler};
use crate::pull_request::preview_policy::{PreviewPolicy, Who};

const REQUEST: u64 = 12;
const HEAD: &str = "1111111111111111111111111111111111111111";
const PUSHED: &str = "2222222222222222222222222222222222222222";

/// Previews a pull request, and runs something at the forge meanwhile.
struct Looks {
    base: String,
    meanwhile: Box<dyn Fn() + Send + Sync>,
}

impl Previewer for Looks {
    async fn preview(
        &self,
        request: &ForgePullRequest,
        _: bool,
        _: &CancellationToken,
    ) -> Option<Preview> {
        (self.meanwhile)();
        let request = PullRequest {
            number: REQUEST,
            head: request.head.clone(),
            base: self.base.clone(),
            branch: "main".to_owned(),
        };
        let verdict = Verdict::WouldChange {
            nodes: 1,
            of: 2,
            files: 1,
        };
        let mut preview = Preview::new("example".parse().unwrap(), request, verdict);
        preview.bundle = Some(Digest::of(self.base.as_bytes()));
        Some(preview)
    }
}

fn worker(
    world: &DeployFixture,
    name: &str,
    paper: &Paper,
    (base, meanwhile): (&str, impl Fn() + Send + Sync + 'static),
) -> PullRequestHandler<Paper, Looks> {
    let deploy = world.another(name);
    PullRequestHandler {
        cluster: deploy.cluster,
        others: Vec::new(),
        branch: "main".to_owned(),
        forge: paper.clone(),
        previews: Looks {
            base: base.to_owned(),
            meanwhile: Box::new(meanwhile),
        },
        source: deploy.pipeline.source,
        store: deploy.store.clone(),
        queue: Arc::new(EmbeddedQueue::new(deploy.store, Duration::from_secs(60))),
        limits: CommentLimits::for_forge(ForgeKind::GitHub),
        policy: PreviewPolicy {
            from: Who::Members,
            authors: Vec::new(),
        },
        live: deploy.roller.live,
        stop: CancellationToken::new(),
        state: Default::default(),
    }
}

async fn wake(requests: &PullRequestHandler<Paper, Looks>) {
    let event = Event::new(EventKind::PullRequest, "/test", &requests.cluster, "id");
    let event = event.with(serde_json::json!({ "request": REQUEST }));
    requests.run(&event).await.unwrap();
}

fn mark(paper: &Paper) -> CommentMetadata {
    let own = paper.own(REQUEST);
    assert_eq!(own.len(), 1, "{own:#?}");
    CommentMetadata::read(&own[0], &"example".parse().unwrap()).unwrap()
}

#[tokio::test]
async fn two_that_begin_a_comment_at_once_end_with_one() {
    let (world, paper) = (DeployFixture::new(), Paper::default());
    let base = world.git(&["rev-parse", "HEAD"]);
    paper.open(REQUEST, HEAD);
    let a = worker(&world, "a", &paper, (&base, || {}));
    wake(&a).await;
    let theirs = paper.own(REQUEST).remove(0);
    paper.sheet().comments.clear();
    // The other worker writes its comment after this one searched for any, and before it writes its
    // own.
    paper.sheet().rival = Some(theirs);
    let b = worker(&world, "b", &paper, (&base, || {}));
    wake(&b).await;
    assert_eq!(mark(&paper).head, HEAD);
    let id = paper.sheet().comments[0].1.id;
    let known = b
        .store
        .pull_request(&b.cluster, REQUEST)
        .await
        .unwrap()
        .unwrap();
    assert_eq!(known.comment, Some(id), "the older one");

    // A second comment, left by a worker that died, is found when comments are read.
    let left = paper.own(REQUEST).remove(0);
    paper.says(REQUEST, "windlass-bot", &left);
    b.missed(REQUEST, jiff::Timestamp::now()).await.unwrap();
    assert_eq!(paper.sheet().comments.len(), 1);
    // A comment by another account stays, even with the marker.
    paper.says(REQUEST, "mallory", &left);
    wake(&worker(&world, "c", &paper, (&base, || {}))).await;
    assert_eq!(paper.sheet().comments.len(), 2);
}

#[tokio::test]
async fn a_preview_of_an_outdated_commit_is_not_published() {
    let (world, paper) = (DeployFixture::new(), Paper::default());
    let base = world.git(&["rev-parse", "HEAD"]);
    paper.open(REQUEST, HEAD);
    let pushed = paper.clone();
    let stale = worker(
        &world,
        "a",
        &paper,
        (&base, move || pushed.open(REQUEST, PUSHED)),
    );
    wake(&stale).await;
    assert!(paper.own(REQUEST).is_empty());
    wake(&worker(&world, "b", &paper, (&base, || {}))).await;
    assert_eq!(mark(&paper).head, PUSHED);

    // A preview whose base is older than the published one's.
    let old = "3333333333333333333333333333333333333333";
    wake(&worker(&world, "c", &paper, (old, || {}))).await;
    assert_eq!(mark(&paper).base, base);
}

#[tokio::test]
async fn what_another_worker_wrote_is_recalled_from_the_comment() {
    let (world, paper) = (DeployFixture::new(), Paper::default());
    let base = world.git(&["rev-parse", "HEAD"]);
    paper.open(REQUEST, HEAD);
    wake(&worker(&world, "a", &paper, (&base, || {}))).await;
    let hold = paper.says(REQUEST, "alice", "windlass hold");
    paper.says(REQUEST, "mallory", "windlass release");
    paper.merged(REQUEST, None);
    let b = worker(&world, "b", &paper, (&base, || {}));
    wake(&b).await;
    let known = b
        .store
        .pull_request(&b.cluster, REQUEST)
        .await
        .unwrap()
        .unwrap();
    assert_eq!(
        (known.held.as_deref(), known.ruled),
        (Some("alice"), Some(hold))
    );
    let bundle = known.preview.unwrap().bundle;
    assert_eq!(bundle, Some(Digest::of(base.as_bytes())));
    let status = paper.status();
    assert!(
        status.starts_with("Pending: merged, ") && status.contains("on hold by alice"),
        "{status}"
    );
}
