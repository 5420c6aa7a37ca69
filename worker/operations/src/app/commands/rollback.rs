//! `windlass app rollback`: restores the images and sources of a version that has served. The
//! application's settings and its database images stay.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context as _, Result, bail, ensure};
use git2::{Oid, Repository};
use windlass_adapters::git::{app_version, checkout};
use windlass_engine::releases::AppVersion;
use windlass_model::model::compose_syntax::{COMPOSE_FILES, is_backend};
use windlass_model::model::stack::{ServiceKind, Stack};
use windlass_model::release::RolledFiles;
use windlass_report::report::escape::clean;
use windlass_report::report::message::{Level, Message, Text};

use super::delivery::{AppEdit, existing};
use crate::app::compose::env_file::EnvFile;
use crate::app::compose::file::{ComposeFile, RELEASE_KEYS, is_built, literal};
use crate::app::compose::stack_files::ReleasedStack;
use crate::app::history::records::{AppRecords, HistoryDepth};
use crate::app::history::revert::ReleaseRevert;
use crate::app::history::setback::Setback;
use crate::app::names::normalized;
use crate::app::source::paths::{self, PathUse};
use crate::component_need::ComponentNeed;
use crate::setup::change::RepoChange;
use crate::setup::git;

/// A stack in one commit of the cluster.
struct StackVersion {
    rev: String,
    version: AppVersion,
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

/// What becomes of a stack's jobs, whose older version may not understand the newer schema.
pub(crate) enum JobOutlook {
    Skipped(Text),
    /// The component `stacks` remembers only a job's whole definition.
    MayRun(Text),
}

/// `to` is a revision of the cluster's repository.
pub fn run(edit: &AppEdit<'_>, to: Option<&str>, yes: bool) -> Result<()> {
    let (session, name) = (edit.session, edit.name);
    let dir = session.repo().join(edit.open()?.1.folder);
    let depth = to.map_or(HistoryDepth::Whole, |_| HistoryDepth::Present);
    let mut records = AppRecords::read(session, name, depth)?;
    let setback = Setback::of(session, name, &mut records);
    let (rev, mut doubts) = match to {
        Some(rev) => (rev.to_owned(), Vec::new()),
        None => choose(edit, &mut records, setback.as_ref())?,
    };
    let revert = setback.as_ref().map(|it| ReleaseRevert::of(session, it));
    let revert = revert.transpose()?;
    let (mut change, mut stack) = edit.open_after(revert.as_ref())?;
    let (repository, folder) = (Repository::discover(&dir)?, stack.folder.clone());
    let base = setback
        .as_ref()
        .map_or("HEAD", |it| it.live.origin(&stack.compose.path));
    let now = StackVersion::read(&repository, &dir, base)?;
    let target = StackVersion::read(&repository, &dir, &rev)
        .with_context(|| format!("{rev} is no commit of the cluster with {folder}"))?;
    let files = restore(edit, &repository, (&mut change, &mut stack), &now, &target)?;
    change.verify(session)?;
    let model = change.model()?;
    let defined = existing(&model, name)?;
    let commit = target.compose.source("commit").map(|id| format!("{id:.7}"));
    let version = clean(commit.as_ref().unwrap_or(&defined.version));
    let headline = Text::fill("{} is back at the version {}.", [&folder, &version]);
    let mut message =
        Message::new(Level::Fine, headline).about("Its variables and data stay as they are.");
    message.about.extend(files.sentences());
    match about_jobs(&change, defined).filter(|_| !now.version.is_like(&target.version)) {
        Some(JobOutlook::Skipped(sentence)) => message.about.push(sentence),
        Some(JobOutlook::MayRun(sentence)) => doubts.push(sentence),
        None => {}
    }
    if !doubts.is_empty() {
        let console = session.console();
        let layout = console.layout_of_errors();
        let mut text = String::from_iter(doubts.iter().map(|it| layout.paragraph(it)));
        let stay = setback.map(|it| it.discard_step("To revert only the failed release:"));
        text.push_str(&layout.steps(stay.filter(|_| !yes).as_slice(), false));
        console.error(text.trim_end());
        let question = format!("Roll {name} back to {version}?");
        ensure!(yes || console.confirm(&question), "nothing was changed");
    }
    let subject = format!("Roll back {name} to {version}");
    edit.deliver_after(revert, change, &subject, message)
}

/// The commit with the version to return to, and what the owner must confirm.
fn choose(
    edit: &AppEdit<'_>,
    records: &mut AppRecords,
    setback: Option<&Setback>,
) -> Result<(String, Vec<Text>)> {
    let name = edit.name;
    let choose = format!("choose a commit from `git log stacks/{name}`, and give it as --to");
    let running = records.history.running().filter(|_| records.is_confirmed);
    let running = running.with_context(|| {
        format!("neither a worker nor a node reports a running version of {name}: {choose}")
    })?;
    let head = checkout::head(edit.session.repo()).unwrap_or_default();
    let committed = records.reader.files(&RolledFiles::whole(&head));
    let committed = committed.as_ref().filter(|_| setback.is_none());
    let (own, running) = (&committed.unwrap_or(&running.files).version, &running.files);
    let has_failed = records.history.unsuccessful().is_some() && own.is_like(&running.version);
    let words = "The last release of {} is not live, so the version {} from before it runs.";
    let doubt =
        (setback.is_some() || has_failed).then(|| Text::fill(words, [name, &running.version.name]));
    match records.history.rollback_target(own) {
        Some(target) => Ok((target.files.commit.clone(), Vec::from_iter(doubt))),
        // The running version is then the only one to return to.
        None if doubt.is_some() => Ok((running.commit.clone(), Vec::new())),
        None => bail!("no earlier version of {name} is known to have served: {choose}"),
    }
}

fn restore(
    edit: &AppEdit<'_>,
    repository: &Repository,
    (change, stack): (&mut RepoChange, &mut ReleasedStack),
    now: &StackVersion,
    target: &StackVersion,
) -> Result<RestoredFiles> {
    let dir = edit.session.repo().join(&stack.folder);
    let contexts = restore_origins(stack, change, now, target)?;
    if !contexts.is_empty() {
        stack.restore_dropped(edit.session, edit.name)?;
    }
    let mut files = RestoredFiles::default();
    if !contexts.is_empty() || now.compose.source("commit") != target.compose.source("commit") {
        files = mounted_files(repository, &dir, now, target)?;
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
    Ok(files)
}

/// `None` without jobs. An old component is no reason to refuse, because an update would not help:
/// the new one knows none of the jobs' earlier versions.
pub(crate) fn about_jobs(change: &RepoChange, stack: &Stack) -> Option<JobOutlook> {
    let jobs = stack.services.iter();
    let jobs = jobs.filter(|(_, it)| it.kind == ServiceKind::Job);
    let jobs = Text::list(jobs.map(|(name, _)| name), 5);
    let has_jobs = !jobs.is_empty();
    let sentence = |words: &str| Text::told(words).join(jobs).ended();
    let outlook = match ComponentNeed::Feature("job_history").require(change.snapshot(), "stacks") {
        Ok(()) => JobOutlook::Skipped(sentence(
            "The nodes skip these jobs, if they remember having run them for this version: ",
        )),
        Err(_) => JobOutlook::MayRun(sentence(
            "The component stacks is too old to skip an earlier version's jobs. If a variable has changed since that version, these run again, against the newer data: ",
        )),
    };
    has_jobs.then_some(outlook)
}

/// The stack in each commit after `base` that changed it, oldest first.
fn history(repository: &Repository, dir: &Path, base: &str) -> Result<Vec<StackVersion>> {
    let range = format!("{base}..HEAD");
    let words = ["rev-list", "--first-parent", "--reverse", &range, "--", "."];
    let commits = git::run(dir, &words)?;
    let read = |commit| StackVersion::read(repository, dir, commit).ok();
    Ok(commits.lines().filter_map(read).collect())
}

/// Undoes what the releases since `target` did to the mounted files.
fn mounted_files(
    repository: &Repository,
    dir: &Path,
    now: &StackVersion,
    target: &StackVersion,
) -> Result<RestoredFiles> {
    let later = history(repository, dir, &target.rev)?;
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
    releases.retain(|pair| !pair[0].version.is_like(&pair[1].version));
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
        let folder = format!("{rev}:./");
        let folder = git::run(dir, &["rev-parse", "--verify", "--end-of-options", &folder])?;
        let version = app_version::read(repository, Oid::from_str(folder.trim())?);
        Ok(Self {
            rev: rev.to_owned(),
            version: version.unwrap_or_default(),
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
}
