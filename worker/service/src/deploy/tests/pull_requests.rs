//! Commands that people type in a pull request, and what the comment reports after the merge.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use jiff::Timestamp;
use tokio_util::sync::CancellationToken;
use windlass_adapters::ports::forge::ForgePullRequest;
use windlass_adapters::queue::{Event, EventKind};
use windlass_adapters::store::Store;
use windlass_adapters::store::reports::Report;
use windlass_engine::outcome::{Outcome, RollFailure};
use windlass_model::codes::plan::{DIVERGED, HELD, QUARANTINED};
use windlass_model::finding::{Finding, Findings};
use windlass_model::ids::Digest;
use windlass_model::snapshot::Snapshot;
use windlass_report::preview::{
    CommentLimits, CommentMetadata, ForgeKind, Preview, PullRequest, RenderedFinding, Verdict,
};
use windlass_report::report::diff::SharedDiff;

use super::fake_forge::Paper;
use super::fake_queue::Letters;
use super::fixture::DeployFixture;
use crate::pipeline::error::EventError;
use crate::pull_request::handler::{Previewer, PullRequestHandler};
use crate::pull_request::preview_policy::{PreviewPolicy, Who};

pub(super) const REQUEST: u64 = 12;

/// Returns the same preview each time.
pub(super) struct Same {
    store: Store,
    base: String,
    pub(super) diffs: Vec<SharedDiff>,
    pub(super) finding: Option<Finding>,
    /// Whether it cannot find anything out.
    pub(super) fails: bool,
    pub(super) looks: AtomicUsize,
}

impl Previewer for Same {
    async fn preview(
        &self,
        request: &ForgePullRequest,
        _: bool,
        _: &CancellationToken,
    ) -> Option<Preview> {
        self.looks.fetch_add(1, Ordering::Relaxed);
        let mut preview = preview(&request.head, &self.base, Digest::of(b"reviewed"));
        preview.diffs.clone_from(&self.diffs);
        if self.fails {
            let why = "the Git server is away".to_owned();
            preview.verdict = Verdict::Failed { why };
        }
        let findings = self.finding.iter();
        preview.findings = findings
            .map(|it| RenderedFinding::from_finding(it, &Snapshot::default()))
            .collect();
        Some(self.store.add_preview(preview, None).await.unwrap())
    }
}

pub(super) fn preview(head: &str, base: &str, bundle: Digest) -> Preview {
    let request = PullRequest {
        number: REQUEST,
        head: head.to_owned(),
        base: base.to_owned(),
        branch: "main".to_owned(),
    };
    let verdict = Verdict::WouldChange {
        nodes: 1,
        of: 2,
        files: 1,
    };
    let mut preview = Preview::new("example".parse().unwrap(), request, verdict);
    preview.bundle = Some(bundle);
    preview
}

pub(super) struct PullRequestFixture {
    pub(super) world: DeployFixture,
    pub(super) paper: Paper,
    pub(super) letters: Letters,
    pub(super) requests: PullRequestHandler<Paper, Same>,
}

impl PullRequestFixture {
    /// With an open pull request that was previewed.
    pub(super) async fn new() -> Self {
        let (world, paper) = (DeployFixture::new(), Paper::default());
        let letters = Letters::new(&world);
        let requests = requests(&world, &paper, &letters);
        let place = Self {
            world,
            paper,
            letters,
            requests,
        };
        place.paper.open(REQUEST, "head");
        assert_eq!(place.wake(None).await, None);
        assert_eq!(place.paper.own(REQUEST).len(), 1);
        place
    }

    pub(super) fn looks(&self) -> usize {
        self.requests.previews.looks.load(Ordering::Relaxed)
    }

    /// Returns the event that followed, if there is a new one.
    pub(super) async fn wake(&self, comment: Option<u64>) -> Option<Event> {
        let before = self.letters.taken().len();
        let ran = self.run(comment).await;
        ran.unwrap_or_else(|trouble| panic!("{trouble}"));
        self.letters.taken().get(before).cloned()
    }

    pub(super) async fn run(&self, comment: Option<u64>) -> Result<(), EventError> {
        let cluster = &self.requests.cluster;
        let event = Event::new(EventKind::PullRequest, "/test", cluster, "id");
        let data = serde_json::json!({ "request": REQUEST, "comment": comment });
        Box::pin(self.requests.run(&event.with(data))).await
    }

    pub(super) async fn types(&self, login: &str, words: &str) -> Option<Event> {
        let comment = self.paper.says(REQUEST, login, words);
        self.wake(Some(comment)).await
    }

    /// The text of our comment.
    pub(super) fn comment(&self) -> String {
        self.paper.own(REQUEST).remove(0)
    }

    pub(super) async fn ended(&self, reviewed: Digest, outcome: Outcome) {
        self.reported("merge", reviewed, outcome).await;
    }

    pub(super) async fn reported(&self, commit: &str, reviewed: Digest, outcome: Outcome) {
        let report = self.report(commit, reviewed, outcome);
        self.requests.store.add_report(report).await.unwrap();
    }

    pub(super) fn report(&self, commit: &str, reviewed: Digest, outcome: Outcome) -> Report {
        Report {
            id: 0,
            roll: None,
            cluster: self.requests.cluster.clone(),
            commit: commit.to_owned(),
            subject: "Merge".to_owned(),
            bundle: None,
            reviewed: Some(reviewed),
            trigger: "push".to_owned(),
            by: None,
            started: Timestamp::now(),
            ended: Timestamp::now(),
            outcome,
        }
    }

    /// What our comment records of the preview that it shows.
    pub(super) fn shown(&self) -> Option<CommentMetadata> {
        CommentMetadata::read(&self.comment(), &self.requests.cluster)
    }
}

fn requests(
    world: &DeployFixture,
    paper: &Paper,
    letters: &Letters,
) -> PullRequestHandler<Paper, Same> {
    let deploy = &world.deploy;
    PullRequestHandler {
        cluster: deploy.cluster.clone(),
        others: Vec::new(),
        branch: "main".to_owned(),
        forge: paper.clone(),
        previews: Same {
            store: deploy.store.clone(),
            base: world.git(&["rev-parse", "main"]),
            diffs: Vec::new(),
            finding: None,
            fails: false,
            looks: AtomicUsize::new(0),
        },
        source: deploy.pipeline.source.clone(),
        store: deploy.store.clone(),
        queue: Arc::new(letters.clone()),
        limits: CommentLimits::for_forge(ForgeKind::GitHub),
        policy: PreviewPolicy {
            from: Who::Members,
            authors: Vec::new(),
        },
        live: deploy.roller.live.clone(),
        stop: CancellationToken::new(),
        state: Default::default(),
    }
}

pub(super) fn refused(finding: Finding) -> Outcome {
    Outcome::Refused {
        findings: Findings::from_iter([finding]),
    }
}

pub(super) fn back() -> Outcome {
    let node = "one".parse().unwrap();
    let failure = RollFailure::new(&node, "gates", "a gate", "it does not hold");
    Outcome::RolledBack {
        failure,
        nodes: vec!["one".parse().unwrap()],
        kept: vec![],
        deferred: Vec::new(),
    }
}

#[tokio::test]
async fn our_comment_that_somebody_edits_says_again_what_is_so() {
    let place = PullRequestFixture::new().await;
    let first = place.comment();
    for edited in [
        first.replacen("**", "**Not so: ", 1),
        "All is well.".to_owned(),
    ] {
        place.paper.sheet().comments[0].1.body = edited;
        assert_eq!(place.wake(None).await, None);
        assert_eq!(place.paper.own(REQUEST), std::slice::from_ref(&first));
    }
}

#[tokio::test]
async fn a_comment_begins_with_a_verdict() {
    let mut place = PullRequestFixture::new().await;
    place.paper.sheet().comments.clear();
    place.elsewhere("a");
    place.requests.previews.fails = true;
    assert!(place.run(None).await.is_err(), "it is retried");
    assert!(place.paper.status().starts_with("Error: "));
    assert!(place.paper.own(REQUEST).is_empty());
    place.requests.previews.fails = false;
    assert_eq!(place.wake(None).await, None);
    assert!(place.shown().unwrap().bundle.is_some());
}

#[tokio::test]
async fn a_pull_request_is_held_over_a_restart_and_released_by_who_may_merge() {
    let mut place = PullRequestFixture::new().await;
    let (status, comment) = (place.paper.status(), place.comment());
    assert!(status.starts_with("Success: "), "{status}");
    assert_eq!(place.types("alice", "windlass hold").await, None);
    let held = place.paper.status();
    assert!(
        held.starts_with("Success: ") && held.contains("on hold by alice"),
        "{held}"
    );
    assert!(place.comment().contains("`alice`"), "{}", place.comment());

    // The worker restarts, and a stranger types two commands.
    place.requests = requests(&place.world, &place.paper, &place.letters);
    for _ in 0..2 {
        assert_eq!(place.types("mallory", "windlass release").await, None);
    }
    assert_eq!(place.paper.status(), held);
    let own = place.paper.own(REQUEST);
    assert!(own.len() == 2 && own[1].starts_with("Sorry"), "{own:?}");

    assert_eq!(place.types("alice", "windlass release").await, None);
    assert_eq!((place.paper.status(), place.comment()), (status, comment));
    assert_eq!(place.types("alice", "windlass release").await, None);
    let last = place.paper.own(REQUEST).remove(2);
    assert!(last.starts_with("Nothing is held here."), "{last}");
}

#[tokio::test]
async fn whose_rights_are_not_shown_may_hold_and_nothing_else() {
    let place = PullRequestFixture::new().await;
    place.types("hidden", "windlass hold").await;
    let status = place.paper.status();
    assert!(
        status.starts_with("Success: ") && status.contains("on hold by hidden"),
        "{status}"
    );
    assert_eq!(place.types("hidden", "windlass release").await, None);
    assert_eq!(place.paper.status(), status);
    let last = place.paper.own(REQUEST).pop().unwrap();
    assert!(last.contains("Windlass cannot see"), "{last}");
}

#[tokio::test]
async fn a_merge_that_is_held_says_who_holds_it_until_it_is_released() {
    let place = PullRequestFixture::new().await;
    place.types("alice", "windlass hold").await;
    place.paper.merged(REQUEST, Some("merge"));
    place.wake(None).await;
    let is_held =
        |status: &str| status.starts_with("Pending: ") && status.contains("on hold by alice");
    assert!(is_held(&place.paper.status()), "{}", place.paper.status());
    let finding = Finding::error(HELD, "request 12 is on hold by alice");
    let reviewed = Digest::of(b"reviewed");
    place.ended(reviewed, refused(finding)).await;
    place.wake(None).await;
    assert!(is_held(&place.paper.status()), "{}", place.paper.status());
    let comment = place.comment().to_lowercase();
    assert!(comment.contains("merged, but on hold"), "{comment}");

    let event = place.types("alice", "windlass release").await.unwrap();
    assert_eq!((event.kind, event.data), (EventKind::Moved, None));
    let rolled = Outcome::RolledOut {
        nodes: vec!["one".parse().unwrap()],
        skipped: vec![],
        uncounted: [].into(),
    };
    place.ended(reviewed, rolled).await;
    place.wake(None).await;
    assert!(place.paper.status().starts_with("Success: rolled out"));
    place.types("alice", "windlass hold").await;
    let last = place.paper.own(REQUEST).pop().unwrap();
    assert!(last.starts_with("It was rolled already"), "{last}");
}

#[tokio::test]
async fn what_is_not_as_reviewed_is_shown_and_released_as_it_was_shown() {
    let place = PullRequestFixture::new().await;
    place.paper.merged(REQUEST, Some("merge"));
    let (store, cluster) = (&place.requests.store, &place.requests.cluster);
    let new = Digest::of(b"new");
    let address = Some("https://windlass.example.org");
    let planned = preview("head", "0123456789abcdef", new);
    store.add_preview(planned, address).await.unwrap();
    let finding = Finding::error(DIVERGED, "merging request 12 rolls something else");
    place.ended(new, refused(finding)).await;
    place.wake(None).await;
    let status = place.paper.status();
    assert!(status.starts_with("Pending: merged, "), "{status}");
    let (comment, shown) = (place.comment(), place.shown().unwrap());
    assert_eq!(shown.bundle, Some(Digest::of(b"reviewed")));
    assert_eq!(shown.waiting(), Some(new));
    for part in [
        "`windlass release`",
        "<https://windlass.example.org/previews/",
    ] {
        assert!(comment.contains(part), "{part}\n{comment}");
    }

    let event = place.types("alice", "windlass release").await.unwrap();
    let asked = serde_json::json!({ "release": new });
    assert_eq!((event.kind, event.data), (EventKind::Moved, Some(asked)));
    let rolled = Outcome::RolledOut {
        nodes: vec!["one".parse().unwrap()],
        skipped: vec![],
        uncounted: [].into(),
    };
    place.ended(new, rolled).await;
    place.wake(None).await;
    assert!(place.paper.status().starts_with("Success: rolled out"));
    let known = store.pull_request(cluster, REQUEST).await.unwrap().unwrap();
    assert_eq!(known.waits, None);
}

#[tokio::test]
async fn that_nothing_is_tried_again_does_not_hide_how_it_went_back() {
    let place = PullRequestFixture::new().await;
    place.paper.merged(REQUEST, Some("merge"));
    let reviewed = Digest::of(b"reviewed");
    place.ended(reviewed, back()).await;
    let finding = Finding::error(QUARANTINED, "rolled back before");
    place.ended(reviewed, refused(finding)).await;
    place.wake(None).await;
    let status = place.paper.status();
    assert!(status.starts_with("Failure: rolled back"), "{status}");
}

#[tokio::test]
async fn commands_that_no_webhook_told_of_are_found_once() {
    let place = PullRequestFixture::new().await;
    let start = Timestamp::now();
    let missed = async |since| place.requests.missed(REQUEST, since).await.unwrap();
    let delivered = place.paper.says(REQUEST, "alice", "windlass explain WL601");
    place.wake(Some(delivered)).await;
    let lost = place.paper.says(REQUEST, "alice", "windlass hold");
    let words = place.paper.says(REQUEST, "alice", "just words");
    place.paper.is_changed(words, "windlass release");
    place.wake(Some(words)).await;
    assert_eq!(
        place.paper.own(REQUEST).len(),
        2,
        "an edited one is no command"
    );
    // Another worker, or one that lost its database, ignores commands from before its last poll.
    let later = start + Duration::from_secs(3600);
    assert!(missed(later).await.comments.is_empty());
    let found = missed(start).await;
    assert_eq!(found.comments, [lost]);
    place.requests.mark_received(REQUEST, &found).await.unwrap();
    assert!(missed(start).await.comments.is_empty());
    // From here the comment's number counts, not the clocks.
    let next = place.paper.says(REQUEST, "mallory", "windlass retry");
    assert_eq!(missed(later).await.comments, [next]);
}

#[tokio::test]
async fn when_the_forge_wants_to_be_asked_again_is_passed_on() {
    let place = PullRequestFixture::new().await;
    let pause = Duration::from_secs(600);
    place.paper.sheet().away = true;
    place.paper.sheet().again = Some(pause);
    let trouble = place.run(None).await.unwrap_err();
    assert!(
        matches!(&trouble, EventError::RetryAfter(again, _) if *again == pause),
        "{trouble}"
    );
}
