//! `windlass app rollback`: takes an application's earlier images and sources from the cluster's
//! history. Its settings and its database images stay.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use git2::{Oid, Repository};
use windlass_model::model::compose_syntax::{COMPOSE_FILES, is_backend};
use windlass_model::model::stack::{ServiceKind, Stack};
use windlass_report::report::escape::clean;
use windlass_report::report::message::{Level, Message, Text};
use windlass_service::daemon::app_follow::order::RELEASE_TRAILER;

use super::delivery::{AppEdit, existing};
use crate::app::compose::env_file::EnvFile;
use crate::app::compose::file::{ComposeFile, RELEASE_KEYS, is_built, literal};
use crate::app::compose::stack_files::ReleasedStack;
use crate::app::names::normalized;
use crate::app::source::paths::{self, PathUse};
use crate::component_need::ComponentNeed;
use crate::setup::change::RepoChange;
use crate::setup::git;

const SEARCHED_COMMITS: &str = "--max-count=200";

/// A stack in one commit of the cluster.
struct StackVersion {
    rev: String,
    compose: ComposeFile,
    /// Each service's image or build context.
    origins: BTreeMap<String, String>,
    /// The files other than env files, by their paths in the stack's folder.
    files: BTreeMap<String, Oid>,
}

/// The mounted files that a rollback changes, by their paths in the stack's folder.
#[derive(Default)]
struct RestoredFiles {
    /// `None` deletes the file.
    contents: BTreeMap<String, Option<Oid>>,
    /// The files that the owner has edited since an undone release changed them.
    edited: BTreeSet<String>,
}

/// `to` is a revision of the cluster's repository.
pub fn run(edit: &AppEdit<'_>, to: Option<&str>) -> Result<()> {
    let (mut change, mut stack) = edit.open()?;
    let dir = edit.session.repo().join(&stack.folder);
    let repository = Repository::discover(&dir)?;
    let now = StackVersion::read(&repository, &dir, "HEAD")?;
    let target = match to {
        Some(rev) => StackVersion::read(&repository, &dir, rev)
            .with_context(|| format!("{rev} is no commit of the cluster with {}", stack.folder))?,
        None => previous(&repository, &dir)?
            .with_context(|| format!("this clone has no earlier version of {}", edit.name))?,
    };
    let contexts = restore_origins(&mut stack, &mut change, &now, &target)?;
    if !contexts.is_empty() {
        stack.restore_dropped(edit.session, edit.name)?;
    }
    let mut files = RestoredFiles::default();
    if !contexts.is_empty() || now.compose.source("commit") != target.compose.source("commit") {
        files = mounted_files(&repository, &dir, &now, &target)?;
    }
    for path in &contexts {
        for (file, _) in now.below(path).chain(target.below(path)) {
            files
                .contents
                .insert(file.clone(), target.files.get(file).copied());
        }
    }
    files
        .contents
        .retain(|file, id| now.files.get(file) != id.as_ref());
    for (file, id) in &files.contents {
        let path = format!("{}/{file}", stack.folder);
        match id {
            Some(id) => change.put(&path, repository.find_blob(*id)?.content()),
            None => change.delete(&path),
        }
    }
    for key in RELEASE_KEYS {
        stack
            .compose
            .set_source(key, target.compose.source(key).as_deref())?;
    }
    change.put(&stack.compose.path, &stack.compose.text);
    change.verify(edit.session)?;
    let model = change.model()?;
    let defined = existing(&model, edit.name)?;
    let commit = target.compose.source("commit").map(|id| format!("{id:.7}"));
    let version = clean(commit.as_ref().unwrap_or(&defined.version));
    let headline = Text::fill("{} is back at the version {}.", [&stack.folder, &version]);
    let mut message =
        Message::new(Level::Fine, headline).about("Its variables and data stay as they are.");
    message.about.extend(files.sentences());
    message.about.extend(about_jobs(&change, defined)?);
    edit.deliver(
        change,
        &format!("Roll back {} to {version}", edit.name),
        message,
    )
}

/// Fails unless the nodes can skip the jobs, because an older migration may not understand the
/// newer schema.
pub(crate) fn about_jobs(change: &RepoChange, stack: &Stack) -> Result<Option<Text>> {
    let jobs = stack
        .services
        .iter()
        .filter(|(_, it)| it.kind == ServiceKind::Job);
    let jobs = Vec::from_iter(jobs.map(|(name, _)| name));
    if jobs.is_empty() {
        return Ok(None);
    }
    ComponentNeed::Feature("job_history").require(change.snapshot(), "stacks")?;
    let words = "The nodes skip these jobs, if they remember having run them for this version: ";
    Ok(Some(Text::told(words).join(Text::list(jobs, 5)).ended()))
}

/// The stack in each commit that changed it, oldest first. `limit` is an argument of `git rev-list`.
fn history(repository: &Repository, dir: &Path, limit: &str) -> Result<Vec<StackVersion>> {
    let (mut tip, mut versions) = (Some("HEAD".to_owned()), Vec::new());
    while let Some(from) = tip.take() {
        let words = [
            "log",
            "--first-parent",
            "--no-show-signature",
            "--format=%H %P",
            limit,
            &from,
            "--",
            ".",
        ];
        for line in git::run(dir, &words)?.lines() {
            let ids = Vec::from_iter(line.split(' '));
            versions.extend(StackVersion::read(repository, dir, ids[0]).ok());
            // A merge by `git pull` has the deployed branch as its second parent.
            if let [_, own, merged] = ids[..]
                && has_followed_release(dir, &format!("{own}..{merged}"))?
            {
                tip = Some(merged.to_owned());
                break;
            }
        }
    }
    versions.reverse();
    Ok(versions)
}

fn has_followed_release(dir: &Path, range: &str) -> Result<bool> {
    let trailer = format!("--grep=^{RELEASE_TRAILER}");
    Ok(!git::run(dir, &["rev-list", "-1", &trailer, range])?.is_empty())
}

/// Undoes what the releases since `target` did to the mounted files.
fn mounted_files(
    repository: &Repository,
    dir: &Path,
    now: &StackVersion,
    target: &StackVersion,
) -> Result<RestoredFiles> {
    let later = history(repository, dir, &format!("^{}", target.rev))?;
    let versions = Vec::from_iter([target].into_iter().chain(&later).chain([now]));
    let mut mounts = paths::used(&now.compose, dir);
    // A mount that was added since stays in the Compose file, and needs its files.
    mounts.retain(|it| it.usage == PathUse::Mounted && target.below(&it.to).next().is_some());
    let mut mounted = BTreeSet::new();
    for version in &versions {
        for mount in &mounts {
            mounted.extend(version.below(&mount.to).map(|(file, _)| file.clone()));
        }
    }
    let mut releases = Vec::from_iter(versions.windows(2).rev());
    releases.retain(|pair| !pair[0].is_like(pair[1]));
    let mut files = RestoredFiles::default();
    for file in mounted {
        let mut content = now.files.get(&file).copied();
        for pair in &releases {
            let [before, after] = [pair[0], pair[1]].map(|it| it.files.get(&file).copied());
            if content == after {
                content = before;
            } else if before != after {
                files.edited.insert(file.clone());
                break;
            }
        }
        files.contents.insert(file, content);
    }
    Ok(files)
}

/// A return to a version drops those after it, so a second rollback does not undo the first.
fn previous(repository: &Repository, dir: &Path) -> Result<Option<StackVersion>> {
    let mut versions: Vec<StackVersion> = Vec::new();
    for version in history(repository, dir, SEARCHED_COMMITS)? {
        if let Some(index) = versions.iter().rposition(|other| other.is_like(&version)) {
            versions.truncate(index);
        }
        versions.push(version);
    }
    Ok(versions.into_iter().nth_back(1))
}

/// Returns the build contexts that change, old and new.
fn restore_origins(
    stack: &mut ReleasedStack,
    change: &mut RepoChange,
    now: &StackVersion,
    target: &StackVersion,
) -> Result<Vec<String>> {
    let (mut images, mut contexts, mut replaced) = (Vec::new(), Vec::new(), Vec::new());
    for (name, origin) in &now.origins {
        // A service that was added since follows those with its image.
        let alike = now
            .origins
            .keys()
            .filter(|other| now.origins[*other] == *origin);
        let mut names = [name].into_iter().chain(alike);
        let Some((known, old)) = names.find_map(|name| target.origins.get_key_value(name)) else {
            continue;
        };
        if old == origin && now.below(origin).eq(target.below(old)) {
            continue;
        }
        let service = stack.compose.service(name)?;
        ensure!(
            is_built(&service) == is_built(&target.compose.service(known)?),
            "{name} has changed between `image` and `build`: revert that commit instead"
        );
        let Some(node) = service.get("image").filter(|_| !is_built(&service)) else {
            contexts.push((name.clone(), old.clone()));
            replaced.extend([origin.clone(), old.clone()]);
            continue;
        };
        if let Some((variable, value)) = stack.through_variable(node, old) {
            stack.set_variable(change, &variable, &value);
        } else {
            images.push((node.clone(), literal(old)));
        }
    }
    stack.compose.replace(images)?;
    stack.compose.set_contexts(&contexts)?;
    Ok(replaced)
}

impl RestoredFiles {
    fn sentences(&self) -> Vec<Text> {
        let lists = [
            ("Restored files: ", Vec::from_iter(self.contents.keys())),
            (
                "These files keep your later edits: ",
                Vec::from_iter(&self.edited),
            ),
        ];
        lists
            .into_iter()
            .filter(|(_, files)| !files.is_empty())
            .map(|(words, files)| Text::from(words).join(Text::list(files, 30)).ended())
            .collect()
    }
}

impl StackVersion {
    fn read(repository: &Repository, dir: &Path, rev: &str) -> Result<Self> {
        let listed = git::run(dir, &["ls-tree", "-rz", "--end-of-options", rev])?;
        let mut files = BTreeMap::from_iter(listed.split('\0').filter_map(|entry| {
            let (about, path) = entry.split_once('\t')?;
            Some((
                path.to_owned(),
                Oid::from_str(about.rsplit(' ').next()?).ok()?,
            ))
        }));
        let mut take = |path: &str| {
            let blob = repository.find_blob(files.remove(path)?).ok()?;
            Some(String::from_utf8_lossy(blob.content()).into_owned())
        };
        let text = COMPOSE_FILES.into_iter().find_map(&mut take);
        let mut compose = ComposeFile::parse(rev, text.context("there is no Compose file")?)?;
        compose.variables = EnvFile::parse(".env", &take(".env").unwrap_or_default())?.values();
        let mut origins = BTreeMap::new();
        for (name, service) in compose.services() {
            for env_file in compose.env_files(&service) {
                files.remove(&env_file.path);
            }
            // An older database may be unable to read its files.
            let origin = compose
                .origin(&service)
                .filter(|it| is_built(&service) || !is_backend(it));
            origins.extend(origin.map(|origin| (name, origin)));
        }
        Ok(Self {
            rev: rev.to_owned(),
            compose,
            origins,
            files,
        })
    }

    fn below(&self, path: &str) -> impl Iterator<Item = (&String, &Oid)> {
        let path = normalized(Path::new(path));
        self.files
            .iter()
            .filter(move |(file, _)| Path::new(file).starts_with(&path))
    }

    /// Adding or removing a service makes no new version.
    fn is_like(&self, other: &Self) -> bool {
        let commits = self
            .compose
            .source("commit")
            .zip(other.compose.source("commit"));
        commits.is_none_or(|(own, theirs)| own == theirs)
            && self.origins.iter().all(|(name, own)| {
                let theirs = other.origins.get(name);
                theirs.is_none_or(|theirs| own == theirs && self.below(own).eq(other.below(own)))
            })
    }
}
