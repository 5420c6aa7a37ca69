//! Finds where the cgroups of checks can be made. With cgroup v2, a group that has processes of its
//! own cannot share out memory to groups below it. So a worker with a delegated unit first moves
//! itself into a leaf, and a worker that runs as root makes the groups at the top of the tree.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

/// The worker's own group in a delegated unit.
const LEAF: &str = "windlass-worker";

/// A group below which each check gets one of its own.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Parent {
    pub(super) dir: PathBuf,
    pub(super) kind: Kind,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// One group for memory and processes.
    V2,
    MemoryV1,
    ProcessesV1,
}

pub(super) fn is_root() -> bool {
    fs::metadata("/proc/self").is_ok_and(|meta| meta.uid() == 0)
}

/// The groups below which to make others, from the texts of `/proc/self/mountinfo` and
/// `/proc/self/cgroup`, or why there are none.
pub(super) fn find(mounts: &str, own: &str, root: bool) -> Result<Vec<Parent>, String> {
    Ok(match (v1(mounts, own, "memory"), v1(mounts, own, "pids")) {
        (Some(_), _) | (_, Some(_)) if !root => {
            return Err("with cgroup v1 only root may limit memory".to_owned());
        }
        (Some(memory), Some(processes)) => vec![
            Parent {
                dir: memory,
                kind: Kind::MemoryV1,
            },
            Parent {
                dir: processes,
                kind: Kind::ProcessesV1,
            },
        ],
        _ => {
            let (top, own) = v2(mounts, own).ok_or("no cgroups are mounted here")?;
            let dir = if root { top } else { move_to_leaf(&own)? };
            enable(&dir)?;
            vec![Parent {
                dir,
                kind: Kind::V2,
            }]
        }
    })
}

/// The worker's own group in the v1 hierarchy of this controller.
fn v1(mounts: &str, own: &str, controller: &str) -> Option<PathBuf> {
    let place = own.lines().find_map(|line| {
        let (_, rest) = line.split_once(':')?;
        let (controllers, place) = rest.split_once(':')?;
        controllers
            .split(',')
            .any(|one| one == controller)
            .then_some(place)
    })?;
    let of = |kind: &str, options: &str| {
        kind == "cgroup" && options.split(',').any(|option| option == controller)
    };
    let (top, root) = mounted(mounts, of)?;
    below(&top, &root, place)
}

/// The top of the v2 tree, and the worker's own group in it.
fn v2(mounts: &str, own: &str) -> Option<(PathBuf, PathBuf)> {
    let place = own.lines().find_map(|line| line.strip_prefix("0::"))?;
    let (top, root) = mounted(mounts, |kind, _| kind == "cgroup2")?;
    let own = below(&top, &root, place)?;
    Some((top, own))
}

/// Mount point and root of the first mount whose file system and super options fit.
fn mounted(mounts: &str, fits: impl Fn(&str, &str) -> bool) -> Option<(PathBuf, String)> {
    mounts.lines().find_map(|line| {
        let (mount, file_system) = line.split_once(" - ")?;
        let mut mount = mount.split(' ').skip(3);
        let (root, point) = (mount.next()?, mount.next()?);
        let mut file_system = file_system.split(' ');
        let (kind, options) = (file_system.next()?, file_system.nth(1)?);
        fits(kind, options).then(|| (PathBuf::from(point), root.to_owned()))
    })
}

/// `None` if the worker's own group is not in the mounted part of the tree, as in some containers.
fn below(top: &Path, root: &str, place: &str) -> Option<PathBuf> {
    let place = place.strip_prefix(root.trim_end_matches('/'))?;
    let inside = !place.split('/').any(|part| part == "..");
    inside.then(|| top.join(place.trim_start_matches('/')))
}

/// Moves this process out of its delegated group into a leaf below it. Returns the group, which
/// then has no processes of its own.
fn move_to_leaf(own: &Path) -> Result<PathBuf, String> {
    let undelegated =
        "this process has no cgroup of its own; a unit gets one by `Delegate=memory pids`";
    if own.ends_with(LEAF) {
        let unit = own.parent().ok_or(undelegated)?;
        return Ok(unit.to_path_buf());
    }
    let inside = fs::read_to_string(own.join("cgroup.procs")).unwrap_or_default();
    if inside.trim() != std::process::id().to_string() {
        return Err(undelegated.to_owned());
    }
    let leaf = own.join(LEAF);
    fs::create_dir_all(&leaf).map_err(|_| undelegated)?;
    fs::write(leaf.join("cgroup.procs"), inside).map_err(|_| undelegated)?;
    Ok(own.to_path_buf())
}

/// Allows groups below this one to limit memory and processes.
fn enable(dir: &Path) -> Result<(), String> {
    let file = dir.join("cgroup.subtree_control");
    let has_both = || {
        let text = fs::read_to_string(&file).unwrap_or_default();
        let enabled: Vec<&str> = text.split_whitespace().collect();
        ["memory", "pids"]
            .iter()
            .all(|wanted| enabled.contains(wanted))
    };
    if !has_both() {
        let _ = fs::write(&file, "+memory +pids");
    }
    if has_both() {
        return Ok(());
    }
    Err(format!(
        "{} does not delegate memory and pids",
        dir.display()
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    const V2: &str =
        "30 23 0:26 / /sys/fs/cgroup rw,nosuid shared:9 - cgroup2 cgroup2 rw,nsdelegate\n";
    const V1: &str = "31 23 0:28 / /sys/fs/cgroup rw - tmpfs tmpfs rw,mode=755\n\
        32 31 0:29 / /sys/fs/cgroup/cpu,cpuacct rw - cgroup cgroup rw,cpu,cpuacct\n\
        33 31 0:30 /box /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory\n\
        34 31 0:31 / /sys/fs/cgroup/pids rw - cgroup cgroup rw,pids\n\
        35 31 0:32 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw\n";

    #[test]
    fn our_place_is_found_in_either_version() {
        let own = "8:pids:/a\n4:memory:/box/b\n0::/c\n";
        let found = |controller| v1(V1, own, controller);
        assert_eq!(
            found("memory"),
            Some(PathBuf::from("/sys/fs/cgroup/memory/b"))
        );
        assert_eq!(found("pids"), Some(PathBuf::from("/sys/fs/cgroup/pids/a")));
        assert_eq!(found("mem"), None);
        // A container's view: the group is not below what is mounted.
        assert_eq!(v1(V1, "4:memory:/elsewhere\n", "memory"), None);
        assert_eq!(v1(V1, "4:memory:/box/../../b\n", "memory"), None);
        let top = PathBuf::from("/sys/fs/cgroup");
        let own = "0::/system.slice/windlass.service\n";
        let unit = top.join("system.slice/windlass.service");
        assert_eq!(v2(V2, own), Some((top, unit)));
    }

    #[test]
    fn only_root_makes_groups_in_v1() {
        let own = "8:pids:/\n4:memory:/box\n0::/\n";
        let why = find(V1, own, false).unwrap_err();
        assert!(why.contains("only root"), "{why}");
        assert_eq!(find(V1, own, true).unwrap().len(), 2);
        assert!(find("", "", true).unwrap_err().contains("no cgroups"));
    }

    /// A folder instead of the kernel's tree: it stores what the worker writes, and does nothing
    /// else.
    #[test]
    fn a_delegated_unit_moves_its_worker_into_a_leaf_and_nobody_elses_processes() {
        let dir = tempfile::tempdir().unwrap();
        let unit = dir.path().join("unit");
        fs::create_dir(&unit).unwrap();
        let put = |name: &str, text: &str| fs::write(unit.join(name), text).unwrap();
        put("cgroup.procs", "1\n2\n");
        assert!(move_to_leaf(&unit).unwrap_err().contains("Delegate"));
        assert!(!unit.join(LEAF).exists());

        put("cgroup.procs", &format!("{}\n", std::process::id()));
        assert_eq!(move_to_leaf(&unit).unwrap(), unit);
        let moved = fs::read_to_string(unit.join(LEAF).join("cgroup.procs")).unwrap();
        assert_eq!(moved.trim(), std::process::id().to_string());
        assert_eq!(move_to_leaf(&unit.join(LEAF)).unwrap(), unit);

        put("cgroup.subtree_control", "cpu memory\n");
        enable(&unit).unwrap_err();
        put("cgroup.subtree_control", "cpu memory pids\n");
        enable(&unit).unwrap();
    }
}
