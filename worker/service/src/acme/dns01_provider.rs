//! DNS-01 challenges in zones that stay at a provider. An API accepts a record well before its name
//! servers have it, so the worker queries them before it lets the certificate authority validate.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::join_all;
use hickory_proto::rr::{RData, RecordType};
use tokio::time::{Instant, sleep};
use windlass_adapters::dns_client::{response, value_text};
use windlass_model::acme::ChallengeProof;
use windlass_model::model::dns_provider::ChallengeProvider;
use windlass_model::model::names::Label;
use windlass_model::secrets::SecretText;

use super::cloudflare::CloudflareApi;
use super::dns_hook;
use super::resolver::{DnsLookup, Resolver};

/// After this the order fails, and is resumed later with its records still in place.
const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// Other sites of an anycast server may lag behind the one that the worker reaches.
const ANYCAST_DELAY: Duration = Duration::from_secs(5);
const QUERY_TIMEOUT: Duration = Duration::from_secs(3);
const MAX_NAME_SERVERS: usize = 8;
const MAX_ERROR_CHARS: usize = 600;

#[derive(Debug)]
pub(super) struct ProviderRecords {
    pub(super) provider: ChallengeProvider,
    pub(super) secret: Option<SecretText>,
    /// Those that are validated through DNS.
    pub(super) certificates: BTreeSet<Label>,
    pub(super) resolver: Resolver,
}

#[derive(Clone, Copy)]
enum Operation {
    Add,
    Remove,
}

#[derive(PartialEq, Eq)]
enum Propagation {
    Complete,
    MissingAt(SocketAddr),
    /// The name is an alias or delegated, or no authoritative server is reachable.
    Unknown,
}

impl ProviderRecords {
    pub(super) async fn write(&self, proofs: &[ChallengeProof]) -> Result<(), String> {
        let mut added = Vec::new();
        for proof in proofs {
            if self.propagation(proof).await != Propagation::Complete {
                self.change(Operation::Add, proof).await?;
                added.push(proof);
            }
        }
        if added.is_empty() {
            return Ok(());
        }
        let deadline = Instant::now() + PROPAGATION_TIMEOUT;
        sleep(POLL_INTERVAL).await;
        for proof in added {
            while let Some(server) = self.lacking(proof).await {
                if Instant::now() >= deadline {
                    let (name, seconds) = (record_name(proof), PROPAGATION_TIMEOUT.as_secs());
                    return Err(format!(
                        "the provider accepted the TXT record {name}, but {server} does not serve it after {seconds} s"
                    ));
                }
                sleep(POLL_INTERVAL).await;
            }
        }
        sleep(ANYCAST_DELAY).await;
        Ok(())
    }

    pub(super) async fn remove(&self, proofs: &[ChallengeProof]) {
        for proof in proofs {
            if let Err(why) = self.change(Operation::Remove, proof).await {
                tracing::warn!(
                    why,
                    "a challenge record remains at the DNS provider; delete it manually"
                );
            }
        }
    }

    async fn change(&self, operation: Operation, proof: &ChallengeProof) -> Result<(), String> {
        if let (Some(name), None) = (self.provider.secret(), &self.secret) {
            return Err(format!(
                "the secret `{name}` for the DNS provider is missing: run `windlass secret set {name}`"
            ));
        }
        let secret = self
            .secret
            .as_ref()
            .map_or("", |secret| secret.reveal().trim());
        let (name, value) = (record_name(proof), proof.answer.as_str());
        let result = match &self.provider {
            ChallengeProvider::Cloudflare { .. } => {
                let api = CloudflareApi::new(secret)?;
                match operation {
                    Operation::Add => api.add(&name, value).await,
                    Operation::Remove => api.remove(&name, value).await,
                }
            }
            ChallengeProvider::Hook { name: hook, .. } => {
                let verb = match operation {
                    Operation::Add => "present",
                    Operation::Remove => "cleanup",
                };
                let absolute = format!("{name}.");
                dns_hook::run(hook.as_str(), [verb, absolute.as_str(), value], secret).await
            }
        };
        result.map_err(|why| {
            format!(
                "cannot change the TXT record {name}: {}",
                redacted(why, secret)
            )
        })
    }

    /// A server that does not have the record yet.
    async fn lacking(&self, proof: &ChallengeProof) -> Option<String> {
        match self.propagation(proof).await {
            Propagation::Complete => None,
            Propagation::MissingAt(server) => Some(format!("the name server {}", server.ip())),
            // Only as a last resort, because resolvers cache the absence of a record.
            Propagation::Unknown => {
                let is_proof = |data: &RData| (value_text(data) == proof.answer).then_some(());
                let name = record_name(proof);
                let found = self
                    .resolver
                    .look_up(&name, RecordType::TXT, is_proof)
                    .await;
                (!matches!(found, DnsLookup::These(_))).then(|| "public DNS".to_owned())
            }
        }
    }

    async fn propagation(&self, proof: &ChallengeProof) -> Propagation {
        let name = record_name(proof);
        let servers = self.name_servers(&name).await;
        let mut queries = Vec::new();
        for server in &servers {
            queries.push(response(*server, &name, RecordType::TXT, QUERY_TIMEOUT));
        }
        let answers = join_all(queries).await;
        let (mut is_served, mut aliased) = (false, None);
        for (server, answer) in servers.into_iter().zip(answers) {
            let Some(answer) = answer.ok().filter(|answer| answer.metadata.authoritative) else {
                continue;
            };
            let records = &answer.answers;
            if records
                .iter()
                .any(|record| value_text(&record.data) == proof.answer)
            {
                is_served = true;
            } else if records
                .iter()
                .any(|record| matches!(record.data, RData::CNAME(_)))
            {
                aliased = Some(server);
            } else {
                return Propagation::MissingAt(server);
            }
        }
        // A server that lags may still answer from a wildcard CNAME.
        match aliased {
            _ if !is_served => Propagation::Unknown,
            Some(server) => Propagation::MissingAt(server),
            None => Propagation::Complete,
        }
    }

    /// Of the closest zone above the name.
    async fn name_servers(&self, name: &str) -> Vec<SocketAddr> {
        let mut servers = Vec::new();
        let mut rest = name;
        while let Some((_, zone)) = rest.split_once('.') {
            rest = zone;
            let hosts = match self
                .resolver
                .look_up(zone, RecordType::NS, server_name)
                .await
            {
                DnsLookup::These(hosts) => hosts,
                DnsLookup::Nothing => continue,
                DnsLookup::Unknown(_) => break,
            };
            for host in hosts.into_iter().take(MAX_NAME_SERVERS) {
                if let DnsLookup::These(addresses) = self.resolver.addresses(&host).await {
                    servers.extend(addresses.into_iter().map(|ip| SocketAddr::new(ip, 53)));
                }
            }
            break;
        }
        servers
    }
}

fn server_name(data: &RData) -> Option<String> {
    match data {
        RData::NS(server) => Some(server.0.to_ascii()),
        _ => None,
    }
}

fn record_name(proof: &ChallengeProof) -> String {
    format!("_acme-challenge.{}", proof.name.base())
}

/// A hook may print its secret, or one value of `KEY=VALUE` lines.
fn redacted(mut text: String, secret: &str) -> String {
    let parts = secret.split(|c: char| c.is_whitespace() || "=:\"'".contains(c));
    for part in std::iter::once(secret)
        .chain(parts)
        .filter(|part| part.len() >= 4)
    {
        text = text.replace(part, "[secret]");
    }
    text.chars()
        .filter(|c| !c.is_control())
        .take(MAX_ERROR_CHARS)
        .collect()
}
