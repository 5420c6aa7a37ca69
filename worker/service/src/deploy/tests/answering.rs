//! Each command gets one reply, however many workers receive it, and wherever one of them dies.

use windlass_adapters::ports::forge::{ForgePullRequest, PullRequestState};
use windlass_adapters::queue::EventKind;
use windlass_adapters::store::pull_requests::PullRequestRecord;
use windlass_engine::outcome::Outcome;
use windlass_model::codes::plan::{DIVERGED, HELD};
use windlass_model::finding::Finding;
use windlass_model::ids::Digest;
use windlass_report::preview::{noticed, reply};

use super::fake_forge::account;
use super::fake_queue::Dies;
use super::pull_requests::{PullRequestFixture, REQUEST, back, refused};
use crate::pipeline::error::EventError;

const EXPLAIN: &str = "windlass explain WL601";

impl PullRequestFixture {
    /// Continues with a worker that has no record of the pull request: the one before died, or its
    /// rows are not replicated yet.
    pub(super) fn elsewhere(&mut self, name: &str) {
        self.requests.store = self.world.another(name).store;
    }

    async fn known(&self) -> Option<PullRequestRecord> {
        let (store, cluster) = (&self.requests.store, &self.requests.cluster);
        store.pull_request(cluster, REQUEST).await.unwrap()
    }

    async fn has_written_down(&self, comment: u64) -> bool {
        let known = self.known().await;
        known.is_some_and(|known| known.answered.contains(&comment))
    }

    /// The worker dies where it publishes the event that follows.
    async fn dies(&self, dies: Dies, comment: u64) {
        self.letters.die(dies);
        let died = self.run(Some(comment)).await.unwrap_err();
        assert!(matches!(died, EventError::Retry(_)), "{died}");
        assert!(!self.has_written_down(comment).await, "{dies:?}");
    }

    /// Merged, and it waits to be released.
    async fn merged_and_waiting(&self, reviewed: Digest) {
        self.paper.merged(REQUEST, Some("merge"));
        let finding = Finding::error(DIVERGED, "merging request 12 rolls something else");
        self.ended(reviewed, refused(finding)).await;
        assert_eq!(self.wake(None).await, None);
        assert_eq!(self.known().await.unwrap().waits, Some(reviewed));
    }

    /// Our comments except the preview and the notices.
    fn answers(&self) -> Vec<String> {
        let mut answers = self.paper.own(REQUEST).split_off(1);
        answers.retain(|text| noticed(text, &self.requests.cluster).is_none());
        answers
    }
}

#[tokio::test]
async fn a_worker_that_was_told_nothing_does_not_answer_again() {
    let commands = [
        ("alice", EXPLAIN),
        ("alice", "windlass dance"),
        ("alice", "windlass release"),
        ("alice", "windlass preview 0123456"),
        ("mallory", "windlass retry"),
    ];
    for (login, words) in commands {
        let mut place = PullRequestFixture::new().await;
        let request = |it: &mut ForgePullRequest| it.author = account("mallory");
        place
            .paper
            .sheet()
            .pull_requests
            .entry(REQUEST)
            .and_modify(request);
        let comment = place.paper.says(REQUEST, login, words);
        for worker in ["a", "b", "c"] {
            place.elsewhere(worker);
            place.wake(Some(comment)).await;
            let answers = place.answers();
            assert_eq!(answers.len(), 1, "{words}, {worker}: {answers:#?}");
            assert!(place.has_written_down(comment).await, "{words}, {worker}");
        }
        // The event belongs to this command alone.
        if login == "alice" {
            place.types(login, words).await;
            assert_eq!(place.answers().len(), 2, "{words}");
        }
    }
}

#[tokio::test]
async fn who_may_not_merge_is_told_so_once_by_all_workers_together() {
    let mut place = PullRequestFixture::new().await;
    for worker in ["a", "b"] {
        place.elsewhere(worker);
        place.types("mallory", "windlass retry").await;
        assert_eq!(place.answers().len(), 1, "{worker}");
    }
    place.types("zoe", "windlass retry").await;
    assert_eq!(place.answers().len(), 2);
}

#[tokio::test]
async fn two_that_answer_at_once_end_with_one_answer() {
    let place = PullRequestFixture::new().await;
    let comment = place.paper.says(REQUEST, "alice", EXPLAIN);
    let theirs = reply(
        &place.requests.cluster,
        comment,
        "What the other worker says.",
    );
    place.paper.sheet().rival = Some(theirs.clone());
    place.wake(Some(comment)).await;
    assert_eq!(place.answers(), [theirs], "the older one");
}

#[tokio::test]
async fn nobody_else_can_have_a_command_stay_unanswered() {
    let place = PullRequestFixture::new().await;
    let cluster = &place.requests.cluster;
    let comment = place.paper.says(REQUEST, "alice", EXPLAIN);
    let forged = reply(cluster, comment, "Done.");
    place.paper.says(REQUEST, "mallory", &forged);
    // Our comment shows differences, and so may contain text from a pull request.
    let shown = format!("**A preview**\n```diff\n{forged}```\n");
    place.paper.says(REQUEST, "windlass-bot", &shown);
    // A reply for another cluster, and one to another comment.
    let other = "other".parse().unwrap();
    for theirs in [
        reply(&other, comment, "x"),
        reply(cluster, comment + 1, "x"),
    ] {
        place.paper.says(REQUEST, "windlass-bot", &theirs);
    }
    place.wake(Some(comment)).await;
    let last = place.answers().pop().unwrap();
    assert!(last.starts_with("**WL601: "), "{last}");
}

#[tokio::test]
async fn a_retry_is_asked_once_wherever_the_worker_dies() {
    for dies in [Dies::BeforeIt, Dies::AfterIt] {
        let mut place = PullRequestFixture::new().await;
        let comment = place.paper.says(REQUEST, "alice", "windlass retry");
        place.dies(dies, comment).await;
        // The event is redelivered, here and to a worker without a record of it.
        place.wake(Some(comment)).await;
        assert!(place.has_written_down(comment).await, "{dies:?}");
        place.elsewhere("b");
        place.wake(Some(comment)).await;
        let taken = place.letters.taken();
        assert_eq!(taken.len(), 1, "{dies:?}: {taken:#?}");
        assert_eq!(taken[0].kind, EventKind::Asked);
        assert_eq!(taken[0].data, Some(serde_json::json!("retry")));
        assert!(place.answers().is_empty(), "{dies:?}");
        // The same command in a new comment counts again.
        let again = place.types("alice", "windlass retry").await;
        assert_eq!(again.unwrap().kind, EventKind::Asked, "{dies:?}");
    }
}

#[tokio::test]
async fn a_release_is_told_once_and_with_what_waited_wherever_the_worker_dies() {
    for dies in [Dies::BeforeIt, Dies::AfterIt] {
        let place = PullRequestFixture::new().await;
        let new = Digest::of(b"new");
        place.merged_and_waiting(new).await;
        let comment = place.paper.says(REQUEST, "alice", "windlass release");
        place.dies(dies, comment).await;
        assert_eq!(place.known().await.unwrap().waits, Some(new), "{dies:?}");
        place.wake(Some(comment)).await;
        place.wake(Some(comment)).await;
        let taken = place.letters.taken();
        assert_eq!(taken.len(), 1, "{dies:?}: {taken:#?}");
        let asked = serde_json::json!({ "release": new });
        assert_eq!(taken[0].data, Some(asked), "{dies:?}");
        assert!(place.has_written_down(comment).await, "{dies:?}");
        assert!(place.answers().is_empty(), "{dies:?}");
    }
}

#[tokio::test]
async fn a_release_that_is_heard_again_releases_nothing_that_was_shown_later() {
    let place = PullRequestFixture::new().await;
    place.merged_and_waiting(Digest::of(b"new")).await;
    let comment = place.paper.says(REQUEST, "alice", "windlass release");
    place.dies(Dies::AfterIt, comment).await;
    place.merged_and_waiting(Digest::of(b"newer")).await;
    assert_eq!(place.wake(Some(comment)).await, None);
    let asked = place.types("alice", "windlass release").await;
    let newer = serde_json::json!({ "release": Digest::of(b"newer") });
    assert_eq!(asked.unwrap().data, Some(newer));
}

#[tokio::test]
async fn a_hold_has_ended_before_anybody_is_told_to_look() {
    for dies in [Dies::BeforeIt, Dies::AfterIt] {
        let place = PullRequestFixture::new().await;
        place.types("alice", "windlass hold").await;
        place.paper.merged(REQUEST, Some("merge"));
        let finding = Finding::error(HELD, "request 12 is on hold by alice");
        place.ended(Digest::of(b"reviewed"), refused(finding)).await;
        place.wake(None).await;
        let comment = place.paper.says(REQUEST, "alice", "windlass release");
        place.dies(dies, comment).await;
        assert_eq!(place.known().await.unwrap().held, None, "{dies:?}");
        place.wake(Some(comment)).await;
        assert_eq!(place.letters.taken().len(), 1, "{dies:?}");
        assert!(place.answers().is_empty(), "{dies:?}");
    }
}

#[tokio::test]
async fn who_does_not_know_what_waits_does_not_silence_who_does() {
    let mut place = PullRequestFixture::new().await;
    let new = Digest::of(b"new");
    place.merged_and_waiting(new).await;
    let comment = place.paper.says(REQUEST, "alice", "windlass release");
    let knows = place.requests.store.clone();
    let ours = place.paper.sheet().comments.remove(0);
    place.elsewhere("b");
    assert_eq!(place.wake(Some(comment)).await.unwrap().data, None);
    place.paper.sheet().comments.insert(0, ours);
    place.requests.store = knows;
    let asked = serde_json::json!({ "release": new });
    assert_eq!(place.wake(Some(comment)).await.unwrap().data, Some(asked));
}

#[tokio::test]
async fn who_has_a_merge_rolled_or_types_too_late_hears_of_it_at_once() {
    let place = PullRequestFixture::new().await;
    place.paper.merged(REQUEST, Some("merge"));
    place.ended(Digest::of(b"reviewed"), back()).await;
    place.wake(None).await;
    assert!(place.paper.status().starts_with("Failure: rolled back"));
    assert!(place.types("alice", "windlass retry").await.is_some());
    let status = place.paper.status();
    assert!(
        status.starts_with("Pending: ") && status.contains("alice"),
        "{status}"
    );
    let rolled = Outcome::RolledOut {
        nodes: vec!["one".parse().unwrap()],
        skipped: vec![],
        uncounted: [].into(),
    };
    place.ended(Digest::of(b"reviewed"), rolled).await;
    place.wake(None).await;
    assert_eq!(place.types("alice", "windlass release").await, None);
    let last = || place.paper.own(REQUEST).pop().unwrap();
    assert!(last().starts_with("It was rolled already"), "{}", last());

    let place = PullRequestFixture::new().await;
    place
        .paper
        .sheet()
        .pull_requests
        .get_mut(&REQUEST)
        .unwrap()
        .stage = PullRequestState::Closed;
    for (typed, answer) in [
        (
            "windlass preview",
            "The pull request is closed. It is checked",
        ),
        (
            "windlass hold",
            "The pull request is closed. It stays on hold",
        ),
        ("windlass release", "Nothing is held here."),
        ("windlass explain WL601", "**WL601"),
    ] {
        if typed == "windlass release" {
            place.types("alice", typed).await;
        }
        place.types("alice", typed).await;
        let last = place.paper.own(REQUEST).pop().unwrap();
        assert!(last.starts_with(answer), "{typed}: {last}");
    }
    assert!(place.comment().contains("without being merged"));
}
