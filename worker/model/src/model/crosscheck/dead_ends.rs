//! Follows what records point to through all aliases, and warns where that ends in no record. Name
//! servers load such a zone without a word.

use std::net::Ipv4Addr;

use super::resolver::{LookupAnswer, resolve};
use super::targets::without_its_dot;
use super::view::{Pointing, View, ZoneView};
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings};
use crate::model::record_set::relative;
use crate::model::{RecordType, spelling};

/// Stands for any name below a DNAME.
const ANY_LABEL: &str = "windlass-check";

pub(super) fn targets(view: &View<'_>, findings: &mut Findings) {
    for zone in view.zones.values() {
        // `targets::dots` reports the others.
        let pointing = zone.pointing();
        for pointing in pointing.filter(|it| without_its_dot(view, zone, it).is_none()) {
            let finding = never_registered(view, zone, &pointing);
            let finding = finding.or_else(|| dead_end(view, &pointing));
            findings.extend(finding.map(|finding| finding.at(zone.zone.place(pointing.value))));
        }
        findings.extend(aliases_of_the_root(zone));
    }
}

/// The aliases of a response policy zone are commands, such as `rpz-drop.` and `.`.
fn is_policy_zone(zone: &ZoneView<'_>) -> bool {
    zone.name.as_str().contains("rpz")
}

fn aliases_of_the_root(zone: &ZoneView<'_>) -> Vec<Finding> {
    let values = zone.values_of(RecordType::Cname);
    let roots = values.filter(|it| it.text == "." && !is_policy_zone(zone));
    let findings = roots.map(|value| {
        Finding::warning(codes::DANGLING, "an alias of `.` never has a record")
            .at(value.place)
            .hint("write `\"@\"` for the zone itself, or remove the record")
    });
    findings.collect()
}

/// A target outside the repository that cannot exist anywhere.
fn never_registered(
    view: &View<'_>,
    zone: &ZoneView<'_>,
    pointing: &Pointing<'_, '_>,
) -> Option<Finding> {
    let (kind, name) = (pointing.parsed.record.kind.value, &pointing.pointer.name);
    if view.zone_of(name).is_some() || is_policy_zone(zone) || kind == RecordType::Soa {
        return None;
    }
    let (why, hint) = if name.parse::<Ipv4Addr>().is_ok() {
        let hint = match kind {
            RecordType::Cname => format!("write `type: A` and `value: {name}`"),
            _ => "write the host's name".to_owned(),
        };
        ("is an address", hint)
    } else if spelling::ends_in_number(name) {
        let hint = "write a name; an address needs `type: A`".to_owned();
        ("ends in a number, as no domain does", hint)
    } else if !name.contains('.') && name != "localhost" && kind != RecordType::Dname {
        let hint = format!("write `{name}` without the dot for {name}.{}", zone.name);
        ("has no domain", hint)
    } else {
        return None;
    };
    let message = format!("the {kind} record has no valid target: `{name}.` {why}");
    Some(Finding::warning(codes::DANGLING, message).hint(hint))
}

fn dead_end(view: &View<'_>, pointing: &Pointing<'_, '_>) -> Option<Finding> {
    let name = &pointing.pointer.name;
    let missing = match pointing.parsed.record.kind.name() {
        "DNAME" => return dead_subtree(view, name),
        "CNAME" | "PTR" | "HTTPS" | "SVCB" | "AFSDB" | "KX" | "RT" => match resolve(view, name) {
            LookupAnswer::Missing(missing) => missing,
            LookupAnswer::Endless => return Some(endless(name)),
            _ => return None,
        },
        _ => return None,
    };
    let message = if missing == *name {
        format!("there is no record at {name}")
    } else {
        format!("{name} is an alias that ends at {missing}, where there is no record")
    };
    let finding = Finding::warning(codes::DANGLING, message);
    Some(finding.hint("add the name to its zone, or point elsewhere"))
}

fn dead_subtree(view: &View<'_>, name: &str) -> Option<Finding> {
    let below = format!("{ANY_LABEL}.{name}");
    match resolve(view, &below) {
        LookupAnswer::Endless => return Some(endless(name)),
        LookupAnswer::Missing(missing) if missing == below => {}
        _ => return None,
    }
    let home = view.zone_of(name)?;
    if home.parents.contains(&relative(name, home.name)) {
        return None;
    }
    let message = format!("there is no record below {name}");
    let hint = "a DNAME stands for the names below its target; for the name itself write a CNAME";
    Some(Finding::warning(codes::DANGLING, message).hint(hint))
}

fn endless(name: &str) -> Finding {
    let message =
        format!("the aliases from {name} on form a loop, or are more than resolvers follow");
    Finding::warning(codes::ALIAS_LOOP, message)
        .hint("point to a name that has records itself; a `*` record also answers for a target that is missing")
}
