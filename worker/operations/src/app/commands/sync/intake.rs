//! Takes what a merged Compose file needs into the cluster's repository: passwords, files and sources.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Result, ensure};
use serde_json::Value;
use windlass_model::model::compose_syntax::variables_in;

use super::upstream::UpstreamFile;
use crate::app::commands::debug_mode;
use crate::app::compose::file::is_built;
use crate::app::compose::secrets::{StackSecrets, is_secret};
use crate::app::compose::stack_files::ReleasedStack;
use crate::app::source::copy::{FolderCopy, SourceStorage};
use crate::app::source::folder::{is_tracked, read_text};
use crate::app::source::git_context::GitContext;
use crate::app::source::paths;
use crate::app::source::paths::{PathUse, UsedPath};
use crate::setup::change::RepoChange;
use crate::setup::yaml_edit;

/// Encrypts the passwords that `old` lacks, in `environment` and in the anchors that may serve as one.
pub(super) fn seal(path: &[&str], new: &mut Value, old: &Value, secrets: &mut StackSecrets) {
    let is_variable =
        path.contains(&"environment") || matches!(path, [top] | [top, _] if top.starts_with("x-"));
    match new {
        _ if new == old => {}
        Value::Object(entries) => {
            for (key, value) in entries {
                seal(&[path, &[key.as_str()]].concat(), value, &old[key], secrets);
            }
        }
        Value::Array(items) if is_variable => {
            for item in items {
                if let Some((name, value)) = item.as_str().and_then(|text| text.split_once('='))
                    && let Some(reference) = secrets.if_password(name, value)
                {
                    *item = format!("{name}={reference}").into();
                }
            }
        }
        Value::String(text) if is_variable => {
            if let Some(reference) = path.last().and_then(|name| secrets.if_password(name, text)) {
                *text = reference;
            }
        }
        _ => {}
    }
}

pub(super) struct FileIntake<'a> {
    pub(super) upstream: &'a UpstreamFile,
    /// The paths of the application's file.
    pub(super) used: &'a [UsedPath],
    pub(super) stack: &'a mut ReleasedStack,
    pub(super) change: &'a mut RepoChange,
    pub(super) secrets: &'a mut StackSecrets,
    /// The new secrets whose values the application's Git has.
    pub(super) published: &'a mut BTreeSet<String>,
}

impl FileIntake<'_> {
    pub(super) fn run(mut self, cluster: &Path) -> Result<FolderCopy> {
        let present = paths::used(&self.stack.compose, &cluster.join(&self.stack.folder));
        let mut copy = FolderCopy::default();
        copy.root.clone_from(&self.upstream.root);
        copy.storage = SourceStorage::Stored(cluster.to_owned());
        copy.confined_to = self.upstream.is_cloned.then(|| copy.root.clone());
        copy.exclude(cluster);
        paths::exclude_private(&copy.root.join(&self.upstream.file), self.used, &mut copy);
        let mut replaced = self.take_builds(&mut copy)?;
        debug_mode::refuse_in_code(self.change, &self.stack.folder, &copy)?;
        let is_release = !replaced.is_empty();
        let is_needed = |path: &&UsedPath| {
            path.from.exists()
                && present
                    .iter()
                    .any(|other| (&other.user, &other.to) == (&path.user, &path.to))
        };
        for path in self.used.iter().filter(is_needed) {
            self.upstream.refuse_outside(&path.from)?;
            let to = self.within(&path.to);
            let is_new = self.change.below(&to).is_empty();
            match path.usage {
                PathUse::Mounted if !is_new && path.is_untracked(self.used) => {
                    copy.skip_untracked(&path.from);
                }
                PathUse::Mounted if is_new || is_release => {
                    path.copy(&self.stack.compose, self.used, &mut copy)?;
                    replaced.push(to);
                }
                PathUse::EnvFile { is_raw: false } if is_new => self.take_env_file(path, &to)?,
                PathUse::Secret if is_new => {
                    let name = self.secrets.store(&path.user, &read_text(&path.from)?);
                    let stored = format!("{{ external: true, name: {name} }}");
                    self.published
                        .extend(is_tracked(&path.from).then_some(name));
                    self.stack
                        .compose
                        .edit(|text| yaml_edit::set(text, &["secrets", &path.user], &stored))?;
                }
                _ => {}
            }
        }
        let env_files = present
            .iter()
            .filter(|path| matches!(path.usage, PathUse::EnvFile { .. }));
        let retained = Vec::from_iter(env_files.map(|path| self.within(&path.to)));
        let old = Vec::from_iter(replaced.iter().flat_map(|path| self.change.below(path)));
        for path in old.iter().filter(|path| !retained.contains(path)) {
            self.change.delete(path);
        }
        for (path, bytes) in &copy.files {
            let path = self.within(path);
            if !self.change.has(&path) {
                self.change.put(&path, bytes);
            }
        }
        Ok(copy)
    }

    fn take_env_file(&mut self, path: &UsedPath, to: &str) -> Result<()> {
        let mut file = paths::read_env(&path.from)?;
        let mut known = file.values();
        known.retain(|name, value| is_secret(name, value));
        self.secrets.seal(&path.to, &mut file, &BTreeSet::new())?;
        if is_tracked(&path.from) {
            let sealed = file
                .assignments()
                .filter(|(name, _)| known.contains_key(name));
            let used = sealed.flat_map(|(_, value)| variables_in(value));
            let new = used.filter(|name| self.secrets.values.contains_key(*name));
            self.published.extend(new.map(str::to_owned));
        }
        self.change.put(to, file.text());
        Ok(())
    }

    fn within(&self, path: &str) -> String {
        format!("{}/{path}", self.stack.folder)
    }

    /// Takes all builds from the file's commit, and returns the folders for their copies.
    fn take_builds(&mut self, copy: &mut FolderCopy) -> Result<Vec<String>> {
        let (mut contexts, mut folders) = (Vec::new(), Vec::new());
        let compose = &self.stack.compose;
        for path in self
            .used
            .iter()
            .filter(|path| matches!(path.usage, PathUse::Context { .. }))
        {
            let Some(service) = compose.service(&path.user).ok().filter(is_built) else {
                continue;
            };
            let dockerfile = compose.dockerfile(&service);
            self.upstream.refuse_outside(&path.from)?;
            paths::exclude_beside(&path.from, copy);
            copy.add_context(&path.from, &dockerfile, &path.to)?;
            folders.push(self.within(&path.to));
            let old = compose
                .origin(&service)
                .and_then(|it| GitContext::parse(&it));
            // The stack's own services with this build, such as a migration, must get the same code.
            let mut users = compose.services();
            users.retain(|(name, keys)| {
                *name == path.user
                    || self.used.iter().all(|other| other.user != *name)
                        && compose.origin(keys) == compose.origin(&service)
                        && compose.dockerfile(keys) == dockerfile
            });
            match copy.pins.get(&(path.to.clone(), dockerfile)) {
                Some(pin) => {
                    contexts.extend(users.into_iter().map(|(name, _)| (name, pin.clone())))
                }
                None => ensure!(
                    old.is_none(),
                    "the sources of {} are not committed: commit them, or give a branch",
                    path.user
                ),
            }
        }
        // Unchanged files keep their commit, so that the containers stay and share their image.
        let stored = self.stack.stored(None);
        let contexts = contexts.into_iter().map(|(name, pin)| {
            let mut old = stored
                .iter()
                .filter_map(|(context, _)| GitContext::parse(context));
            let same = old.find(|old| {
                old.url == pin.url && old.folder == pin.folder && old.revision != "HEAD"
            });
            (name, same.unwrap_or(pin).to_string())
        });
        self.stack.compose.set_contexts(&Vec::from_iter(contexts))?;
        Ok(folders)
    }
}
