//! `windlass app release`. It needs no key, and repeating it changes nothing, so a CI job can run it.

pub mod followed;
mod sources;

use std::path::Path;

use anyhow::{Context as _, Result, bail, ensure};
use windlass_model::model::compose_syntax::ImageName;
use windlass_model::model::{self, Model};
use windlass_report::report::escape::clean;
use windlass_report::report::message::{Level, Message, Step, Text};

use super::own_checkout::git_in;
use super::summary;
use crate::app::compose::file::{context, is_built, literal};
use crate::app::compose::stack_files::ReleasedStack;
use crate::app::history::setback::Setback;
use crate::app::image;
use crate::app::options::AppRelease;
use crate::app::source::copy::{FolderCopy, SourceStorage};
use crate::app::source::git_context::GitContext;
use crate::app::source::stored;
use crate::checkout::Checkout;
use crate::setup::change::RepoChange;
use crate::setup::source_branch;
use crate::shell_word::quoted;
use crate::{pull, remote_worker};

pub fn run(session: &Checkout, args: &AppRelease) -> Result<()> {
    let mut change = RepoChange::open(session)?;
    change.text("cluster.yaml")?;
    let mut stack = ReleasedStack::open(&change, args.name.as_str())?;
    if !args.no_commit {
        // Otherwise an uncommitted edit could look like a release that is done.
        change.refuse_uncommitted_in(&[&stack.folder])?;
    }
    let (before, mut copy) = (model::load_partly(change.snapshot()), FolderCopy::default());
    if args.pin || stack.compose.source("repository").is_some() {
        copy.storage = SourceStorage::Stored(session.repo().to_owned());
    }
    copy.exclude(session.repo());
    let version = stack.release(session, &mut change, args, &mut copy)?;
    change.verify(session)?;
    let interruptions = before.map_or_else(
        || Ok(Vec::new()),
        |before| interruptions(&before, &change, args.name.as_str()),
    )?;
    for line in summary::listed("warning", &copy.findings).lines() {
        session.console().error(line);
    }
    for note in copy.notes() {
        session.console().note(&clean(&note.plain()));
    }
    let carried = Setback::announcement(session, args.name.as_str());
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
    message.about.extend(carried);
    message
        .options
        .extend(stack.needs_sync.then(|| sync_step(args)));
    stored::retain(session.repo(), copy.pins.values())?;
    let push_sources =
        source_branch::install_hook(session.repo(), remote_worker::remote(session.repo()))?;
    if args.push {
        pull::push(session).context(
            "the release is committed, but not pushed. Correct this, and run the command again",
        )?;
        message = message.about("The commit is pushed.");
    } else if is_changed {
        message = push_sources
            .into_iter()
            .chain([remote_worker::deploy_step(session, args.no_commit)
                .command(git_in(session.repo(), "push"))])
            .fold(message, Message::step);
    }
    session
        .console()
        .text(&session.console().layout().message(&message));
    Ok(())
}

fn sync_step(args: &AppRelease) -> Step {
    let command = format!("windlass app sync {} {}", args.name, quoted(&args.version));
    Step::new("Its Procfile, fly.toml, app.json or Compose file has changed. Review and take over the changes:")
        .command(command)
}

/// The interruptions of the services whose image changes, unless they only work in the background.
fn interruptions(before: &Model, change: &RepoChange, name: &str) -> Result<Vec<Text>> {
    let (after, old) = (change.model()?, before.stack(name));
    let new = after.stack(name).into_iter();
    let sentences = new.flat_map(|new| {
        summary::interruptions(new, |service| {
            let former = old.and_then(|old| old.services.get(service.name.as_str()));
            former.is_none_or(|it| it.image != service.image)
                && !image::is_background(&service.name)
        })
    });
    Ok(sentences.collect())
}

impl ReleasedStack {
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
        let has_commits = is_stored
            || args.pin
            || service.is_none() && self.compose.source("repository").is_some();
        if !has_commits || given.is_none() && args.version.contains(':') {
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
        self.copy_sources(session, change, &root.join(remote.folder), service, copy)
    }

    /// Sets the version of an image, or of a Git URL that the builder fetches.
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
                self.set_variable(change, &variable, &value);
            } else {
                changes.push((node.clone(), literal(&new)));
            }
        }
        self.compose.replace(changes)?;
        change.put(&self.compose.path, &self.compose.text);
        Ok(shown)
    }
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
