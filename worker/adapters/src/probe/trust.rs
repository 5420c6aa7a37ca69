//! The roots that probes trust: this machine's, those in the worker's `ca_file`, and those of the
//! authorities from which certificates are ordered. Changed files are read again. `https` and `tls`
//! probes share one rustls configuration, so that both mean the same by "valid".

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use parking_lot::Mutex;
use rustls::client::WebPkiServerVerifier;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use rustls::{CertificateError, ClientConfig, RootCertStore};

use super::verifier::{Serials, Verification};

/// After this time, this machine's own roots are read again.
const MAX_AGE: Duration = Duration::from_secs(600);

/// Cheap to clone.
#[derive(Debug, Clone)]
pub(super) struct Trust {
    files: Files,
    /// The serials of ordered certificates in the releases that are probed.
    pub(super) ordered: Serials,
    now: Arc<Mutex<Current>>,
}

#[derive(Debug, Clone)]
struct Files {
    extra_ca: Option<PathBuf>,
    /// A folder with `*.roots`, one file for each cluster.
    folder: Option<PathBuf>,
}

/// The state of the last successful read.
#[derive(Debug, Clone)]
pub(super) struct Current {
    texts: Texts,
    at: Instant,
    /// Why the files could not be used since.
    trouble: Option<String>,
    pub(super) verified: Arc<ClientConfig>,
    /// `None` if there is no root to trust at all.
    pub(super) judge: Option<Arc<WebPkiServerVerifier>>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Texts {
    extra_ca: Vec<u8>,
    roots: Vec<Vec<u8>>,
}

impl Files {
    fn read(&self) -> anyhow::Result<Texts> {
        let mut texts = Texts::default();
        if let Some(file) = &self.extra_ca {
            let shown = file.display();
            let read = std::fs::read(file);
            texts.extra_ca = read
                .with_context(|| format!("cannot read the certificate authorities in {shown}"))?;
        }
        let entries = self.folder.iter().flat_map(std::fs::read_dir).flatten();
        let files = entries.flatten().map(|entry| entry.path());
        let mut files: Vec<PathBuf> = files
            .filter(|path| path.extension().is_some_and(|own| own == "roots"))
            .collect();
        files.sort();
        texts.roots = files
            .iter()
            .filter_map(|file| std::fs::read(file).ok())
            .collect();
        Ok(texts)
    }
}

impl Trust {
    pub(super) fn new(extra_ca: Option<&Path>, folder: Option<&Path>) -> anyhow::Result<Self> {
        let files = Files {
            extra_ca: extra_ca.map(Path::to_path_buf),
            folder: folder.map(Path::to_path_buf),
        };
        let ordered = Serials::default();
        let now = Current::of(files.read()?, &files, &ordered)?;
        Ok(Self {
            files,
            ordered,
            now: Arc::new(Mutex::new(now)),
        })
    }

    /// What to trust at this moment. If a file cannot be used, the roots that were read before
    /// stay.
    pub(super) fn now(&self) -> Current {
        let read = self.files.read();
        let mut now = self.now.lock();
        let is_same = |texts: &Texts| *texts == now.texts && now.at.elapsed() < MAX_AGE;
        let new = match read {
            Ok(texts) if is_same(&texts) => return now.clone(),
            Ok(texts) => Current::of(texts, &self.files, &self.ordered),
            Err(error) => Err(error),
        };
        match new {
            Ok(new) => *now = new,
            Err(error) => {
                let error = Some(format!("{error:#}"));
                // Logged once, and not with every probe.
                if now.trouble != error {
                    tracing::warn!(
                        error,
                        "cannot read the trusted certificate authorities; using those that were read before"
                    );
                    now.trouble = error;
                }
            }
        }
        now.clone()
    }
}

impl Current {
    fn of(texts: Texts, files: &Files, ordered: &Serials) -> anyhow::Result<Self> {
        let mut roots = RootCertStore::empty();
        // A machine without ca-certificates has no roots, which is fine if `extra_ca` has all that
        // are needed.
        roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        let shown = files.extra_ca.as_deref().unwrap_or_else(|| Path::new(""));
        let shown = shown.display();
        for certificate in CertificateDer::pem_slice_iter(&texts.extra_ca) {
            let certificate = certificate.with_context(|| format!("{shown} is not PEM"))?;
            roots
                .add(certificate)
                .with_context(|| format!("{shown} has an unusable certificate"))?;
        }
        for text in &texts.roots {
            roots.add_parsable_certificates(CertificateDer::pem_slice_iter(text).flatten());
        }
        let provider = Arc::new(crate::tls_client::crypto_provider());
        let judge = WebPkiServerVerifier::builder_with_provider(
            Arc::new(roots.clone()),
            Arc::clone(&provider),
        );
        let judge = judge.build().ok();
        let verified = match &judge {
            Some(judge) => Verification::Require(Arc::clone(judge), ordered.clone()).config()?,
            None => ClientConfig::builder_with_provider(provider)
                .with_safe_default_protocol_versions()
                .context("no TLS version is usable")?
                .with_root_certificates(roots)
                .with_no_client_auth()
                .into(),
        };
        Ok(Self {
            texts,
            at: Instant::now(),
            trouble: None,
            verified,
            judge,
        })
    }
}

/// Describes what is wrong with a TLS handshake.
pub(super) fn handshake_error_text(error: &rustls::Error) -> String {
    let rustls::Error::InvalidCertificate(problem) = error else {
        return match error {
            rustls::Error::AlertReceived(alert) => format!("the server refused TLS: {alert:?}"),
            _ => format!("no TLS: {error}"),
        };
    };
    match problem {
        CertificateError::Expired | CertificateError::ExpiredContext { .. } => {
            "the certificate has expired".to_owned()
        }
        CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => {
            "the certificate is not valid yet".to_owned()
        }
        CertificateError::NotValidForName => "the certificate is for other names".to_owned(),
        CertificateError::NotValidForNameContext { presented, .. } => {
            format!("the certificate is for other names: {}", names(presented))
        }
        CertificateError::UnknownIssuer => {
            "the certificate's chain is incomplete, or ends in a root that is not trusted: name your own as `ca_file` \
             in worker.yaml (`--ca-file` of commands), or as `root` of the CA that issues the certificate"
                .to_owned()
        }
        CertificateError::BadSignature => {
            "a signature is wrong: the server's key is not the certificate's, or the chain belongs to another certificate".to_owned()
        }
        CertificateError::Revoked => "the certificate is revoked".to_owned(),
        other => format!("the certificate is not valid: {other}"),
    }
}

/// Extracts the name from webpki's form, `DnsName("a.example.org")`.
fn names(presented: &[String]) -> String {
    let inner_name = |name: &String| {
        let inner = name.split('"').nth(1);
        inner.unwrap_or(name).to_owned()
    };
    presented
        .iter()
        .map(inner_name)
        .collect::<Vec<_>>()
        .join(", ")
}
