//! Brings the cluster's Git repository back from the backups, because the worker's own commits
//! are lost with its machines.

use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use windlass_adapters::git::checkout;
use windlass_adapters::node::SshTarget;
use windlass_model::pin::CLUSTER;
use windlass_report::report::escape::clean_lines;

use super::options::RebuildOptions;
use crate::backup::layout::BackupLayout;
use crate::backup::offsite_copy::OffsiteCopy;
use crate::backup::{kit, offsite};
use crate::checkout::Checkout;
use crate::setup::change::RepoChange;
use crate::setup::login::Login;
use crate::setup::{git, owner_keys};
use crate::{pull, remote_worker};

/// The backup's branches are kept as those of this remote, where a push finds the stored sources.
const REMOTE: &str = "backup";
const SEND: &str = r#"set -e; folder=$(/usr/local/sbin/windlass-backups newest-git); cd "$folder"
test -f HEAD; tar -c . | base64 -w 0"#;

/// Makes a checkout in the session's folder. An interrupted attempt leaves at most `.git`.
pub fn clone(session: &Checkout, copy: &OffsiteCopy) -> Result<()> {
    let repo = session.repo();
    let mut entries = fs::read_dir(repo).into_iter().flatten().flatten();
    let has_commits = repo.join(".git").exists() && checkout::head(repo).is_some();
    ensure!(
        !has_commits && entries.all(|entry| entry.file_name() == ".git"),
        "{} has no {CLUSTER}, and is not empty: name a new folder for the repository with -C",
        repo.display()
    );
    let scratch = tempfile::tempdir()?;
    let bare = copy.download(session.console(), scratch.path())?;
    let head = fs::read_to_string(bare.join("HEAD"))?;
    let branch = head.trim().strip_prefix("ref: refs/heads/");
    let branch = branch.context("the copy of the repository names no branch")?;
    fs::create_dir_all(repo).with_context(|| format!("cannot create {}", repo.display()))?;
    git::run(repo, &["init", "--quiet"])?;
    fetch(repo, &bare)?;
    if let Some(key) = session.ssh_identity() {
        owner_keys::remember_ssh_key(repo, key)?;
    }
    remote_worker::connect_to_workers(session, branch)?;
    let start = format!("refs/remotes/{REMOTE}/{branch}");
    let words = ["checkout", "--quiet", "--no-track", "-B", branch, &start];
    git::uninterrupted(repo, &words)?;
    let newest = git::run(repo, &["log", "-1", "--format=%h \"%s\" of %ci"])?;
    let text = format!("Restored the repository. Its newest commit is {newest}.");
    session.console().error(&clean_lines(&text));
    ensure!(
        repo.join(CLUSTER).exists(),
        "its {CLUSTER} is in a subfolder: run the command again, with that folder as -C"
    );
    Ok(())
}

/// Pulls from the remote, or else from a store or the off-site copy. Returns whether the checkout
/// is then as new as the data. With `--until`, the owner chooses the code as well.
pub(super) fn catch_up(session: &Checkout, args: &RebuildOptions) -> Result<bool> {
    let repo = session.repo();
    if args.until.is_some() {
        return Ok(true);
    }
    if pull::fetch(repo).is_ok() {
        if args.is_cloned {
            pull::catch_up_with(session, remote_worker::remote(repo))?;
        }
        return Ok(true);
    }
    if args.is_cloned {
        return Ok(true);
    }
    let scratch = tempfile::tempdir()?;
    if let Some(copy) = &args.offsite {
        adopt(session, &copy.download(session.console(), scratch.path())?)?;
        return Ok(true);
    }
    if !remote_worker::has_worker(session) {
        return Ok(false);
    }
    let change = RepoChange::open(session)?;
    let model = change.model()?;
    let (layout, targets) = (
        BackupLayout::of(&model, change.snapshot()),
        SshTarget::all(&model),
    );
    for store in layout.stores.iter().filter_map(|name| targets.get(name)) {
        if let Ok(archive) = Login::of_node(session, store)?.as_root(SEND, &[]) {
            let archive = BASE64_STANDARD.decode(archive.lines().last().unwrap_or_default())?;
            tar::Archive::new(archive.as_slice()).unpack(scratch.path())?;
            adopt(session, scratch.path())?;
            // A store pulls a database's logs more often than the repository.
            return Ok(false);
        }
    }
    let Some(address) = layout.offsite.filter(|it| !offsite::is_path(it)) else {
        return Ok(false);
    };
    let console = session.console();
    let downloaded = kit::text(session.age_identities(), &change, &address)
        .and_then(|kit| OffsiteCopy::open(console, Some(&kit), None))
        .and_then(|copy| copy.download(console, scratch.path()));
    match &downloaded {
        Ok(bare) => adopt(session, bare)?,
        Err(error) => console.error(&clean_lines(&format!(
            "warning: this checkout may lack the newest commits: {error:#}"
        ))),
    }
    Ok(downloaded.is_ok())
}

/// Lists the new commits, because the plan that follows would roll them out.
fn adopt(session: &Checkout, bare: &Path) -> Result<()> {
    let repo = session.repo();
    let before = checkout::head(repo).context("the checkout has no commit")?;
    fetch(repo, bare)?;
    if pull::catch_up_with(session, REMOTE)? {
        let range = format!("{before}..HEAD");
        let commits = git::run(repo, &["log", "--format=    %h %s", &range])?;
        session.console().error(&clean_lines(&commits));
    }
    Ok(())
}

/// Git verifies every object on the way.
fn fetch(repo: &Path, bare: &Path) -> Result<()> {
    // Backups have no settings, so any would be an intruder's.
    drop(fs::remove_file(bare.join("config")));
    let branches = format!("+refs/heads/*:refs/remotes/{REMOTE}/*");
    let from = std::path::absolute(bare)?.display().to_string();
    git::run(repo, &["fetch", "--quiet", &from, &branches])
        .map(drop)
        .context("cannot read the backup of the repository")
}
