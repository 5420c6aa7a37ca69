//! Reads the certificate that a server really serves, even if a client would refuse it: for people
//! and metrics, not for gates.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{ClientConfig, DigitallySignedStruct, SignatureScheme};
use tokio_rustls::TlsConnector;

use super::tcp;
use super::trust::{self, Current};

/// The served certificate.
#[derive(Debug, Clone)]
pub struct ServedCertificate {
    pub leaf: CertificateDer<'static>,
    /// Why a client would refuse it.
    pub problem: Option<String>,
}

pub(super) async fn fetch_certificate(
    connect: SocketAddr,
    host: &str,
    trust: &Current,
    timeout: Duration,
) -> Result<ServedCertificate, String> {
    let server = ServerName::try_from(host.to_owned())
        .map_err(|_| format!("{host:?} is not a host name"))?;
    let Some(inner) = &trust.judge else {
        return Err("this machine trusts no certificate authority: install ca-certificates, or name your own with `ca_file`".to_owned());
    };
    let verifier = Arc::new(Remembering {
        inner: Arc::clone(inner),
        problem: Mutex::default(),
    });
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let config = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(|error| format!("no TLS version is usable: {error}"))?
        .dangerous()
        .with_custom_certificate_verifier(Arc::clone(&verifier) as Arc<dyn ServerCertVerifier>)
        .with_no_client_auth();
    let stream = tcp::connect(connect, timeout).await?;
    let connector = TlsConnector::from(Arc::new(config));
    let stream = tokio::time::timeout(timeout, connector.connect(server, stream))
        .await
        .map_err(|_| format!("TLS: {}", tcp::no_answer(timeout)))?
        .map_err(|error| {
            let inner = error.get_ref().and_then(|inner| inner.downcast_ref());
            inner.map_or_else(|| tcp::error_text(&error), trust::handshake_error_text)
        })?;
    let (_, session) = stream.get_ref();
    let leaf = session
        .peer_certificates()
        .and_then(|chain| chain.first())
        .ok_or("no certificate was served")?;
    let problem = verifier.problem.lock().take();
    Ok(ServedCertificate {
        leaf: leaf.clone().into_owned(),
        problem,
    })
}

/// Verifies as any client does, records the result and accepts the certificate in any case. That is
/// safe, because nothing is sent over these connections.
#[derive(Debug)]
struct Remembering {
    inner: Arc<WebPkiServerVerifier>,
    problem: Mutex<Option<String>>,
}

impl ServerCertVerifier for Remembering {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let result = self.inner.verify_server_cert(
            end_entity,
            intermediates,
            server_name,
            ocsp_response,
            now,
        );
        let problem = result
            .err()
            .map(|error| trust::handshake_error_text(&error));
        *self.problem.lock() = problem;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.inner
            .verify_tls12_signature(message, certificate, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.inner
            .verify_tls13_signature(message, certificate, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.inner.supported_verify_schemes()
    }
}
