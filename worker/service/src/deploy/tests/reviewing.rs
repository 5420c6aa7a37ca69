//! Reviews, holds and releases count when the branch is rolled.

mod merging;

use std::sync::Arc;

use windlass_adapters::git::merge::Merged;
use windlass_adapters::git::mirror::Mirror;
use windlass_adapters::git::remote::{GitCredentials, Remote};
use windlass_adapters::git::source::GitSource;
use windlass_adapters::queue::EventKind::{Moved, Sweep};
use windlass_adapters::secrets::Directories;
use windlass_adapters::store::Store;
use windlass_adapters::store::pull_requests::{PullRequestPhase, PullRequestRecord};
use windlass_adapters::store::reports::Report;
use windlass_model::ids::Digest;
use windlass_model::release::Reviewable;
use windlass_report::preview::{CommentLimits, ForgeKind, Preview, PullRequest, Verdict, comment};

use super::fake_forge::Paper;
use super::fixture::{CLUSTER, DeployFixture};
use crate::deploy::review_gate::ReviewGate;
use crate::pipeline::error::EventError;
use crate::pipeline::prepare::{self, PipelineCache};
use crate::pull_request::merged_pull_requests::ForgeMergedPullRequests;

const REQUEST: u64 = 12;

#[derive(Clone, Copy)]
enum How {
    Merge,
    Squash,
    Rebase,
}

struct ReviewFixture {
    world: DeployFixture,
    paper: Paper,
}

impl ReviewFixture {
    /// With a first commit rolled out, and a pull request that was previewed against it.
    async fn with(policy: &str) -> Self {
        let mut world = DeployFixture::new();
        let unreachable = "unreachable: skip";
        let cluster = CLUSTER.replace(unreachable, &format!("{unreachable}, {policy}"));
        world.write("cluster.yaml", &cluster);
        let base = world.commit("Policy");
        let paper = Paper::default();
        let store = world.deploy.store.clone();
        world.deploy.review_gate = Some(review(&world, &paper, store));
        let place = Self { world, paper };
        assert_eq!(place.roll().await.outcome.word(), "rolled out");
        place
            .world
            .git(&["switch", "--quiet", "--create", "request-12"]);
        place.world.app("second", "good", "1m");
        let head = place.world.commit("Second");
        place.world.git(&["switch", "--quiet", "main"]);
        place.previewed(REQUEST, &base, &head).await;
        place
    }

    /// An open pull request whose preview was published.
    async fn previewed(&self, number: u64, base: &str, head: &str) {
        self.paper.open(number, head);
        let mut known = PullRequestRecord::new(number);
        let request = PullRequest {
            number,
            head: head.to_owned(),
            base: base.to_owned(),
            branch: "main".to_owned(),
        };
        let verdict = Verdict::WouldChange {
            nodes: 2,
            of: 2,
            files: 2,
        };
        let cluster = self.world.deploy.cluster.clone();
        let mut preview = Preview::new(cluster, request, verdict);
        preview.shows(self.bundle(number, base, head).await);
        (known.head, known.base) = (head.to_owned(), base.to_owned());
        known.preview = Some(preview);
        self.know(&known).await;
    }

    /// Continues with a worker that has no record of the pull request, only its comment.
    async fn by_another(&mut self, author: &str) {
        let preview = self.known().await.preview.unwrap();
        let text = comment(&preview, &CommentLimits::for_forge(ForgeKind::GitHub));
        self.paper.says(REQUEST, author, &text);
        let path = self.world.dir.path().join("another.db");
        let store = Store::open(&path).unwrap();
        self.world.deploy.review_gate = Some(review(&self.world, &self.paper, store));
    }

    async fn know(&self, known: &PullRequestRecord) {
        let deploy = &self.world.deploy;
        let remembered = deploy
            .store
            .remember_pull_request(&deploy.cluster, known)
            .await;
        remembered.unwrap();
    }

    async fn known(&self) -> PullRequestRecord {
        let deploy = &self.world.deploy;
        let known = deploy.store.pull_request(&deploy.cluster, REQUEST).await;
        known.unwrap().unwrap()
    }

    /// The bundle that merging would roll.
    async fn bundle(&self, number: u64, base: &str, head: &str) -> Reviewable {
        let dir = self.world.dir.path();
        let remote = Remote {
            url: dir.join("origin").display().to_string(),
            branch: "main".to_owned(),
            access: GitCredentials::Open,
            authorities: None,
            extra_authorities: None,
            signers: None,
        };
        let source = GitSource::new(Mirror::new(dir.join("look.git"), remote, String::new()));
        let reference = format!("refs/heads/request-{number}");
        source.fetch_pull_request(&reference).await.unwrap();
        let Merged::Clean { snapshot, .. } = source.merge(base, head).await.unwrap() else {
            panic!("a conflict");
        };
        let (none, memory) = (Directories::default(), PipelineCache::default());
        let prepared = prepare::render(Arc::new(snapshot), &none, &memory).unwrap();
        prepared.rendered.unwrap().bundle.reviewable()
    }

    async fn roll(&self) -> Report {
        self.world.run(Moved).await.unwrap()
    }

    fn merge(&self, how: How) {
        let world = &self.world;
        match how {
            How::Merge => {
                drop(world.git(&["merge", "--quiet", "--no-ff", "-m", "M", "request-12"]))
            }
            How::Squash => {
                world.git(&["merge", "--quiet", "--squash", "request-12"]);
                world.commit("Squashed");
            }
            How::Rebase => drop(world.git(&["cherry-pick", "request-12"])),
        }
        let commit = world.git(&["rev-parse", "HEAD"]);
        self.paper.merged(REQUEST, Some(&commit));
    }

    /// Pushes another component, which no review showed beside the pull request.
    fn move_on(&self) {
        let text = "name: other\ndescription: Another.\non: all\nfiles:\n  - { path: /etc/other.conf, content: \"other\\n\" }\n";
        self.world.write("components/other/component.yaml", text);
        self.world.commit("Other");
    }
}

fn review(world: &DeployFixture, paper: &Paper, store: Store) -> ReviewGate {
    ReviewGate {
        merged_pull_requests: Arc::new(ForgeMergedPullRequests {
            cluster: world.deploy.cluster.clone(),
            others: Vec::new(),
            branch: "main".to_owned(),
            forge: paper.clone(),
            store,
            source: world.deploy.pipeline.source.clone(),
        }),
        address: Some("https://windlass.example.org".to_owned()),
    }
}

#[tokio::test]
async fn what_another_worker_told_on_the_pull_request_counts_though_nothing_came_from_it() {
    for how in [How::Merge, How::Squash, How::Rebase] {
        let mut place = ReviewFixture::with("on_divergence: wait").await;
        place.by_another("windlass-bot").await;
        place.move_on();
        place.merge(how);
        assert_eq!(
            DeployFixture::refusal(&place.roll().await),
            ["WL420"].into()
        );
    }
    let mut place = ReviewFixture::with("on_divergence: wait").await;
    place.by_another("windlass-bot").await;
    place.merge(How::Merge);
    let report = place.roll().await;
    assert_eq!(report.outcome.word(), "rolled out", "{report:?}");
    // A typed command counts without a comment of ours.
    let mut place = ReviewFixture::with("on_divergence: wait").await;
    place.by_another("mallory").await;
    place.paper.says(REQUEST, "alice", "windlass hold");
    place.merge(How::Merge);
    let codes = DeployFixture::refusal(&place.roll().await);
    assert!(codes.contains("WL419"), "{codes:?}");
    // Text from a stranger's file in our own comment is no command, although our account may merge.
    let shown = "**A preview**\n```diff\n windlass release\n+x\n```\n";
    place.paper.says(REQUEST, "windlass-bot", shown);
    let codes = DeployFixture::refusal(&place.roll().await);
    assert!(codes.contains("WL419"), "{codes:?}");
}

#[tokio::test]
async fn a_marker_of_somebody_elses_is_not_what_was_reviewed() {
    let mut place = ReviewFixture::with("on_divergence: wait").await;
    let mut known = place.known().await;
    place.move_on();
    let base = place.world.git(&["rev-parse", "HEAD"]);
    let now = place.bundle(REQUEST, &base, &known.head).await;
    known.preview.as_mut().unwrap().shows(now);
    place.know(&known).await;
    place.by_another("mallory").await;
    let mut reviewed = known.preview.unwrap();
    reviewed.shows(Reviewable {
        files: Digest::of(b"what was reviewed"),
        whole: None,
    });
    let text = comment(&reviewed, &CommentLimits::for_forge(ForgeKind::GitHub));
    place.paper.says(REQUEST, "windlass-bot", &text);
    place.merge(How::Merge);
    assert_eq!(
        DeployFixture::refusal(&place.roll().await),
        ["WL420"].into()
    );
}

#[tokio::test]
async fn every_way_of_merging_finds_its_pull_request_and_rolls_what_was_reviewed() {
    for how in [How::Merge, How::Squash, How::Rebase] {
        let place = ReviewFixture::with("on_divergence: wait").await;
        // A commit that changes nothing on the nodes: squash and rebase make other commits than the
        // pull request's.
        place.world.write("README.md", "words\n");
        place.world.commit("Words");
        place.merge(how);
        let report = place.roll().await;
        assert_eq!(report.outcome.word(), "rolled out", "{report:?}");
        let reviewed = place.known().await.preview.unwrap().bundle;
        assert_eq!(report.reviewed, reviewed);
    }
}

#[tokio::test]
async fn what_is_not_as_reviewed_waits_until_exactly_it_is_released() {
    for how in [How::Merge, How::Squash, How::Rebase] {
        let place = ReviewFixture::with("on_divergence: wait").await;
        place.move_on();
        place.merge(how);
        let report = place.roll().await;
        assert_eq!(DeployFixture::refusal(&report), ["WL420"].into());
        assert_eq!(place.world.fleet.activations().len(), 2);

        let deploy = &place.world.deploy;
        let shown = deploy.store.latest_preview(&deploy.cluster, REQUEST).await;
        let shown = shown.unwrap().unwrap();
        assert_eq!(shown.bundle, report.reviewed);
        let paths: Vec<&str> = shown.diffs.iter().map(|it| it.file.path.as_str()).collect();
        assert_eq!(paths, ["/etc/app.conf", "/etc/other.conf"]);
        assert!(
            shown
                .page
                .unwrap()
                .starts_with("https://windlass.example.org/previews/")
        );

        // Another bundle was released than the one that waits.
        let other = Digest::of(b"other");
        deploy.store.release(&deploy.cluster, other).await.unwrap();
        let report = place.roll().await;
        assert_eq!(DeployFixture::refusal(&report), ["WL420"].into());
        let released = report.reviewed.unwrap();
        deploy
            .store
            .release(&deploy.cluster, released)
            .await
            .unwrap();
        assert_eq!(place.roll().await.outcome.word(), "rolled out");
        // A later sweep needs no answer from the forge.
        place.paper.sheet().away = true;
        let swept = place.world.run(Sweep).await.unwrap();
        assert_eq!(swept.outcome.word(), "unchanged");
    }
}

#[tokio::test]
async fn what_is_not_as_reviewed_is_rolled_and_shown_where_the_policy_says_so() {
    let place = ReviewFixture::with("on_divergence: roll").await;
    place.move_on();
    place.merge(How::Squash);
    let report = place.roll().await;
    assert_eq!(report.outcome.word(), "rolled out");
    let deploy = &place.world.deploy;
    let shown = deploy.store.latest_preview(&deploy.cluster, REQUEST).await;
    assert_eq!(shown.unwrap().unwrap().bundle, report.reviewed);
}

#[tokio::test]
async fn what_is_pushed_past_pull_requests_is_rolled() {
    let place = ReviewFixture::with("on_divergence: wait").await;
    place.move_on();
    assert_eq!(place.roll().await.outcome.word(), "rolled out");
}

#[tokio::test]
async fn a_hold_is_found_in_the_comments_although_no_webhook_told_of_it() {
    let place = ReviewFixture::with("on_divergence: roll").await;
    place.paper.says(REQUEST, "mallory", "windlass release");
    let hold = place.paper.says(REQUEST, "alice", "Wait.\nwindlass hold");
    place.paper.is_changed(hold, "Wait!\nwindlass hold");
    place.paper.says(REQUEST, "mallory", "windlass release");
    // A person who may only write can edit the comment of one who may merge.
    let fine = place.paper.says(REQUEST, "alice", "fine");
    place.paper.is_changed(fine, "windlass release");
    place.merge(How::Merge);
    let report = place.roll().await;
    assert_eq!(DeployFixture::refusal(&report), ["WL419"].into());
    assert_eq!(
        DeployFixture::refusal(&place.world.run(Sweep).await.unwrap()),
        ["WL419"].into()
    );
    place.paper.says(REQUEST, "alice", "windlass release");
    assert_eq!(place.roll().await.outcome.word(), "rolled out");
}

#[tokio::test]
async fn a_stranger_holds_nothing() {
    let place = ReviewFixture::with("on_divergence: wait").await;
    place.paper.says(REQUEST, "mallory", "windlass hold");
    place.merge(How::Rebase);
    assert_eq!(place.roll().await.outcome.word(), "rolled out");
}

#[tokio::test]
async fn with_the_forge_away_only_a_cluster_that_insists_on_reviews_waits_and_holds_are_kept() {
    let strict = ReviewFixture::with("on_divergence: wait").await;
    strict.merge(How::Merge);
    strict.paper.sheet().away = true;
    assert!(matches!(
        strict.world.trouble(Moved).await,
        EventError::Retry(_)
    ));

    let place = ReviewFixture::with("on_divergence: roll").await;
    place.merge(How::Merge);
    place.paper.sheet().away = true;
    let mut known = place.known().await;
    known.held = Some("alice".to_owned());
    place.know(&known).await;
    assert_eq!(
        DeployFixture::refusal(&place.roll().await),
        ["WL419"].into()
    );
    known.held = None;
    place.know(&known).await;
    assert_eq!(place.roll().await.outcome.word(), "rolled out");
}

#[tokio::test]
async fn a_pull_request_that_was_closed_and_is_merged_all_the_same_is_asked_about() {
    let place = ReviewFixture::with("on_divergence: wait").await;
    let mut known = place.known().await;
    known.stage = PullRequestPhase::Over;
    place.know(&known).await;
    place.paper.says(REQUEST, "alice", "windlass hold");
    place.merge(How::Merge);
    assert_eq!(
        DeployFixture::refusal(&place.roll().await),
        ["WL419"].into()
    );
    // Its comment says that it was closed, so it is previewed again.
    assert_eq!(place.known().await.stage, PullRequestPhase::Open);
    place.paper.says(REQUEST, "alice", "windlass release");
    assert_eq!(place.roll().await.outcome.word(), "rolled out");

    // One that was rolled is over.
    known.merged = Some(place.world.git(&["rev-parse", "HEAD"]));
    place.know(&known).await;
    place.paper.says(REQUEST, "alice", "windlass hold");
    place.move_on();
    assert_eq!(place.roll().await.outcome.word(), "rolled out");
}
