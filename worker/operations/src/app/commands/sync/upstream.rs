//! Finds the application's Compose file, as it is and as it was when the stack took it over.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};
use serde_json::Value;

use crate::app::compose::document;
use crate::app::compose::file::{ComposeFile, short_or};
use crate::app::compose::stack_files::ReleasedStack;
use crate::app::names::{folder_of, relative};
use crate::app::source::folder::read_text;
use crate::app::source::git_context::GitContext;
use crate::app::source::paths::{PathUse, UsedPath};
use crate::app::source::{paths, provenance, stored};
use crate::checkout::Checkout;
use crate::setup::git;

pub(super) struct UpstreamFile {
    pub(super) root: PathBuf,
    /// The Compose file's path from `root`.
    pub(super) file: String,
    pub(super) is_cloned: bool,
}

pub(super) fn default_branch(stack: &ReleasedStack) -> &str {
    let followed = stack.compose.tree.get("x-follow");
    let branch = followed.and_then(|keys| short_or(keys, "branch")?.text());
    branch.unwrap_or("HEAD")
}

/// The top of the application's checkout, and whether it had to be cloned into `scratch`.
pub(super) fn check_out(
    session: &Checkout,
    stack: &ReleasedStack,
    source: &str,
    scratch: &Path,
) -> Result<(PathBuf, bool)> {
    let path = Path::new(source);
    // A branch may have the name of a folder here, such as `docs`.
    let is_local = source.starts_with(['.', '/'])
        || path.exists() && stored::root_of(path) != stored::root_of(Path::new("."));
    if is_local {
        let root =
            stored::root_of(path).with_context(|| format!("{source} is not in a Git checkout"))?;
        return Ok((root, false));
    }
    let remote = GitContext::parse(source).map_or_else(|| stack.repository_at(session, source), Ok);
    Ok((remote?.check_out(scratch)?, true))
}

impl UpstreamFile {
    /// A revision or URL is checked out in `scratch`.
    pub(super) fn find(
        session: &Checkout,
        stack: &ReleasedStack,
        source: &str,
        scratch: &Path,
    ) -> Result<Self> {
        let path = Path::new(source);
        let mut file = stack.compose.source("file");
        let (root, is_cloned) = check_out(session, stack, source, scratch)?;
        if !is_cloned && path.is_file() {
            file = Some(relative(&path.canonicalize()?, &root));
        }
        let file = file.context(
            "`x-source` names no Compose file: if the application has one, give its path",
        )?;
        ensure!(
            provenance::blob(&root, &file).is_some()
                && git::elsewhere(&root, &["status", "--porcelain", "--", &file])?.is_empty(),
            "{file} is missing in {source}, or has uncommitted edits: commit it, or give its new path"
        );
        Ok(Self {
            root,
            file,
            is_cloned,
        })
    }

    /// Somebody else's repository must not name the owner's files.
    pub(super) fn refuse_outside(&self, path: &Path) -> Result<()> {
        let is_outside = path
            .canonicalize()
            .is_ok_and(|real| !real.starts_with(&self.root));
        ensure!(
            !self.is_cloned || !is_outside,
            "{} leads out of the repository",
            relative(path, &self.root)
        );
        Ok(())
    }

    pub(super) fn current(&self, stack: &ReleasedStack) -> Result<(Value, Vec<UsedPath>)> {
        let path = self.root.join(&self.file);
        self.refuse_outside(&path)?;
        self.with_stack_paths(stack, read_text(&path)?)
    }

    pub(super) fn base(&self, stack: &ReleasedStack, given: Option<&str>) -> Result<Value> {
        const ADVICE: &str =
            "give --base with the application's commit whose Compose file the stack was made of";
        let commit = given
            .map(str::to_owned)
            .or_else(|| stack.compose.source("compose_commit"))
            .context(ADVICE)?;
        // The blob outlasts a rebase and a renaming.
        let blob = stack
            .compose
            .source("compose_blob")
            .filter(|_| given.is_none());
        let git = |words: &[&str]| git::elsewhere(&self.root, words);
        let read = |commit: &str| {
            let object = blob
                .clone()
                .unwrap_or_else(|| format!("{commit}:{}", self.file));
            git(&["cat-file", "--end-of-options", "blob", &object])
        };
        let mut text = read(&commit);
        if text.is_err() && self.is_cloned {
            text = git(&["fetch", "--quiet", "--depth=1", "--", "origin", &commit])
                .and_then(|_| read("FETCH_HEAD"));
        }
        let text =
            text.with_context(|| format!("cannot read {} of {commit}: {ADVICE}", self.file))?;
        Ok(self.with_stack_paths(stack, text + "\n")?.0)
    }

    /// The file with its paths as `app add` writes them, and those paths.
    fn with_stack_paths(
        &self,
        stack: &ReleasedStack,
        text: String,
    ) -> Result<(Value, Vec<UsedPath>)> {
        let mut compose = ComposeFile::parse(&self.file, text)?;
        compose.variables.clone_from(&stack.compose.variables);
        compose.variables.insert("PWD".to_owned(), ".".to_owned());
        let used = paths::used(&compose, folder_of(&self.root.join(&self.file)));
        compose.replace(paths::moved(&used).collect())?;
        for path in &used {
            match path.usage {
                PathUse::Context { .. } => paths::build_here(&mut compose, path)?,
                PathUse::Sources => paths::unmount(&mut compose, path)?,
                _ => {}
            }
        }
        Ok((document::data(&compose.tree), used))
    }
}
