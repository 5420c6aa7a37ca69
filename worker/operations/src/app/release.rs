//! `windlass app release`. It needs no key, and repeating it changes nothing, so a CI job can run it.

use std::path::Path;

use anyhow::{Context as _, Result, bail, ensure};
use windlass_model::model::compose_syntax::ImageName;
use windlass_model::model::compose_syntax::{COMPOSE_FILES, expanded, variables_in};
use windlass_model::yaml::Written;
use windlass_report::report::escape::clean;
use windlass_report::report::message::{Level, Message, Text};

use super::compose_file::{ComposeFile, context, is_built, literal};
use super::env_file::EnvFile;
use super::folder::FolderCopy;
use super::git_source::GitContext;
use super::image;
use super::options::AppRelease;
use super::paths::{self, PathUse, UsedPath};
use super::source::{AppSource, folder_of};
use crate::checkout::Checkout;
use crate::remote_worker;
use crate::setup::change::{RepoChange, roll_step};
use crate::setup::git;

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
    let path = Path::new(&args.version);
    // A tag or branch may have the name of a folder, such as `docs`.
    let is_path = args.version.starts_with(['.', '/'])
        || path.exists() && !stack.contexts(session).is_empty();
    let version = if is_path {
        stack.copy_sources(session, &mut change, path, args.service.as_deref())?
    } else {
        stack.set_version(&mut change, args)?
    };
    change.verify(session)?;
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
    if args.push {
        remote_worker::push(session.repo()).context(
            "the release is committed, but not pushed. If the branch has moved, run `git pull --rebase` and this command again",
        )?;
        message = message.about("The commit is pushed.");
    } else if is_changed {
        message = message.step(roll_step(args.no_commit));
    }
    session
        .console()
        .text(&session.console().layout().message(&message));
    Ok(())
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

    /// Returns the version for the commit's subject.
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

    /// Replaces what `app add` has copied. The stack keeps its Compose file and its env files.
    fn copy_sources(
        &self,
        session: &Checkout,
        change: &mut RepoChange,
        path: &Path,
        service: Option<&str>,
    ) -> Result<String> {
        ensure!(path.exists(), "there is no {}", path.display());
        let dir = if path.is_dir() { path } else { folder_of(path) };
        ensure!(
            !dir.canonicalize()?
                .starts_with(session.repo().join("stacks").canonicalize()?),
            "{} is in the cluster's repository: commit your changes there, and push",
            dir.display()
        );
        let mut copy = FolderCopy::default();
        copy.exclude(session.repo());
        let present = paths::used(&self.compose, &session.repo().join(&self.folder));
        let mut replaced = match AppSource::at(path) {
            Ok(AppSource::Compose(file)) => copy_again(&file, &present, service, &mut copy)?,
            _ => Vec::new(),
        };
        if replaced.is_empty() {
            replaced = self.copy_context(&present, dir, service, &mut copy)?;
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
        for note in copy.notes() {
            session.console().note(&clean(&note.plain()));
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
    present: &[UsedPath],
    service: Option<&str>,
    copy: &mut FolderCopy,
) -> Result<Vec<String>> {
    let (compose, _) = paths::open(file)?;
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
