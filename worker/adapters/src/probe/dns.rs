//! What one name server answers, and what it lets a stranger do.

use std::io;
use std::net::SocketAddr;
use std::str::FromStr as _;
use std::time::Duration;

use hickory_proto::op::{Message, MessageType, OpCode, Query, ResponseCode};
use hickory_proto::rr::{DNSClass, RData, RecordType};
use hickory_proto::serialize::binary::BinEncodable as _;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use windlass_engine::probe::{AnswerRecord, DnsAnswer, ProbeError};
use windlass_engine::regression::DnsPrivilege;
use windlass_model::model::{self, derive::spellings};

use super::tcp;
use crate::dns_client::{self, NoAnswer, fqdn, value_text};

pub(super) async fn lookup(
    server: SocketAddr,
    name: &str,
    rtype: &str,
    limit: Duration,
) -> Result<DnsAnswer, ProbeError> {
    let kind: RecordType = match rtype.parse::<model::RecordType>() {
        Ok(kind) => kind.number().into(),
        Err(why) => RecordType::from_str(&rtype.to_ascii_uppercase())
            .map_err(|_| ProbeError::NotAttempted(why))?,
    };
    let message = dns_client::query(server, name, kind, limit).await;
    let message = message.map_err(|why| match why {
        NoAnswer::Silence => ProbeError::TimedOut(limit),
        NoAnswer::Io(error) => tcp::io_error(error),
        NoAnswer::NoName(_) => ProbeError::NotAttempted(why.to_string()),
        NoAnswer::Other(why) => ProbeError::BadResponse(why),
    })?;
    let values = || message.answers.iter().map(|record| &record.data);
    Ok(DnsAnswer {
        asked: model::RecordType::of_number(kind.into()),
        is_authoritative: message.metadata.authoritative,
        serial: values().find_map(|data| match data {
            RData::SOA(soa) => Some(soa.serial),
            _ => None,
        }),
        records: values().map(record).collect(),
    })
}

fn record(data: &RData) -> AnswerRecord {
    let kind = model::RecordType::of_number(data.record_type().into());
    let (value, bytes) = (value_text(data), data.to_bytes().ok());
    let others = bytes.into_iter().flat_map(|bytes| spellings(kind, &bytes));
    let known = (!matches!(data, RData::Unknown { .. })).then(|| value.clone());
    AnswerRecord {
        kind,
        value,
        spellings: known.into_iter().chain(others).collect(),
    }
}

/// No request makes the server query another one or change a zone: recursion shows in a flag of the
/// answer for its own zone, and the update is empty.
pub(super) async fn grants(
    server: SocketAddr,
    zone: &str,
    privilege: DnsPrivilege,
) -> io::Result<bool> {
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
