use windlass_model::ids::ClusterName;

use super::*;
use crate::queue::EventKind;

fn event(id: &str) -> Event {
    let cluster: ClusterName = "example".parse().unwrap();
    Event::new(EventKind::Moved, "/test", &cluster, id)
}

#[tokio::test]
async fn many_at_once_are_entered_each_once() {
    let dir = tempfile::tempdir().unwrap();
    let outbox = OutboxTable::new(Store::open(&dir.path().join("w.db")).unwrap());
    let mut entering = tokio::task::JoinSet::new();
    for n in 0..60 {
        let outbox = outbox.clone();
        // Every id three times.
        entering.spawn(async move { outbox.enter(&event(&(n % 20).to_string())).await.unwrap() });
    }
    let answers = entering.join_all().await;
    let new = answers.iter().filter(|each| **each == Published::New);
    assert_eq!((new.count(), answers.len()), (20, 60));
    assert_eq!(outbox.waiting(100, Vec::new()).await.unwrap().len(), 20);
}

#[tokio::test]
async fn what_waits_is_listed_before_what_was_sent_since_and_full_places_are_left_out() {
    let dir = tempfile::tempdir().unwrap();
    let outbox = OutboxTable::new(Store::open(&dir.path().join("w.db")).unwrap());
    let mut other = event("other");
    other.subject = "other".parse().unwrap();
    outbox.enter(&other).await.unwrap();
    for n in 0..10 {
        outbox.enter(&event(&n.to_string())).await.unwrap();
    }
    let waiting = outbox.waiting(100, Vec::new()).await.unwrap();
    let full = waiting[1].lane.clone();
    let free = outbox.waiting(1, vec![full.clone()]).await.unwrap();
    assert_eq!((free.len(), free[0].id.as_str()), (1, "other"));
    assert_eq!(outbox.oldest_of(&full).await.unwrap().unwrap().id, "0");
    let sent = waiting[2..].iter().map(|row| row.seq).collect();
    outbox.sent(sent).await.unwrap();
    outbox.acknowledged(&event("9"), &[]).await.unwrap();
    let listed = outbox.list(3).await.unwrap();
    let ids: Vec<&str> = listed.iter().map(QueueEntry::id).collect();
    assert_eq!(ids, ["0", "other", "8"]);
}

#[tokio::test]
async fn what_cannot_be_written_is_told_to_all_who_wait() {
    let dir = tempfile::tempdir().unwrap();
    let outbox = OutboxTable::new(Store::open(&dir.path().join("w.db")).unwrap());
    let full = outbox.call(|connection| connection.execute_batch("PRAGMA query_only = on"));
    full.await.unwrap();
    let (one, two) = (event("1"), event("2"));
    let (one, two) = tokio::join!(outbox.enter(&one), outbox.enter(&two));
    assert!(one.is_err() && two.is_err(), "{one:?} {two:?}");
}
