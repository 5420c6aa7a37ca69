//! Reads a zone's delegation from the name servers of its parent, which publish what the registrar
//! has. Resolvers prefer the zone's own records (RFC 2181, 5.4.1), and so hide the difference.

use std::net::SocketAddr;
use std::time::Duration;

use futures_util::stream::{FuturesUnordered, StreamExt as _};
use hickory_proto::op::{Message, ResponseCode};
use hickory_proto::rr::{self, Name, RData};
use windlass_adapters::dns_client;
use windlass_model::model::RecordType;
use windlass_model::model::names::is_under;
use windlass_operations::setup::dns_records::OwnerRecords;
use windlass_service::acme::{DnsLookup, Resolver};

const TIMEOUT: Duration = Duration::from_secs(5);
const SERVERS_AT_ONCE: usize = 4;

pub(super) enum ParentAnswer {
    /// The NS and glue records; none if the zone is not delegated.
    Records(OwnerRecords),
    /// The resolver knows no parent, as for a private top-level domain, or the parent's server
    /// has the zone itself.
    Hidden,
    Unreachable,
}

pub(super) async fn ask_parent(resolver: &Resolver, zone: &str) -> ParentAnswer {
    let server = |data: &RData| match data {
        RData::NS(server) => Some(host(&server.0)),
        _ => None,
    };
    let mut name = zone;
    while let Some((_, parent)) = name.split_once('.') {
        if let DnsLookup::These(servers) =
            resolver.look_up(parent, rr::RecordType::NS, server).await
        {
            return first_answer(resolver, &servers, zone).await;
        }
        name = parent;
    }
    ParentAnswer::Hidden
}

async fn first_answer(resolver: &Resolver, servers: &[String], zone: &str) -> ParentAnswer {
    let mut queries = FuturesUnordered::new();
    for server in servers.iter().take(SERVERS_AT_ONCE) {
        for family in [rr::RecordType::A, rr::RecordType::AAAA] {
            queries.push(async move {
                let DnsLookup::These(addresses) =
                    resolver.look_up(server, family, RData::ip_addr).await
                else {
                    return None;
                };
                let socket = SocketAddr::new(*addresses.first()?, 53);
                let response =
                    dns_client::response(socket, zone, rr::RecordType::NS, TIMEOUT).await;
                delegation(&response.ok()?, zone)
            });
        }
    }
    while let Some(answer) = queries.next().await {
        if let Some(answer) = answer {
            return answer;
        }
    }
    ParentAnswer::Unreachable
}

/// `None` for an error, and for the cached answer of a resolver that intercepts port 53.
fn delegation(response: &Message, zone: &str) -> Option<ParentAnswer> {
    let is_authoritative = response.metadata.authoritative;
    if !matches!(
        response.metadata.response_code,
        ResponseCode::NoError | ResponseCode::NXDomain
    ) {
        return None;
    }
    if !response.answers.is_empty() {
        return is_authoritative.then_some(ParentAnswer::Hidden);
    }
    let mut records = OwnerRecords::new();
    for record in response.authorities.iter().chain(&response.additionals) {
        let name = host(&record.name);
        let (kind, value) = match &record.data {
            RData::NS(server) if name == zone => (RecordType::Ns, host(&server.0)),
            RData::A(address) if is_under(&name, zone) => (RecordType::A, address.to_string()),
            RData::AAAA(address) if is_under(&name, zone) => {
                (RecordType::Aaaa, address.to_string())
            }
            _ => continue,
        };
        records.entry((name, kind)).or_default().insert(value);
    }
    (is_authoritative || !records.is_empty()).then_some(ParentAnswer::Records(records))
}

pub(super) fn host(name: &Name) -> String {
    name.to_ascii().trim_end_matches('.').to_lowercase()
}
