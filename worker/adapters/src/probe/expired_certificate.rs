//! Accepts a certificate that was ordered and expires during a roll. Its renewal has failed, which
//! is reported elsewhere, and a roll that has nothing to do with it must not be reverted for it. So
//! it is verified as of its last second.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{CertificateError, DigitallySignedStruct, Error, SignatureScheme};
use x509_parser::prelude::{FromDer as _, X509Certificate};

use crate::secrets::x509;

/// Serials in hexadecimal digits. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub(super) struct Serials(Arc<Mutex<BTreeSet<String>>>);

impl Serials {
    pub(super) fn add(&self, serial: &str) {
        self.0.lock().insert(serial.to_owned());
    }

    fn contains(&self, serial: &str) -> bool {
        self.0.lock().contains(serial)
    }
}

/// Verifies as any client does, except for these certificates.
#[derive(Debug)]
pub(super) struct ExpiredVerifier {
    inner: Arc<WebPkiServerVerifier>,
    ordered: Serials,
}

impl ExpiredVerifier {
    pub(super) fn also(inner: &Arc<WebPkiServerVerifier>, ordered: &Serials) -> Arc<Self> {
        Arc::new(Self {
            inner: Arc::clone(inner),
            ordered: ordered.clone(),
        })
    }

    /// The last second of a certificate that was ordered.
    fn last_second(&self, leaf: &CertificateDer<'_>) -> Option<UnixTime> {
        let (_, leaf) = X509Certificate::from_der(leaf).ok()?;
        let until = u64::try_from(leaf.validity().not_after.timestamp()).ok()?;
        let until = UnixTime::since_unix_epoch(Duration::from_secs(until));
        self.ordered.contains(&x509::serial(&leaf)).then_some(until)
    }
}

impl ServerCertVerifier for ExpiredVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let verify = |at: UnixTime| {
            self.inner
                .verify_server_cert(end_entity, intermediates, server_name, ocsp_response, at)
        };
        let result = verify(now);
        let has_ended = matches!(
            result,
            Err(Error::InvalidCertificate(
                CertificateError::Expired | CertificateError::ExpiredContext { .. }
            ))
        );
        match self.last_second(end_entity).filter(|_| has_ended) {
            Some(last) => verify(last),
            None => result,
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.inner
            .verify_tls12_signature(message, certificate, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.inner
            .verify_tls13_signature(message, certificate, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.inner.supported_verify_schemes()
    }
}
