//! A scratch clone of the worker's mirror, and its way to the cluster's repository.

use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result};
use windlass_adapters::git::stored_sources::RUNNING;
use windlass_adapters::node::own_node::has_host_key;
use windlass_service::daemon::app_follow::order::ReleaseOrder;

use crate::setup::{git, source_branch};
use crate::shell_word::quoted;

/// The hook of a bare repository would otherwise follow the roll.
const NO_WAIT: &str = "env GIT_PUSH_OPTION_0=no-wait git";
const AS_ROOT: &str = "$([ \"$(id -u)\" = 0 ] || echo sudo -n)";
/// A release connects three times. The path is relative to the clone, because a socket's must be short.
const ONE_LOGIN: &str = "ControlMaster auto\nControlPath ../ssh-%C\nControlPersist 5\n";

pub(super) fn clone(order: &ReleaseOrder) -> Result<()> {
    let dir = order.clone_dir();
    fs::create_dir(&dir)?;
    git::run(&dir, &["init", "--quiet", "--template="])?;
    fs::write(
        dir.join(".git/objects/info/alternates"),
        format!("{}/objects\n", order.mirror.display()),
    )?;
    git::run(&dir, &["checkout", "--quiet", "--detach", &order.base])?;
    git::run(&dir, &["remote", "add", "--", "origin", &order.cluster.url])?;
    git::run(
        &dir,
        &["update-ref", "refs/remotes/origin/base", &order.base],
    )?;
    // The push keeps these sources on their branch.
    if let Ok(running) = git::run(&order.mirror, &["rev-parse", "--verify", RUNNING]) {
        git::run(&dir, &["update-ref", RUNNING, &running])?;
    }
    set(order, "user.name", "Windlass")?;
    set(order, "user.email", "windlass@localhost")?;
    order
        .cluster
        .settings
        .0
        .iter()
        .try_for_each(|(key, value)| set(order, key, value))
}

/// The push is never forced, so only one of several workers succeeds.
pub(super) fn push(order: &ReleaseOrder, message: &str) -> Result<()> {
    let dir = order.clone_dir();
    let file = Path::new(&order.cluster.folder).join(&order.rule.file);
    // An empty commit records a version that changes no build.
    git::run(
        &dir,
        &[
            "commit",
            "--quiet",
            "--allow-empty",
            "--message",
            message,
            "--",
            &file.to_string_lossy(),
        ],
    )?;
    connect(order)?;
    source_branch::push(&dir, "origin")?;
    git::run(
        &dir,
        &[
            "push",
            "--quiet",
            "origin",
            &format!("HEAD:refs/heads/{}", order.cluster.branch),
        ],
    )
    .map(drop)
}

fn connect(order: &ReleaseOrder) -> Result<()> {
    let path = Path::new(order.cluster.url.trim_start_matches("file://"));
    match &order.cluster.node_key {
        _ if path.is_relative() => Ok(()),
        Some(key) if path.join("ssh_config").is_file() => through_node(order, path, key),
        _ => set_programs(order, NO_WAIT),
    }
}

/// The repository of `worker install` belongs to root, so the worker logs in to it.
fn through_node(order: &ReleaseOrder, bare: &Path, key: &Path) -> Result<()> {
    set_ssh(order, key, &fs::read_to_string(bare.join("ssh_config"))?)?;
    set_programs(order, &format!("{AS_ROOT} {NO_WAIT}"))?;
    let hosts = fs::read_to_string(bare.join("known_hosts"))?;
    let own = own_node(&hosts).context(
        "no node has this machine's SSH host key, so the worker cannot log in to its own repository: run the worker on a node, or use a forge",
    )?;
    let url = format!("{own}:{}", bare.display());
    set(order, "remote.origin.url", &url)
}

fn own_node(known_hosts: &str) -> Option<&str> {
    let mut nodes = known_hosts.lines().filter_map(|line| line.split_once(' '));
    nodes.find_map(|(node, key)| has_host_key([key]).then_some(node))
}

/// The key is named in the file, where it also serves for a jump node.
fn set_ssh(order: &ReleaseOrder, key: &Path, config: &str) -> Result<()> {
    let file = order.scratch.join("ssh_config");
    let others = config.replace("IdentityFile ", "#IdentityFile ");
    fs::write(
        &file,
        format!("{ONE_LOGIN}IdentityFile \"{}\"\n{others}", key.display()),
    )?;
    set(
        order,
        "core.sshCommand",
        &format!("ssh -F {}", quoted(&file.to_string_lossy())),
    )
}

fn set_programs(order: &ReleaseOrder, git: &str) -> Result<()> {
    set(
        order,
        "remote.origin.uploadpack",
        &format!("{git} upload-pack"),
    )?;
    set(
        order,
        "remote.origin.receivepack",
        &format!("{git} receive-pack"),
    )
}

fn set(order: &ReleaseOrder, key: &str, value: &str) -> Result<()> {
    git::run(&order.clone_dir(), &["config", key, value]).map(drop)
}
