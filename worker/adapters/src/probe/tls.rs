//! The certificate that a node serves, as a client sees it; the files on the node's disk do not
//! matter.

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use rustls::ClientConfig;
use rustls::pki_types::{CertificateDer, ServerName};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use windlass_engine::probe::{ProbeError, VerifiedCertificate};
use x509_parser::prelude::{FromDer as _, X509Certificate};

use super::tcp;
use super::trust::{Current, handshake_error_text};
use super::verifier::Verification;
use crate::secrets::x509;

/// The served certificate.
#[derive(Debug, Clone)]
pub struct ServedCertificate {
    pub leaf: CertificateDer<'static>,
    /// Why a client would refuse it.
    pub problem: Option<String>,
}

pub(super) struct TlsClient {
    server: ServerName<'static>,
    config: Arc<ClientConfig>,
}

impl TlsClient {
    pub(super) fn new(host: &str, config: Arc<ClientConfig>) -> Result<Self, ProbeError> {
        let server = ServerName::try_from(host.to_owned())
            .map_err(|_| ProbeError::NotAttempted(format!("{host:?} is not a host name")))?;
        Ok(Self { server, config })
    }

    pub(super) async fn handshake(
        self,
        stream: TcpStream,
    ) -> Result<TlsStream<TcpStream>, ProbeError> {
        let connecting = TlsConnector::from(self.config).connect(self.server, stream);
        connecting.await.map_err(tcp::io_error)
    }

    async fn leaf(
        self,
        to: SocketAddr,
        limit: Duration,
    ) -> Result<CertificateDer<'static>, ProbeError> {
        let stream = tcp::within(limit, tcp::connect(to)).await?;
        let stream = tokio::time::timeout(limit, self.handshake(stream))
            .await
            .map_err(|_| ProbeError::HandshakeTimedOut(limit))??;
        let (_, session) = stream.get_ref();
        match session.peer_certificates() {
            Some([leaf, ..]) => Ok(leaf.clone().into_owned()),
            _ => Err(ProbeError::Tls("no certificate was served".to_owned())),
        }
    }
}

pub(super) async fn verified(
    to: SocketAddr,
    name: &str,
    trust: &Current,
    limit: Duration,
) -> Result<VerifiedCertificate, ProbeError> {
    // A client cannot ask for a wildcard, but for any name below it.
    let host = match name.strip_prefix("*.") {
        Some(parent) => format!("windlass.{parent}"),
        None => name.to_owned(),
    };
    let client = TlsClient::new(&host, Arc::clone(&trust.verified))?;
    let leaf = client.leaf(to, limit).await?;
    let (_, parsed) = X509Certificate::from_der(&leaf)
        .map_err(|error| ProbeError::Tls(format!("cannot parse the certificate: {error}")))?;
    let left = parsed.validity().time_to_expiration();
    Ok(VerifiedCertificate {
        serial: x509::serial(&parsed),
        days_left: left.map(|left| left.whole_days()),
    })
}

/// Even if a client would refuse it: for people and metrics, not for gates.
pub(super) async fn served(
    to: SocketAddr,
    host: &str,
    trust: &Current,
    limit: Duration,
) -> Result<ServedCertificate, ProbeError> {
    const NO_ROOTS: &str = "this machine trusts no certificate authority: install ca-certificates, or name your own with `ca_file`";
    let Some(roots) = trust.judge.clone() else {
        return Err(ProbeError::NotAttempted(NO_ROOTS.to_owned()));
    };
    let problem = Arc::new(OnceLock::new());
    let config = Verification::Record(roots, Arc::clone(&problem)).config()?;
    let leaf = TlsClient::new(host, config)?.leaf(to, limit).await?;
    let problem = problem.get().map(handshake_error_text);
    Ok(ServedCertificate { leaf, problem })
}
