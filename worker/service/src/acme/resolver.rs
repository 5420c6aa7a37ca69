//! Looks names up in public DNS, which authorities rely on: addresses, and the delegation of zones.
//! The definitions say what our own servers answer, but the registrar decides whether resolvers ask
//! them.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use hickory_net::NetError;
use hickory_net::runtime::TokioRuntimeProvider;
use hickory_proto::rr::{Name, RData, RecordType};
use hickory_resolver::TokioResolver;
use hickory_resolver::config::{
    ConnectionConfig, NameServerConfig, ResolveHosts, ResolverConfig, ServerOrderingStrategy,
};
use hickory_resolver::system_conf::read_system_conf;
use windlass_adapters::dns_client::fqdn;
use windlass_model::acme::DesiredCertificate;
use windlass_model::model::names::{DomainName, HostName};

/// For one question to all servers together: a resolver that is down must not delay orders for
/// long.
const LIMIT: Duration = Duration::from_secs(5);
/// The least time for each server, which may have to resolve the name itself.
const EACH: Duration = Duration::from_millis(2500);
/// More names than an operator reads.
const SHOWN: usize = 8;
/// The other possible cause where public DNS differs from the definitions.
pub(super) const OTHERWISE: &str = "if only the worker's own network gets this answer, name public resolvers as `acme.resolvers` in worker.yaml";

/// Asks recursive name servers. Caches nothing, so that a correction at the registrar counts as
/// soon as those servers know it.
#[derive(Debug, Clone, Default)]
pub struct Resolver {
    /// In the order in which they are asked. Empty: the machine's own resolvers.
    servers: Vec<SocketAddr>,
}

/// The answer of public DNS.
#[derive(Debug)]
pub enum DnsLookup<T> {
    /// Never empty.
    These(Vec<T>),
    /// There is no such record.
    Nothing,
    /// No server answered. That concerns only our resolvers; an authority has others.
    Unknown(String),
}

impl Resolver {
    pub fn asking(servers: Vec<SocketAddr>) -> Self {
        Self { servers }
    }

    /// The addresses of a name.
    pub(crate) async fn addresses(&self, name: &str) -> DnsLookup<IpAddr> {
        let address = |data: &RData| match data {
            RData::A(own) => Some(IpAddr::V4(own.0)),
            RData::AAAA(own) => Some(IpAddr::V6(own.0)),
            _ => None,
        };
        let both = tokio::join!(
            self.look_up(name, RecordType::A, address),
            self.look_up(name, RecordType::AAAA, address),
        );
        match both {
            (DnsLookup::These(mut all), DnsLookup::These(more)) => {
                all.extend(more);
                DnsLookup::These(all)
            }
            (DnsLookup::These(all), _) | (_, DnsLookup::These(all)) => DnsLookup::These(all),
            (DnsLookup::Unknown(why), _) | (_, DnsLookup::Unknown(why)) => DnsLookup::Unknown(why),
            (DnsLookup::Nothing, DnsLookup::Nothing) => DnsLookup::Nothing,
        }
    }

    /// Checks that public DNS delegates each of these zones to our servers. The error names the
    /// servers that it found.
    pub(super) async fn are_ours(
        &self,
        wanted: &DesiredCertificate,
        zones: impl IntoIterator<Item = &DomainName>,
    ) -> Result<(), String> {
        let asked = zones.into_iter().map(|zone| self.is_ours(wanted, zone));
        let all = futures_util::future::join_all(asked).await;
        let wrong: BTreeSet<String> = all.into_iter().filter_map(Result::err).collect();
        match wrong.is_empty() {
            true => Ok(()),
            false => Err(wrong.into_iter().collect::<Vec<_>>().join("; ")),
        }
    }

    /// A zone inside another of ours may be too new for the resolver. Its delegation is then our
    /// own record, and that of the zone above decides.
    async fn is_ours(&self, wanted: &DesiredCertificate, zone: &DomainName) -> Result<(), String> {
        let server = |data: &RData| match data {
            RData::NS(own) => Some(own.0.to_ascii().trim_end_matches('.').to_lowercase()),
            _ => None,
        };
        let mut missing = Ok(());
        for (zone, own) in wanted.upwards(zone) {
            let ours = listed(own.iter().map(HostName::as_str));
            match self.look_up(zone.as_str(), RecordType::NS, server).await {
                DnsLookup::These(found) if found.iter().any(|name| is_among(name, own)) => {
                    return Ok(());
                }
                DnsLookup::These(found) => {
                    let found = listed(found.iter().map(String::as_str));
                    return Err(format!(
                        "in public DNS {zone} is delegated to {found}, and not to {ours}: correct the delegation at the \
                         registrar; {OTHERWISE}"
                    ));
                }
                DnsLookup::Nothing => {
                    missing = Err(format!(
                        "in public DNS {zone} is not delegated: have the registrar delegate it to {ours}; {OTHERWISE}"
                    ));
                }
                DnsLookup::Unknown(why) => {
                    unknown(zone.as_str(), &why);
                    return Ok(());
                }
            }
        }
        missing
    }

    fn servers(&self) -> Result<Vec<NameServerConfig>, NetError> {
        if self.servers.is_empty() {
            // Read for each question, because networks change while the worker runs.
            return Ok(read_system_conf()?.0.name_servers().to_vec());
        }
        let server = |at: &SocketAddr| {
            let mut ways = vec![ConnectionConfig::udp(), ConnectionConfig::tcp()];
            ways.iter_mut().for_each(|way| way.port = at.port());
            NameServerConfig::new(at.ip(), true, ways)
        };
        Ok(self.servers.iter().map(server).collect())
    }

    /// The first server that has an answer counts.
    pub async fn look_up<T>(
        &self,
        name: &str,
        kind: RecordType,
        fitting: impl Fn(&RData) -> Option<T>,
    ) -> DnsLookup<T> {
        let servers = match self.servers() {
            Ok(servers) => servers,
            Err(error) => return DnsLookup::Unknown(error.to_string()),
        };
        let Ok(name) = fqdn(name) else {
            return DnsLookup::Unknown(format!("{name:?} is not a name"));
        };
        let share = LIMIT / u32::try_from(servers.len()).unwrap_or(u32::MAX).max(1);
        let each = share.max(EACH);
        let mut silent = "no name server is configured".to_owned();
        for server in servers {
            let at = server.ip;
            let asked = tokio::time::timeout(each, ask(server, name.clone(), kind, each)).await;
            silent = match asked {
                Ok(Ok(records)) => {
                    let found: Vec<T> = records.iter().filter_map(&fitting).collect();
                    return match found.is_empty() {
                        true => DnsLookup::Nothing,
                        false => DnsLookup::These(found),
                    };
                }
                Ok(Err(error)) if error.is_no_records_found() => return DnsLookup::Nothing,
                Ok(Err(NetError::Timeout)) | Err(_) => format!("{at} does not answer"),
                Ok(Err(error)) => format!("{at}: {error}"),
            };
        }
        DnsLookup::Unknown(silent)
    }
}

async fn ask(
    server: NameServerConfig,
    name: Name,
    kind: RecordType,
    limit: Duration,
) -> Result<Vec<RData>, NetError> {
    let config = ResolverConfig::from_parts(None, Vec::new(), vec![server]);
    let mut builder = TokioResolver::builder_with_config(config, TokioRuntimeProvider::new());
    let options = builder.options_mut();
    options.timeout = limit;
    options.attempts = 0;
    options.cache_size = 0;
    options.server_ordering_strategy = ServerOrderingStrategy::UserProvidedOrder;
    // Authorities do not read this machine's hosts file.
    options.use_hosts_file = ResolveHosts::Never;
    let found = builder.build()?.lookup(name, kind).await?;
    Ok(found.answers().iter().map(|own| own.data.clone()).collect())
}

fn is_among(name: &str, servers: &[HostName]) -> bool {
    servers.iter().any(|own| own.as_str() == name)
}

/// Shortens long lists: a foreign zone may name any number of servers.
fn listed<'a>(names: impl Iterator<Item = &'a str>) -> String {
    let names: BTreeSet<&str> = names.collect();
    let shown: Vec<&str> = names.iter().copied().take(SHOWN).collect();
    let more = match names.len().saturating_sub(SHOWN) {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    format!("{}{more}", shown.join(", "))
}

/// Logs the assumption, which explains a later failure if the authority sees something else.
pub(super) fn unknown(name: &str, why: &str) {
    tracing::warn!(
        name,
        why,
        "public DNS did not answer; assuming what the definitions say"
    );
}
