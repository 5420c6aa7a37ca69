//! Replication between two workers with a database each, in any order.

use jiff::Timestamp;
use windlass_engine::outcome::Outcome;
use windlass_model::ids::{ClusterName, Digest};
use windlass_report::preview::{Preview, PullRequest, Verdict};

use super::Store;
use super::pull_requests::{PullRequestPhase, PullRequestRecord};
use super::replication_export::{PendingRow, ReplicatedRow};
use super::reports::Report;

struct Two {
    _dir: tempfile::TempDir,
    a: Store,
    b: Store,
}

fn cluster() -> ClusterName {
    "example".parse().unwrap()
}

impl Two {
    async fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let open = |name: &str| Store::open(&dir.path().join(name)).unwrap();
        let (a, b) = (open("a.db"), open("b.db"));
        assert_ne!(a.worker().await.unwrap(), b.worker().await.unwrap());
        Self { _dir: dir, a, b }
    }
}

async fn take(store: &Store) -> Vec<ReplicatedRow> {
    let pending = store.pending_rows(100).await.unwrap();
    let rows = pending.iter().map(|it| it.row.clone()).collect();
    store.mark_sent(rows).await.unwrap();
    let rows = pending
        .into_iter()
        .map(|PendingRow { content, .. }| content.unwrap().1);
    rows.collect()
}

async fn give(store: &Store, rows: &[ReplicatedRow]) {
    for row in rows {
        store.import_row(&cluster(), row.clone()).await.unwrap();
    }
}

fn report(commit: &str) -> Report {
    Report {
        id: 0,
        roll: None,
        cluster: cluster(),
        commit: commit.to_owned(),
        subject: String::new(),
        bundle: None,
        reviewed: None,
        trigger: "push".to_owned(),
        by: None,
        started: Timestamp::UNIX_EPOCH,
        ended: Timestamp::UNIX_EPOCH,
        outcome: Outcome::Unchanged { skipped: vec![] },
    }
}

fn preview() -> Preview {
    let pull_request = PullRequest {
        number: 12,
        head: "head".to_owned(),
        base: "base".to_owned(),
        branch: "main".to_owned(),
    };
    Preview::new(cluster(), pull_request, Verdict::NoChange)
}

async fn pull_request(store: &Store) -> PullRequestRecord {
    store.pull_request(&cluster(), 12).await.unwrap().unwrap()
}

#[tokio::test]
async fn what_one_learns_the_other_has_too_and_tells_nobody_again() {
    let Two { _dir, a, b } = Two::new().await;
    let stored = a.add_report(report("one")).await.unwrap();
    let kept = a.add_preview(preview(), Some("https://w")).await.unwrap();
    let (released, quarantined) = (Digest::of(b"released"), Digest::of(b"bad"));
    a.rolled(&cluster(), "one").await.unwrap();
    a.release(&cluster(), released).await.unwrap();
    a.quarantine(&cluster(), quarantined, "a gate")
        .await
        .unwrap();
    let sent = take(&a).await;
    assert_eq!(sent.len(), 3, "{sent:?}");
    give(&b, &sent).await;
    give(&b, &sent).await;

    let reports = b.reports(None, 10).await.unwrap();
    assert_eq!(reports.len(), 1);
    assert_eq!(
        (&reports[0].roll, &reports[0].commit),
        (&stored.roll, &stored.commit)
    );
    let page = kept.page.clone().unwrap();
    let id = page.rsplit('/').next().unwrap();
    assert_eq!(b.preview(id).await.unwrap(), Some(kept));
    let record = b.cluster(&cluster()).await.unwrap();
    assert_eq!(record.rolled.as_deref(), Some("one"));
    assert_eq!(record.released, Some(released));
    let held = b.quarantined(&cluster()).await.unwrap();
    assert_eq!(held, a.quarantined(&cluster()).await.unwrap());
    assert_eq!((held[0].bundle, held[0].times), (quarantined, 1));
    assert_eq!(take(&b).await, []);
    assert_eq!(take(&a).await, []);

    a.lift_quarantine(&cluster()).await.unwrap();
    give(&b, &take(&a).await).await;
    assert!(b.quarantined(&cluster()).await.unwrap().is_empty());
    // A row that is outdated by now and comes late changes nothing.
    give(&b, &sent).await;
    assert!(b.quarantined(&cluster()).await.unwrap().is_empty());
}

#[tokio::test]
async fn the_newest_report_is_the_newest_at_both_whichever_came_first() {
    let Two { _dir, a, b } = Two::new().await;
    a.add_report(report("one")).await.unwrap();
    let first = take(&a).await;
    give(&b, &first).await;
    b.add_report(report("two")).await.unwrap();
    let second = take(&b).await;
    a.add_report(report("meanwhile")).await.unwrap();
    give(&a, &second).await;
    give(&b, &take(&a).await).await;
    let commits = async |store: &Store| -> Vec<String> {
        let reports = store.reports(None, 10).await.unwrap();
        reports.into_iter().map(|report| report.commit).collect()
    };
    assert_eq!(commits(&a).await, commits(&b).await);
    assert_eq!(commits(&b).await.last().unwrap(), "one");
    // After a report whose time is far ahead of its own clock, a worker continues from that time.
    let ReplicatedRow::Report(mut ahead) = second[0].clone() else {
        panic!("{second:?}")
    };
    ahead.at += 3_600_000;
    (ahead.report.roll, ahead.report.commit) = (Some("ahead".to_owned()), "ahead".to_owned());
    give(&a, &[ReplicatedRow::Report(ahead)]).await;
    a.add_report(report("after it")).await.unwrap();
    assert_eq!(commits(&a).await[..2], ["after it", "ahead"]);
}

#[tokio::test]
async fn two_that_write_at_once_come_to_the_same_and_lose_nothing_that_was_typed() {
    let Two { _dir, a, b } = Two::new().await;
    let mut known = PullRequestRecord::new(12);
    known.preview = Some(preview());
    a.remember_pull_request(&cluster(), &known).await.unwrap();
    give(&b, &take(&a).await).await;

    let mut held = pull_request(&a).await;
    (held.held, held.ruled) = (Some("alice".to_owned()), Some(40));
    held.answered.push(40);
    a.remember_pull_request(&cluster(), &held).await.unwrap();
    let mut newer = pull_request(&b).await;
    (newer.head, newer.heard) = ("newer".to_owned(), Some(41));
    newer.answered.push(39);
    b.remember_pull_request(&cluster(), &newer).await.unwrap();
    let (of_a, of_b) = (take(&a).await, take(&b).await);
    give(&a, &of_b).await;
    give(&b, &of_a).await;

    let (at_a, at_b) = (pull_request(&a).await, pull_request(&b).await);
    assert_eq!(at_a, at_b);
    assert_eq!(
        (at_a.held.as_deref(), at_a.ruled),
        (Some("alice"), Some(40))
    );
    assert_eq!((at_a.answered, at_a.heard), (vec![39, 40], Some(41)));

    // A handler here that began before the row arrived does not undo it either.
    let mut stale = newer;
    stale.stage = PullRequestPhase::Merged;
    b.remember_pull_request(&cluster(), &stale).await.unwrap();
    let known = pull_request(&b).await;
    assert_eq!(
        (known.held.as_deref(), known.stage),
        (Some("alice"), PullRequestPhase::Merged)
    );
    let mut released = known;
    (released.held, released.ruled) = (None, Some(42));
    b.remember_pull_request(&cluster(), &released)
        .await
        .unwrap();
    give(&a, &take(&b).await).await;
    give(&a, &of_a).await;
    assert_eq!(pull_request(&a).await.held, None);
}

#[tokio::test]
async fn what_is_known_from_the_comment_alone_does_not_take_the_place_of_the_preview() {
    let Two { _dir, a, .. } = Two::new().await;
    let mut known = PullRequestRecord::new(12);
    let full = preview();
    known.preview = Some(full.clone());
    a.remember_pull_request(&cluster(), &known).await.unwrap();
    let mut brief = preview();
    brief.verdict = Verdict::Checking;
    known.preview = Some(brief);
    a.remember_pull_request(&cluster(), &known).await.unwrap();
    assert_eq!(pull_request(&a).await.preview, Some(full));
}

#[tokio::test]
async fn whoever_asks_is_told_everything_once_more_and_old_databases_are_told_too() {
    let dir = tempfile::tempdir().unwrap();
    let a = Store::open(&dir.path().join("a.db")).unwrap();
    a.add_report(report("one")).await.unwrap();
    a.remember_pull_request(&cluster(), &PullRequestRecord::new(12))
        .await
        .unwrap();
    a.worker().await.unwrap();
    assert_eq!(take(&a).await.len(), 2);
    assert_eq!(take(&a).await, []);
    a.import_row(&cluster(), ReplicatedRow::Asked)
        .await
        .unwrap();
    assert_eq!(take(&a).await.len(), 2);
    assert_eq!(take(&a).await, []);
}
