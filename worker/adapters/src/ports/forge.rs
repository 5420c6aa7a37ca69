//! The port to a Git server's own API. Reading and writing are separate traits, so that code that
//! only looks for pull requests gets nothing that can comment.

use std::future::Future;
use std::time::Duration;

use jiff::Timestamp;
use windlass_report::preview::CommitStatus;

/// An account of the forge.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Account {
    pub id: u64,
    pub login: String,
}

/// A pull request in a list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListedPullRequest {
    pub number: u64,
    /// The commit that is asked to be merged.
    pub head: String,
    /// Differs whenever anything has changed, a comment too; only to be compared.
    pub updated: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PullRequestState {
    Open,
    /// Closed without being merged.
    Closed,
    /// The commit that the merge made on the branch, if the forge reports it.
    Merged(Option<String>),
}

/// A pull request or merge request as the forge has it now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ForgePullRequest {
    pub number: u64,
    pub head: String,
    /// The branch that it is to be merged into.
    pub branch: String,
    /// The ref under which the Git server stores its head: `refs/pull/12/head`.
    pub reference: String,
    pub author: Account,
    pub stage: PullRequestState,
}

/// A comment on a pull request, or a review together with its comments on lines.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Comment {
    /// Later ones have higher numbers. GitHub numbers reviews separately: in a list they have no
    /// number (`UNNUMBERED`), and one that is fetched alone has its own, above `REVIEWS`.
    pub id: u64,
    pub author: Account,
    /// The texts of a review are separated by `APART`.
    pub body: String,
    /// When it was first written, if the forge reports it.
    pub written: Option<Timestamp>,
    /// When its text last changed, by the same clock.
    pub edited: Option<Timestamp>,
}

impl Comment {
    /// A review whose number is not known.
    pub const UNNUMBERED: u64 = 0;
    /// Added to the number of a review that its forge numbers separately from comments. Programs
    /// that read JSON numbers as floating point still read the sum exactly.
    pub const REVIEWS: u64 = 1 << 52;
    /// Separates the texts of one review: a code block that is left open in one must not reach into
    /// the next.
    pub const APART: char = '\u{1e}';

    /// Whether its number tells which comments are older.
    pub fn is_numbered(&self) -> bool {
        (Self::UNNUMBERED + 1..Self::REVIEWS).contains(&self.id)
    }

    /// Whether the text may differ from what its author first wrote: other accounts can edit it
    /// too. A new comment has equal times.
    pub fn is_edited(&self) -> bool {
        match (self.written, self.edited) {
            (Some(written), Some(edited)) => edited > written,
            _ => true,
        }
    }
}

/// Whether an account may merge.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MergeRight {
    Yes,
    No,
    /// The forge does not show it to our account; names what is missing. A hold still holds, and
    /// nothing else is done.
    Unseen(String),
}

impl From<bool> for MergeRight {
    fn from(may: bool) -> Self {
        if may { Self::Yes } else { Self::No }
    }
}

/// A webhook that the forge has for this project.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Webhook {
    pub id: u64,
    pub url: String,
    /// Whether it sends anything.
    pub active: bool,
    /// Events that the worker needs and this webhook does not send, by the forge's names.
    pub lacks: Vec<String>,
}

/// The result of a test delivery.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TestDelivery {
    Yes,
    /// Why not.
    No(String),
    /// The forge does not report the result; only the worker can know.
    Sent,
}

/// One result for the operator who sets up the worker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TokenCheck {
    pub good: bool,
    pub words: String,
}

impl TokenCheck {
    pub fn good(words: impl Into<String>) -> Self {
        let words = words.into();
        Self { good: true, words }
    }

    pub fn bad(words: impl Into<String>) -> Self {
        let words = words.into();
        Self { good: false, words }
    }
}

/// The token's rights, as far as the forge reports them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TokenScopes {
    /// `None`: the forge does not report them.
    pub granted: Option<Vec<String>>,
    /// The day on which it expires, if the forge reports it.
    pub expires: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ForgeError {
    /// The token is wrong, revoked, expired or missing.
    #[error("the forge refuses the worker's token: {0}")]
    Token(String),
    /// The token is valid, but it lacks a scope, or its account may not do this.
    #[error("the forge refuses the worker: {0}")]
    Denied(String),
    /// The project was renamed.
    #[error("{0}")]
    Moved(String),
    /// No answer, a temporary failure, or too many requests.
    #[error("the forge is unavailable: {why}")]
    Away {
        why: String,
        /// When to retry, if the forge says so.
        again: Option<Duration>,
    },
    #[error("the forge refused the request: {0}")]
    Refused(String),
}

/// A reply, or `None` if there is no such thing or the token may not see it.
pub type ForgeResult<T> = Result<Option<T>, ForgeError>;

pub trait ForgeReader: Send + Sync {
    /// The account of the token.
    fn whoami(&self) -> impl Future<Output = Result<Account, ForgeError>> + Send;
    /// All open pull requests against the branch.
    fn open_pull_requests(
        &self,
        branch: &str,
    ) -> impl Future<Output = Result<Vec<ListedPullRequest>, ForgeError>> + Send;
    /// Merged pull requests against the branch, the latest changes first; as many as one reply
    /// holds.
    fn merged_pull_requests(
        &self,
        branch: &str,
    ) -> impl Future<Output = Result<Vec<ForgePullRequest>, ForgeError>> + Send;
    fn pull_request(
        &self,
        number: u64,
    ) -> impl Future<Output = ForgeResult<ForgePullRequest>> + Send;
    fn may_merge(
        &self,
        account: &Account,
        branch: &str,
    ) -> impl Future<Output = Result<MergeRight, ForgeError>> + Send;
    /// All comments and reviews of a pull request, the oldest first.
    fn comments(
        &self,
        pull_request: u64,
    ) -> impl Future<Output = Result<Vec<Comment>, ForgeError>> + Send;
    /// One comment or review, if it belongs to this pull request.
    fn comment(
        &self,
        pull_request: u64,
        id: u64,
    ) -> impl Future<Output = ForgeResult<Comment>> + Send;
    fn hooks(&self) -> impl Future<Output = Result<Vec<Webhook>, ForgeError>> + Send;
    fn scopes(&self) -> impl Future<Output = Result<TokenScopes, ForgeError>> + Send;
}

pub trait ForgeWriter: ForgeReader {
    /// Returns the new comment's id.
    fn write_comment(
        &self,
        pull_request: u64,
        text: &str,
    ) -> impl Future<Output = Result<u64, ForgeError>> + Send;
    /// `None`: it was deleted.
    fn edit_comment(
        &self,
        pull_request: u64,
        id: u64,
        text: &str,
    ) -> impl Future<Output = ForgeResult<()>> + Send;
    /// `None`: it was deleted already.
    fn delete_comment(
        &self,
        pull_request: u64,
        id: u64,
    ) -> impl Future<Output = ForgeResult<()>> + Send;
    fn set_status(
        &self,
        commit: &str,
        status: &CommitStatus,
        link: Option<&str>,
    ) -> impl Future<Output = Result<(), ForgeError>> + Send;
    /// Creates a webhook that sends what the worker needs, or updates the existing one.
    fn set_hook(
        &self,
        existing: Option<u64>,
        url: &str,
        secret: &str,
    ) -> impl Future<Output = Result<(), ForgeError>> + Send;
}

/// For the operator who sets up the worker.
pub trait ForgeSetup: ForgeWriter {
    /// Makes the forge report now whatever it would refuse later. Writes nothing.
    fn prove(
        &self,
        me: &Account,
        branch: &str,
    ) -> impl Future<Output = Result<Vec<TokenCheck>, ForgeError>> + Send;
    /// Makes the forge send a test delivery to one of its webhooks.
    fn test_hook(&self, id: u64) -> impl Future<Output = Result<TestDelivery, ForgeError>> + Send;
}
