//! What every queue backend must guarantee, as one suite that each backend's tests run. It waits
//! for conditions instead of for times.

mod answers;
mod backend;

use std::future::Future;
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use windlass_adapters::queue::{
    Event, EventKind, EventQueue, Lease, Published, QueueError, QueueState, Selection,
};
use windlass_model::ids::ClusterName;

use answers::{breaks, dead_letters, retries};
pub use backend::Backend;

/// Long enough for a slow machine; no test waits that long unless it fails.
const DEADLINE: Duration = Duration::from_secs(30);
/// Long enough to see that no event arrives.
const QUIET: Duration = Duration::from_millis(300);
/// A broker's lease in the tests in which none may expire, and in those that wait for that.
pub const LONG: Duration = Duration::from_secs(60);
const SHORT: Duration = Duration::from_secs(2);

/// Runs the whole suite; `make` returns a new, empty backend each time, given a broker's lease.
pub async fn run<Q: EventQueue>(
    make: impl Fn(Duration) -> anyhow::Result<Backend<Q>>,
) -> anyhow::Result<()> {
    let queue = || make(LONG).map(|backend| backend.queue);
    order_and_ack(&queue()?).await.context("order and ack")?;
    what_follows(&queue()?).await.context("what follows")?;
    one_id_is_one_event(&queue()?)
        .await
        .context("one id is one event")?;
    one_in_flight(&queue()?).await.context("one in flight")?;
    clusters_do_not_wait(&queue()?)
        .await
        .context("clusters do not wait for each other")?;
    leases_run_out(&make(SHORT)?)
        .await
        .context("leases run out")?;
    extended_leases_stay(&make(SHORT)?)
        .await
        .context("extended leases stay")?;
    retries(&make(SHORT)?).await.context("retries")?;
    breaks(&make(SHORT)?).await.context("breaks")?;
    dead_letters(&queue()?).await.context("dead letters")?;
    waiting_consumers_wake(&queue()?)
        .await
        .context("waiting consumers wake")?;
    lanes(&queue()?).await.context("lanes")?;
    orders(&make(SHORT)?).await.context("orders")?;
    shared_events_are_answered(&queue()?)
        .await
        .context("shared events are answered")
}

/// What two workers with the same queue must see of each other.
pub async fn together<Q: EventQueue>(workers: &[Backend<Q>; 2]) -> anyhow::Result<()> {
    let (one, other) = (&workers[0].queue, &workers[1].queue);
    let cluster = cluster("one")?;
    let clusters = std::slice::from_ref(&cluster);
    let both = tokio::join!(
        quiet(one.next_shared(clusters)),
        quiet(other.next_shared(clusters))
    );
    both.0.and(both.1).context("before anything is published")?;
    settle(workers).await?;
    for id in ["o1", "o2"] {
        one.publish(&order(&cluster, id)).await?;
    }
    let (holder, first) = either(workers, clusters).await?;
    let idle = if std::ptr::eq(holder, one) {
        other
    } else {
        one
    };
    ensure!(first.event.id == "o1", "{first:?}");
    quiet(idle.next_shared(clusters))
        .await
        .context("an order beside an order")?;
    settle(workers).await?;
    for n in 0..8_u64 {
        one.publish(&pull_request(&cluster, n)).await?;
    }
    // Together they receive all of them, each once.
    let mut taken = Vec::new();
    while taken.len() < 8 {
        let (queue, lease) = either(workers, clusters).await?;
        ensure!(lease.event.kind == EventKind::PullRequest, "{lease:?}");
        queue.ack(lease.clone(), &[]).await?;
        taken.push(lease.event.id);
    }
    taken.sort();
    taken.dedup();
    ensure!(taken.len() == 8, "taken twice: {taken:?}");
    holder.ack(first, &[]).await?;
    let (queue, second) = either(workers, clusters).await?;
    ensure!(second.event.id == "o2", "{second:?}");
    queue.ack(second, &[]).await?;
    Ok(())
}

/// Neither lane waits for the other or takes its events, and the shared one leases many at once.
async fn lanes<Q: EventQueue>(queue: &Q) -> anyhow::Result<()> {
    let (one, other) = (cluster("one")?, cluster("other")?);
    let both = [one.clone(), other.clone()];
    queue.publish(&pull_request(&one, 1)).await?;
    nothing(queue, &one).await?;
    queue.publish(&event(&one, "roll")).await?;
    queue.publish(&pull_request(&other, 2)).await?;
    queue.publish(&pull_request(&one, 3)).await?;
    let first = take_shared(queue, &both).await?;
    let roll = take(queue, &one).await?;
    ensure!(roll.event.id == "roll", "{roll:?}");
    let second = take_shared(queue, &both).await?;
    quiet(queue.next_shared(&[cluster("third")?])).await?;
    let third = take_shared(queue, &both).await?;
    let mut ids = [&first, &second, &third].map(|lease| lease.event.id.as_str());
    ids.sort_unstable();
    ensure!(ids == ["r1", "r2", "r3"], "{ids:?}");
    quiet(queue.next_shared(&both)).await?;
    queue.publish(&event(&one, "next")).await?;
    nothing(queue, &one).await?;
    for lease in [third, first, roll, second] {
        queue.ack(lease, &[]).await?;
    }
    ensure!(take(queue, &one).await?.event.id == "next");
    Ok(())
}

/// One certificate order at a time for each cluster; other kinds and clusters do not wait for it.
async fn orders<Q: EventQueue>(backend: &Backend<Q>) -> anyhow::Result<()> {
    let queue = &backend.queue;
    let (one, other) = (cluster("one")?, cluster("other")?);
    let both = [one.clone(), other.clone()];
    queue.publish(&order(&one, "a")).await?;
    queue.publish(&order(&one, "b")).await?;
    let first = take_shared(queue, &both).await?;
    ensure!(first.event.id == "a", "{first:?}");
    quiet(queue.next_shared(&both)).await?;
    queue.publish(&order(&other, "c")).await?;
    let beside = take_shared(queue, &both).await?;
    ensure!(beside.event.id == "c", "{beside:?}");
    queue.publish(&pull_request(&one, 1)).await?;
    let pull_request = take_shared(queue, &both).await?;
    ensure!(pull_request.event.id == "r1", "{pull_request:?}");
    queue.ack(first, &[]).await?;
    let second = take_shared(queue, &both).await?;
    ensure!(second.event.id == "b", "{second:?}");
    // Here, too, an event whose lease expires is redelivered.
    backend.skip(queue.lease_duration()).await?;
    let again = take_shared(queue, &both).await?;
    ensure!(again.attempt == 2, "{again:?}");
    Ok(())
}

/// Events of the shared lane can be acknowledged with events that follow, retried, and moved to the
/// dead letters.
async fn shared_events_are_answered<Q: EventQueue>(queue: &Q) -> anyhow::Result<()> {
    let one = cluster("one")?;
    let clusters = std::slice::from_ref(&one);
    queue.publish(&pull_request(&one, 1)).await?;
    let lease = take_shared(queue, clusters).await?;
    queue.ack(lease, &[event(&one, "follows")]).await?;
    let lease = take(queue, &one).await?;
    ensure!(lease.event.id == "follows", "{lease:?}");
    queue.ack(lease, &[]).await?;
    queue.publish(&pull_request(&one, 2)).await?;
    let lease = take_shared(queue, clusters).await?;
    let wait = Duration::from_secs(1);
    queue.retry(lease, wait, "forge away").await?;
    let lease = take_shared(queue, clusters).await?;
    ensure!(lease.attempt == 2, "{lease:?}");
    queue.dead_letter(lease, "poison").await?;
    quiet(queue.next_shared(clusters)).await?;
    queue.replay(&Selection::one("r2")).await?;
    let lease = take_shared(queue, clusters).await?;
    ensure!(
        (lease.event.id.as_str(), lease.attempt) == ("r2", 1),
        "{lease:?}"
    );
    queue.ack(lease, &[]).await?;
    quiet(queue.next_shared(clusters)).await
}

async fn order_and_ack<Q: EventQueue>(queue: &Q) -> anyhow::Result<()> {
    let cluster = cluster("one")?;
    for id in ["1", "2", "3"] {
        queue.publish(&event(&cluster, id)).await?;
    }
    for id in ["1", "2", "3"] {
        let lease = take(queue, &cluster).await?;
        ensure!(
            lease.event.id == id,
            "took {} instead of {id}",
            lease.event.id
        );
        ensure!(lease.attempt == 1, "attempt {}", lease.attempt);
        queue.ack(lease, &[]).await?;
    }
    nothing(queue, &cluster).await
}

/// A roll's next turn follows from the one before and overtakes what was published earlier.
async fn what_follows<Q: EventQueue>(queue: &Q) -> anyhow::Result<()> {
    let cluster = cluster("one")?;
    for id in ["1", "2"] {
        queue.publish(&event(&cluster, id)).await?;
    }
    let data = serde_json::json!({"roll": "r", "entries": [1, 2]});
    let turn = Event::new(EventKind::Turn, "/roll", &cluster, "r-1").with(data);
    queue
        .ack(take(queue, &cluster).await?, std::slice::from_ref(&turn))
        .await?;
    let lease = take(queue, &cluster).await?;
    ensure!(lease.event == turn, "took {:?}", lease.event);
    // Published twice, as after a crash in the middle of an acknowledgement, it is still one event.
    ensure!(queue.publish(&turn).await? == Published::Duplicate);
    queue.ack(lease, &[]).await?;
    let lease = take(queue, &cluster).await?;
    ensure!(lease.event.id == "2", "took {}", lease.event.id);
    queue.ack(lease, &[]).await?;
    nothing(queue, &cluster).await
}

async fn one_id_is_one_event<Q: EventQueue>(queue: &Q) -> anyhow::Result<()> {
    let cluster = cluster("one")?;
    ensure!(queue.publish(&event(&cluster, "1")).await? == Published::New);
    ensure!(queue.publish(&event(&cluster, "1")).await? == Published::Duplicate);
    let lease = take(queue, &cluster).await?;
    ensure!(
        queue.publish(&event(&cluster, "1")).await? == Published::Duplicate,
        "while it is held"
    );
    queue.ack(lease, &[]).await?;
    ensure!(
        queue.publish(&event(&cluster, "1")).await? == Published::Duplicate,
        "after it was done"
    );
    nothing(queue, &cluster).await
}

async fn one_in_flight<Q: EventQueue>(queue: &Q) -> anyhow::Result<()> {
    let cluster = cluster("one")?;
    queue.publish(&event(&cluster, "1")).await?;
    queue.publish(&event(&cluster, "2")).await?;
    let first = take(queue, &cluster).await?;
    nothing(queue, &cluster).await?;
    queue.ack(first, &[]).await?;
    ensure!(take(queue, &cluster).await?.event.id == "2");
    Ok(())
}

async fn clusters_do_not_wait<Q: EventQueue>(queue: &Q) -> anyhow::Result<()> {
    let (one, other) = (cluster("one")?, cluster("other")?);
    queue.publish(&event(&one, "1")).await?;
    queue.publish(&event(&other, "2")).await?;
    let _held = take(queue, &one).await?;
    ensure!(take(queue, &other).await?.event.subject == other);
    Ok(())
}

async fn leases_run_out<Q: EventQueue>(backend: &Backend<Q>) -> anyhow::Result<()> {
    let queue = &backend.queue;
    let cluster = cluster("one")?;
    queue.publish(&event(&cluster, "1")).await?;
    let lost = take(queue, &cluster).await?;
    backend.skip(queue.lease_duration()).await?;
    let again = take(queue, &cluster).await?;
    ensure!(
        again.event.id == "1" && again.attempt == 2,
        "attempt {}",
        again.attempt
    );
    match queue.ack(lost, &[]).await {
        Err(QueueError::Lost(_)) => {}
        other => bail!("answering a lease that ran out gave {other:?}"),
    }
    queue.ack(again, &[]).await?;
    nothing(queue, &cluster).await
}

async fn extended_leases_stay<Q: EventQueue>(backend: &Backend<Q>) -> anyhow::Result<()> {
    let queue = &backend.queue;
    let cluster = cluster("one")?;
    queue.publish(&event(&cluster, "1")).await?;
    let lease = take(queue, &cluster).await?;
    let holding = async {
        for _ in 0..12 {
            backend.pass(queue.lease_duration() / 4).await?;
            queue.extend(&lease).await?;
        }
        anyhow::Ok(())
    };
    tokio::select! {
        held = holding => held.context("the lease could not be held")?,
        second = queue.next(&cluster) => bail!("given out twice: {second:?}"),
    }
    nothing(queue, &cluster).await?;
    queue.ack(lease, &[]).await?;
    nothing(queue, &cluster).await
}

async fn waiting_consumers_wake<Q: EventQueue>(queue: &Q) -> anyhow::Result<()> {
    let cluster = cluster("one")?;
    let event = event(&cluster, "1");
    let publishing = async {
        tokio::time::sleep(QUIET).await;
        queue.publish(&event).await
    };
    let (taken, published) = tokio::join!(take(queue, &cluster), publishing);
    published?;
    ensure!(taken?.event.id == "1");
    Ok(())
}

fn cluster(name: &str) -> anyhow::Result<ClusterName> {
    Ok(name.parse()?)
}

fn event(cluster: &ClusterName, id: &str) -> Event {
    Event::new(EventKind::Moved, "/conformance", cluster, id)
}

async fn take<Q: EventQueue>(queue: &Q, cluster: &ClusterName) -> anyhow::Result<Lease> {
    let next = tokio::time::timeout(DEADLINE, queue.next(cluster));
    Ok(next.await.context("no event came")??)
}

async fn nothing<Q: EventQueue>(queue: &Q, cluster: &ClusterName) -> anyhow::Result<()> {
    quiet(queue.next(cluster)).await
}

fn pull_request(cluster: &ClusterName, number: u64) -> Event {
    let event = Event::new(
        EventKind::PullRequest,
        "/conformance",
        cluster,
        format!("r{number}"),
    );
    event.with(serde_json::json!({ "request": number }))
}

fn order(cluster: &ClusterName, id: &str) -> Event {
    let event = Event::new(EventKind::Order, "/conformance", cluster, id);
    event.with(serde_json::json!({ "certificate": id }))
}

async fn take_shared<Q: EventQueue>(queue: &Q, clusters: &[ClusterName]) -> anyhow::Result<Lease> {
    let next = tokio::time::timeout(DEADLINE, queue.next_shared(clusters));
    Ok(next.await.context("no shared event came")??)
}

/// A call that was given up is still carried out, and must not lease what is published later.
async fn settle<Q>(workers: &[Backend<Q>; 2]) -> anyhow::Result<()> {
    for worker in workers {
        worker.skip(Duration::ZERO).await?;
    }
    Ok(())
}

/// The next event that either of them receives, and which one did.
async fn either<'a, Q: EventQueue>(
    workers: &'a [Backend<Q>; 2],
    clusters: &[ClusterName],
) -> anyhow::Result<(&'a Q, Lease)> {
    let begun = std::time::Instant::now();
    while begun.elapsed() < DEADLINE {
        // One after the other: a call that is dropped half way may have leased an event.
        for worker in workers {
            // A table has the event for whoever asks; a broker has chosen one of them.
            let turn = if worker.is_table() {
                DEADLINE
            } else {
                QUIET * 4
            };
            let queue = &worker.queue;
            let next = queue.next_shared(clusters);
            if let Ok(lease) = tokio::time::timeout(turn, next).await {
                return Ok((queue, lease?));
            }
        }
    }
    bail!("no shared event came to either")
}

async fn quiet(next: impl Future<Output = Result<Lease, QueueError>>) -> anyhow::Result<()> {
    match tokio::time::timeout(QUIET, next).await {
        Err(_) => Ok(()),
        Ok(lease) => bail!("an event came that must not: {lease:?}"),
    }
}
