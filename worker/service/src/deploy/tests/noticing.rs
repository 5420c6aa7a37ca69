//! Where a person must act after a merge, all workers together write one new comment for each roll.

use windlass_adapters::queue::EventKind;
use windlass_adapters::store::reports::Report;
use windlass_engine::outcome::Outcome;
use windlass_model::codes::checks::CHECK_REFUSED;
use windlass_model::finding::Finding;
use windlass_model::ids::Digest;
use windlass_report::preview::noticed;

use super::pull_requests::{PullRequestFixture, REQUEST, back, refused};

fn rolled() -> Outcome {
    Outcome::RolledOut {
        nodes: vec!["one".parse().unwrap()],
        skipped: vec![],
        uncounted: [].into(),
    }
}

fn rejected() -> Outcome {
    refused(Finding::error(CHECK_REFUSED, "unknown keyword"))
}

impl PullRequestFixture {
    async fn merged() -> Self {
        let place = Self::new().await;
        place.paper.merged(REQUEST, Some("merge"));
        place
    }

    /// The merge's roll has ended, and the worker is woken twice.
    async fn ends(&self, roll: &str, kind: EventKind, outcome: Outcome) {
        let report = Report {
            roll: Some(roll.to_owned()),
            trigger: kind.word().to_owned(),
            by: None,
            ..self.report("merge", Digest::of(b"reviewed"), outcome)
        };
        self.requests.store.add_report(report).await.unwrap();
        for _ in 0..2 {
            assert_eq!(self.wake(None).await, None);
        }
    }

    /// What our notices are about, and their number.
    fn notices(&self) -> Vec<String> {
        let own = self.paper.own(REQUEST);
        let cluster = &self.requests.cluster;
        let rolls = own.iter().filter_map(|text| noticed(text, cluster));
        rolls.map(str::to_owned).collect()
    }
}

#[tokio::test]
async fn each_roll_that_goes_back_is_told_once_by_all_workers_together() {
    let mut place = PullRequestFixture::merged().await;
    for worker in ["a", "b", "c"] {
        place.ends("first", EventKind::Moved, back()).await;
        assert_eq!(place.notices(), ["first"], "before {worker}");
        place.elsewhere(worker);
    }
    place.ends("second", EventKind::Asked, back()).await;
    assert_eq!(place.notices(), ["first", "second"], "tried again in vain");
    place.ends("third", EventKind::Asked, rolled()).await;
    assert_eq!(place.notices().len(), 2, "nobody must act");
    assert_eq!(place.paper.own(REQUEST).len(), 3);
    let comment = place.comment().to_lowercase();
    assert!(comment.contains("rolled out"), "{comment}");
}

#[tokio::test]
async fn a_notice_whose_answer_was_lost_is_not_written_again() {
    let place = PullRequestFixture::merged().await;
    let report = place.report("merge", Digest::of(b"reviewed"), back());
    place.requests.store.add_report(report).await.unwrap();
    place.paper.sheet().breaks_off = true;
    assert!(place.run(None).await.is_err());
    assert_eq!(place.notices().len(), 1);
    assert_eq!(place.wake(None).await, None);
    assert_eq!(place.notices().len(), 1);
}

#[tokio::test]
async fn of_two_notices_at_once_the_older_stays_and_a_strangers_counts_for_nothing() {
    let place = PullRequestFixture::merged().await;
    place.ends("roll", EventKind::Moved, back()).await;
    let notice = place.paper.own(REQUEST).remove(1);
    let place = PullRequestFixture::merged().await;
    place.paper.says(REQUEST, "mallory", &notice);
    let theirs = format!("The other worker's.\n\n{notice}");
    place.paper.sheet().rival = Some(theirs.clone());
    place.ends("roll", EventKind::Moved, back()).await;
    assert_eq!(place.paper.own(REQUEST).split_off(1), [theirs]);
}

#[tokio::test]
async fn a_notice_is_neither_the_comment_nor_a_command() {
    let mut place = PullRequestFixture::merged().await;
    place.ends("first", EventKind::Moved, back()).await;
    let (comment, notice) = {
        let sheet = place.paper.sheet();
        (sheet.comments[0].1.id, sheet.comments[1].1.clone())
    };
    assert_eq!(place.wake(Some(notice.id)).await, None);
    let missed = place.requests.missed(REQUEST, jiff::Timestamp::UNIX_EPOCH);
    assert!(missed.await.unwrap().comments.is_empty());
    // Someone deletes the comment: a worker without a record writes another one.
    {
        let comments = &mut place.paper.sheet().comments;
        comments.retain(|(_, it)| it.id != comment);
    }
    place.elsewhere("a");
    place.ends("second", EventKind::Asked, back()).await;
    let own = place.paper.own(REQUEST);
    assert_eq!(own[0], notice.body);
    // The new comment is news enough.
    assert_eq!((own.len(), place.notices()), (2, vec!["first".to_owned()]));
}

#[tokio::test]
async fn a_comment_that_begins_with_the_outcome_is_the_notice_of_every_worker() {
    let place = PullRequestFixture::merged().await;
    place.paper.sheet().comments.clear();
    place.ends("first", EventKind::Moved, back()).await;
    // Another worker has not heard yet that it was told, or this one died before it wrote that down.
    let (store, cluster) = (&place.requests.store, &place.requests.cluster);
    let mut known = store.pull_request(cluster, REQUEST).await.unwrap().unwrap();
    known.told = None;
    store.remember_pull_request(cluster, &known).await.unwrap();
    assert_eq!(place.wake(None).await, None);
    assert_eq!(place.paper.own(REQUEST).len(), 1);

    place.ends("second", EventKind::Asked, back()).await;
    assert_eq!(place.notices(), ["second"]);
}

#[tokio::test]
async fn who_lacks_the_report_does_not_take_the_outcome_back() {
    let mut place = PullRequestFixture::merged().await;
    place.wake(None).await;
    let waiting = place.comment();
    assert!(waiting.contains("about to be rolled out"), "{waiting}");
    place.ends("roll", EventKind::Moved, rolled()).await;
    let (comment, status) = (place.comment(), place.paper.status());
    place.elsewhere("a");
    place.wake(None).await;
    assert_eq!((place.comment(), place.paper.status()), (comment, status));
}

#[tokio::test]
async fn a_refusal_that_is_found_again_is_told_again_only_to_who_asked() {
    let place = PullRequestFixture::merged().await;
    for (roll, kind, notices) in [
        ("1", EventKind::Moved, 1),
        ("2", EventKind::Sweep, 1),
        ("3", EventKind::Moved, 1),
        ("4", EventKind::Asked, 2),
        ("5", EventKind::Sweep, 2),
    ] {
        place.ends(roll, kind, rejected()).await;
        assert_eq!(place.notices().len(), notices, "{roll}");
    }
}

#[tokio::test]
async fn what_a_later_commit_has_rolled_out_needs_nobody() {
    let place = PullRequestFixture::new().await;
    let (merge, later) = (place.world.commit("Merge"), place.world.commit("Later"));
    place.requests.source.fetch().await.unwrap();
    place.paper.merged(REQUEST, Some(&merge));
    let reviewed = Digest::of(b"reviewed");
    place.reported(&merge, reviewed, back()).await;
    place.reported(&later, reviewed, rolled()).await;
    place.wake(None).await;
    assert!(
        place
            .paper
            .status()
            .starts_with("Success: rolled out later")
    );
    assert!(place.notices().is_empty());
}
