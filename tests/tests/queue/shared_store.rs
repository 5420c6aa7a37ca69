//! The records that the workers of a cluster share at a real broker: one worker at a time has them
//! open, and nothing is lost.

use std::future::poll_fn;
use std::task::Poll;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use windlass_adapters::ports::{LockedStore, SharedStore as _};
use windlass_adapters::queue::amqp::{BrokerSharedStore, Settings};
use windlass_tests::broker::{Proxy, Version};

use super::fixture::{BrokerFixture, SOON, cluster, on_each_broker};

on_each_broker!(
    the_records_have_one_holder_at_a_time,
    what_was_put_outlives_the_broker,
);

/// Each step has its own vhost.
async fn the_records_have_one_holder_at_a_time(version: Version) -> Result<()> {
    let place = BrokerFixture::start(version)?;
    one_worker_at_a_time_and_each_knows_what_was_put(&place).await?;
    who_was_cut_off_changes_nothing_any_more(&place).await?;
    an_interrupted_opening_holds_no_lock(&place).await?;
    those_who_wait_for_it_have_it_one_after_the_other(&place).await
}

fn shared_store(url: &str) -> Result<BrokerSharedStore> {
    Ok(BrokerSharedStore::new(Settings::new(url)?, cluster()))
}

async fn opened(store: &BrokerSharedStore) -> Result<Box<dyn LockedStore>> {
    let opening = async {
        loop {
            if let Some(open) = store.open().await.map_err(anyhow::Error::msg)? {
                return anyhow::Ok(open);
            }
        }
    };
    tokio::time::timeout(SOON, opening)
        .await
        .context("it does not open")?
}

async fn put(open: &mut Box<dyn LockedStore>, key: &str, text: &str) -> Result<()> {
    let put = open.put(key, text.as_bytes().to_vec()).await;
    put.map_err(anyhow::Error::msg)
}

fn texts(open: &dyn LockedStore) -> Vec<(String, String)> {
    let all = open.records().iter();
    all.map(|(key, text)| (key.clone(), String::from_utf8_lossy(text).into_owned()))
        .collect()
}

fn pair(key: &str, text: &str) -> (String, String) {
    (key.to_owned(), text.to_owned())
}

async fn one_worker_at_a_time_and_each_knows_what_was_put(place: &BrokerFixture) -> Result<()> {
    let url = place.broker.url("v0");
    let (one, other) = (shared_store(&url)?, shared_store(&url)?);
    let mut open = opened(&one).await?;
    ensure!(texts(open.as_ref()).is_empty());
    for n in 0..20 {
        put(&mut open, "certificate blog", &format!("version {n}")).await?;
    }
    put(&mut open, "account x", "me").await?;
    ensure!(texts(open.as_ref()).len() == 2);
    let second = other.open().await.map_err(anyhow::Error::msg)?;
    ensure!(second.is_none(), "two have it open");
    // The other worker's attempt has lost nothing.
    put(&mut open, "account x", "me again").await?;
    open.close().await;

    let mut open = opened(&other).await?;
    let all = [
        pair("account x", "me again"),
        pair("certificate blog", "version 19"),
    ];
    ensure!(texts(open.as_ref()) == all, "{:?}", texts(open.as_ref()));
    put(&mut open, "certificate blog", "version 20").await?;
    // As when a worker is killed: it closes nothing.
    drop(open);
    let open = opened(&one).await?;
    let all = [
        pair("account x", "me again"),
        pair("certificate blog", "version 20"),
    ];
    ensure!(texts(open.as_ref()) == all, "{:?}", texts(open.as_ref()));
    Ok(())
}

/// The broker has dropped a worker's connection, and the worker continues.
async fn who_was_cut_off_changes_nothing_any_more(place: &BrokerFixture) -> Result<()> {
    let proxy = Proxy::to(place.broker.node(0).address())?;
    let through = place.broker.url_at(proxy.port(), "v1");
    let (cut, other) = (
        shared_store(&through)?,
        shared_store(&place.broker.url("v1"))?,
    );
    let mut open = opened(&cut).await?;
    put(&mut open, "certificate blog", "before").await?;
    // The proxy drops its bytes, and the worker does not know that.
    proxy.silence();
    let mut second = opened(&other).await?;
    ensure!(texts(second.as_ref()) == [pair("certificate blog", "before")]);
    put(&mut second, "certificate blog", "of the other").await?;
    ensure!(
        put(&mut open, "certificate blog", "too late")
            .await
            .is_err()
    );
    second.close().await;
    drop(open);
    let last = opened(&other).await?;
    ensure!(texts(last.as_ref()) == [pair("certificate blog", "of the other")]);
    Ok(())
}

/// Gives up at each point at which the opening waits for the broker.
async fn an_interrupted_opening_holds_no_lock(place: &BrokerFixture) -> Result<()> {
    let store = shared_store(&place.broker.url("v2"))?;
    for polls in 1..=40 {
        let (mut opening, mut left) = (store.open(), polls);
        poll_fn(|context| {
            left -= 1;
            match opening.as_mut().poll(context).is_ready() || left == 0 {
                true => Poll::Ready(()),
                false => Poll::Pending,
            }
        })
        .await;
        drop(opening);
        let next = opened(&store)
            .await
            .with_context(|| format!("after {polls} polls"))?;
        next.close().await;
    }
    Ok(())
}

/// Opens the store while the broker is starting.
async fn opened_again(own: &BrokerSharedStore) -> Result<Box<dyn LockedStore>> {
    let mut last = String::new();
    let opening = async {
        loop {
            match own.open().await {
                Ok(Some(open)) => return open,
                Ok(None) => last = "another one has it".to_owned(),
                Err(why) => last = why,
            }
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    };
    let opened = tokio::time::timeout(SOON, opening).await;
    opened.with_context(|| format!("it does not open: {last}"))
}

/// The broker is killed, and has all that it confirmed when it starts again.
async fn what_was_put_outlives_the_broker(version: Version) -> Result<()> {
    let place = BrokerFixture::start(version)?;
    let own = shared_store(&place.broker.url("v0"))?;
    // A broker that is killed may lose a queue that was only just declared.
    opened(&own).await?.close().await;
    place.broker.node(0).stop()?;
    place.broker.node(0).start()?;
    let mut open = opened_again(&own).await?;
    put(&mut open, "certificate blog", "kept").await?;
    place.broker.node(0).kill()?;
    let lost = tokio::time::timeout(SOON, put(&mut open, "certificate blog", "lost"));
    ensure!(lost.await.context("it waits for ever")?.is_err());
    drop(open);
    place.broker.node(0).start()?;
    let open = opened_again(&own).await?;
    let there = texts(open.as_ref());
    open.close().await;
    let again = texts(opened_again(&own).await?.as_ref());
    let kept = [pair("certificate blog", "kept")];
    ensure!(there == kept, "{there:?}, and then {again:?}");
    Ok(())
}

/// Each worker adds one to the number that it finds.
async fn those_who_wait_for_it_have_it_one_after_the_other(place: &BrokerFixture) -> Result<()> {
    let own = shared_store(&place.broker.url("v3"))?;
    let adding = |times: usize| {
        let own = shared_store(&place.broker.url("v3"));
        async move {
            let own = own?;
            for _ in 0..times {
                let mut open = opened(&own).await?;
                let before = texts(open.as_ref())
                    .pop()
                    .map_or(Ok(0), |(_, n)| n.parse())?;
                put(&mut open, "count", &(before + 1_u32).to_string()).await?;
                open.close().await;
            }
            anyhow::Ok(())
        }
    };
    let workers = [
        tokio::spawn(adding(5)),
        tokio::spawn(adding(5)),
        tokio::spawn(adding(5)),
    ];
    for worker in workers {
        worker.await??;
    }
    let there = texts(opened(&own).await?.as_ref());
    ensure!(there == [pair("count", "15")], "{there:?}");
    Ok(())
}
