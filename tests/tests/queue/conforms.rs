//! The suite that every backend must pass.

use std::sync::atomic::{AtomicUsize, Ordering};

use anyhow::Result;
use windlass_tests::broker::Version;

use super::contract::{self, Backend};
use super::fixture::{BrokerFixture, on_each_broker};

on_each_broker!(
    rabbitmq_keeps_what_every_queue_must,
    two_workers_share_what_is_shared_and_order_one_at_a_time,
);

async fn rabbitmq_keeps_what_every_queue_must(version: Version) -> Result<()> {
    let place = BrokerFixture::start(version)?;
    let made = AtomicUsize::new(0);
    contract::run(|lease| {
        let n = made.fetch_add(1, Ordering::SeqCst);
        let url = place.broker.url(&format!("v{n}"));
        Ok(Backend::broker(place.queue(
            &url,
            &format!("w{n}"),
            lease,
        )?))
    })
    .await
}

async fn two_workers_share_what_is_shared_and_order_one_at_a_time(version: Version) -> Result<()> {
    let place = BrokerFixture::start(version)?;
    let url = place.broker.url("v0");
    let worker = |name| place.queue(&url, name, contract::LONG).map(Backend::broker);
    contract::together(&[worker("one")?, worker("other")?]).await
}

#[tokio::test]
async fn the_workers_own_keeps_what_every_queue_must() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let made = AtomicUsize::new(0);
    contract::run(|_| {
        let n = made.fetch_add(1, Ordering::SeqCst);
        Backend::table(&dir.path().join(format!("{n}.db")))
    })
    .await
}

#[tokio::test]
async fn two_with_one_table_share_the_work() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let path = dir.path().join("q.db");
    contract::together(&[Backend::table(&path)?, Backend::table(&path)?]).await
}
