//! Compares what each name server answers, and what it lets a stranger do.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};

use serde::{Deserialize, Serialize};
use windlass_model::ids::NodeName;
use windlass_model::model::dns_failover::FailoverZone;
use windlass_model::model::names::DomainName;
use windlass_model::model::record_set::RecordSet;
use windlass_model::model::regressions::RegressionKind as Kind;
use windlass_model::model::{Model, RecordType, Zone, derive, zone_of};

use super::commit::Commit;
use super::difference::Regression;
use super::expectation::ExpectedBehaviour;
use super::intent::{Intents, NodeAddress};
use super::query::{Behaviour, DnsPrivilege, ProbeAnswer, ProbeQuery, ProbeRequest};
use crate::effects::absolute;
use crate::plan::ChangeKind;

const MOST_ZONES: usize = 16;
/// For each server: of records, and of hosts.
const MOST_NAMES: usize = 128;
/// Each query from a node starts a process there.
const MOST_ZONES_FROM_NODES: usize = 2;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) enum NameRule {
    Answered,
    /// The zone's NS records lead to this address by this name.
    Delegated {
        server: String,
        is_login: bool,
    },
    Denied,
}

struct Builder<'a> {
    commit: &'a Commit<'a>,
    intents: &'a Intents,
    /// A zone is added, split or removed, so a server may be right only once its primary is.
    moves_zones: bool,
    all: Vec<ExpectedBehaviour<NameRule>>,
}

fn records(name: &str, kind: &str, defined: &[String]) -> ProbeRequest {
    ProbeRequest::Records {
        name: name.to_owned(),
        rtype: kind.to_owned(),
        defined: defined.to_vec(),
    }
}

pub(super) fn expectations(
    commit: &Commit<'_>,
    intents: &Intents,
) -> Vec<ExpectedBehaviour<NameRule>> {
    let model = commit.model;
    let mut builder = Builder {
        commit,
        intents,
        moves_zones: commit
            .changes()
            .any(|it| it.serial && it.kind != ChangeKind::Replace),
        all: Vec::new(),
    };
    let (sets, edited) = (derive::zones(model), commit.edited_files());
    let addresses = addresses_by_name(&sets);
    let mut zones = Vec::from_iter(&model.zones);
    zones.sort_by_key(|(_, zone)| !edited.contains(&*zone.file));
    zones.truncate(MOST_ZONES);
    for (index, &(name, zone)) in zones.iter().enumerate() {
        let sets = sets.get(name).map_or(&[][..], Vec::as_slice);
        builder.add_zone(name, zone, sets, MOST_NAMES / zones.len());
        builder.add_delegations(name, zone, &addresses, index < MOST_ZONES_FROM_NODES);
    }
    builder.add_hosts();
    builder.all
}

/// The addresses that DNS failover may take out of an answer at any time.
fn omittable_addresses(model: &Model) -> Vec<String> {
    let edges = FailoverZone::of(model).map(|_| derive::edge_addresses(model));
    edges.iter().flatten().map(ToString::to_string).collect()
}

fn addresses_by_name(zones: &BTreeMap<&DomainName, Vec<RecordSet>>) -> BTreeSet<(String, IpAddr)> {
    let mut all = BTreeSet::new();
    for (zone, sets) in zones {
        for set in sets
            .iter()
            .filter(|set| matches!(set.kind, RecordType::A | RecordType::Aaaa))
        {
            let addresses = set
                .values
                .iter()
                .filter_map(|value| value.parse::<IpAddr>().ok());
            all.extend(addresses.map(|address| (absolute(&set.name, zone), address)));
        }
    }
    all
}

impl Builder<'_> {
    fn primary(&self, zone: &Zone) -> Vec<NodeName> {
        let nodes = self.commit.model.nodes_of(&zone.primary);
        nodes.into_iter().cloned().collect()
    }

    /// At each server of the zone; without a zone, at every node.
    fn add(&mut self, zone: Option<&Zone>, request: &ProbeRequest, rule: &NameRule) {
        let primary = zone.map(|zone| self.primary(zone)).unwrap_or_default();
        let answering = zone.map(|zone| self.commit.model.nodes_of(zone.answering()));
        for (node, intent) in self.intents {
            let is_hidden = answering
                .as_ref()
                .is_some_and(|nodes| !nodes.contains(&node));
            if is_hidden && !primary.contains(node) {
                continue;
            }
            let addresses = intent
                .addresses
                .iter()
                .filter(|it| it.is_public && it.is_for_worker);
            let count = if matches!(rule, NameRule::Denied) {
                2
            } else {
                1
            };
            let needs = primary.iter().chain([node]).filter(|_| self.moves_zones);
            let needs = Vec::from_iter(needs.cloned());
            self.all
                .extend(addresses.take(count).map(|address| ExpectedBehaviour {
                    query: query(None, node, address, request.clone()),
                    rule: rule.clone(),
                    needs: needs.clone(),
                    affected_by: primary.clone(),
                }));
        }
    }

    fn add_zone(&mut self, name: &DomainName, zone: &Zone, sets: &[RecordSet], most: usize) {
        use DnsPrivilege::{Recursion, Transfer, Update, Version};
        for privilege in [Recursion, Transfer, Update, Version] {
            let request = ProbeRequest::Privilege {
                zone: name.to_string(),
                privilege,
            };
            self.add(Some(zone), &request, &NameRule::Denied);
        }
        let cuts = sets
            .iter()
            .filter(|set| set.kind == RecordType::Ns && set.name != "@");
        let cuts = Vec::from_iter(cuts.map(|set| format!(".{}", set.name)));
        let is_delegated = |set: &RecordSet| {
            cuts.iter()
                .any(|cut| format!(".{}", set.name).ends_with(cut))
        };
        // Some of every type, however many addresses the zone has.
        let mut counts = BTreeMap::<RecordType, usize>::new();
        let mut ranked = Vec::from_iter(sets.iter().filter(|set| !is_delegated(set)).map(|set| {
            let count = counts.entry(set.kind).or_default();
            *count += 1;
            (*count, set)
        }));
        ranked.sort_by_key(|(rank, _)| *rank);
        let omittable = omittable_addresses(self.commit.model);
        for (_, set) in ranked.into_iter().take(most) {
            let may_shrink =
                set.values.len() > 1 && set.values.iter().all(|it| omittable.contains(it));
            let request = records(
                &absolute(&set.name, name),
                &set.kind.to_string(),
                if may_shrink {
                    &[]
                } else {
                    set.values.as_slice()
                },
            );
            self.add(Some(zone), &request, &NameRule::Answered);
        }
    }

    /// A site needs its name, even if the commit lists the records as removed.
    fn add_hosts(&mut self) {
        let model = self.commit.model;
        let hosts = model
            .sites
            .values()
            .flat_map(|site| site.held().map(move |host| (site, host)));
        let without_records = hosts
            .map(|(site, host)| (site, host, zone_of(model, host)))
            .filter(|(site, _, zone)| site.dns.manage == zone.is_none());
        for (_, host, zone) in without_records.take(MOST_NAMES) {
            let request = records(&host.example(), "A", &[]);
            self.add(zone.map(|(_, zone)| &**zone), &request, &NameRule::Answered);
        }
    }

    fn add_delegations(
        &mut self,
        name: &DomainName,
        zone: &Zone,
        published: &BTreeSet<(String, IpAddr)>,
        from_nodes: bool,
    ) {
        let primary = self.primary(zone);
        for (node, intent) in self.intents {
            for address in intent.addresses.iter().filter(|address| address.is_public) {
                let mut servers = zone.nameservers.iter().map(ToString::to_string);
                let Some(server) =
                    servers.find(|it| published.contains(&(it.clone(), address.dialled)))
                else {
                    continue;
                };
                let serves = self.commit.model.nodes_of(zone.answering()).contains(&node);
                let is_new = self.commit.plan.turns.get(node).is_some_and(|turn| {
                    turn.changes
                        .iter()
                        .any(|change| change.kind == ChangeKind::Create)
                });
                // A new secondary gets the zone only once the primary knows it.
                let waits = self.moves_zones || serves && is_new;
                let needs = primary.iter().filter(|_| waits).chain([node]);
                let needs = Vec::from_iter(needs.cloned());
                for from in address
                    .observers()
                    .filter(|from| from_nodes || from.is_none())
                {
                    self.all.push(ExpectedBehaviour {
                        query: query(from, node, address, records(name.as_str(), "SOA", &[])),
                        rule: NameRule::Delegated {
                            server: server.clone(),
                            is_login: address.is_login,
                        },
                        needs: needs.clone(),
                        affected_by: primary.clone(),
                    });
                }
            }
        }
    }
}

fn query(
    from: Option<NodeName>,
    node: &NodeName,
    address: &NodeAddress,
    request: ProbeRequest,
) -> ProbeQuery {
    ProbeQuery {
        from,
        node: node.clone(),
        to: SocketAddr::new(address.dialled, 53),
        request,
    }
}

/// Whether the servers had such records before the roll, and none with this value.
fn lacked(before: &Behaviour, owner: &str, kind: &str, value: &str) -> bool {
    let served =
        before
            .answers
            .iter()
            .filter_map(|(query, answer)| match (&query.request, answer) {
                (
                    ProbeRequest::Records { name, rtype, .. },
                    ProbeAnswer::Records { values, .. },
                ) if name == owner && rtype == kind => Some(values),
                _ => None,
            });
    let served = Vec::from_iter(served.flatten());
    !served.is_empty() && served.iter().all(|it| it.trim_end_matches('.') != value)
}

impl NameRule {
    pub(super) fn can_worsen(&self, query: &ProbeQuery, before: &Behaviour) -> bool {
        match (self, before.answers.get(query), &query.request) {
            (Self::Denied, was, _) => was == Some(&ProbeAnswer::Denied),
            (_, Some(ProbeAnswer::Records { .. }), _) => true,
            // It never answered, which becomes a fault when the commit sends resolvers there.
            (Self::Delegated { server, is_login }, _, ProbeRequest::Records { name, .. }) => {
                let ip = query.to.ip();
                let kind = if ip.is_ipv4() { "A" } else { "AAAA" };
                query.from.is_none()
                    && (*is_login || before.reached(query))
                    && (lacked(before, name, "NS", server)
                        || lacked(before, server, kind, &ip.to_string()))
            }
            _ => false,
        }
    }

    pub(super) fn judge(
        &self,
        query: &ProbeQuery,
        before: &Behaviour,
        now: &ProbeAnswer,
    ) -> Option<Regression> {
        let (name, rtype) = match &query.request {
            ProbeRequest::Records { name, rtype, .. } => (name, rtype),
            ProbeRequest::Privilege { zone, privilege } if *now == ProbeAnswer::Granted => {
                return Some(exposed(query, zone, *privilege));
            }
            _ => return None,
        };
        let seen = match (before.answers.get(query), now) {
            (_, ProbeAnswer::Failed(why)) => why.clone(),
            (
                Some(ProbeAnswer::Records {
                    as_defined: true, ..
                }),
                ProbeAnswer::Records {
                    as_defined: false,
                    values,
                },
            ) => format!("the answer is {}", values.join(", ")),
            _ => return None,
        };
        Some(match self {
            Self::Delegated { server, .. } => {
                let what = format!("the name server {server} does not serve {name}: {seen}");
                Regression::of(query, Kind::LameServer, &format!("{name} {server}"), &what)
            }
            _ => {
                let what = format!("{name} {rtype} no longer resolves as before: {seen}");
                Regression::of(query, Kind::NameLost, &format!("{name} {rtype}"), &what)
            }
        })
    }
}

fn exposed(query: &ProbeQuery, zone: &str, privilege: DnsPrivilege) -> Regression {
    let (subject, what) = match privilege {
        DnsPrivilege::Recursion => (
            "recursion".to_owned(),
            "use the name server as a resolver".to_owned(),
        ),
        DnsPrivilege::Version => (
            "version".to_owned(),
            "read the name server's version".to_owned(),
        ),
        DnsPrivilege::Transfer => (format!("transfer {zone}"), format!("transfer {zone}")),
        DnsPrivilege::Update => (format!("update {zone}"), format!("update {zone}")),
    };
    let what = format!("a client without a key may now {what}");
    Regression::of(query, Kind::DnsExposed, &subject, &what)
}
