//! Checks the names that records point to: named-checkzone accepts a target without its dot, a
//! delegation without glue and a mail server that is an alias.

use super::view::{Parsed, View, ZoneView};
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings, Location};
use crate::model::RecordType;
use crate::model::names::is_under;
use crate::model::rdata::{Pointer, is_name};
use crate::model::record_set::{RecordSet, relative};
use crate::yaml::At;

/// A relative target with a dot in it is almost always an absolute name without its last dot.
pub(super) fn dots(view: &View<'_>, findings: &mut Findings) {
    for zone in view.zones.values() {
        for Pointing {
            value,
            parsed,
            pointer,
        } in pointing(zone)
        {
            let Some(written) = without_its_dot(zone, parsed, pointer) else {
                continue;
            };
            findings.push(
                Finding::error(
                    codes::MISSING_DOT,
                    format!(
                        "`{written}` has no dot at its end: it would become `{}`",
                        pointer.name
                    ),
                )
                .at(zone.zone.place(value))
                .hint(format!("write `{written}.`")),
            );
        }
    }
}

/// Targets in the repository's zones exist, and those of MX, NS and SRV have addresses of their
/// own.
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
        for Pointing {
            value,
            parsed,
            pointer,
        } in pointing(zone)
        {
            // `dots` reports the others.
            if without_its_dot(zone, parsed, pointer).is_none() {
                let kind = parsed.record.kind.value;
                let place = zone.zone.place(value);
                let target = Target {
                    kind,
                    owner: &parsed.owner,
                    name: &pointer.name,
                    place,
                };
                findings.extend(target.problem(view, zone));
                findings.extend(target.reverse_to_no_host(zone));
            }
        }
    }
}

/// A value of a zone's own records that points to a name.
struct Pointing<'z, 'a> {
    value: &'a At<String>,
    parsed: &'z Parsed<'a>,
    pointer: &'z Pointer,
}

fn pointing<'z, 'a>(zone: &'z ZoneView<'a>) -> impl Iterator<Item = Pointing<'z, 'a>> {
    zone.records.iter().flat_map(|parsed| {
        parsed.values.iter().filter_map(move |(value, rdata)| {
            let pointer = rdata.target.as_ref()?;
            Some(Pointing {
                value,
                parsed,
                pointer,
            })
        })
    })
}

/// A relative name with a dot is intended if the zone has or delegates that name, or if it ends
/// like no domain does: `_sip._udp`.
fn without_its_dot<'p>(
    zone: &ZoneView<'_>,
    parsed: &Parsed<'_>,
    pointer: &'p Pointer,
) -> Option<&'p str> {
    let written = pointer.dotted.as_deref()?;
    let name = relative(&pointer.name, zone.name);
    let is_subtree = parsed.record.kind.value == RecordType::Dname && zone.parents.contains(&name);
    let is_service = written.rsplit('.').next()?.starts_with('_');
    let is_known = zone.owners.contains_key(&name) || zone.cut(&name).is_some();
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
        if view.model.dynamic_zone().as_ref() == Some(home.name) {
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
            RecordType::Cname | RecordType::Ptr => {
                (source.is_none() && redirection.is_none()).then(|| self.dangling())
            }
            RecordType::Mx | RecordType::Ns | RecordType::Srv => {
                let address = has(RecordType::A).or_else(|| has(RecordType::Aaaa));
                let is_addressed = address.is_some();
                let alias = has(RecordType::Cname).filter(|_| !is_addressed);
                if let Some(alias) = redirection.or(alias) {
                    return Some(self.aliased(alias));
                }
                let is_excused = match self.kind {
                    RecordType::Ns => is_reported_for_edge(view, &name),
                    _ => !is_here && source.is_some(),
                };
                (!is_addressed && !is_excused).then(|| self.unaddressed())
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
        (is_reverse && of_address && !is_name(self.name, true)).then(|| {
            let message = format!("{} is not the name of a host", self.name);
            Finding::error(codes::RECORD_VALUE, message)
                .at(self.place.clone())
                .hint("write the host's full name of a-z, 0-9 and `-`, with a dot at its end")
        })
    }

    fn dangling(&self) -> Finding {
        Finding::warning(
            codes::DANGLING,
            format!("there is no record at {}", self.name),
        )
        .at(self.place.clone())
        .hint("add the name to its zone, or point elsewhere")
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
            .hint("add an A or AAAA record for it; a name server called `<node>.<zone>` gets the node's by itself")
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
