//! Pull requests while something changes: the nodes, the branch, the account that comments, or
//! their own head.

use windlass_adapters::ports::forge::{ForgeError, PullRequestState};
use windlass_adapters::queue::EventKind;
use windlass_adapters::store::pull_requests as store;
use windlass_engine::outcome::{Cause, Outcome};
use windlass_engine::plan::ChangeKind;
use windlass_model::codes::plan::{LOCKED, UNFINISHED};
use windlass_model::finding::{Finding, Location};
use windlass_model::ids::Digest;
use windlass_report::report::diff::{FileDiff, SharedDiff};

use super::fake_forge::account;
use super::pull_requests::{PullRequestFixture, REQUEST, back, refused};
use crate::pipeline::error::EventError;

fn rolled() -> Outcome {
    Outcome::RolledOut {
        nodes: vec!["one".parse().unwrap()],
        skipped: vec![],
        uncounted: [].into(),
    }
}

impl PullRequestFixture {
    fn pushed(&self, head: &str) {
        let mut sheet = self.paper.sheet();
        head.clone_into(&mut sheet.pull_requests.get_mut(&REQUEST).unwrap().head);
    }

    async fn stage(&self) -> store::PullRequestPhase {
        let (store, cluster) = (&self.requests.store, &self.requests.cluster);
        let known = store.pull_request(cluster, REQUEST).await.unwrap();
        known.unwrap().stage
    }
}

#[tokio::test]
async fn what_a_roll_left_on_the_nodes_is_looked_at_again_once() {
    let place = PullRequestFixture::new().await;
    let reviewed = Digest::of(b"reviewed");
    place.wake(None).await;
    assert_eq!(place.looks(), 1);
    for outcome in [rolled(), back()] {
        let before = place.looks();
        place.reported("another", reviewed, outcome).await;
        place.wake(None).await;
        place.wake(None).await;
        assert_eq!(place.looks(), before + 1);
    }
    let locked = refused(Finding::error(LOCKED, "locked"));
    place.reported("another", reviewed, locked).await;
    place.wake(None).await;
    assert_eq!(place.looks(), 3, "nothing on a node has changed");
}

#[tokio::test]
async fn what_is_closed_or_against_another_branch_says_so_and_comes_back() {
    let place = PullRequestFixture::new().await;
    let change = |stage: PullRequestState, branch: &str| {
        let mut sheet = place.paper.sheet();
        let request = sheet.pull_requests.get_mut(&REQUEST).unwrap();
        (request.stage, request.branch) = (stage, branch.to_owned());
    };
    let (first, status) = (place.comment(), place.paper.status());
    for (stage, branch, words) in [
        (PullRequestState::Closed, "main", "without being merged"),
        (PullRequestState::Open, "main", first.as_str()),
        (PullRequestState::Open, "dev", "another branch"),
        (PullRequestState::Open, "main", first.as_str()),
    ] {
        change(stage, branch);
        place.wake(None).await;
        assert!(place.comment().contains(words), "{}", place.comment());
        assert_eq!(place.shown().is_some(), words == first);
        // The commit may be in another pull request, so its status stays valid.
        assert_eq!(place.paper.status(), status);
        assert_eq!(place.paper.own(REQUEST).len(), 1);
    }
    assert_eq!(place.looks(), 1, "what was told before is still true");
}

#[tokio::test]
async fn the_successor_of_our_account_writes_a_comment_of_its_own() {
    let place = PullRequestFixture::new().await;
    place.paper.sheet().successor = Some("windlass-bot-2");
    for head in ["second", "third"] {
        place.pushed(head);
        place.wake(None).await;
        let own = place.paper.own(REQUEST);
        assert!(own.len() == 2 && own[1].contains(head), "{own:#?}");
    }
}

#[tokio::test]
async fn a_word_is_for_the_head_that_was_shown_when_it_was_typed() {
    let place = PullRequestFixture::new().await;
    let stranger = account("mallory");
    place
        .paper
        .sheet()
        .pull_requests
        .get_mut(&REQUEST)
        .unwrap()
        .author = stranger;
    let says = |words: &str| place.paper.says(REQUEST, "alice", words);
    place.pushed("2222222222");
    place.wake(None).await;
    assert!(place.comment().contains("`2222222222`"));

    // Pushed after the command, and noticed before or after it.
    let typed = says("windlass preview");
    place.pushed("3333333333");
    place.wake(Some(typed)).await;
    let late = says("windlass preview");
    place.pushed("4444444444");
    place.wake(None).await;
    assert!(place.comment().contains("`4444444444`"));
    place.wake(Some(late)).await;
    assert_eq!(place.looks(), 1, "nobody has seen those");
    let own = place.paper.own(REQUEST);
    assert!(
        own[2].contains("comment `windlass preview 4444444444`"),
        "{own:#?}"
    );

    place.types("alice", "windlass preview 3333333333").await;
    assert_eq!(place.looks(), 1);
    place.types("alice", "windlass preview 44444444").await;
    assert_eq!(place.looks(), 2);
    place.pushed("5555555555");
    place.wake(None).await;
    assert_eq!(place.looks(), 2);
    place.types("alice", "windlass preview").await;
    assert_eq!(place.looks(), 3, "our comment showed this one");
}

#[tokio::test]
async fn a_long_preview_is_told_again_with_its_differences() {
    let mut place = PullRequestFixture::new().await;
    let file = |number: usize| SharedDiff {
        nodes: vec!["one".parse().unwrap()],
        file: FileDiff {
            path: format!("/etc/{number}.conf").parse().unwrap(),
            kind: ChangeKind::Create,
            added: 1000,
            removed: 0,
            diff: Some("+a line of forty characters, more or less\n".repeat(1000)),
            note: None,
        },
    };
    // More differences than a stored preview holds, so that its page lacks some.
    place.requests.previews.diffs = (0..150).map(file).collect();
    place.pushed("second");
    place.wake(None).await;
    let published = place.comment();
    assert!(published.contains("a line of forty"), "{published}");
    place.wake(None).await;
    assert_eq!(place.looks(), 2);
    assert_eq!(place.comment(), published);

    let merge = place.world.git(&["rev-parse", "main"]);
    place.paper.merged(REQUEST, Some(&merge));
    place
        .reported(&merge, Digest::of(b"reviewed"), rolled())
        .await;
    place.wake(None).await;
    let after = place.comment();
    assert!(after.to_lowercase().contains("rolled out"), "{after}");
    assert!(after.contains("a line of forty"), "{after}");
}

#[tokio::test]
async fn a_merge_keeps_its_own_outcome_until_a_later_commit_is_rolled_out() {
    let place = PullRequestFixture::new().await;
    let reviewed = Digest::of(b"reviewed");
    let merge = place.world.commit("Merge");
    let later = place.world.commit("Later");
    place.requests.source.fetch().await.unwrap();
    place.paper.merged(REQUEST, Some(&merge));
    place.reported(&merge, reviewed, back()).await;
    place.wake(None).await;
    let published = place.paper.status();
    assert!(published.starts_with("Failure: rolled back"), "{published}");
    for number in 0..120 {
        let finding = Finding::error(LOCKED, format!("locked, {number}"));
        place.reported(&later, reviewed, refused(finding)).await;
    }
    place.wake(None).await;
    assert_eq!(place.paper.status(), published);
    assert_eq!(
        place.stage().await,
        store::PullRequestPhase::Merged,
        "it may be tried again"
    );
    // A commit that contains the merge was rolled out: the pull request is over, and its comments
    // are not read again.
    place.reported(&later, reviewed, rolled()).await;
    place.wake(None).await;
    assert!(
        place
            .paper
            .status()
            .starts_with("Success: rolled out later")
    );
    assert_eq!(place.stage().await, store::PullRequestPhase::Over);
}

impl PullRequestFixture {
    /// Commits a file, and reports this outcome of its roll.
    async fn rolls(&self, (path, text): (&str, &str), outcome: Outcome) -> String {
        self.world.write(path, text);
        let commit = self.world.commit(text);
        self.requests.source.fetch().await.unwrap();
        self.reported(&commit, Digest::of(b"reviewed"), outcome)
            .await;
        commit
    }

    async fn has_status(&self, beginning: &str) {
        self.wake(None).await;
        let status = self.paper.status();
        assert!(status.starts_with(beginning), "{status}");
    }
}

const SITE: &str = "sites/a.yaml";

#[tokio::test]
async fn a_failed_merge_says_what_the_next_rollout_made_of_it() {
    for (later, status) in [
        ("a: 2\nb: 1", "Success: rolled out later"),
        ("a: 3", "Success: superseded"),
        ("a: 1\nb: 1", "Failure: reverted"),
    ] {
        let place = PullRequestFixture::new().await;
        place.rolls((SITE, "a: 1"), rolled()).await;
        let merge = place.rolls((SITE, "a: 2"), back()).await;
        place.paper.merged(REQUEST, Some(&merge));
        place.has_status("Failure: rolled back").await;
        place.rolls((SITE, later), rolled()).await;
        place.has_status(status).await;
    }
}

#[tokio::test]
async fn a_merge_is_blamed_only_for_a_failure_that_it_may_have_caused() {
    let mut other = back();
    if let Outcome::RolledBack { failure, .. } = &mut other {
        "another gate".clone_into(&mut failure.what);
    }
    for (text, outcome, is_own) in [
        ("a: 2\nb: 1", back(), false),
        ("a: 2\nb: 1", other, true),
        ("a: 3", back(), true),
    ] {
        let place = PullRequestFixture::new().await;
        place.rolls((SITE, "a: 1"), rolled()).await;
        let culprit = place.rolls((SITE, "a: 2"), back()).await;
        let merge = place.rolls((SITE, text), outcome).await;
        place.paper.merged(REQUEST, Some(&merge));
        place.has_status("Failure: ").await;
        let comment = place.comment();
        assert_eq!(comment.contains("revert this one"), is_own, "{comment}");
        assert_eq!(comment.contains(&culprit[..12]), !is_own, "{comment}");
    }
}

#[tokio::test]
async fn of_changes_that_are_rolled_together_the_likely_cause_is_blamed() {
    for (file, is_own) in [(SITE, true), ("sites/b.yaml", false)] {
        let place = PullRequestFixture::new().await;
        place.rolls((SITE, "a: 1"), rolled()).await;
        place.world.write(SITE, "a: 2");
        place
            .paper
            .merged(REQUEST, Some(&place.world.commit("Merge")));
        let mut outcome = back();
        if let Outcome::RolledBack { failure, .. } = &mut outcome {
            failure.causes.push(Cause {
                at: Location::file(file),
                why: "changed in this roll".to_owned(),
            });
        }
        place.rolls(("sites/b.yaml", "b: 1"), outcome).await;
        place.has_status("Failure: rolled back").await;
        assert_eq!(
            place.comment().contains("revert this one"),
            is_own,
            "{}",
            place.comment()
        );
    }
}

#[tokio::test]
async fn a_status_that_the_forge_does_not_take_stops_neither_preview_nor_comment() {
    let denied = || ForgeError::Denied("404 References for commit Not Found".to_owned());
    let refused = || ForgeError::Refused("422 No commit found".to_owned());
    for error in [denied(), refused()] {
        let place = PullRequestFixture::new().await;
        let refuses = |commit: &str, error| {
            let mut sheet = place.paper.sheet();
            sheet.refuses.insert(commit.to_owned(), error);
        };
        // As GitLab does with the head of a fork.
        refuses("second", error.clone());
        place.pushed("second");
        place.wake(None).await;
        assert!(place.comment().contains("`second`"), "{error}");

        // And with the commits of a protected branch: the pull request still ends, and is logged
        // once.
        refuses("merge", error);
        place.pushed("third");
        place.wake(None).await;
        place.paper.merged(REQUEST, Some("merge"));
        place.ended(Digest::of(b"reviewed"), rolled()).await;
        place.wake(None).await;
        assert_eq!(place.stage().await, store::PullRequestPhase::Over);
        assert!(place.paper.status().starts_with("Success: rolled out"));
    }
}

#[tokio::test]
async fn while_a_roll_is_under_way_pull_requests_wait_and_are_not_looked_at() {
    let place = PullRequestFixture::new().await;
    let waits = |status: &str| status.starts_with("Pending: ") && status.contains("roll");
    place.world.app("second", "slow", "1m");
    place.world.commit("Needs a few seconds");
    let before = place.comment();
    let meanwhile = async {
        place.world.until_activated(1).await;
        place.pushed("second");
        let trouble = place.run(None).await.unwrap_err();
        assert!(matches!(trouble, EventError::RetryAfter(..)), "{trouble}");
        assert!(waits(&place.paper.status()), "{}", place.paper.status());
        assert!(place.run(None).await.is_err(), "still under way");
        assert_eq!(place.looks(), 1);
        // The comment still shows the commit before, and says so.
        let comment = place.comment();
        let (first, rest) = comment.split_once('\n').unwrap();
        assert!(
            first.contains("`second`") && first.contains("`head`"),
            "{first}"
        );
        assert!(rest.ends_with(&before), "{comment}");
        place.world.fleet.finish_starting();
    };
    let (report, ()) = tokio::join!(place.world.run(EventKind::Moved), meanwhile);
    assert_eq!(report.unwrap().outcome.word(), "rolled out");
    place.wake(None).await;
    assert_eq!(place.looks(), 2);
    assert!(!place.comment().contains("`head`"), "{}", place.comment());

    // Another worker's roll, or an operator's, shows only at the nodes.
    let finding = Finding::error(UNFINISHED, "one is in the middle of a roll");
    let mut place = PullRequestFixture::new().await;
    place.requests.previews.finding = Some(finding);
    place.pushed("third");
    let trouble = place.run(None).await.unwrap_err();
    assert!(matches!(trouble, EventError::RetryAfter(..)), "{trouble}");
    assert!(waits(&place.paper.status()), "{}", place.paper.status());
    assert!(!place.comment().contains("WL410"), "{}", place.comment());
}

#[tokio::test]
async fn a_commit_that_no_pull_request_brought_says_how_it_was_rolled() {
    let place = PullRequestFixture::new().await;
    let commit = place.world.git(&["rev-parse", "main"]);
    place.reported(&commit, Digest::of(b"pushed"), back()).await;
    let (store, cluster) = (&place.requests.store, &place.requests.cluster);
    let report = store.reports(Some(cluster), 1).await.unwrap().remove(0);
    place.requests.tell_commit(&report).await.unwrap();
    let published = place.paper.sheet().statuses.last().unwrap().clone();
    assert_eq!(published.0, commit);
    assert!(
        published.1.description.starts_with("rolled back"),
        "{published:?}"
    );
}

#[tokio::test]
async fn a_merge_is_deploying_until_everything_serves() {
    let place = PullRequestFixture::new().await;
    let (observations, cluster) = (place.requests.live.observations(), &place.requests.cluster);
    observations.change_progress(cluster, |progress| {
        progress.began = Some(jiff::Timestamp::MIN)
    });
    let merge = place.rolls((SITE, "a: 1"), rolled()).await;
    place.paper.merged(REQUEST, Some(&merge));
    place.has_status("Pending: deploying").await;
    assert!(
        place.comment().starts_with("**Deploying"),
        "{}",
        place.comment()
    );
    observations.change_progress(cluster, |progress| progress.began = None);
    place.has_status("Success: rolled out").await;
}
