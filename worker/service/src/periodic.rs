//! The one driver of the worker's periodic tasks: it owns their timers, their cancellation, the
//! logging of their errors and the time of their last success. The tasks run independently.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use parking_lot::Mutex;
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use windlass_model::ids::ClusterName;

pub(crate) trait PeriodicTask: Send + 'static {
    /// Its name in the log and in metrics.
    const NAME: &'static str;
    /// The delay after an error.
    const RETRY: Duration = Duration::from_secs(5);
    /// Whether a stop waits for the pass, instead of dropping it.
    const FINISHES_PASS: bool = false;

    /// One pass; returns the delay until the next. The first pass runs at once.
    fn run_once(&mut self, now: Timestamp)
    -> impl Future<Output = anyhow::Result<Duration>> + Send;

    /// Ends the delay early. It is dropped when the delay ends first. A task that nothing wakes
    /// stays pending.
    fn woken(&mut self) -> impl Future<Output = ()> + Send;
}

/// The cluster, which is empty for a task of the whole worker, and the task.
type TaskId = (String, &'static str);

/// When each task last ended a pass without an error; the epoch if it never has.
#[derive(Debug, Clone, Default)]
pub(crate) struct TaskSuccesses(Arc<Mutex<BTreeMap<TaskId, Timestamp>>>);

impl TaskSuccesses {
    pub(crate) fn all(&self) -> BTreeMap<TaskId, Timestamp> {
        self.0.lock().clone()
    }
}

pub(crate) struct PeriodicDriver {
    /// Also takes the tasks that are not periodic, so that all stop together.
    pub(crate) tasks: JoinSet<anyhow::Result<()>>,
    pub(crate) stop: CancellationToken,
    successes: TaskSuccesses,
}

impl PeriodicDriver {
    pub(crate) fn new(stop: CancellationToken, successes: TaskSuccesses) -> Self {
        Self {
            tasks: JoinSet::new(),
            stop,
            successes,
        }
    }

    pub(crate) fn spawn<T: PeriodicTask>(&mut self, cluster: Option<&ClusterName>, task: T) {
        let cluster = cluster.map(ClusterName::to_string).unwrap_or_default();
        self.tasks.spawn(drive(
            task,
            cluster,
            self.successes.clone(),
            self.stop.clone(),
        ));
    }
}

async fn drive<T: PeriodicTask>(
    mut task: T,
    cluster: String,
    successes: TaskSuccesses,
    stop: CancellationToken,
) -> anyhow::Result<()> {
    let succeeded = |at: Timestamp| successes.0.lock().insert((cluster.clone(), T::NAME), at);
    succeeded(Timestamp::UNIX_EPOCH);
    let mut logged = None;
    while !stop.is_cancelled() {
        let result = tokio::select! {
            result = Box::pin(task.run_once(Timestamp::now())) => result,
            () = stop.cancelled(), if !T::FINISHES_PASS => break,
        };
        let delay = match result {
            Ok(delay) => {
                succeeded(Timestamp::now());
                logged = None;
                delay
            }
            Err(error) => {
                let error = format!("{error:#}");
                if logged.as_ref() != Some(&error) {
                    tracing::error!(
                        cluster,
                        task = T::NAME,
                        error,
                        "a periodic task failed, and is retried"
                    );
                }
                logged = Some(error);
                T::RETRY
            }
        };
        stop.run_until_cancelled(timeout(delay, task.woken())).await;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use tokio::sync::{Notify, mpsc};
    use tokio::time::Instant;

    use super::*;

    /// Fails in its first pass.
    struct Counter(u32, mpsc::UnboundedSender<Instant>, Arc<Notify>);

    impl PeriodicTask for Counter {
        const NAME: &'static str = "counter";

        async fn run_once(&mut self, _: Timestamp) -> anyhow::Result<Duration> {
            self.0 += 1;
            self.1.send(Instant::now())?;
            anyhow::ensure!(self.0 > 1, "not yet");
            Ok(Duration::from_secs(60))
        }

        async fn woken(&mut self) {
            self.2.notified().await;
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_task_is_retried_repeated_woken_and_stopped() {
        let (successes, wake) = (TaskSuccesses::default(), Arc::new(Notify::new()));
        let mut driver = PeriodicDriver::new(CancellationToken::new(), successes.clone());
        let ((sender, mut passes), start) = (mpsc::unbounded_channel(), Instant::now());
        driver.spawn(None, Counter(0, sender, Arc::clone(&wake)));
        for (second, has_succeeded) in [(0, false), (5, true), (65, true)] {
            assert_eq!((passes.recv().await.unwrap() - start).as_secs(), second);
            assert_eq!(
                successes.all().values().any(|at| !at.is_zero()),
                has_succeeded
            );
        }
        wake.notify_one();
        assert_eq!((passes.recv().await.unwrap() - start).as_secs(), 65);
        driver.stop.cancel();
        assert_eq!(passes.recv().await, None);
    }
}
