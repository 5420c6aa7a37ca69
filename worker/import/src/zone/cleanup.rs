//! Settles what a zone file may hold and a served zone cannot: duplicates, several TTLs in a record
//! set, and the features of providers.

use std::collections::{BTreeMap, BTreeSet};

use windlass_model::model::RecordType;

use super::reader::ZoneFileRecord;
use crate::notes::ImportNote;

const CLOUDFLARE_AUTO_TTL: u32 = 300;
/// What exports only mention in a comment.
const PROVIDER_FEATURES: [(&str, &str); 3] = [
    (
        "cf-proxied:true",
        "Cloudflare proxies this name; your name servers will reveal the origin",
    ),
    (
        "cf-flatten-cname",
        "Cloudflare flattens this CNAME; your name servers will not",
    ),
    (
        "AWS routing=",
        "the Route 53 routing policy is lost; every client gets all values",
    ),
];

pub(super) fn clean_up(records: &mut Vec<ZoneFileRecord>, notes: &mut Vec<ImportNote>) {
    let is_cloudflare = records.iter().any(|record| {
        record.comment.contains("cf_tags=")
            || matches!(record.kind, RecordType::Soa | RecordType::Ns)
                && record.value.contains(".ns.cloudflare.com.")
    });
    let owners: BTreeSet<String> = records.iter().map(|record| record.owner.clone()).collect();
    let (mut ttls, mut seen) = (BTreeMap::new(), BTreeSet::new());
    records.retain_mut(|record| {
        let at = record.at.clone();
        if is_cloudflare && record.ttl == 1 {
            record.ttl = CLOUDFLARE_AUTO_TTL;
            notes.push(at.review("a TTL of 1 means \"Auto\" at Cloudflare, and became 5 minutes"));
        }
        for (mark, reason) in PROVIDER_FEATURES {
            notes.extend(record.comment.contains(mark).then(|| at.review(reason)));
        }
        if let Some(target) = record
            .dotted_target
            .as_ref()
            .filter(|name| !owners.contains(*name))
        {
            notes.push(at.review(format!(
                "read as {target} like BIND does: is a final dot missing?"
            )));
        }
        let ttl = *ttls
            .entry((record.owner.clone(), record.kind))
            .or_insert(record.ttl);
        if ttl != record.ttl {
            record.ttl = ttl;
            notes.push(at.review("records of one name and type all get the TTL of the first"));
        }
        seen.insert(record.to_string())
    });
}
