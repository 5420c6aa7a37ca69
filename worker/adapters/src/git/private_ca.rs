//! Verifies Git servers whose certificate comes from a private authority. If a repository's
//! configuration names authorities, only those count. libgit2 itself could only set them for all
//! repositories at once.

use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use rustls::RootCertStore;
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::ServerCertVerifier as _;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};

/// Applies to the whole process, as the machine's own roots do.
static EXTRA_CA: OnceLock<PathBuf> = OnceLock::new();

/// Also trusts the authorities in this PEM file (`ca_file` in worker.yaml), for repositories that
/// name none.
pub fn trust_also(file: &Path) {
    drop(EXTRA_CA.set(file.to_path_buf()));
}

/// Whether an authority of `trust_also` signed the certificate. If not, the machine's roots decide.
pub(super) fn is_signed_by_extra_ca(certificate: &[u8], host: &str) -> bool {
    let extra_ca = EXTRA_CA.get();
    extra_ca.is_some_and(|file| verify(file, certificate, host).is_ok())
}

/// Checks that an authority in this file signed the host's certificate.
pub(super) fn verify(file: &Path, certificate: &[u8], host: &str) -> Result<(), String> {
    let unusable = |why: String| format!("cannot use {}: {why}", file.display());
    let mut roots = RootCertStore::empty();
    let authorities =
        CertificateDer::pem_file_iter(file).map_err(|error| unusable(error.to_string()))?;
    for authority in authorities {
        let authority = authority.map_err(|error| unusable(error.to_string()))?;
        roots
            .add(authority)
            .map_err(|error| unusable(error.to_string()))?;
    }
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let verifier = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider)
        .build()
        .map_err(|error| unusable(error.to_string()))?;
    let name = ServerName::try_from(host).map_err(|error| error.to_string())?;
    verifier
        .verify_server_cert(&certificate.into(), &[], &name, &[], UnixTime::now())
        .map(drop)
        .map_err(|error| format!("its certificate does not come from `ca_file`: {error}"))
}
