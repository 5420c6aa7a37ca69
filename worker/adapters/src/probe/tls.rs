//! Verifies the certificate that a node serves, as a client sees it; the files on the node's disk
//! do not matter.

use std::net::SocketAddr;
use std::time::Duration;

use rustls::pki_types::ServerName;
use tokio_rustls::TlsConnector;
use x509_parser::prelude::{FromDer as _, X509Certificate};

use super::tcp;
use super::trust::{self, Current};
use crate::secrets::x509;

/// The certificate that must be served.
pub(super) struct ExpectedCertificate<'a> {
    pub(super) name: &'a str,
    pub(super) days_left: u32,
    /// In hexadecimal digits. `None` accepts any.
    pub(super) serial: Option<&'a str>,
}

pub(super) async fn probe(
    address: SocketAddr,
    expected: &ExpectedCertificate<'_>,
    trust: &Current,
    timeout: Duration,
) -> Result<String, String> {
    let name = expected.name;
    // A client cannot ask for a wildcard, but for any name below it.
    let host = match name.strip_prefix("*.") {
        Some(parent) => format!("windlass.{parent}"),
        None => name.to_owned(),
    };
    let server = ServerName::try_from(host).map_err(|_| format!("{name:?} is not a host name"))?;
    let stream = tcp::connect(address, timeout).await?;
    let connector = TlsConnector::from(trust.verified.clone());
    let stream = tokio::time::timeout(timeout, connector.connect(server, stream))
        .await
        .map_err(|_| format!("TLS: {}", tcp::no_answer(timeout)))?
        .map_err(|error| handshake(&error))?;
    let (_, session) = stream.get_ref();
    let served = session.peer_certificates().and_then(|chain| chain.first());
    let served = served.ok_or("no certificate was served")?;
    let (_, served) = X509Certificate::from_der(served)
        .map_err(|error| format!("cannot parse the certificate: {error}"))?;
    let left = served.validity().time_to_expiration();
    let days = left.map_or(0, |left| left.whole_days());
    if days < i64::from(expected.days_left) {
        return Err(format!("the certificate expires in {days} days"));
    }
    let serial = x509::serial(&served);
    if let Some(other) = expected.serial.filter(|other| *other != serial) {
        return Err(format!(
            "another certificate is served: {serial}, not {other}"
        ));
    }
    if left.is_none() {
        return Ok("it expired during the roll, and is served until it is replaced".to_owned());
    }
    Ok(format!("valid for {days} more days"))
}

pub(super) fn handshake(error: &std::io::Error) -> String {
    let inner = error.get_ref().and_then(|inner| inner.downcast_ref());
    inner.map_or_else(|| tcp::error_text(error), trust::handshake_error_text)
}
