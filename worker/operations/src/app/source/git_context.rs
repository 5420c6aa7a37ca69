//! A build context in another Git repository, written `URL#REVISION:FOLDER`.

use std::fmt;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};
use windlass_model::model::compose_syntax::STORED_TREE;

use crate::app::names::{file_name, folder_of};
use crate::setup::git;

#[derive(Clone)]
pub(crate) struct GitContext {
    pub(crate) url: String,
    pub(crate) revision: String,
    pub(crate) folder: String,
}

impl GitContext {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (url, fragment) = text.split_once('#').unwrap_or((text, ""));
        let (revision, folder) = fragment.split_once(':').unwrap_or((fragment, ""));
        (url.contains("://") || url.starts_with("git@")).then(|| Self {
            url: url.to_owned(),
            revision: if revision.is_empty() {
                "HEAD"
            } else {
                revision
            }
            .to_owned(),
            folder: folder.trim_matches('/').to_owned(),
        })
    }

    pub(crate) fn stored_tree(&self) -> Option<&str> {
        self.url.strip_prefix(STORED_TREE)
    }

    /// A full commit id needs no access to the repository.
    pub(crate) fn pin(&mut self) -> Result<()> {
        if self.revision.len() != 40 || !self.revision.chars().all(|c| c.is_ascii_hexdigit()) {
            self.fetch(tempfile::tempdir()?.path())?;
        }
        self.revision.make_ascii_lowercase();
        Ok(())
    }

    /// Forges also take a token in the place of the user.
    pub(crate) fn refuse_login(&self) -> Result<()> {
        let url = self.url.as_str();
        let login = url.split('/').nth(2).and_then(|host| host.rsplit_once('@'));
        ensure!(
            login.is_none_or(|(user, _)| url.starts_with("ssh://") && !user.contains(':')),
            "the URL would be committed with its login: remove that, and give --secret GIT_AUTH_TOKEN"
        );
        Ok(())
    }

    /// Returns a checkout below `scratch`, which has the repository's name.
    pub(crate) fn check_out(&mut self, scratch: &Path) -> Result<PathBuf> {
        let path = self.url.replace(':', "/");
        let name = Path::new(&path)
            .file_name()
            .unwrap_or_default()
            .to_string_lossy();
        let dir = scratch.canonicalize()?.join(name.trim_end_matches(".git"));
        std::fs::create_dir_all(&dir)?;
        self.fetch(&dir)?;
        git::elsewhere(&dir, &["checkout", "--quiet", "--detach", &self.revision])?;
        // A submodule that is missing is reported if the build needs it.
        drop(git::elsewhere(
            &dir,
            &["submodule", "update", "--quiet", "--init", "--recursive"],
        ));
        disarm_links(&dir)?;
        Ok(dir)
    }

    /// Turns the revision into a commit with the owner's Git.
    fn fetch(&mut self, dir: &Path) -> Result<()> {
        self.refuse_login()?;
        let (url, revision) = (self.url.as_str(), self.revision.as_str());
        ensure!(
            !revision.contains(['*', ':']),
            "{revision} is no branch, tag or commit"
        );
        let git = |words: &[&str]| git::elsewhere(dir, words);
        git(&["init", "--quiet"])?;
        git(&["remote", "add", "--", "origin", url])?;
        git(&["fetch", "--quiet", "--depth=1", "--", url, revision]).with_context(|| {
            format!("cannot fetch {revision} from {url} (it must be a branch, a tag or a full commit id)")
        })?;
        self.revision = git(&["rev-parse", "FETCH_HEAD^{commit}"])?;
        Ok(())
    }
}

/// Lets the links that leave a scratch checkout lead to nothing, so that somebody else's repository
/// cannot have the owner's files read. They still count as outside, and Git sees no change.
fn disarm_links(root: &Path) -> Result<()> {
    let files = git::elsewhere(root, &["ls-files", "-z", "--recurse-submodules"])?;
    for link in files.split_terminator('\0').map(|file| root.join(file)) {
        if link.is_symlink() && link.canonicalize().is_ok_and(|to| !to.starts_with(root)) {
            let words = ["update-index", "--skip-worktree", "--", file_name(&link)];
            git::elsewhere(folder_of(&link), &words)?;
            std::fs::remove_file(&link)?;
            std::os::unix::fs::symlink("/dev/null", &link)?;
        }
    }
    Ok(())
}

impl fmt::Display for GitContext {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let colon = if self.folder.is_empty() { "" } else { ":" };
        write!(f, "{}#{}{colon}{}", self.url, self.revision, self.folder)
    }
}
