//! `windlass app release`. It needs no key, and repeating it changes nothing, so a CI job can run it.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Context as _, Result, bail, ensure};
use windlass_model::model::compose_syntax::ImageName;
use windlass_model::model::compose_syntax::{COMPOSE_FILES, expanded, variables_in};
use windlass_model::model::{self, Model};
use windlass_model::yaml::Written;
use windlass_report::report::escape::clean;
use windlass_report::report::message::{Level, Message, Text};

use super::compose_file::{ComposeFile, context, is_built, literal};
use super::copy::{FolderCopy, SourceStorage};
use super::env_file::EnvFile;
use super::git_source::GitContext;
use super::names::{file_name, folder_of, is_dockerfile};
use super::options::AppRelease;
use super::paths::{self, PathUse, UsedPath};
use super::stored::{self, BuildSources};
use super::{image, placement, summary};
use crate::checkout::Checkout;
use crate::remote_worker;
use crate::setup::change::{RepoChange, roll_step};
use crate::setup::git;
use crate::setup::source_branch;

struct ReleasedStack {
    folder: String,
    compose: ComposeFile,
    dotenv: EnvFile,
}

pub fn run(session: &Checkout, args: &AppRelease) -> Result<()> {
    let mut change = RepoChange::open(session)?;
    change.text("cluster.yaml")?;
    let mut stack = ReleasedStack::open(&change, args.name.as_str())?;
    if !args.no_commit {
        // Otherwise an uncommitted edit could look like a release that is done.
        change.refuse_uncommitted_in(&[&stack.folder])?;
    }
    let (before, mut copy) = (model::load_partly(change.snapshot()), FolderCopy::default());
    if args.pin || stack.source("repository").is_some() {
        copy.storage = SourceStorage::of(session.repo(), &change);
    }
    copy.exclude(session.repo());
    let version = stack.release(session, &mut change, args, &mut copy)?;
    change.verify(session)?;
    let interruptions = before.map_or_else(
        || Ok(Vec::new()),
        |before| interruptions(&before, &change, args.name.as_str()),
    )?;
    for note in copy.notes() {
        session.console().note(&clean(&note.plain()));
    }
    let subject = format!("Release {} {version}", args.name);
    let is_changed = !change
        .apply((!args.no_commit).then_some(subject.as_str()))?
        .is_empty();
    let words = if is_changed {
        "{} now has the version {}."
    } else {
        "{} already has the version {}."
    };
    let mut message = Message::new(Level::Fine, Text::fill(words, [&stack.folder, &version]));
    message.about.extend(interruptions);
    stored::retain(session.repo(), copy.pins.values())?;
    let push_sources =
        source_branch::install_hook(session.repo(), remote_worker::remote(session.repo()))?;
    if args.push {
        remote_worker::push(session.repo()).context(
            "the release is committed, but not pushed. If the branch has moved, run `git pull --rebase` and this command again",
        )?;
        message = message.about("The commit is pushed.");
    } else if is_changed {
        message = push_sources
            .into_iter()
            .chain([roll_step(args.no_commit)])
            .fold(message, Message::step);
    }
    session
        .console()
        .text(&session.console().layout().message(&message));
    Ok(())
}

/// Of the services whose image changes, without those that only work in the background.
fn interruptions(before: &Model, change: &RepoChange, name: &str) -> Result<Vec<Text>> {
    let after = change.model()?;
    let (old, new) = (
        placement::stack(before, name),
        placement::stack(&after, name),
    );
    Ok(summary::interruptions(new, |service| {
        old["services"][service]["image"] != new["services"][service]["image"]
            && !image::is_background(service)
    }))
}

impl ReleasedStack {
    fn open(change: &RepoChange, name: &str) -> Result<Self> {
        let folder = format!("stacks/{name}");
        let mut files = COMPOSE_FILES.iter().map(|file| format!("{folder}/{file}"));
        let file = files.find(|file| change.has(file));
        let file = file.with_context(|| format!("there is no application {name} in stacks/"))?;
        let mut compose = ComposeFile::parse(&file, change.text(&file)?)?;
        let path = format!("{folder}/.env");
        let dotenv = EnvFile::parse(&path, &change.text(&path).unwrap_or_default())?;
        compose.variables = dotenv.values();
        Ok(Self {
            folder,
            compose,
            dotenv,
        })
    }

    /// A key of `x-source`.
    fn source(&self, key: &str) -> Option<String> {
        self.compose.field(self.compose.tree.get("x-source")?, key)
    }

    /// The contexts with stored sources, each with its Dockerfile. `service` limits them to its folder.
    fn stored(&self, service: Option<&str>) -> Vec<(String, String)> {
        let parsed = |keys: &Written| {
            GitContext::parse(&self.compose.origin(keys)?).filter(|it| it.stored_tree().is_some())
        };
        let folder = service.map(|name| Some(parsed(&self.compose.service(name).ok()?)?.folder));
        let services = self.compose.services().into_iter().map(|(_, keys)| keys);
        let chosen = services.filter(|keys| {
            parsed(keys).is_some_and(|it| {
                folder
                    .as_ref()
                    .is_none_or(|folder| *folder == Some(it.folder))
            })
        });
        chosen
            .filter_map(|keys| Some((self.compose.origin(&keys)?, self.compose.dockerfile(&keys))))
            .collect()
    }

    /// Returns the version for the commit's subject.
    fn release(
        &mut self,
        session: &Checkout,
        change: &mut RepoChange,
        args: &AppRelease,
        copy: &mut FolderCopy,
    ) -> Result<String> {
        let (path, service) = (Path::new(&args.version), args.service.as_deref());
        let is_stored = !self.stored(service).is_empty();
        // A tag or branch may have the name of a folder, such as `docs`.
        let is_checkout =
            is_stored && path.exists() && stored::root_of(path) != stored::root_of(Path::new("."));
        if args.version.starts_with(['.', '/'])
            || is_checkout
            || path.exists() && !self.contexts(session).is_empty()
        {
            return self.copy_sources(session, change, path, service, copy);
        }
        let given = GitContext::parse(&args.version);
        if !is_stored || given.is_none() && args.version.contains(':') {
            return self.set_version(change, args);
        }
        ensure!(!args.version.is_empty(), "the version is empty");
        let mut remote = match given {
            Some(remote) => remote,
            None => self.repository_at(session, &args.version)?,
        };
        let scratch = tempfile::tempdir()?;
        let root = remote.check_out(scratch.path())?;
        copy.confined_to = Some(root.clone());
        self.copy_sources(session, change, &root, service, copy)
    }

    fn repository_at(&self, session: &Checkout, revision: &str) -> Result<GitContext> {
        let url = self
            .source("repository")
            .context("the stack has no `x-source`: give a folder, or URL#BRANCH")?;
        let mut remote = GitContext {
            url,
            revision: revision.to_owned(),
            folder: String::new(),
        };
        if GitContext::parse(&remote.url).is_none() {
            let dir = session.repo().join(&remote.url).canonicalize();
            let dir = dir.with_context(|| {
                format!(
                    "there is no {}: give the application's folder, or URL#BRANCH",
                    remote.url
                )
            })?;
            let commit = git::elsewhere(
                &dir,
                &[
                    "rev-parse",
                    "--verify",
                    "--end-of-options",
                    &format!("{revision}^{{commit}}"),
                ],
            );
            remote.revision = commit.ok().with_context(|| {
                format!("{} has no branch, tag or commit {revision}", remote.url)
            })?;
            remote.url = dir.display().to_string();
        }
        Ok(remote)
    }

    /// Stores the contexts that are stored already, from the checkout at `root`.
    fn store_again(
        &self,
        cluster: &Path,
        root: &Path,
        service: Option<&str>,
        copy: &mut FolderCopy,
    ) -> Result<()> {
        ensure!(
            stored::root_of(cluster).as_deref() != Some(root),
            "give the application's checkout, not the cluster's"
        );
        for (written, dockerfile) in BTreeSet::from_iter(self.stored(service)) {
            let dir = root.join(
                GitContext::parse(&written)
                    .map(|old| old.folder)
                    .unwrap_or_default(),
            );
            ensure!(
                dir.join(&dockerfile).is_file() || self.compose.text.contains("dockerfile_inline"),
                "{} has no {dockerfile}",
                dir.display()
            );
            paths::exclude_beside(&dir, copy);
            let sources = BuildSources::read(root, &dir, &dockerfile, &copy.excluded)?;
            copy.store(&sources, cluster, (written, dockerfile))?;
        }
        Ok(())
    }

    /// A context whose files are unchanged keeps its commit, so that its containers stay.
    fn write_pins(&mut self, change: &mut RepoChange, copy: &FolderCopy) -> Result<()> {
        let mut pinned = copy.pinned(&self.compose);
        for (name, new) in &mut pinned {
            let old = self
                .compose
                .origin(&self.compose.service(name)?)
                .unwrap_or_default();
            if GitContext::parse(&old)
                .is_some_and(|it| new.starts_with(&it.url) && it.revision != "HEAD")
            {
                *new = old;
            }
        }
        self.compose.set_contexts(&pinned)?;
        change.put(&self.compose.path, &self.compose.text);
        Ok(())
    }

    /// For an image, or a Git URL that the builder fetches.
    fn set_version(&mut self, change: &mut RepoChange, args: &AppRelease) -> Result<String> {
        let (compose, version) = (&self.compose, args.version.as_str());
        let mut services = compose.services();
        services.retain(|(_, service)| {
            let image = compose
                .origin(service)
                .filter(|_| !is_built(service) && version.contains(':'));
            image.is_some_and(|image| {
                ImageName::parse(&image).repository == ImageName::parse(version).repository
            })
        });
        let is_one_image = services
            .windows(2)
            .all(|pair| compose.origin(&pair[0].1) == compose.origin(&pair[1].1));
        if services.is_empty() || !is_one_image || args.service.is_some() {
            services = compose.application(args.service.as_deref())?;
        }
        let (name, first) = services.first().context("the stack has no service")?;
        let old = compose
            .origin(first)
            .with_context(|| format!("the image of {name} uses a variable without a value"))?;
        let (new, shown) = if !is_built(first) {
            let image = next_image(&old, version, args.service.is_some())?;
            (image, version.to_owned())
        } else if let Some(mut remote) = GitContext::parse(&old) {
            ensure!(!version.is_empty(), "the version is empty");
            remote.revision = version.to_owned();
            remote.pin()?;
            (
                remote.to_string(),
                remote.revision.chars().take(12).collect(),
            )
        } else {
            bail!("{name} is built from a folder, and there is no folder {version}");
        };
        let nodes = services.iter().filter_map(|(_, service)| {
            if is_built(service) {
                context(service)
            } else {
                service.get("image")
            }
        });
        let mut changes = Vec::new();
        for node in nodes.filter(|_| new != old) {
            if let Some((variable, value)) = self.through_variable(node, &new) {
                self.dotenv.set(&variable, &value);
                change.put(&format!("{}/.env", self.folder), self.dotenv.text());
            } else {
                changes.push((node.clone(), literal(&new)));
            }
        }
        self.compose.replace(changes)?;
        change.put(&self.compose.path, &self.compose.text);
        Ok(shown)
    }

    /// The assignment in `.env` that turns a value such as `shop:${TAG}` into `new`.
    fn through_variable(&self, node: &Written, new: &str) -> Option<(String, String)> {
        let (text, mut variables) = (node.text()?, self.compose.variables.clone());
        let variable = variables_in(text).last()?.to_owned();
        variables.insert(variable.clone(), "\0".to_owned());
        let pattern = expanded(text, &variables)?;
        let (before, after) = pattern.split_once('\0')?;
        let value = new.strip_prefix(before)?.strip_suffix(after)?;
        Some((variable, literal(value)))
    }

    /// The folders that services are built from.
    fn contexts(&self, session: &Checkout) -> Vec<UsedPath> {
        let mut used = paths::used(&self.compose, &session.repo().join(&self.folder));
        used.retain(|path| matches!(path.usage, PathUse::Context { .. }));
        used
    }

    /// Replaces what `app add` has copied or stored. The stack keeps its Compose file and its env files.
    fn copy_sources(
        &mut self,
        session: &Checkout,
        change: &mut RepoChange,
        path: &Path,
        service: Option<&str>,
        copy: &mut FolderCopy,
    ) -> Result<String> {
        ensure!(path.exists(), "there is no {}", path.display());
        let dir = if path.is_dir() { path } else { folder_of(path) };
        ensure!(
            !dir.canonicalize()?
                .starts_with(session.repo().join("stacks").canonicalize()?),
            "{} is in the cluster's repository: commit your changes there, and push",
            dir.display()
        );
        let present = paths::used(&self.compose, &session.repo().join(&self.folder));
        let root = stored::root_of(dir).map_or_else(|| dir.canonicalize(), Ok)?;
        let recorded = self.source("file").map(|file| root.join(file));
        let mut files = [path.to_owned()]
            .into_iter()
            .chain(recorded)
            .chain(COMPOSE_FILES.map(|name| path.join(name)));
        let mut replaced = match files
            .find(|file| file.is_file())
            .filter(|file| !is_dockerfile(file_name(file)))
        {
            Some(file) => copy_again(&file, &self.compose, &present, service, copy)?,
            None => Vec::new(),
        };
        if !self.stored(service).is_empty() {
            self.store_again(session.repo(), &root, service, copy)?;
        } else if replaced.is_empty() {
            replaced = self.copy_context(&present, dir, service, copy)?;
        }
        let within = |path: &str| format!("{}/{path}", self.folder);
        let env_files = present
            .iter()
            .filter(|path| matches!(path.usage, PathUse::EnvFile { .. }));
        let kept: Vec<String> = env_files.map(|path| within(&path.to)).collect();
        let old: Vec<String> = replaced
            .iter()
            .flat_map(|path| change.below(&within(path)))
            .collect();
        for path in old.iter().filter(|path| !kept.contains(path)) {
            change.delete(path);
        }
        for (path, bytes) in copy
            .files
            .iter()
            .filter(|(path, _)| !kept.contains(&within(path)))
        {
            change.put(&within(path), bytes);
        }
        self.write_pins(change, copy)?;
        if let Some(pin) = copy
            .pins
            .values()
            .next()
            .filter(|_| copy.pins.values().all(|pin| !pin.revision.is_empty()))
        {
            return Ok(format!("{:.7}", pin.revision));
        }
        let described = git::elsewhere(dir, &["describe", "--tags", "--always", "--dirty"]);
        Ok(described.unwrap_or_else(|_| format!("in {}", dir.display())))
    }

    /// Takes the folder as the application's build context.
    fn copy_context(
        &self,
        present: &[UsedPath],
        dir: &Path,
        service: Option<&str>,
        copy: &mut FolderCopy,
    ) -> Result<Vec<String>> {
        let (services, mut replaced) = (self.compose.application(service)?, Vec::new());
        paths::exclude_beside(dir, copy);
        for path in present
            .iter()
            .filter(|path| services.iter().any(|(name, _)| *name == path.user))
        {
            let PathUse::Context { dockerfile } = &path.usage else {
                continue;
            };
            ensure!(
                path.rewritten.is_none(),
                "{}: only a subfolder of the stack can be replaced; change these sources directly",
                self.compose.place(&path.node)
            );
            // Only that file tells which of the folder's files are secrets or data.
            ensure!(
                !matches!(path.to.split('/').next(), Some("source" | "parent")),
                "{}: give the Compose file that you added, with the same `context` and `dockerfile` as here",
                self.compose.place(&path.node)
            );
            ensure!(
                dir.join(dockerfile).is_file() || !path.from.join(dockerfile).exists(),
                "{} has no {dockerfile}",
                dir.display()
            );
            copy.add_context(dir, dockerfile, &path.to)?;
            replaced.push(path.to.clone());
        }
        ensure!(
            !replaced.is_empty(),
            "{} is not built from a folder: give a tag or a commit",
            self.folder
        );
        Ok(replaced)
    }
}

/// Copies the paths of the owner's Compose file that the stack uses too, and returns their places.
/// Returns none if the stack was not made of this file.
fn copy_again(
    file: &Path,
    stack: &ComposeFile,
    present: &[UsedPath],
    service: Option<&str>,
    copy: &mut FolderCopy,
) -> Result<Vec<String>> {
    let (mut compose, _) = paths::open(file)?;
    // A fresh checkout has no `.env`.
    compose.variables = stack
        .variables
        .clone()
        .into_iter()
        .chain(compose.variables)
        .collect();
    let used = paths::used(&compose, folder_of(file));
    let (mut matches, mut replaced) = (Vec::new(), Vec::new());
    for old in present
        .iter()
        .filter(|old| service.is_none_or(|name| name == old.user))
    {
        let new = used
            .iter()
            .find(|new| new.to == old.to && new.usage == old.usage);
        match old.usage {
            PathUse::Context { .. } if new.is_none() => return Ok(replaced),
            PathUse::Context { .. } | PathUse::Mounted if old.from.exists() => matches.extend(new),
            _ => {}
        }
    }
    paths::exclude_private(file, &used, copy);
    for path in matches.into_iter().filter(|path| path.from.exists()) {
        path.copy(&compose, &used, copy)?;
        replaced.push(path.to.clone());
    }
    Ok(replaced)
}

fn next_image(old: &str, version: &str, may_rename: bool) -> Result<String> {
    let repository = ImageName::parse(old).repository;
    let given = ImageName::parse(version);
    let new = if version.trim_start_matches('@').starts_with("sha256:") {
        format!("{repository}@{}", version.trim_start_matches('@'))
    } else if given.owner.is_some() || given.tag.is_some() || given.repository == repository {
        version.to_owned()
    } else {
        format!("{repository}:{version}")
    };
    ensure!(
        image::is_reference(&new) && new != repository,
        "`{version}` is no tag, digest or image with a tag"
    );
    ensure!(
        may_rename || ImageName::parse(&new).repository == repository,
        "the application's image is {repository}: to replace it with {version}, give --service"
    );
    Ok(new)
}
