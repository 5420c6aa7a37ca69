//! Answers the queries of a comparison. Unlike a gate's probe it reports what it saw, and judges
//! nothing.

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::time::Duration;

use hickory_proto::op::{Message, MessageType, OpCode, Query, ResponseCode};
use hickory_proto::rr::{DNSClass, RecordType};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::timeout;
use windlass_engine::regression::{DnsPrivilege, ProbeAnswer, ProbeQuery, ProbeRequest};

use super::trust::Trust;
use super::{dns, tcp, visitor};
use crate::dns_client::{fqdn, value_text};

/// The same for all processes with one view of the network.
pub(super) fn vantage() -> String {
    let boot = std::fs::read_to_string("/proc/sys/kernel/random/boot_id");
    match (boot, std::fs::read_link("/proc/self/ns/net")) {
        (Ok(boot), Ok(network)) => format!("{} {}", boot.trim(), network.display()),
        _ => uuid::Uuid::new_v4().to_string(),
    }
}

pub(super) async fn observe(query: &ProbeQuery, trust: &Trust, limit: Duration) -> ProbeAnswer {
    let to = query.to;
    let granted = match &query.request {
        ProbeRequest::Connect => return connect(to, limit).await,
        ProbeRequest::Page { url, client } => {
            let page = visitor::visit(to, url, *client, &trust.now(), limit).await;
            return page.map_or_else(ProbeAnswer::Failed, ProbeAnswer::Page);
        }
        ProbeRequest::Records {
            name,
            rtype,
            defined,
        } => {
            let answer = records(to, name, rtype, defined, limit).await;
            return answer.unwrap_or_else(ProbeAnswer::Failed);
        }
        ProbeRequest::Greeting => timeout(limit, greets(to)).await,
        ProbeRequest::Privilege { zone, privilege } => {
            timeout(limit, grants(to, zone, *privilege)).await
        }
    };
    match granted {
        Ok(Ok(true)) => ProbeAnswer::Granted,
        Ok(Ok(false)) => ProbeAnswer::Denied,
        Ok(Err(error)) => ProbeAnswer::Failed(tcp::error_text(&error)),
        Err(_) => ProbeAnswer::Failed(tcp::no_answer(limit)),
    }
}

async fn connect(to: SocketAddr, limit: Duration) -> ProbeAnswer {
    match timeout(limit, TcpStream::connect(to)).await {
        Ok(Ok(_)) => ProbeAnswer::Open,
        Ok(Err(error)) => match error.kind() {
            ErrorKind::ConnectionRefused => ProbeAnswer::Refused,
            ErrorKind::HostUnreachable | ErrorKind::PermissionDenied => ProbeAnswer::Dropped,
            _ => ProbeAnswer::NoRoute,
        },
        Err(_) => ProbeAnswer::Dropped,
    }
}

async fn greets(to: SocketAddr) -> io::Result<bool> {
    Ok(TcpStream::connect(to).await?.read(&mut [0; 256]).await? > 0)
}

async fn records(
    server: SocketAddr,
    name: &str,
    rtype: &str,
    defined: &[String],
    limit: Duration,
) -> Result<ProbeAnswer, String> {
    let kind = dns::record_type(rtype)?;
    let answer = dns::ask(server, name, kind, limit).await?;
    if answer.answers.is_empty() || !answer.metadata.authoritative {
        return Err("there is no authoritative record".to_owned());
    }
    let values = Vec::from_iter(answer.answers.iter().map(|it| value_text(&it.data)));
    let as_defined = defined.is_empty()
        || values.len() == defined.len() && dns::compare_records(&answer, kind, defined).is_ok();
    Ok(ProbeAnswer::Records { values, as_defined })
}

/// No request makes the server query another one or change a zone: recursion shows in a flag of the
/// answer for its own zone, and the update is empty.
async fn grants(server: SocketAddr, zone: &str, privilege: DnsPrivilege) -> io::Result<bool> {
    let (code, name, kind, class) = match privilege {
        DnsPrivilege::Recursion => (OpCode::Query, zone, RecordType::SOA, DNSClass::IN),
        DnsPrivilege::Transfer => (OpCode::Query, zone, RecordType::AXFR, DNSClass::IN),
        DnsPrivilege::Update => (OpCode::Update, zone, RecordType::SOA, DNSClass::IN),
        DnsPrivilege::Version => (OpCode::Query, "version.bind", RecordType::TXT, DNSClass::CH),
    };
    let mut question = Query::query(fqdn(name).map_err(io::Error::other)?, kind);
    question.set_query_class(class);
    let mut request = Message::new(1, MessageType::Query, code);
    request.add_query(question);
    let request = request.to_vec().map_err(io::Error::other)?;
    let response = if privilege == DnsPrivilege::Update {
        // Over TCP, BIND applies an `update-policy` to each record, and so takes an empty update.
        over_udp(server, &request).await?
    } else {
        over_tcp(server, &request).await?
    };
    let response = Message::from_vec(&response).map_err(io::Error::other)?;
    Ok(match privilege {
        DnsPrivilege::Recursion => response.metadata.recursion_available,
        DnsPrivilege::Update => response.metadata.response_code == ResponseCode::NoError,
        DnsPrivilege::Transfer | DnsPrivilege::Version => !response.answers.is_empty(),
    })
}

async fn over_tcp(server: SocketAddr, request: &[u8]) -> io::Result<Vec<u8>> {
    let length = u16::try_from(request.len()).map_err(io::Error::other)?;
    let mut stream = TcpStream::connect(server).await?;
    stream
        .write_all(&[&length.to_be_bytes()[..], request].concat())
        .await?;
    let mut response = vec![0; usize::from(stream.read_u16().await?)];
    stream.read_exact(&mut response).await?;
    Ok(response)
}

async fn over_udp(server: SocketAddr, request: &[u8]) -> io::Result<Vec<u8>> {
    let any = if server.is_ipv4() {
        "0.0.0.0:0"
    } else {
        "[::]:0"
    };
    let socket = tokio::net::UdpSocket::bind(any).await?;
    socket.connect(server).await?;
    socket.send(request).await?;
    let mut response = vec![0; 512];
    let length = socket.recv(&mut response).await?;
    response.truncate(length);
    Ok(response)
}
