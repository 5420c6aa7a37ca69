//! The TLS settings of every HTTP client: forges, authorities, and the targets of notifications.

use std::sync::Arc;

use rustls::crypto::CryptoProvider;
use rustls::{ClientConfig, RootCertStore};

/// The program's only cryptography. It has no post-quantum key exchange.
#[expect(
    deprecated,
    reason = "its successor aws-lc is a large C library to compile"
)]
pub fn crypto_provider() -> CryptoProvider {
    rustls::crypto::ring::default_provider()
}

pub fn trusting(roots: RootCertStore) -> Result<ClientConfig, String> {
    let provider = Arc::new(crypto_provider());
    Ok(ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(|error| format!("no TLS version is usable: {error}"))?
        .with_root_certificates(roots)
        .with_no_client_auth())
}
