//! Commands in comments and reviews, from a forge's delivery or answer to what the worker makes of
//! them. Nothing is rolled here, so that no machine is needed.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::State;
use axum::http::Request;
use tokio_util::sync::CancellationToken;
use windlass_adapters::forge::ForgeClient;
use windlass_adapters::git::mirror::Mirror;
use windlass_adapters::git::remote::{GitCredentials, Remote};
use windlass_adapters::git::source::GitSource;
use windlass_adapters::ports::forge::ForgePullRequest;
use windlass_adapters::queue::{EventQueue as _, QueueBackend};
use windlass_adapters::store::Store;
use windlass_report::preview::{self, CommentLimits, Preview, Verdict};
use windlass_service::deploy::review_gate::{CommitRange, MergedPullRequests as _};
use windlass_service::inbound::forge_webhooks::{self, ForgeHook, Watch, WebhookContext};
use windlass_service::inbound::signature::WebhookSecrets;
use windlass_service::pull_request::handler::{Previewer, PullRequestHandler};
use windlass_service::pull_request::merged_pull_requests::ForgeMergedPullRequests;
use windlass_service::pull_request::preview_policy::{PreviewPolicy, Who};
use windlass_service::roll::live_status::LiveStatus;
use windlass_tests::forge::{Fake, ForgeKind, SECRET, Word, headers};

use super::clients::client;

/// Always finds that nothing changes.
struct Nothing;

impl Previewer for Nothing {
    async fn preview(
        &self,
        request: &ForgePullRequest,
        _: bool,
        _: &CancellationToken,
    ) -> Option<Preview> {
        let previewed = preview::PullRequest {
            number: request.number,
            head: request.head.clone(),
            base: "1".repeat(40),
            branch: request.branch.clone(),
        };
        let cluster = "example".parse().unwrap();
        Some(Preview::new(cluster, previewed, Verdict::NoChange))
    }
}

struct PullRequestFixture {
    fake: Fake,
    queue: QueueBackend,
    hook: Arc<ForgeHook>,
    requests: PullRequestHandler<ForgeClient, Nothing>,
    merges: ForgeMergedPullRequests<ForgeClient>,
    /// Events that the handler has completed.
    done: BTreeSet<String>,
    /// The commit of `main` before any pull request.
    base: String,
    head: String,
}

/// The forge's repository, read from its folder.
fn mirrored(dir: &Path) -> GitSource {
    let remote = Remote {
        url: dir.join("git/ops/cluster.git").display().to_string(),
        branch: "main".to_owned(),
        access: GitCredentials::Open,
        authorities: None,
        extra_authorities: None,
        signers: None,
    };
    GitSource::new(Mirror::new(dir.join("mirror.git"), remote, String::new()))
}

impl PullRequestFixture {
    /// A forge with pull request 12 by alice, which the worker has previewed.
    async fn new(flavour: ForgeKind) -> Self {
        let fake = Fake::start(flavour);
        if flavour == ForgeKind::GitLab {
            // Then everyone who may write may merge, as at the other forges.
            fake.state().protection.clear();
        }
        let base = fake.push_main(&[("a", "1")]);
        let head = fake.open(12, "alice", &[("a", "2")]);
        let dir = fake.dir.path();
        std::fs::write(dir.join("hook"), SECRET).unwrap();
        let store = Store::open(&dir.join("worker.db")).unwrap();
        let queue = QueueBackend::embedded(store.clone(), Duration::from_secs(60));
        let cluster: windlass_model::ids::ClusterName = "example".parse().unwrap();
        let source = mirrored(dir);
        let watch = Watch {
            cluster: cluster.clone(),
            branch: "main".to_owned(),
            url: fake.address(),
            project: Some("ops/cluster".to_owned()),
        };
        let secrets = WebhookSecrets::new(vec![dir.join("hook")]);
        let shared = WebhookContext::new(queue.clone(), secrets, vec![watch]);
        let requests = PullRequestHandler {
            cluster: cluster.clone(),
            others: Vec::new(),
            branch: "main".to_owned(),
            forge: client(&fake),
            previews: Nothing,
            source: source.clone(),
            store: store.clone(),
            queue: Arc::new(queue.clone()),
            limits: CommentLimits::for_forge(ForgeKind::GitHub),
            policy: PreviewPolicy {
                from: Who::Members,
                authors: Vec::new(),
            },
            live: LiveStatus::default(),
            stop: CancellationToken::new(),
            state: Default::default(),
        };
        let merges = ForgeMergedPullRequests {
            cluster,
            others: Vec::new(),
            branch: "main".to_owned(),
            forge: client(&fake),
            store,
            source,
        };
        let mut fixture = Self {
            hook: Arc::new(ForgeHook::new(flavour, Arc::new(shared))),
            fake,
            queue,
            requests,
            merges,
            done: BTreeSet::new(),
            base,
            head,
        };
        fixture.deliver("opened", Word::Opened(12)).await;
        fixture
    }

    /// Sends a delivery, and handles the events that it causes.
    async fn deliver(&mut self, id: &str, word: Word) {
        let flavour = self.fake.flavour;
        let (event, body) = self.fake.delivery(word);
        let body = body.to_string();
        let mut request = Request::post("/").header("Content-Type", "application/json");
        for (name, value) in headers(flavour, (event, event), id, (SECRET, &body)) {
            request = request.header(name, value);
        }
        let request = request.body(Body::from(body)).unwrap();
        let (status, words) = forge_webhooks::receive(State(Arc::clone(&self.hook)), request).await;
        assert!(status.is_success(), "{flavour:?}: {status} {words}");
        for queued in self.queue.list(100).await.unwrap() {
            let event = queued.readable().unwrap();
            if event.kind.key() == "request" && self.done.insert(event.id.clone()) {
                let ran = self.requests.run(event).await;
                ran.unwrap_or_else(|trouble| panic!("{flavour:?}: {trouble}"));
            }
        }
    }

    async fn review(&mut self, author: &str, body: &str, lines: &[&str]) {
        if self.fake.flavour == ForgeKind::GitLab {
            for text in lines.iter().chain([&body]) {
                self.comment(author, text).await;
            }
            return;
        }
        let id = self.fake.state().review(12, author, body, lines);
        self.deliver(&format!("review {id}"), Word::Reviewed(12, id))
            .await;
    }

    async fn comment(&mut self, author: &str, body: &str) {
        let id = self.fake.state().comment(12, author, body);
        self.deliver(&format!("comment {id}"), Word::Commented(12, id))
            .await;
    }

    /// The answers to commands.
    fn answers(&self) -> Vec<String> {
        let state = self.fake.state();
        let own = state.own(12).into_iter();
        let answers = own.filter(|it| it.body.contains("/answers "));
        answers.map(|it| it.body.clone()).collect()
    }

    fn status(&self) -> String {
        let state = self.fake.state();
        state.status(&self.head).unwrap().description.clone()
    }

    /// Who holds what `main` has, as the forge reports it before a roll.
    async fn held(&self) -> Option<String> {
        let commit = self.merges.source.fetch_once().await.unwrap();
        let span = CommitRange {
            base: Some(&self.base),
            commit: &commit,
            strict: true,
        };
        let brought = self.merges.brought(span).await;
        let brought = brought.unwrap_or_else(|trouble| panic!("{trouble}"));
        assert_eq!(brought.len(), 1, "{brought:?}");
        brought[0].merge.held.clone()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_review_holds_and_releases_as_a_comment_does() {
    for flavour in ForgeKind::ALL {
        let mut fixture = PullRequestFixture::new(flavour).await;
        fixture
            .review("alice", "Windlass hold until monday", &[])
            .await;
        assert!(
            fixture.status().contains("on hold by alice"),
            "{flavour:?}: {}",
            fixture.status()
        );
        fixture.comment("dora", "windlass release").await;
        assert!(
            !fixture.status().contains("on hold"),
            "{flavour:?}: {}",
            fixture.status()
        );
        fixture
            .review("dora", "Hm.", &["Why?", "windlass hold"])
            .await;
        assert!(
            fixture.status().contains("on hold by dora"),
            "{flavour:?}: {}",
            fixture.status()
        );
        fixture
            .review("alice", "windlass release", &["Fine."])
            .await;
        assert!(
            !fixture.status().contains("on hold"),
            "{flavour:?}: {}",
            fixture.status()
        );
        assert_eq!(fixture.answers(), [""; 0], "{flavour:?}");
        fixture.review("mallory", "windlass hold", &[]).await;
        assert!(
            !fixture.status().contains("on hold"),
            "{flavour:?}: {}",
            fixture.status()
        );
        fixture
            .review(
                "alice",
                "windlass explain WL101\nwindlass explain WL102",
                &[],
            )
            .await;
        let answers = fixture.answers();
        assert_eq!(
            answers.len(),
            2,
            "a no, and one to both questions: {answers:#?}"
        );
        let said = &answers[1];
        assert!(said.contains("WL101:") && said.contains("WL102:"), "{said}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn before_a_roll_reviews_are_read_that_nobody_told_of() {
    for flavour in ForgeKind::ALL {
        let fixture = PullRequestFixture::new(flavour).await;
        fixture.fake.merge(12);
        assert_eq!(fixture.held().await, None, "{flavour:?}");
        let by = |who: &str| Some(who.to_owned());
        fixture
            .fake
            .state()
            .review(12, "alice", "", &["windlass hold"]);
        assert_eq!(fixture.held().await, by("alice"), "{flavour:?}");
        fixture.fake.state().comment(12, "dora", "windlass release");
        assert_eq!(fixture.held().await, None, "{flavour:?}");
        fixture
            .fake
            .state()
            .reply(12, "dora", "Wait.\nwindlass hold");
        assert_eq!(fixture.held().await, by("dora"), "{flavour:?}");
        fixture
            .fake
            .state()
            .review(12, "mallory", "windlass release", &[]);
        assert_eq!(fixture.held().await, by("dora"), "{flavour:?}");
        fixture
            .fake
            .state()
            .review(12, "alice", "windlass release", &[]);
        assert_eq!(fixture.held().await, None, "{flavour:?}");
    }
}

/// At GitHub everyone who may write can edit a review, and the list of reviews does not show it.
#[tokio::test(flavor = "multi_thread")]
async fn a_review_that_was_edited_into_a_release_releases_nothing() {
    let fixture = PullRequestFixture::new(ForgeKind::GitHub).await;
    fixture.fake.merge(12);
    fixture
        .fake
        .state()
        .review(12, "alice", "windlass hold", &[]);
    fixture.fake.state().review(12, "alice", "Fine.", &[]);
    {
        let mut state = fixture.fake.state();
        let review = state.reviews.last_mut().unwrap();
        review.body = "windlass release".to_owned();
        review.edited = Some(review.sent + Duration::from_secs(1));
    }
    assert_eq!(fixture.held().await, Some("alice".to_owned()));
}

/// Gitea cuts pages of its timeline before it removes comments beside lines.
#[tokio::test(flavor = "multi_thread")]
async fn a_hold_on_a_later_page_is_found_behind_many_comments_beside_lines() {
    for flavour in [ForgeKind::Gitea, ForgeKind::Forgejo, ForgeKind::GitHub] {
        let fixture = PullRequestFixture::new(flavour).await;
        fixture.fake.merge(12);
        fixture.fake.state().review(12, "dora", "", &["Hm."; 28]);
        fixture
            .fake
            .state()
            .review(12, "alice", "windlass hold", &[]);
        assert_eq!(
            fixture.held().await,
            Some("alice".to_owned()),
            "{flavour:?}"
        );
    }
}
