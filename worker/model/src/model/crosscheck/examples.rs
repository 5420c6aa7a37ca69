//! Warns of the starter's example names in a real zone, where they lose mail or queries.

use super::view::View;
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings};
use crate::model::RecordType;
use crate::model::names::is_under;

/// RFC 2606.
const EXAMPLES: [&str; 4] = ["example.org", "example.net", "example.com", "example"];

fn is_example(name: &str) -> bool {
    EXAMPLES.iter().any(|domain| is_under(name, domain))
}

pub(super) fn leftovers(view: &View<'_>, findings: &mut Findings) {
    if is_example(view.model.cluster.domain.as_str()) {
        return;
    }
    for zone in view.zones.values() {
        if zone.is_dynamic || is_example(zone.name.as_str()) {
            continue;
        }
        let file = zone.zone;
        let mut texts = vec![(file.contact.as_str(), file.place(&file.contact))];
        let servers = file.nameservers.iter();
        texts.extend(servers.map(|host| (host.as_str(), file.place(host))));
        let values = zone.values().filter(|value| value.kind != RecordType::Txt);
        texts.extend(values.map(|value| (value.text, value.place)));
        for (text, place) in texts {
            let name = text.trim_end_matches('.').rsplit([' ', '@']).next();
            if let Some(name) = name.filter(|name| is_example(name)) {
                let message = format!("{name} is an example name, in the zone {}", zone.name);
                let finding = Finding::warning(codes::EXAMPLE_NAME, message).at(place);
                findings.push(finding.hint("write your own name, or remove the record"));
            }
        }
    }
}
