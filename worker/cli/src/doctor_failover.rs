//! Queries each name server of DNS failover directly, because a resolver hides one that fails.

use std::io::ErrorKind;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use futures_util::future::join_all;
use hickory_proto::rr::RecordType;
use windlass_adapters::dns_client::{self, NoAnswer};
use windlass_model::model::dns_failover::FailoverZone;
use windlass_report::report::doctor::DoctorCheck;

const TIMEOUT: Duration = Duration::from_secs(5);

/// One check for each address, except IPv6 addresses if this machine has no IPv6.
pub(super) async fn name_servers(zone: Option<&FailoverZone>) -> Vec<DoctorCheck> {
    let Some(zone) = zone else {
        return Vec::new();
    };
    let mut queries = Vec::new();
    for (server, addresses) in &zone.servers {
        queries.extend(addresses.iter().map(|it| check(&zone.name, server, *it)));
    }
    join_all(queries).await.into_iter().flatten().collect()
}

async fn check(zone: &str, server: &str, address: IpAddr) -> Option<DoctorCheck> {
    let socket = SocketAddr::new(address, 53);
    let problem = match dns_client::query(socket, zone, RecordType::SOA, TIMEOUT).await {
        Ok(answer) if answer.metadata.authoritative && !answer.answers.is_empty() => None,
        Ok(_) => Some(format!("it does not serve {zone}")),
        Err(NoAnswer::Io(error))
            if address.is_ipv6() && error.kind() != ErrorKind::ConnectionRefused =>
        {
            return None;
        }
        Err(error) => Some(error.to_string()),
    };
    Some(DoctorCheck {
        what: format!("name server {server} at {address}"),
        ok: problem.is_none(),
        said: problem.unwrap_or_else(|| format!("it serves {zone}")),
    })
}
