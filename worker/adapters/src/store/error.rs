//! Why a call to the database failed.

use std::path::Path;

#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    #[error("the database failed: {0}")]
    Sqlite(#[from] rusqlite::Error),
    #[error("cannot use {path}: {why}")]
    File { path: String, why: String },
    #[error("the database was written by another version of Windlass: {0}")]
    Schema(String),
    #[error("cannot use the shared order records: {0}")]
    Common(String),
    #[error("{0}")]
    Sealed(String),
    #[error("the database's thread has ended")]
    Closed,
    #[error("cannot read a stored value: {0}")]
    Value(#[from] serde_json::Error),
}

impl StoreError {
    pub(super) fn file(path: &Path, error: &std::io::Error) -> Self {
        Self::File {
            path: path.display().to_string(),
            why: error.to_string(),
        }
    }
}
