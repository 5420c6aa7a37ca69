//! SQLite blocks, so one thread owns the connection and runs all jobs in their order, while the
//! callers await the results. One writer also means that no two of our own transactions ever wait
//! for each other.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::{Arc, mpsc};
use std::thread;

use parking_lot::Mutex;
use rusqlite::Connection;
use rusqlite_migration::Migrations;
use tokio::sync::{Notify, oneshot};

use super::{StoreError, open};

type Job = Box<dyn FnOnce(&mut Connection) + Send>;

/// A handle to the database; cheap to clone. The file is closed when the last one is dropped.
#[derive(Debug, Clone)]
pub struct Store {
    jobs: mpsc::Sender<Job>,
    news: Arc<Notify>,
    /// The targets whose latest notification was dropped. It is not stored, so that the restart
    /// after correcting a target clears it.
    pub(super) failing_targets: Arc<Mutex<BTreeSet<String>>>,
}

impl Store {
    pub fn open(path: &Path) -> Result<Self, StoreError> {
        Self::open_with(path, &open::MIGRATIONS)
    }

    pub(super) fn open_with(path: &Path, migrations: &Migrations<'_>) -> Result<Self, StoreError> {
        let mut connection = open::open(path, migrations)?;
        let (jobs, inbox) = mpsc::channel::<Job>();
        thread::Builder::new()
            .name("store".to_owned())
            .spawn(move || {
                for job in inbox {
                    job(&mut connection);
                }
            })
            .map_err(|error| StoreError::file(path, &error))?;
        Ok(Self {
            jobs,
            news: Arc::default(),
            failing_targets: Arc::default(),
        })
    }

    /// Notified when a row can be replicated to other workers.
    pub fn news(&self) -> &Notify {
        &self.news
    }

    /// Runs `work` on the database's thread. It is carried out even if the caller stops waiting for
    /// it.
    pub async fn call<T, E, F>(&self, work: F) -> Result<T, StoreError>
    where
        T: Send + 'static,
        E: Into<StoreError> + Send + 'static,
        F: FnOnce(&mut Connection) -> Result<T, E> + Send + 'static,
    {
        let (done, result) = oneshot::channel();
        let job: Job = Box::new(move |connection| {
            // The caller may have been cancelled; the work is done all the same.
            let _ = done.send(work(connection).map_err(Into::into));
        });
        self.jobs.send(job).map_err(|_| StoreError::Closed)?;
        result.await.map_err(|_| StoreError::Closed)?
    }
}
