//! How a probe treats the server's certificate.

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, Error, SignatureScheme};
use windlass_engine::probe::ProbeError;
use x509_parser::prelude::{FromDer as _, X509Certificate};

use crate::secrets::x509;

/// Where no signature is verified, the server may also use a scheme that rustls lacks.
const ALL_SCHEMES: [SignatureScheme; 13] = [
    SignatureScheme::RSA_PKCS1_SHA1,
    SignatureScheme::ECDSA_SHA1_Legacy,
    SignatureScheme::RSA_PKCS1_SHA256,
    SignatureScheme::ECDSA_NISTP256_SHA256,
    SignatureScheme::RSA_PKCS1_SHA384,
    SignatureScheme::ECDSA_NISTP384_SHA384,
    SignatureScheme::RSA_PKCS1_SHA512,
    SignatureScheme::ECDSA_NISTP521_SHA512,
    SignatureScheme::RSA_PSS_SHA256,
    SignatureScheme::RSA_PSS_SHA384,
    SignatureScheme::RSA_PSS_SHA512,
    SignatureScheme::ED25519,
    SignatureScheme::ED448,
];

/// Serials in hexadecimal digits. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub(super) struct Serials(Arc<Mutex<BTreeSet<String>>>);

impl Serials {
    pub(super) fn add(&self, serial: &str) {
        self.0.lock().insert(serial.to_owned());
    }

    /// The last second of a certificate, if it is one of these.
    fn last_second(&self, leaf: &CertificateDer<'_>) -> Option<UnixTime> {
        let (_, leaf) = X509Certificate::from_der(leaf).ok()?;
        let until = u64::try_from(leaf.validity().not_after.timestamp()).ok()?;
        let until = UnixTime::since_unix_epoch(Duration::from_secs(until));
        self.0
            .lock()
            .contains(&x509::serial(&leaf))
            .then_some(until)
    }
}

#[derive(Debug)]
pub(super) enum Verification {
    /// As any client does, except that these ordered certificates may expire during a roll. Their
    /// renewal has failed, which is reported elsewhere, and is no reason to revert the roll.
    Require(Arc<WebPkiServerVerifier>, Serials),
    /// Records the problem and accepts the certificate. Nothing may be sent over the connection.
    Record(Arc<WebPkiServerVerifier>, Arc<OnceLock<Error>>),
    /// For an HTTP gate with `verify: false`.
    Skip,
}

impl Verification {
    pub(super) fn config(self) -> Result<Arc<ClientConfig>, ProbeError> {
        let protocol = matches!(self, Self::Skip).then(|| b"http/1.1".to_vec());
        let provider = Arc::new(crate::tls_client::crypto_provider());
        let mut config = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .map_err(|error| ProbeError::Tls(format!("no TLS version is usable: {error}")))?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(self))
            .with_no_client_auth();
        config.alpn_protocols.extend(protocol);
        Ok(Arc::new(config))
    }

    fn roots(&self) -> Option<&WebPkiServerVerifier> {
        match self {
            Self::Require(roots, _) | Self::Record(roots, _) => Some(roots),
            Self::Skip => None,
        }
    }
}

impl ServerCertVerifier for Verification {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        use CertificateError::{Expired, ExpiredContext};
        let Some(roots) = self.roots() else {
            return Ok(ServerCertVerified::assertion());
        };
        let verify = |at| roots.verify_server_cert(leaf, chain, name, ocsp, at);
        match (self, verify(now)) {
            (Self::Record(_, problem), Err(error)) => {
                problem.get_or_init(|| error);
                Ok(ServerCertVerified::assertion())
            }
            (
                Self::Require(_, ordered),
                expired @ Err(Error::InvalidCertificate(Expired | ExpiredContext { .. })),
            ) => ordered.last_second(leaf).map_or(expired, verify),
            (_, result) => result,
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        match self.roots() {
            Some(roots) => roots.verify_tls12_signature(message, certificate, signed),
            None => Ok(HandshakeSignatureValid::assertion()),
        }
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        match self.roots() {
            Some(roots) => roots.verify_tls13_signature(message, certificate, signed),
            None => Ok(HandshakeSignatureValid::assertion()),
        }
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        match self.roots() {
            Some(roots) => roots.supported_verify_schemes(),
            None => ALL_SCHEMES.to_vec(),
        }
    }
}
