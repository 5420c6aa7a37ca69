//! The repository from which definitions are fetched, and the credentials for it. The URL comes
//! from the worker's own configuration, never from a webhook.

use std::cell::{Cell, RefCell};
use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use git2::cert::Cert;
use git2::{
    CertificateCheckStatus, Cred, CredentialType, FetchOptions, RemoteCallbacks, RemoteRedirect,
};

use super::{known_hosts, libgit2, private_ca};

/// How often credentials are offered, because libgit2 asks again after every rejection.
const MAX_TRIES: u32 = 3;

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

/// Why a transfer failed, because libgit2's own error differs between transports or says less.
#[derive(Debug, Default)]
pub(super) struct TransferNotes {
    /// The transfer was aborted because it was too large.
    pub(super) cut: Cell<bool>,
    /// Why the server's certificate or host key was refused.
    pub(super) refused: RefCell<Option<String>>,
}

impl Remote {
    /// Makes libgit2 ask the server for the pinned keys.
    pub(super) fn pin(&self) {
        if let GitCredentials::Key { host_keys, .. } = &self.access
            && let Err(error) = known_hosts::write(&self.url, host_keys)
        {
            tracing::warn!(url = self.url, %error, "cannot write the pinned host keys for libgit2; the server may offer another key");
        }
    }

    /// A transfer of more than `most` bytes is aborted.
    pub(super) fn options<'a>(&'a self, most: usize, notes: &'a TransferNotes) -> FetchOptions<'a> {
        if self.url.to_ascii_lowercase().starts_with("http") {
            libgit2::load_ca_bundle();
        }
        let mut callbacks = self.callbacks(notes);
        callbacks.transfer_progress(move |progress| {
            notes.cut.set(progress.received_bytes() > most);
            !notes.cut.get()
        });
        let mut options = FetchOptions::new();
        options
            .remote_callbacks(callbacks)
            .download_tags(git2::AutotagOption::None)
            // A redirect could carry the token to another host.
            .follow_redirects(RemoteRedirect::None);
        options
    }

    fn callbacks<'a>(&'a self, notes: &'a TransferNotes) -> RemoteCallbacks<'a> {
        let mut tries = 0;
        let mut callbacks = RemoteCallbacks::new();
        callbacks.credentials(move |url, user, allowed| {
            tries += 1;
            if tries > MAX_TRIES {
                return Err(denied("the credentials were refused"));
            }
            self.credentials(url, user, allowed)
        });
        callbacks.certificate_check(|certificate, host| {
            let checked = self.certificate(certificate, host);
            let refused = checked.as_ref().err();
            notes
                .refused
                .replace(refused.map(|error| error.message().to_owned()));
            checked
        });
        callbacks
    }

    fn credentials(
        &self,
        _url: &str,
        user: Option<&str>,
        allowed: CredentialType,
    ) -> Result<Cred, git2::Error> {
        let user = user.unwrap_or("git");
        if allowed.contains(CredentialType::USERNAME) {
            return Cred::username(user);
        }
        match &self.access {
            GitCredentials::Open => Err(denied("it asks for credentials, but none are configured")),
            GitCredentials::Token { user, file } => Cred::userpass_plaintext(user, &secret(file)?),
            GitCredentials::Key { file, .. } => {
                Cred::ssh_key_from_memory(user, None, &secret(file)?, None)
            }
        }
    }

    fn certificate(
        &self,
        certificate: &Cert<'_>,
        host: &str,
    ) -> Result<CertificateCheckStatus, git2::Error> {
        if let Some(offered) = certificate.as_x509() {
            return self.authority(offered.data(), host);
        }
        let offered = certificate.as_hostkey();
        let (Some(offered), GitCredentials::Key { host_keys, .. }) = (offered, &self.access) else {
            return Err(certificate_error(host, "no host key is pinned"));
        };
        let offered = offered.hostkey().unwrap_or_default();
        if host_keys.iter().any(|pinned| same_key(pinned, offered)) {
            Ok(CertificateCheckStatus::CertificateOk)
        } else {
            Err(certificate_error(
                host,
                "its host key matches none of those pinned in `host_keys`",
            ))
        }
    }

    fn authority(
        &self,
        certificate: &[u8],
        host: &str,
    ) -> Result<CertificateCheckStatus, git2::Error> {
        let Some(file) = &self.authorities else {
            return Ok(if private_ca::is_signed_by_extra_ca(certificate, host) {
                CertificateCheckStatus::CertificateOk
            } else {
                // OpenSSL's own verification against the system's roots counts.
                CertificateCheckStatus::CertificatePassthrough
            });
        };
        private_ca::verify(file, certificate, host)
            .map(|()| CertificateCheckStatus::CertificateOk)
            .map_err(|why| certificate_error(host, &why))
    }
}

/// An operator must correct this, so a retry would not help.
fn denied(why: &str) -> git2::Error {
    git2::Error::new(git2::ErrorCode::Auth, git2::ErrorClass::Callback, why)
}

fn certificate_error(host: &str, why: &str) -> git2::Error {
    git2::Error::new(
        git2::ErrorCode::Certificate,
        git2::ErrorClass::Net,
        format!("{host}: {why}"),
    )
}

/// Compares the key material of `ssh-ed25519 AAAA… comment` with what the host offered.
fn same_key(pinned: &str, offered: &[u8]) -> bool {
    let material = pinned
        .split_ascii_whitespace()
        .nth(1)
        .and_then(|text| STANDARD.decode(text).ok());
    material.is_some_and(|material| !material.is_empty() && material == offered)
}

fn secret(file: &Path) -> Result<String, git2::Error> {
    std::fs::read_to_string(file)
        .map(|text| text.trim_end().to_owned() + if is_key(&text) { "\n" } else { "" })
        .map_err(|error| denied(&format!("cannot read {}: {error}", file.display())))
}

/// OpenSSH keys must end with a line break, tokens must not.
fn is_key(text: &str) -> bool {
    text.starts_with("-----BEGIN")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_key_matches_by_its_material_alone() {
        let blob = b"some key";
        let pinned = format!("ssh-ed25519 {} root@git", STANDARD.encode(blob));
        assert!(same_key(&pinned, blob));
        assert!(!same_key(&pinned, b"another"));
        assert!(!same_key("ssh-ed25519", b""));
        assert!(!same_key("ssh-ed25519  ", b""));
        assert!(!same_key("ssh-ed25519 !!!", b""));
    }
}
