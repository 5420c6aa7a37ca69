//! `windlass doctor --dns`: compares public DNS with the records that the owner must set. A surplus
//! record counts too: a forgotten AAAA record misleads visitors and certificate authorities.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{AddrParseError, SocketAddr};

use clap::Args;
use futures_util::{StreamExt as _, stream};
use hickory_proto::rr::{self, RData};
use windlass_model::model::RecordType;
use windlass_model::model::dns_failover::FailoverZone;
use windlass_model::model::names::is_under;
use windlass_operations::console::Console as _;
use windlass_operations::setup::dns_records::{self, OwnerRecords};
use windlass_report::report::doctor::DoctorCheck;
use windlass_report::report::message::{Level, Message, Text};
use windlass_service::acme::{DnsLookup, Resolver};

use super::Exit;
use super::doctor_delegation::{ParentAnswer, ask_parent, host};
use super::doctor_failover;
use super::doctor_proxy::ProxiedNames;
use super::session::Session;

const QUERIES_AT_ONCE: usize = 16;
const MISMATCH: &str = "DNS does not match the cluster.";

/// The values for each name and type, or why they are unknown.
type Answers = BTreeMap<(String, RecordType), Result<BTreeSet<String>, String>>;

#[derive(Debug, Args)]
pub(super) struct DnsCheckArgs {
    /// Check the records at your DNS provider or registrar instead, and list those to change.
    #[arg(long, conflicts_with = "nodes")]
    pub(super) dns: bool,
    /// Query this name server (default: this machine's resolvers).
    #[arg(long, value_name = "ADDRESS[:PORT]", requires = "dns", value_parser = name_server)]
    resolver: Vec<SocketAddr>,
}

fn name_server(text: &str) -> Result<SocketAddr, AddrParseError> {
    text.parse()
        .or_else(|_| text.parse().map(|address| SocketAddr::new(address, 53)))
}

#[tokio::main]
pub(super) async fn run(session: &Session<'_>, args: &DnsCheckArgs) -> anyhow::Result<Exit> {
    let Some(model) = session.model()? else {
        return Ok(Exit::Findings);
    };
    let resolver = Resolver::asking(args.resolver.clone());
    let needed = dns_records::needed(&model);
    let (mut answers, unchecked) = Box::pin(look_up(&resolver, &needed)).await;
    let failover = FailoverZone::of(&model);
    if let Some(zone) = &failover {
        let surplus = Box::pin(conflicts(&resolver, &answers, &zone.name)).await;
        answers.extend(surplus);
    }
    let servers = doctor_failover::name_servers(failover.as_ref()).await;
    let mut found = OwnerRecords::new();
    for (key, answer) in &answers {
        found.insert(key.clone(), answer.clone().unwrap_or_default());
    }
    let proxied = ProxiedNames::among(&model, &needed, &found);
    let mut checks = compare(&answers, &needed, &proxied);
    let failure = answers.iter().find_map(|((name, _), answer)| {
        let why = answer.as_ref().err()?;
        Some(format!("Looking up {name} failed: {why}."))
    });
    let layout = session.output.layout();
    let changes = dns_records::changes(&layout, &found, &proxied.visible);
    let message = verdict(&needed, &checks, &servers, failure, !changes.is_empty());
    let mut message = proxied.advise(message);
    checks.extend(servers);
    let is_right = checks.iter().all(|check| check.ok);
    if !unchecked.is_empty() {
        let text = Text::from(
            "The registrar's records were not checked: no separate parent zone was found for ",
        );
        message = message.about(text.join(Text::list(unchecked, 4)).ended());
    }
    let mut details = changes;
    let changed = dns_records::changed_in_place(&found, &proxied.visible);
    if let Some(seconds) = Box::pin(negative_ttl(&resolver, &changed)).await {
        let note = format!("Your zone's negative TTL is up to {seconds} seconds.");
        details += &layout.paragraph(&Text::from(note));
    }
    details += &proxied.hidden(&layout, &needed);
    session
        .output
        .result(&checks, || layout.with_details(&message, &details))?;
    Ok(if is_right { Exit::Done } else { Exit::Findings })
}

fn compare(answers: &Answers, needed: &OwnerRecords, proxied: &ProxiedNames) -> Vec<DoctorCheck> {
    let nothing = BTreeSet::new();
    let mut checks = Vec::new();
    for (key, answer) in answers {
        let (name, kind) = key;
        let (records, note) = match proxied.is_trusted(name) {
            true => (&proxied.visible, " (proxied)"),
            false => (needed, ""),
        };
        let wanted = records.get(key).unwrap_or(&nothing);
        let ok = answer.as_ref() == Ok(wanted);
        let said = match answer {
            Ok(values) if ok => listed(values) + note,
            Ok(values) => format!("{} instead of {}", listed(values), listed(wanted)),
            Err(why) => why.clone(),
        };
        let what = format!("dns {name} {kind}");
        checks.push(DoctorCheck { what, ok, said });
    }
    checks
}

/// `failure`: why a lookup had no answer.
fn verdict(
    needed: &OwnerRecords,
    records: &[DoctorCheck],
    servers: &[DoctorCheck],
    failure: Option<String>,
    has_changes: bool,
) -> Message {
    let failing = Vec::from_iter(servers.iter().filter(|check| !check.ok));
    let is_right = records.iter().all(|check| check.ok);
    let names: BTreeSet<&String> = needed.keys().map(|(name, _)| name).collect();
    let mut message = match failure {
        Some(why) => {
            Message::new(Level::Attention, "DNS could not be verified.").about(Text::told(&why))
        }
        None if is_right && !failing.is_empty() => Message::new(
            Level::Attention,
            "The records are correct, but a name server fails.",
        ),
        None if names.is_empty() => Message::new(Level::Fine, "No DNS record is needed."),
        None if is_right => {
            let headline = Text::from("DNS is correct for ").join(Text::list(names, 4));
            Message::new(Level::Fine, headline.ended())
        }
        None if !has_changes => Message::new(Level::Attention, MISMATCH),
        None => Message::new(Level::Attention, MISMATCH)
            .about("Make these changes at your DNS provider or registrar.")
            .about("Resolvers keep an old answer until its TTL expires."),
    };
    for DoctorCheck { what, said, .. } in &failing {
        message = message.about(format!("The {what} fails: {said}."));
    }
    if failing.is_empty() {
        return message;
    }
    message.about(
        "Its node must be up and rolled out, and its provider must allow UDP and TCP port 53.",
    )
}

/// The records to delete first: addresses in place of a CNAME, and a CNAME into the failover zone
/// in place of addresses.
async fn conflicts(resolver: &Resolver, answers: &Answers, zone: &str) -> Answers {
    let mut found = Answers::new();
    for ((name, kind), answer) in answers {
        let others: &[RecordType] = match kind {
            RecordType::Cname if answer.as_ref().is_ok_and(BTreeSet::is_empty) => {
                &[RecordType::A, RecordType::Aaaa]
            }
            RecordType::A => &[RecordType::Cname],
            _ => &[],
        };
        for &other in others {
            let mut values = query(resolver, name, other).await.unwrap_or_default();
            values.retain(|value| other != RecordType::Cname || is_under(value, zone));
            if values.is_empty() {
                continue;
            }
            if other == RecordType::Cname {
                // The addresses that the resolver returned are those of the target.
                for family in [RecordType::A, RecordType::Aaaa] {
                    found.insert((name.clone(), family), Ok(BTreeSet::new()));
                }
            }
            found.insert((name.clone(), other), Ok(values));
        }
    }
    found
}

/// The longest time for which resolvers may cache that one of these names has no record.
async fn negative_ttl(resolver: &Resolver, names: &[&String]) -> Option<u32> {
    let minimum = |data: &RData| match data {
        RData::SOA(soa) => Some(soa.minimum),
        _ => None,
    };
    let parents = names.iter().filter_map(|name| name.split_once('.'));
    let parents: BTreeSet<&str> = parents.map(|(_, parent)| parent).collect();
    let mut longest: Option<u32> = None;
    for mut zone in parents {
        while let Some((_, above)) = zone.split_once('.') {
            let answer = resolver.look_up(zone, rr::RecordType::SOA, minimum).await;
            if let DnsLookup::These(seconds) = answer {
                longest = longest.max(seconds.into_iter().max());
                break;
            }
            zone = above;
        }
    }
    longest
}

/// Also returns the zones whose delegation cannot be seen.
async fn look_up<'a>(resolver: &Resolver, needed: &'a OwnerRecords) -> (Answers, Vec<&'a String>) {
    let queries = needed
        .keys()
        .map(|key| async move { (key.clone(), query(resolver, &key.0, key.1).await) });
    let mut answers: Answers = stream::iter(queries)
        .buffered(QUERIES_AT_ONCE)
        .collect()
        .await;
    let zones = needed.keys().filter(|(_, kind)| *kind == RecordType::Ns);
    let queries = zones.map(|(zone, _)| async move { (zone, ask_parent(resolver, zone).await) });
    let mut parents = stream::iter(queries).buffered(QUERIES_AT_ONCE);
    let mut unchecked = Vec::new();
    while let Some((zone, answer)) = parents.next().await {
        match answer {
            ParentAnswer::Records(records) => answers.extend(differences(needed, zone, &records)),
            ParentAnswer::Hidden => unchecked.push(zone),
            ParentAnswer::Unreachable => {
                let why = "the name servers of its parent zone do not answer".to_owned();
                answers.insert((zone.clone(), RecordType::Ns), Err(why));
            }
        }
    }
    (answers, unchecked)
}

/// What the registrar has instead of the needed records, including glue of a surplus address family.
fn differences(needed: &OwnerRecords, zone: &str, registered: &OwnerRecords) -> Answers {
    let mut answers = Answers::new();
    for (name, kind) in needed
        .keys()
        .filter(|(name, _)| name == zone || is_under(name, zone))
    {
        let kinds: &[RecordType] = match kind {
            RecordType::Ns => &[RecordType::Ns],
            _ => &[RecordType::A, RecordType::Aaaa],
        };
        for key in kinds.iter().map(|kind| (name.clone(), *kind)) {
            let values = registered.get(&key);
            if values != needed.get(&key) {
                answers.insert(key, Ok(values.cloned().unwrap_or_default()));
            }
        }
    }
    answers
}

async fn query(
    resolver: &Resolver,
    name: &str,
    kind: RecordType,
) -> Result<BTreeSet<String>, String> {
    let kind = rr::RecordType::from(kind.number());
    let value = |data: &RData| match data {
        _ if data.record_type() != kind => None,
        RData::NS(server) => Some(host(&server.0)),
        RData::CNAME(target) => Some(host(&target.0)),
        address => Some(address.to_string()),
    };
    let name = name.replace('*', "windlass-check");
    match resolver.look_up(&name, kind, value).await {
        DnsLookup::These(values) => Ok(values.into_iter().collect()),
        DnsLookup::Nothing => Ok(BTreeSet::new()),
        DnsLookup::Unknown(why) => Err(why),
    }
}

fn listed(values: &BTreeSet<String>) -> String {
    if values.is_empty() {
        return "no record".to_owned();
    }
    Text::list(values, usize::MAX).plain()
}
