//! Probes ports that must be open, and ports that must be closed. A dropped packet and a refusal
//! both prove a closed port. A machine without a route to the node proves nothing.

use std::io::{Error, ErrorKind};
use std::net::SocketAddr;
use std::time::Duration;

use tokio::net::TcpStream;
use windlass_model::gate::{NO_ANSWER, NO_ROUTE, REFUSED, UNREACHABLE};

pub(super) async fn open(address: SocketAddr, timeout: Duration) -> Result<String, String> {
    connect(address, timeout).await?;
    Ok("accepted".to_owned())
}

pub(super) async fn closed(address: SocketAddr, timeout: Duration) -> Result<String, String> {
    match tokio::time::timeout(timeout, TcpStream::connect(address)).await {
        Ok(Ok(stream)) if is_own_node(&stream) => {
            Ok("not tested: the worker runs on this node".to_owned())
        }
        Ok(Ok(_)) => Err("a connection was accepted".to_owned()),
        Ok(Err(error)) => match error.kind() {
            ErrorKind::ConnectionRefused | ErrorKind::HostUnreachable | ErrorKind::TimedOut => {
                Ok(error_text(&error))
            }
            _ => Err(format!(
                "cannot tell whether the port is closed: {}",
                error_text(&error)
            )),
        },
        Err(_) => Ok(NO_ANSWER.to_owned()),
    }
}

/// A connection to one of the machine's own addresses bypasses its firewall. A loopback address is
/// different: whoever probes it means a local client.
fn is_own_node(stream: &TcpStream) -> bool {
    let (Ok(local), Ok(peer)) = (stream.local_addr(), stream.peer_addr()) else {
        return false;
    };
    !peer.ip().is_loopback() && local.ip() == peer.ip()
}

pub(super) async fn connect(address: SocketAddr, timeout: Duration) -> Result<TcpStream, String> {
    tokio::time::timeout(timeout, TcpStream::connect(address))
        .await
        .map_err(|_| no_answer(timeout))?
        .map_err(|error| error_text(&error))
}

pub(super) fn no_answer(timeout: Duration) -> String {
    format!("{NO_ANSWER} within {} s", timeout.as_secs_f32())
}

pub(super) fn error_text(error: &Error) -> String {
    match error.kind() {
        ErrorKind::ConnectionRefused => REFUSED.to_owned(),
        ErrorKind::ConnectionReset => "the connection was reset".to_owned(),
        ErrorKind::UnexpectedEof => "the connection was closed".to_owned(),
        ErrorKind::HostUnreachable => UNREACHABLE.to_owned(),
        ErrorKind::NetworkUnreachable => NO_ROUTE.to_owned(),
        _ => error.to_string(),
    }
}
