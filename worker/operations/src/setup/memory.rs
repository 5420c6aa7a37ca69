//! Whether a machine has enough memory for its roles. docs/sizing.md has the measurements.

/// Prints limits in bytes. A container may see its host's memory, so its cgroup counts too.
pub(crate) const SCRIPT: &str = r#"echo; awk '/^MemTotal:/ { printf "memory %.0f\n", $2 * 1024 }' /proc/meminfo
cat /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.stat 2>/dev/null |
    sed -En 's/^(hierarchical_memory_limit )?([0-9]+)$/memory \2/p'"#;

/// Firmware and kernel keep a part of each gigabyte that a provider sells.
const USABLE_MIB_PER_GB: u64 = 850;
/// A backup store is none: it has no resident process, and its scratch server is small.
const LARGE_SERVICES: [&str; 6] = [
    "swarm",
    "galera",
    "postgresql",
    "gluster",
    "rabbitmq",
    "monitor",
];

/// In MiB, from the output of [`SCRIPT`].
pub(crate) fn parse(printed: &str) -> Option<u64> {
    let limits = printed
        .lines()
        .filter_map(|line| line.strip_prefix("memory ")?.parse::<u64>().ok());
    limits.min().map(|bytes| bytes >> 20)
}

pub(crate) fn warning(node: &str, mib: u64, has_role: impl Fn(&str) -> bool) -> Option<String> {
    let needed_gb = match LARGE_SERVICES
        .into_iter()
        .filter(|role| has_role(role))
        .count()
    {
        0 if !has_role("windlass-worker") && !has_role("backup-store") => return None,
        0..=2 => 1,
        _ => 2,
    };
    (mib < needed_gb * USABLE_MIB_PER_GB).then(|| {
        format!("{node} has only {mib} MiB of memory. Give it at least {needed_gb} GB, or the kernel may kill its services.")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_need_grows_with_the_roles() {
        for (mib, roles, is_short) in [
            (460, "edge wireguard", false),
            (460, "edge windlass-worker", true),
            (460, "swarm", true),
            (960, "windlass-worker swarm galera backup-store", false),
            (460, "backup-store", true),
            (960, "swarm galera gluster", true),
            (960, "swarm galera postgresql", true),
            (1920, "swarm galera gluster", false),
        ] {
            let warned = warning("vps1", mib, |role| roles.contains(role));
            assert_eq!(warned.is_some(), is_short, "{mib} {roles}");
        }
    }
}
