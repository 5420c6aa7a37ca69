//! Reads definitions from Git's objects, without a checkout: nothing in a repository is followed,
//! executed or written to disk.

pub mod app_files;
pub mod app_version;
pub mod blobs;
pub mod built_in;
mod cache_files;
pub mod checkout;
mod conflict;
mod credit;
pub mod folder_versions;
pub mod history;
mod libgit2;
pub mod merge;
pub mod mirror;
mod program;
pub mod remote;
pub mod remote_history;
mod signature;
pub mod source;
pub mod stale_locks;
pub mod stored_sources;
pub mod transport;
mod transport_error;
pub(crate) mod tree;

pub use program::require_program;

/// Why Git returned no commit. The variant tells the caller whether to retry, to refuse with a
/// finding, or to clone again.
#[derive(Debug, thiserror::Error)]
pub enum GitError {
    /// The remote is unreachable or the transfer broke, so a retry may work.
    #[error("cannot fetch from {url}: {why}")]
    Away { url: String, why: String },
    /// The remote answers but denies access, or it is not the pinned host.
    #[error("{url} refused: {why}")]
    Denied { url: String, why: String },
    /// The transfer was larger than allowed.
    #[error("{url} sent more than {} MiB", .most >> 20)]
    TooMuch { url: String, most: usize },
    /// Commits and stored sources are named by SHA-1 throughout.
    #[error("{url} names its objects by SHA-256, which Windlass cannot read")]
    Format { url: String },
    #[error("{url} has no branch {branch:?}")]
    NoBranch { url: String, branch: String },
    /// The local mirror cannot be read.
    #[error("the mirror {dir} is damaged: {why}")]
    Damaged { dir: String, why: String },
    #[error("{rev:?} names no commit: {why}")]
    NoCommit { rev: String, why: String },
    /// A signature is required, and this commit has no valid one.
    #[error("commit {commit} is not trusted: {why}")]
    Untrusted { commit: String, why: String },
    #[error("cannot read {path}: {why}")]
    Unreadable { path: String, why: String },
}

#[cfg(test)]
mod merge_tests;
#[cfg(test)]
mod signature_tests;
#[cfg(test)]
mod tests;
