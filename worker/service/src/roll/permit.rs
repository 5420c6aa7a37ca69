//! The right to roll a cluster, as a value. The driver needs one, and each cluster has one in a
//! state directory, so that two processes never roll the same cluster. The operating system
//! releases it when the process ends, also after a crash.

use std::fs::{File, OpenOptions, TryLockError};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use anyhow::Context as _;
use windlass_model::ids::ClusterName;

#[derive(Debug)]
pub struct RollPermit {
    cluster: ClusterName,
    lock: File,
}

impl RollPermit {
    /// `None` while another process, or another task of this one, rolls the cluster.
    pub fn try_acquire(state_dir: &Path, cluster: &ClusterName) -> anyhow::Result<Option<Self>> {
        let path = state_dir.join(format!("roll-{cluster}.lock"));
        let lock = OpenOptions::new()
            .create(true)
            .truncate(false)
            .write(true)
            .mode(0o600)
            .open(&path)
            .with_context(|| format!("cannot open {}", path.display()))?;
        match lock.try_lock() {
            Ok(()) => Ok(Some(Self {
                cluster: cluster.clone(),
                lock,
            })),
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(error)) => {
                Err(error).with_context(|| format!("cannot lock {}", path.display()))
            }
        }
    }

    pub fn cluster(&self) -> &ClusterName {
        &self.cluster
    }
}

impl Drop for RollPermit {
    /// Closing the file is not enough: a program that another thread is starting holds a copy of it
    /// for a moment.
    fn drop(&mut self) {
        if let Err(error) = self.lock.unlock() {
            tracing::warn!(cluster = %self.cluster, %error, "cannot unlock the roll permit; closing its file releases it");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_roll_at_a_time_for_each_cluster() {
        let dir = tempfile::tempdir().unwrap();
        let acquire =
            |name: &str| RollPermit::try_acquire(dir.path(), &name.parse().unwrap()).unwrap();
        let first = acquire("one");
        assert!(first.is_some());
        assert!(acquire("one").is_none());
        assert!(acquire("two").is_some());
        // A forked process has such a copy until it runs its own program.
        let copy = first.as_ref().unwrap().lock.try_clone().unwrap();
        drop(first);
        assert!(acquire("one").is_some());
        drop(copy);
    }
}
