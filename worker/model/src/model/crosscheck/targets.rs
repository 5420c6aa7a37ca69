//! Checks the names that records point to: named-checkzone accepts a target without its dot, a
//! delegation without glue and a mail server that is an alias.

use std::net::Ipv4Addr;

use super::view::{Pointing, View, ZoneView};
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings, Location, Severity};
use crate::model::RecordType;
use crate::model::names::is_under;
use crate::model::rdata::is_host;
use crate::model::record_set::{RecordSet, relative};

/// A relative target with a dot in it is almost always an absolute name without its last dot.
pub(super) fn dots(view: &View<'_>, findings: &mut Findings) {
    for zone in view.zones.values() {
        for pointing in zone.pointing() {
            let Some(written) = without_its_dot(view, zone, &pointing) else {
                continue;
            };
            let (kind, name) = (pointing.parsed.record.kind.value, &pointing.pointer.name);
            let finding = if written.parse::<Ipv4Addr>().is_ok() {
                let message =
                    format!("{kind} records point to a name, and `{written}` is an address");
                Finding::error(codes::RECORD_VALUE, message).hint(match kind {
                    RecordType::Cname => "write `type: A`",
                    _ => "give the address a name with an A record, and write that name here",
                })
            } else {
                let message = format!("`{written}` has no trailing dot: it would become `{name}`");
                Finding::error(codes::MISSING_DOT, message).hint(format!("write `{written}.`"))
            };
            findings.push(finding.at(zone.zone.place(pointing.value)));
        }
    }
}

/// The targets of MX, NS and SRV records in the repository's zones have addresses of their own.
pub(super) fn resolve(view: &View<'_>, findings: &mut Findings) {
    for zone in view.zones.values() {
        for nameserver in &zone.zone.nameservers {
            let place = zone.zone.place(nameserver);
            let target = Target {
                kind: RecordType::Ns,
                owner: "@",
                name: nameserver.as_str(),
                place,
            };
            findings.extend(target.problem(view, zone));
        }
        // `dots` reports the others.
        let pointing = zone.pointing();
        for pointing in pointing.filter(|it| without_its_dot(view, zone, it).is_none()) {
            let target = Target {
                kind: pointing.parsed.record.kind.value,
                owner: &pointing.parsed.owner,
                name: &pointing.pointer.name,
                place: zone.zone.place(pointing.value),
            };
            findings.extend(target.problem(view, zone));
            findings.extend(target.reverse_to_no_host(zone));
        }
    }
}

/// A relative name with a dot is intended if the zone has or delegates that name, if a zone below
/// holds it, or if it ends like no domain does: `_sip._udp`.
pub(super) fn without_its_dot<'p>(
    view: &View<'_>,
    zone: &ZoneView<'_>,
    pointing: &Pointing<'p, '_>,
) -> Option<&'p str> {
    let Pointing {
        parsed, pointer, ..
    } = *pointing;
    let written = pointer.dotted.as_deref()?;
    let name = relative(&pointer.name, zone.name);
    let is_subtree = parsed.record.kind.value == RecordType::Dname && zone.parents.contains(&name);
    let is_service = written.rsplit('.').next()?.starts_with('_');
    let is_below = view
        .zone_of(&pointer.name)
        .is_some_and(|home| home.name != zone.name);
    let is_known = zone.owners.contains_key(&name) || zone.cut(&name).is_some() || is_below;
    (!is_known && !is_subtree && !is_service).then_some(written)
}

/// A name that a record points to.
struct Target<'a> {
    kind: RecordType,
    owner: &'a str,
    name: &'a str,
    place: Location,
}

impl Target<'_> {
    fn problem(&self, view: &View<'_>, zone: &ZoneView<'_>) -> Option<Finding> {
        let home = self.home(view, zone)?;
        // Only the worker knows the records of the challenge zone.
        if home.is_dynamic {
            return None;
        }
        let name = relative(self.name, home.name);
        let cut = home.cut(&name).map(|set| set.name.as_str());
        let is_here = std::ptr::eq(home, zone);
        // Below a delegation other servers answer; only that delegation's own servers need
        // addresses here.
        let glue = self.kind == RecordType::Ns && is_here && cut == Some(self.owner);
        if cut.is_some() && !glue {
            return None;
        }
        let redirection = home.redirection(&name);
        let source = home.source(&name);
        // Wildcards give no glue.
        let answering = source.filter(|source| self.kind != RecordType::Ns || *source == name);
        let has = |kind| home.set(answering?, kind);
        match self.kind {
            RecordType::Mx | RecordType::Ns | RecordType::Srv => {
                let address = has(RecordType::A).or_else(|| has(RecordType::Aaaa));
                let is_addressed = address.is_some();
                let alias = has(RecordType::Cname).filter(|_| !is_addressed);
                if let Some(alias) = redirection.or(alias) {
                    return Some(self.aliased(alias));
                }
                let is_server = self.kind == RecordType::Ns;
                if is_addressed || is_server && is_reported_for_edge(view, &name) {
                    return None;
                }
                let mut finding = self.unaddressed();
                // A name server refuses the zone only for a target within it.
                if !is_server && !is_here && source.is_some() {
                    finding.severity = Severity::Warning;
                }
                Some(finding)
            }
            _ => None,
        }
    }

    /// The zone of the repository that holds the target; glue is in the zone that delegates.
    fn home<'v, 'a>(&self, view: &'v View<'a>, zone: &'v ZoneView<'a>) -> Option<&'v ZoneView<'a>> {
        let own_cut = || {
            let cut = zone.cut(&relative(self.name, zone.name));
            cut.is_some_and(|cut| cut.name == self.owner)
        };
        if self.kind == RecordType::Ns && is_under(self.name, zone.name.as_str()) && own_cut() {
            return Some(zone);
        }
        view.zone_of(self.name)
    }

    /// An address leads back to a host. Only service discovery has other names there (RFC 6763).
    fn reverse_to_no_host(&self, zone: &ZoneView<'_>) -> Option<Finding> {
        let trees = ["in-addr.arpa", "ip6.arpa"];
        let is_reverse = trees.iter().any(|tree| is_under(zone.name.as_str(), tree));
        let of_address = self.kind == RecordType::Ptr && !self.owner.contains("._dns-sd._udp");
        (is_reverse && of_address && !is_host(self.name)).then(|| {
            let message = format!("{} is not the name of a host", self.name);
            Finding::error(codes::RECORD_VALUE, message)
                .at(self.place.clone())
                .hint("write the host's full name, with a trailing dot")
        })
    }

    fn aliased(&self, alias: &RecordSet) -> Finding {
        let (kind, name) = (self.kind, self.name);
        let message = format!("{kind} records must not point to an alias, which {name} is");
        Finding::error(codes::TARGET_IS_CNAME, message)
            .at(self.place.clone())
            .related(
                alias.from.clone(),
                format!("the {} is defined here", alias.kind),
            )
            .hint("point to the name that has the addresses")
    }

    fn unaddressed(&self) -> Finding {
        Finding::error(codes::MISSING_ADDRESS, format!("{} has no address record", self.name))
            .at(self.place.clone())
            .hint("add an A or AAAA record for it; a name server called `<node>.<zone>` gets the node's automatically")
    }
}

/// Whether the name is a node's whose missing address the checks of the edge report.
fn is_reported_for_edge(view: &View<'_>, name: &str) -> bool {
    let cluster = &view.model.cluster;
    view.model.nodes.get(name).is_some_and(|node| {
        node.has_role(cluster.edge.role.as_str())
            || !cluster.networks.contains_key(&cluster.edge.network.value)
    })
}
