//! The repository from which definitions are fetched, and the credentials for it. The URL comes
//! from the worker's own configuration, never from a webhook.

use std::path::PathBuf;

use super::transport::GitAccess;

/// A remote repository with the credentials for it. Secrets are read from their files at every
/// fetch, so that a replaced token needs no restart, and none stays in memory.
#[derive(Debug, Clone)]
pub struct Remote {
    pub url: String,
    pub branch: String,
    pub access: GitCredentials,
    /// PEM file with the only authorities that are trusted for https. Without it, the machine's
    /// roots count.
    pub authorities: Option<PathBuf>,
    /// PEM file with authorities that count beside the machine's roots: `ca_file` in worker.yaml.
    pub extra_authorities: Option<PathBuf>,
    /// ssh-keygen's file of the signers whose commits may be rolled out. Without it, no signature
    /// is needed.
    pub signers: Option<PathBuf>,
}

#[derive(Debug, Clone, Default)]
pub enum GitCredentials {
    /// A local path, or a repository that everyone may read.
    #[default]
    Open,
    /// A token for https.
    Token { user: String, file: PathBuf },
    /// A deploy key for ssh, and the host's keys as `ssh-keyscan` prints them without the host
    /// name.
    Key {
        file: PathBuf,
        host_keys: Vec<String>,
    },
}

pub fn access_to(remote: &Remote) -> GitAccess {
    let mut access = GitAccess {
        url: remote.url.clone(),
        only_ca: remote.authorities.clone(),
        extra_ca: remote.extra_authorities.clone(),
        ..GitAccess::default()
    };
    match remote.access.clone() {
        GitCredentials::Open => {}
        GitCredentials::Token { user, file } => access.token = Some((user, file)),
        GitCredentials::Key { file, host_keys } => {
            access.key_file = Some(file);
            access.host_keys = host_keys;
        }
    }
    access
}
