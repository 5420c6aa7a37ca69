//! Connections, time limits, and the errors of both.

use std::borrow::Borrow;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::time::Duration;

use tokio::io::AsyncReadExt as _;
use tokio::net::TcpStream;
use windlass_engine::probe::{OpenPort, ProbeError};

use super::trust::handshake_error_text;

pub(super) async fn within<T>(
    limit: Duration,
    probing: impl Future<Output = Result<T, ProbeError>>,
) -> Result<T, ProbeError> {
    let result = tokio::time::timeout(limit, probing).await;
    result.map_err(|_| ProbeError::TimedOut(limit))?
}

pub(super) async fn connect(to: SocketAddr) -> Result<TcpStream, ProbeError> {
    TcpStream::connect(to).await.map_err(io_error)
}

pub(super) async fn open_port(to: SocketAddr, limit: Duration) -> Result<OpenPort, ProbeError> {
    let stream = within(limit, connect(to)).await?;
    let is_local = stream.local_addr().is_ok_and(|from| from.ip() == to.ip());
    Ok(OpenPort {
        bypassed_firewall: is_local && !to.ip().is_loopback(),
    })
}

/// Whether the server speaks first.
pub(super) async fn greets(to: SocketAddr) -> Result<bool, ProbeError> {
    let length = connect(to).await?.read(&mut [0; 256]).await;
    Ok(length.map_err(io_error)? > 0)
}

pub(super) fn io_error(error: impl Borrow<io::Error>) -> ProbeError {
    let error: &io::Error = error.borrow();
    if let Some(tls) = error.get_ref().and_then(|inner| inner.downcast_ref()) {
        return ProbeError::Tls(handshake_error_text(tls));
    }
    match error.kind() {
        ErrorKind::ConnectionRefused => ProbeError::Refused,
        ErrorKind::ConnectionReset => ProbeError::Reset,
        ErrorKind::UnexpectedEof => ProbeError::Closed {
            detail: error.get_ref().map(ToString::to_string),
        },
        ErrorKind::HostUnreachable => ProbeError::HostUnreachable,
        ErrorKind::NetworkUnreachable => ProbeError::NoRoute,
        ErrorKind::PermissionDenied => ProbeError::Prohibited(error.to_string()),
        _ => ProbeError::Other(error.to_string()),
    }
}
