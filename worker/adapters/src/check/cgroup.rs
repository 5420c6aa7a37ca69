//! One cgroup for each check, so that all its processes and files together meet a limit: limits of
//! single processes do not stop a hundred small ones from taking the machine's memory. If the
//! worker may not make cgroups, checks still run with the limits of single processes, and `windlass
//! doctor` says why.

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use parking_lot::Mutex;

use super::cgroup_parents::{Kind, Parent, find, is_root};

/// A group's name contains the process id of its worker, which tells the leftovers of a killed
/// worker from groups in use.
const PREFIX: &str = "windlass-check-";
/// The longest pause between two attempts to remove a group. All pauses before it take as long
/// together.
const LONGEST_WAIT: Duration = Duration::from_secs(1);

/// Determined once, because a process keeps its place in the tree.
static CAGES: LazyLock<Result<CgroupParents, String>> = LazyLock::new(|| {
    let read = |path: &str| fs::read_to_string(path).map_err(|error| format!("{path}: {error}"));
    let (mounts, own) = (read("/proc/self/mountinfo")?, read("/proc/self/cgroup")?);
    let cages = CgroupParents {
        parents: find(&mounts, &own, is_root())?,
        left: Mutex::default(),
    };
    cages.sweep(|pid| Path::new("/proc").join(pid).exists());
    Ok(cages)
});

#[derive(Debug)]
pub(super) struct CgroupParents {
    parents: Vec<Parent>,
    /// Groups that could not be removed yet, because their processes were still dying.
    left: Mutex<BTreeSet<PathBuf>>,
}

/// What all processes of a check together may use.
#[derive(Debug, Clone, Copy)]
pub(super) struct Total {
    pub(super) memory_bytes: u64,
    pub(super) processes: u32,
}

/// The cgroup of one check. Dropping it removes the group: at once if its processes are gone, else
/// before the next group is made.
#[derive(Debug)]
pub(super) struct CheckCgroup {
    groups: Vec<Parent>,
    left: &'static Mutex<BTreeSet<PathBuf>>,
}

/// The groups below which checks get their own, or why there are none.
pub(super) fn cages() -> Result<&'static CgroupParents, &'static str> {
    CAGES.as_ref().map_err(String::as_str)
}

impl CgroupParents {
    /// Makes the group of one check.
    pub(super) fn open(&'static self, total: Total) -> io::Result<CheckCgroup> {
        static NUMBER: AtomicU32 = AtomicU32::new(0);
        retry_removal(&self.left);
        let number = NUMBER.fetch_add(1, Ordering::Relaxed);
        let name = format!("{PREFIX}{}-{number}", std::process::id());
        let mut cage = CheckCgroup {
            groups: Vec::new(),
            left: &self.left,
        };
        for Parent { dir, kind } in &self.parents {
            let (dir, kind) = (dir.join(&name), *kind);
            fs::create_dir(&dir)?;
            cage.groups.push(Parent {
                dir: dir.clone(),
                kind,
            });
            let memory = total.memory_bytes.to_string();
            let processes = total.processes.to_string();
            match kind {
                Kind::V2 => {
                    fs::write(dir.join("memory.max"), memory)?;
                    fs::write(dir.join("pids.max"), processes)?;
                    // Swap would only delay the same end. Kernels without swap do not have this
                    // file.
                    let _ = fs::write(dir.join("memory.swap.max"), "0");
                    let _ = fs::write(dir.join("memory.oom.group"), "1");
                }
                Kind::MemoryV1 => {
                    fs::write(dir.join("memory.limit_in_bytes"), &memory)?;
                    let _ = fs::write(dir.join("memory.memsw.limit_in_bytes"), memory);
                }
                Kind::ProcessesV1 => fs::write(dir.join("pids.max"), processes)?,
            }
        }
        Ok(cage)
    }

    /// How many groups of ended checks still exist.
    #[cfg(test)]
    pub(super) fn left(&self) -> usize {
        retry_removal(&self.left);
        self.left.lock().len()
    }

    /// Removes the groups that a killed worker left.
    fn sweep(&self, runs: impl Fn(&str) -> bool) {
        for parent in &self.parents {
            for entry in fs::read_dir(&parent.dir).into_iter().flatten().flatten() {
                let name = entry.file_name().to_string_lossy().into_owned();
                let owner = name
                    .strip_prefix(PREFIX)
                    .and_then(|rest| rest.split('-').next());
                if owner.is_some_and(|pid| !runs(pid)) {
                    let _ = fs::remove_dir(entry.path());
                }
            }
        }
    }
}

impl CheckCgroup {
    /// Puts the process, and all that it starts from then on, into the group.
    pub(super) fn admit(&self, pid: u32) -> io::Result<()> {
        self.groups
            .iter()
            .try_for_each(|group| fs::write(group.dir.join("cgroup.procs"), pid.to_string()))
    }

    /// Removes the group. Its processes were killed before and end in a moment.
    pub(super) async fn close(self) {
        let left = self.left;
        let own: Vec<PathBuf> = self.groups.iter().map(|group| group.dir.clone()).collect();
        drop(self);
        let mut wait = Duration::from_millis(1);
        while own.iter().any(|dir| dir.exists()) && wait < LONGEST_WAIT {
            tokio::time::sleep(wait).await;
            retry_removal(left);
            wait *= 2;
        }
    }

    /// Whether the kernel killed one of its processes for lack of memory.
    pub(super) fn ran_out(&self) -> bool {
        self.groups.iter().any(|group| {
            let file = match group.kind {
                Kind::V2 => "memory.events",
                Kind::MemoryV1 => "memory.oom_control",
                Kind::ProcessesV1 => return false,
            };
            let text = fs::read_to_string(group.dir.join(file)).unwrap_or_default();
            let killed = text.lines().find_map(|line| line.strip_prefix("oom_kill "));
            killed.is_some_and(|count| count.trim() != "0")
        })
    }
}

impl Drop for CheckCgroup {
    fn drop(&mut self) {
        let mut left = self.left.lock();
        left.extend(self.groups.drain(..).map(|group| group.dir));
        drop(left);
        retry_removal(self.left);
    }
}

fn retry_removal(left: &Mutex<BTreeSet<PathBuf>>) {
    let mut left = left.lock();
    left.retain(|dir| fs::remove_dir(dir).is_err() && dir.exists());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_killed_worker_left_is_removed_and_what_is_in_use_stays() {
        let dir = tempfile::tempdir().unwrap();
        for name in ["windlass-check-1-0", "windlass-check-2-7", "other-1-0"] {
            fs::create_dir(dir.path().join(name)).unwrap();
        }
        let cages = CgroupParents {
            parents: vec![Parent {
                dir: dir.path().to_owned(),
                kind: Kind::V2,
            }],
            left: Mutex::default(),
        };
        cages.sweep(|pid| pid == "2");
        let there = |name: &str| dir.path().join(name).exists();
        assert!(!there("windlass-check-1-0") && there("windlass-check-2-7") && there("other-1-0"));
    }
}
