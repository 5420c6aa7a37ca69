//! The broker as `docker/compose.yaml` configures it.

use std::fs;
use std::time::Duration;

use anyhow::{Result, ensure};
use windlass_adapters::queue::EventQueue;
use windlass_adapters::queue::amqp::{AmqpQueue, Settings};
use windlass_tests::broker::Broker;

use super::fixture::{event, take, trouble};

const LONG: Duration = Duration::from_secs(60);

#[tokio::test(flavor = "multi_thread")]
async fn the_user_has_the_password_of_its_file_and_the_rights_that_a_worker_needs() -> Result<()> {
    let configuration = include_str!("../../../docker/rabbitmq.conf");
    // With a line's end, as `openssl rand -hex 32` writes it.
    let broker = Broker::composed(configuration, &[("broker-password", "of the file\n")])?;
    let dir = tempfile::tempdir()?;
    let password = dir.path().join("password");
    fs::write(&password, "another\n")?;
    let address = broker.node(0).address();
    let mut settings = Settings::new(&format!("amqp://windlass@{address}/windlass"))?;
    settings.password_file = Some(password.clone());
    let store = windlass_adapters::store::Store::open(&dir.path().join("w.db"))?;
    let queue = AmqpQueue::start(settings, store, LONG);
    trouble(&queue, "broker.password_file").await?;
    fs::write(&password, "of the file\n")?;
    queue.publish(&event("1")).await?;
    let lease = take(&queue).await?;
    queue.ack(lease, &[]).await?;
    queue.close().await;
    let ask = |words: &[&str]| broker.node(0).ctl(words);
    ensure!(
        ask(&["list_users"])?.contains("windlass\t[]"),
        "it is no administrator"
    );
    let rights = ask(&["list_user_permissions", "windlass"])?;
    ensure!(rights.matches("windlass\\..*").count() == 3, "{rights}");
    Ok(())
}

/// The value of the first key of this name in the Compose file, where the broker comes first.
fn composed(key: &str) -> &'static str {
    let mut lines = include_str!("../../../docker/compose.yaml").lines();
    lines
        .find_map(|line| line.trim().strip_prefix(key)?.strip_prefix(": "))
        .unwrap()
}

#[test]
fn a_pull_cannot_skip_a_minor_version_of_the_broker() {
    let tag = composed("image").strip_prefix("docker.io/library/rabbitmq:");
    let numbers: Result<Vec<u8>, _> = tag.unwrap().split('.').map(str::parse).collect();
    assert_eq!(numbers.unwrap().len(), 2, "{tag:?}");
}

#[test]
fn the_health_check_runs_as_the_brokers_user() {
    let check = composed("test");
    assert!(check.starts_with("[CMD, gosu, rabbitmq, "), "{check}");
}
