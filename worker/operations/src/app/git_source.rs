//! A build context in another Git repository, written `URL#REVISION:FOLDER`.

use std::fmt;

use anyhow::{Context as _, Result, ensure};

use crate::setup::git;

pub(super) struct GitContext {
    pub(super) url: String,
    pub(super) revision: String,
    pub(super) folder: String,
}

impl GitContext {
    pub(super) fn parse(text: &str) -> Option<Self> {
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

    /// A full commit id needs no access to the repository.
    pub(super) fn pin(&mut self) -> Result<()> {
        if self.revision.len() != 40 || !self.revision.chars().all(|c| c.is_ascii_hexdigit()) {
            self.fetch()?;
        }
        self.revision.make_ascii_lowercase();
        Ok(())
    }

    /// Forges also take a token in the place of the user.
    pub(super) fn refuse_login(&self) -> Result<()> {
        let url = self.url.as_str();
        let login = url.split('/').nth(2).and_then(|host| host.rsplit_once('@'));
        ensure!(
            login.is_none_or(|(user, _)| url.starts_with("ssh://") && !user.contains(':')),
            "the URL would be committed with its login: remove that, and give --secret GIT_AUTH_TOKEN"
        );
        Ok(())
    }

    /// Turns the revision into a commit with the owner's Git, and returns its Dockerfile.
    pub(super) fn fetch(&mut self) -> Result<Option<String>> {
        self.refuse_login()?;
        let (url, revision) = (self.url.as_str(), self.revision.as_str());
        ensure!(
            !revision.contains(['*', ':']),
            "{revision} is no branch, tag or commit"
        );
        let clone = tempfile::tempdir()?;
        let git = |words: &[&str]| git::elsewhere(clone.path(), words);
        git(&["init", "--quiet", "--bare"])?;
        git(&["fetch", "--quiet", "--depth=1", "--", url, revision]).with_context(|| {
            format!("cannot fetch {revision} from {url} (it must be a branch, a tag or a full commit id)")
        })?;
        self.revision = git(&["rev-parse", "FETCH_HEAD^{commit}"])?;
        let path = format!("{}/Dockerfile", self.folder);
        let object = format!("FETCH_HEAD:{}", path.trim_start_matches('/'));
        Ok(git(&["cat-file", "blob", &object]).ok())
    }
}

impl fmt::Display for GitContext {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let colon = if self.folder.is_empty() { "" } else { ":" };
        write!(f, "{}#{}{colon}{}", self.url, self.revision, self.folder)
    }
}
