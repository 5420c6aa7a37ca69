//! Finds host names beyond RFC 1123, such as `my_app`. Clients resolve them, but BIND refuses their
//! zone unless it is told not to check names.

use windlass_model::model::RecordType;
use windlass_model::model::names::{DomainName, is_under};
use windlass_model::model::record_set::RecordSet;
use windlass_model::model::spelling::is_strict;

pub(super) fn first<'s>(zone: &DomainName, sets: &'s [RecordSet]) -> Option<&'s RecordSet> {
    let is_lax = |name: &str| !name.split('.').all(is_strict);
    let trees = ["in-addr.arpa", "ip6.arpa"];
    let is_reverse = trees.iter().any(|tree| is_under(zone.as_str(), tree));
    sets.iter().find(|set| {
        let mut values = set.values.iter();
        match set.kind {
            RecordType::A | RecordType::Aaaa | RecordType::Mx => {
                is_lax(&set.name) || is_lax(zone.as_str())
            }
            RecordType::Srv => values.any(|value| is_lax(value)),
            RecordType::Ptr if is_reverse && !set.name.contains("._dns-sd._udp") => {
                values.any(|value| is_lax(value))
            }
            _ => false,
        }
    })
}
