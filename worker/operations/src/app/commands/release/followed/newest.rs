//! Releases the newest followed versions from the owner's checkout, for a rebuild: the worker's
//! commits may be lost with its machine, while the backups have the data of those versions.

use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use windlass_adapters::registry::RegistryTag;
use windlass_adapters::secrets::age;
use windlass_model::encrypted_secrets::path_of;
use windlass_model::model::compose_syntax::ImageName;
use windlass_model::model::follow_rule::{self, FollowRule, FollowedBranch, FollowedSource};
use windlass_report::report::escape::clean_lines;

use super::{application, edit};
use crate::app::compose::conflict::stack_of;
use crate::app::compose::stack_files::ReleasedStack;
use crate::app::source::git_context::GitContext;
use crate::checkout::Checkout;
use crate::runtime::runtime;
use crate::setup::change::RepoChange;
use crate::setup::{git, yaml_edit};

/// Returns each release as `STACK VERSION`. A source that fails only causes a warning, because it
/// may have run on the lost cluster.
pub(crate) fn release_all(session: &Checkout, change: &mut RepoChange) -> Vec<String> {
    let files = change.below("stacks");
    let rules = files.iter().filter_map(|file| {
        follow_rule::of_stack(stack_of(file)?, file, &change.text(file).ok()?).ok()
    });
    let rules = Vec::from_iter(rules.flatten());
    let mut released = Vec::new();
    for rule in rules {
        let (stack, mut trial) = (&rule.stack, change.clone());
        match release(session, &mut trial, &rule) {
            Ok(None) => {}
            Ok(Some(version)) => {
                *change = trial;
                released.push(format!("{stack} {version}"));
            }
            Err(error) => session.console().error(&clean_lines(&format!(
                "warning: cannot release the newest version of {stack}: {error:#}\n\
                 The checkout's version may be OLDER THAN ITS DATA. To choose another, first run `windlass app release {stack} VERSION`."
            ))),
        }
    }
    released.dedup();
    released
}

/// `None` if the stack has had the newest version, so that a rollback lasts, or if that changes
/// none of its `paths`.
fn release(
    session: &Checkout,
    change: &mut RepoChange,
    rule: &FollowRule,
) -> Result<Option<String>> {
    let repo = session.repo();
    let mut source = rule.source.clone();
    let version = match &mut source {
        FollowedSource::Branch(branch) => {
            // The owner's login belongs to the URL as written, which may be for SSH.
            let written = ReleasedStack::open(change, &rule.stack)?
                .compose
                .source("repository");
            branch.url = written.context("the stack has no `x-source.repository`")?;
            newest_commit(session, branch)?
        }
        FollowedSource::Image(image) => newest_image(session, change, image)?,
    };
    let search = ["log", "-1", "--format=%H", "-S", &version, "--", &rule.file];
    if !git::run(repo, &search)?.is_empty() {
        return Ok(None);
    }
    let scratch = tempfile::tempdir()?;
    let root = scratch.path().canonicalize()?;
    if let FollowedSource::Branch(branch) = &source {
        application::check_out(None, branch, &version, &root)?;
        let stack = ReleasedStack::open(change, &rule.stack)?;
        if !branch.paths.is_empty()
            && changed_files(&stack, &root).is_some_and(|files| !branch.watches_any(&files))
        {
            return Ok(None);
        }
        ensure!(
            !branch.wait_for_ci,
            "only the worker can tell whether {version} has passed its CI"
        );
    }
    edit::set_version(change, repo, rule, &version, &root)?;
    Ok(Some(version))
}

/// What the application's checkout changes against the stack's release. `None` if that cannot be
/// fetched, as after a force push.
fn changed_files(stack: &ReleasedStack, root: &Path) -> Option<Vec<String>> {
    let (written, _) = stack.stored(None).into_iter().next()?;
    let released = GitContext::parse(&written)?.revision;
    let fetch = ["fetch", "--quiet", "--depth=1", "--", "origin", &released];
    git::run(root, &fetch).ok()?;
    let compare = ["diff-tree", "-r", "-z", "--name-only", "FETCH_HEAD", "HEAD"];
    let names = git::run(root, &compare).ok()?;
    Some(names.split_terminator('\0').map(str::to_owned).collect())
}

fn newest_commit(session: &Checkout, branch: &FollowedBranch) -> Result<String> {
    let pattern = branch.reference.listed_as();
    let listing = git::run(session.repo(), &["ls-remote", "--", &branch.url, &pattern])?;
    let commit = branch.reference.newest_in(&listing).map(str::to_owned);
    commit.context("the repository lacks the branch or tag of `x-follow`")
}

fn newest_image(session: &Checkout, change: &RepoChange, image: &str) -> Result<String> {
    let login = change.below("registries").iter().find_map(|path| {
        let text = change.text(path).ok()?;
        let field = |key: &str| yaml_edit::get(&text, &[key])?.as_str().map(str::to_owned);
        if field("address")? != ImageName::parse(image).registry {
            return None;
        }
        let sealed = change.snapshot().file(&path_of(&field("password")?))?;
        field("user").zip(age::open(sealed, session.age_identities()).ok())
    });
    let authorities = session.ca_file().map(fs::read).transpose()?;
    let tag = RegistryTag::new(image, login, &authorities.unwrap_or_default())?;
    let digest = runtime()?.block_on(Box::pin(tag.digest()))?;
    Ok(format!("{image}@{digest}"))
}
