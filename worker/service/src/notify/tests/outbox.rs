use std::net::TcpListener;
use std::time::Duration;

use jiff::Timestamp;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use windlass_adapters::store::Store;
use windlass_adapters::store::notifications::NotificationBatch;

use super::config::parsed;
use crate::notify::attempt::{SendOptions, SendRetry};
use crate::notify::audience::PollVerdict;
use crate::notify::notification::Notification;
use crate::notify::sender::OutboxSender;
use crate::notify::targets::TargetConfig;

/// A server that accepts connections and never answers.
fn silent(kind: &str) -> (TcpListener, TargetConfig) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let kind = kind.replace("PORT", &listener.local_addr().unwrap().port().to_string());
    let config = parsed(&format!("notify: {{ targets: [{kind}] }}")).unwrap();
    (listener, config.notify.unwrap().targets[0].value.clone())
}

const WEBHOOK: &str = "webhook: { url: 'http://127.0.0.1:PORT' }";

#[tokio::test]
async fn a_server_that_does_not_answer_is_tried_later() {
    let mail = "email: { host: 127.0.0.1, port: PORT, from: a@b.example, to: [a@b.example] }";
    for kind in [WEBHOOK, mail] {
        let (_listener, target) = silent(kind);
        let mut options = SendOptions::new(None);
        options.timeout = Duration::from_millis(200);
        let notification = Notification::test(None, Timestamp::now());
        let error = target.send(&notification, &options).await.unwrap_err();
        assert_eq!(error.why, "no answer within 200ms");
        assert_eq!(error.retry, SendRetry::Later);
    }
}

#[tokio::test]
async fn what_has_expired_or_lost_its_target_is_dropped_and_counted() {
    let dir = tempfile::tempdir().unwrap();
    let store = Store::open(&dir.path().join("worker.db")).unwrap();
    let body = serde_json::to_string(&Notification::test(None, Timestamp::now())).unwrap();
    let batch = NotificationBatch {
        targets: vec!["removed".to_owned(), "webhook".to_owned()],
        bodies: vec![body; 2],
        held: 3,
        ..NotificationBatch::default()
    };
    store.add_notifications(batch).await.unwrap();
    store
        .drop_notifications_except(&["webhook".to_owned()])
        .await
        .unwrap();
    assert!(
        store
            .next_notification("webhook", &[])
            .await
            .unwrap()
            .is_some()
    );
    let age = "UPDATE notification SET created = created - 72 * 3600 * 1000";
    store.call(move |db| db.execute(age, [])).await.unwrap();

    let (_listener, target) = silent(WEBHOOK);
    let sender = OutboxSender {
        store: store.clone(),
        outbox: target.name(),
        target,
        options: SendOptions::new(None),
    };
    let (_polled, polls) = watch::channel(PollVerdict::Well);
    let sending = tokio::spawn(sender.run(polls, CancellationToken::new()));
    let emptied = async {
        while store
            .next_notification("webhook", &[])
            .await
            .unwrap()
            .is_some()
        {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), emptied)
        .await
        .unwrap();
    sending.abort();
    let counts =
        "SELECT group_concat(line, ', ') FROM (SELECT target || ' ' || result || ' ' || count
        AS line FROM notification_count WHERE count > 0 ORDER BY 1)";
    let counts = store.call(move |db| db.query_row(counts, [], |row| row.get::<_, String>(0)));
    assert_eq!(
        counts.await.unwrap(),
        "removed dropped 2, removed held 3, webhook dropped 2, webhook held 3"
    );
}
