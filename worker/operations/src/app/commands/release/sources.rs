//! Gives a stack the sources of a folder or a commit.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use windlass_model::model::compose_syntax::{COMPOSE_FILES, unportable};
use windlass_model::yaml::Written;

use crate::app::commands::debug_mode;
use crate::app::compose::file::ComposeFile;
use crate::app::compose::stack_files::ReleasedStack;
use crate::app::names::{file_name, folder_of, is_dockerfile};
use crate::app::source::copy::FolderCopy;
use crate::app::source::folder::read_text;
use crate::app::source::git_context::GitContext;
use crate::app::source::omitted::OmittedFiles;
use crate::app::source::paths::{PathUse, UsedPath};
use crate::app::source::stored::BuildSources;
use crate::app::source::{paths, provenance, stored, without_compose};
use crate::checkout::Checkout;
use crate::remote_worker;
use crate::setup::change::RepoChange;
use crate::setup::git;

impl ReleasedStack {
    /// The contexts with stored sources, each with its Dockerfile. `service` limits them to its folder.
    pub(crate) fn stored(&self, service: Option<&str>) -> Vec<(String, String)> {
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

    pub(crate) fn repository_at(&self, session: &Checkout, revision: &str) -> Result<GitContext> {
        let url = self
            .compose
            .source("repository")
            .context("the stack has no `x-source.repository`: give a folder, or URL#BRANCH")?;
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
            let newer = git::elsewhere(
                &dir,
                &[
                    "rev-list",
                    "--max-count=1",
                    &format!("{}..{revision}@{{upstream}}", remote.revision),
                ],
            );
            ensure!(
                newer.unwrap_or_default().is_empty(),
                "{revision} in {} is behind its upstream: pull it, or give its commit",
                remote.url
            );
            remote.url = dir.display().to_string();
        }
        Ok(remote)
    }

    /// Fetches the sources that their branch has dropped from the application again.
    pub(crate) fn restore_dropped(&self, session: &Checkout, name: &str) -> Result<()> {
        let repo = session.repo();
        for (written, dockerfile) in self.stored(None) {
            let context = GitContext::parse(&written).context("the build context is invalid")?;
            let tree = context.stored_tree().unwrap_or_default();
            let is_present = || git::run(repo, &["cat-file", "-e", tree]).is_ok();
            if !is_present() {
                // A clone of a single branch lacks all sources.
                let remote = remote_worker::remote(repo);
                drop(git::run(
                    repo,
                    &["fetch", "--quiet", remote, "windlass-sources"],
                ));
            }
            if !is_present() {
                self.fetch_again(session, &context, &dockerfile).with_context(|| {
                    format!("the sources of that version are no longer stored. Check it out, and run `windlass app release {name} FOLDER`. Fetching them failed")
                })?;
                let note = format!("Fetched the sources of {:.7} again.", context.revision);
                session.console().note(&note);
            }
        }
        Ok(())
    }

    fn fetch_again(
        &self,
        session: &Checkout,
        context: &GitContext,
        dockerfile: &str,
    ) -> Result<()> {
        ensure!(context.revision != "HEAD", "they had uncommitted edits");
        let scratch = tempfile::tempdir()?;
        let mut remote = self.repository_at(session, &context.revision)?;
        let root = remote.check_out(scratch.path())?;
        let (dir, private) = (
            root.join(&context.folder),
            self.compose.encrypted_files(&root),
        );
        let mut sources = BuildSources::read(&root, &dir, dockerfile, &private)?;
        let screened = sources.store(session.repo(), &mut OmittedFiles::default(), None);
        let again = match screened {
            Ok(again) if again.url == context.url => again,
            // The release may have had files that are left out now.
            _ => {
                sources.keep_all();
                sources.store(session.repo(), &mut OmittedFiles::default(), None)?
            }
        };
        ensure!(
            again.url == context.url,
            "the build now reads other files of the commit {}",
            context.revision
        );
        stored::retain(session.repo(), [&again].into_iter())
    }

    /// Stores the contexts that are stored already, or those of them that `given` is about.
    fn store_again(
        &self,
        cluster: &Path,
        given: &Path,
        service: Option<&str>,
        copy: &mut FolderCopy,
    ) -> Result<()> {
        let root = &copy.root.clone();
        ensure!(
            stored::root_of(cluster).as_ref() != Some(root),
            "give the application's checkout, not the cluster's"
        );
        let mut builds = BTreeMap::new();
        for (written, dockerfile) in self.stored(service) {
            let folder = GitContext::parse(&written)
                .map(|old| old.folder)
                .unwrap_or_default();
            builds.insert((written, dockerfile), root.join(folder));
        }
        let has_compose_file = self
            .compose
            .source("file")
            .is_some_and(|file| root.join(file).starts_with(given));
        let is_meant = |key: &(String, String), dir: &Path| {
            has_compose_file || dir.join(&key.1).starts_with(given)
        };
        if builds.iter().any(|(key, dir)| is_meant(key, dir)) {
            builds.retain(|key, dir| is_meant(key, dir));
        } else {
            ensure!(
                BTreeSet::from_iter(builds.values()).len() == 1,
                "no service is built from {}: give --service",
                given.display()
            );
            builds.values_mut().for_each(|dir| given.clone_into(dir));
        }
        for ((written, dockerfile), dir) in builds {
            ensure!(
                dir.join(&dockerfile).is_file() || self.compose.text.contains("dockerfile_inline"),
                "{} has no {dockerfile}",
                dir.display()
            );
            let recipe = read_text(&dir.join(&dockerfile)).unwrap_or_default();
            copy.findings.extend(unportable(&dockerfile, &recipe));
            paths::exclude_beside(&dir, copy);
            let sources = BuildSources::read(root, &dir, &dockerfile, &copy.excluded)?;
            ensure!(
                sources.is_tracked() || sources.edits().is_some(),
                "Git tracks nothing in {}",
                dir.display()
            );
            copy.store(&sources, cluster, (written, dockerfile))?;
        }
        Ok(())
    }

    /// A context whose files are unchanged keeps its commit, so that its containers stay.
    pub(super) fn write_pins(&mut self, change: &mut RepoChange, copy: &FolderCopy) -> Result<()> {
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
        if !change.paths().is_empty() {
            provenance::record_release(&mut self.compose, copy)?;
            change.put(&self.compose.path, &self.compose.text);
        }
        let blob = self
            .compose
            .source("file")
            .and_then(|file| provenance::blob(&copy.root, &file))
            .or_else(|| without_compose::fingerprint_in(&copy.root, &self.compose));
        self.needs_sync = blob
            .zip(self.compose.source("compose_blob"))
            .is_some_and(|(new, old)| new != old);
        Ok(())
    }

    /// The folders that services are built from.
    pub(super) fn contexts(&self, session: &Checkout) -> Vec<UsedPath> {
        let mut used = paths::used(&self.compose, &session.repo().join(&self.folder));
        used.retain(|path| matches!(path.usage, PathUse::Context { .. }));
        used
    }

    /// Replaces what `app add` has copied or stored. The stack keeps its Compose file and its env files.
    pub(crate) fn copy_sources(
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
        copy.root.clone_from(&root);
        let recorded = self.compose.source("file").map(|file| root.join(file));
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
            self.store_again(session.repo(), &dir.canonicalize()?, service, copy)?;
        } else if replaced.is_empty() {
            replaced = self.copy_context(&present, dir, service, copy)?;
        }
        debug_mode::refuse_in_code(change, &self.folder, copy)?;
        let within = |path: &str| format!("{}/{path}", self.folder);
        let env_files = present
            .iter()
            .filter(|path| matches!(path.usage, PathUse::EnvFile { .. }));
        let retained: Vec<String> = env_files.map(|path| within(&path.to)).collect();
        let old: Vec<String> = replaced
            .iter()
            .flat_map(|path| change.below(&within(path)))
            .collect();
        for path in old.iter().filter(|path| !retained.contains(path)) {
            change.delete(path);
        }
        for (path, bytes) in copy
            .files
            .iter()
            .filter(|(path, _)| !retained.contains(&within(path)))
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
        if path.is_untracked(&used) {
            copy.skip_untracked(&path.from);
            continue;
        }
        path.copy(&compose, &used, copy)?;
        replaced.push(path.to.clone());
    }
    Ok(replaced)
}
