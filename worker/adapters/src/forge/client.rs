//! One client for all forges, so that callers need not know which one is configured.

use std::collections::BTreeSet;
use std::path::PathBuf;

use parking_lot::Mutex;
use windlass_engine::follower::CiStatus;
use windlass_model::codes::git as codes;
use windlass_report::preview::{CommitStatus, ForgeKind};

use super::github::GitHub;
use super::gitlab::GitLab;
use super::http::{Http, TokenHeader};
use crate::ports::forge::{
    Account, Comment, ForgeError, ForgePullRequest, ForgeReader, ForgeResult, ForgeSetup,
    ForgeWriter, ListedPullRequest, MergeRight, TestDelivery, TokenCheck, TokenScopes, Webhook,
};

/// A project's address at its forge, and the token for it.
#[derive(Debug, Clone)]
pub struct ForgeAddress {
    pub kind: ForgeKind,
    /// `https://git.example.org`
    pub address: String,
    /// `owner/name`
    pub project: String,
    /// Read for every request, so that a replaced token needs no restart.
    pub token: PathBuf,
    /// Additional authorities, as PEM.
    pub authorities: Option<Vec<u8>>,
}

/// Cheap to clone.
#[derive(Debug, Clone)]
pub struct ForgeClient(Inner);

#[derive(Debug, Clone)]
enum Inner {
    Hub(GitHub),
    GitLab(GitLab),
}

impl ForgeAddress {
    /// The address of the forge's interface, and the header for the token.
    fn interface(&self) -> (String, TokenHeader) {
        let address = &self.address;
        match self.kind {
            ForgeKind::GitHub if address == "https://github.com" => {
                ("https://api.github.com".to_owned(), TokenHeader::Bearer)
            }
            ForgeKind::GitHub => (format!("{address}/api/v3"), TokenHeader::Bearer),
            ForgeKind::Gitea | ForgeKind::Forgejo => {
                (format!("{address}/api/v1"), TokenHeader::Token)
            }
            ForgeKind::GitLab => (format!("{address}/api/v4"), TokenHeader::Private),
        }
    }
}

impl ForgeClient {
    pub fn new(address: &ForgeAddress) -> Result<Self, String> {
        let (base, login) = address.interface();
        let authorities = address.authorities.as_deref();
        let http = Http::new(base, login, address.token.clone(), authorities)?;
        let project = address.project.clone();
        Ok(Self(match address.kind {
            ForgeKind::GitLab => Inner::GitLab(GitLab {
                project: project.replace('/', "%2F"),
                http,
            }),
            kind => Inner::Hub(GitHub {
                http,
                project,
                kind,
            }),
        }))
    }

    fn github(&self) -> Option<&GitHub> {
        match &self.0 {
            Inner::Hub(hub) if hub.kind == ForgeKind::GitHub => Some(hub),
            _ => None,
        }
    }

    /// What the operator should know about the branch's settings, although the worker can work.
    pub async fn notices(&self, branch: &str) -> Result<Vec<String>, ForgeError> {
        match self.github() {
            Some(github) => github.notices(branch).await,
            None => Ok(Vec::new()),
        }
    }

    /// Ends a status whose work was overtaken. At GitLab a failure would fail the commit's own
    /// pipeline, so it is cancelled there. The other forges have no such state.
    pub async fn cancel_status(
        &self,
        commit: &str,
        status: &CommitStatus,
        link: Option<&str>,
    ) -> Result<(), ForgeError> {
        match &self.0 {
            Inner::Hub(forge) => forge.set_status(commit, status, link).await,
            Inner::GitLab(forge) => forge.post_status(commit, "canceled", status, link).await,
        }
    }

    /// Without a branch, the jobs of all branches and tags count. The worker's own statuses never do.
    pub async fn ci(&self, commit: &str, branch: Option<&str>) -> Result<CiStatus, ForgeError> {
        match &self.0 {
            Inner::Hub(forge) => forge.ci(commit, branch).await,
            Inner::GitLab(forge) => forge.ci(commit, branch).await,
        }
    }

    /// Copies each queued pull request's status of this context to its commit in the merge queue.
    /// Only GitHub needs that.
    pub async fn update_merge_queue(&self, branch: &str, context: &str) -> Result<(), ForgeError> {
        match self.github() {
            Some(github) => github.update_merge_queue(branch, context).await,
            None => Ok(()),
        }
    }
}

/// Calls the method of the configured forge's client.
macro_rules! ask {
    ($self:ident.$method:ident($($argument:expr),*)) => {
        match &$self.0 {
            Inner::Hub(forge) => forge.$method($($argument),*).await,
            Inner::GitLab(forge) => forge.$method($($argument),*).await,
        }
    };
}

impl ForgeReader for ForgeClient {
    async fn whoami(&self) -> Result<Account, ForgeError> {
        ask!(self.whoami())
    }

    async fn open_pull_requests(&self, branch: &str) -> Result<Vec<ListedPullRequest>, ForgeError> {
        ask!(self.open_pull_requests(branch))
    }

    async fn merged_pull_requests(
        &self,
        branch: &str,
    ) -> Result<Vec<ForgePullRequest>, ForgeError> {
        ask!(self.merged_pull_requests(branch))
    }

    async fn pull_request(&self, number: u64) -> ForgeResult<ForgePullRequest> {
        ask!(self.pull_request(number))
    }

    async fn may_merge(&self, account: &Account, branch: &str) -> Result<MergeRight, ForgeError> {
        let may = ask!(self.may_merge(account, branch))?;
        if let MergeRight::Unseen(why) = &may {
            log_once(why);
        }
        Ok(may)
    }

    async fn comments(&self, pull_request: u64) -> Result<Vec<Comment>, ForgeError> {
        ask!(self.comments(pull_request))
    }

    async fn comment(&self, pull_request: u64, id: u64) -> ForgeResult<Comment> {
        ask!(self.comment(pull_request, id))
    }

    async fn hooks(&self) -> Result<Vec<Webhook>, ForgeError> {
        ask!(self.hooks())
    }

    async fn scopes(&self) -> Result<TokenScopes, ForgeError> {
        ask!(self.scopes())
    }
}

impl ForgeWriter for ForgeClient {
    async fn write_comment(&self, pull_request: u64, text: &str) -> Result<u64, ForgeError> {
        ask!(self.write_comment(pull_request, text))
    }

    async fn edit_comment(&self, pull_request: u64, id: u64, text: &str) -> ForgeResult<()> {
        ask!(self.edit_comment(pull_request, id, text))
    }

    async fn delete_comment(&self, pull_request: u64, id: u64) -> ForgeResult<()> {
        ask!(self.delete_comment(pull_request, id))
    }

    async fn set_status(
        &self,
        commit: &str,
        status: &CommitStatus,
        link: Option<&str>,
    ) -> Result<(), ForgeError> {
        ask!(self.set_status(commit, status, link))
    }

    async fn set_hook(
        &self,
        existing: Option<u64>,
        url: &str,
        secret: &str,
    ) -> Result<(), ForgeError> {
        ask!(self.set_hook(existing, url, secret))
    }
}

impl ForgeSetup for ForgeClient {
    async fn prove(&self, me: &Account, branch: &str) -> Result<Vec<TokenCheck>, ForgeError> {
        ask!(self.prove(me, branch))
    }

    async fn test_hook(&self, id: u64) -> Result<TestDelivery, ForgeError> {
        ask!(self.test_hook(id))
    }
}

/// Logs each reason once, because permissions are read for every pull request and every command.
fn log_once(why: &str) {
    static LOGGED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    let mut logged = LOGGED.lock();
    if logged.insert(why.to_owned()) {
        let code = codes::FORGE_DENIED;
        tracing::warn!(%code, why, "cannot read some merge rights; accepting only `windlass hold` from the accounts concerned");
    }
}
