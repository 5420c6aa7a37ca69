//! The keys of a zone's definition: its servers, and what its SOA and NS records state.

use std::fmt::Write as _;

use windlass_model::model::names::{DomainName, HostName};
use windlass_model::model::rdata::rdata;
use windlass_model::model::scalars::Seconds;
use windlass_model::model::zone::soa_contact;
use windlass_model::model::{Node, RecordType};
use windlass_model::snapshot::Snapshot;
use windlass_model::yaml;

use super::reader::{DEFAULT_TTL, ZoneFileRecord};
use crate::draft::{DraftItem, scalar, sequence};
use crate::sources::{ImportError, InputLine};

pub(super) struct ZoneHead<'a> {
    zone: &'a DomainName,
    /// That of the NS records, which cannot have another.
    pub(super) ttl: u32,
    pub(super) text: String,
    pub(super) item: DraftItem,
}

impl<'a> ZoneHead<'a> {
    /// `records`: the SOA and NS records of the apex.
    pub(super) fn new(
        zone: &'a DomainName,
        records: &[ZoneFileRecord],
        snapshot: &Snapshot,
        file: &InputLine,
    ) -> Result<Self, ImportError> {
        let (soas, servers): (Vec<_>, Vec<_>) = records
            .iter()
            .partition(|record| record.kind == RecordType::Soa);
        let ttl = servers.first().map_or(DEFAULT_TTL, |record| record.ttl);
        let mut head = Self {
            zone,
            ttl,
            text: format!("ttl: {}\n", Seconds::new(ttl)),
            item: DraftItem::default(),
        };
        head.servers(&servers, snapshot, file)?;
        match soas.as_slice() {
            [] => {
                _ = writeln!(head.text, "contact: {}\nrecords:", head.default_contact());
                head.item.notes.insert(
                    file.review("the file has no SOA record, so the zone gets the default one"),
                );
            }
            [soa] => head
                .soa(soa)
                .ok_or_else(|| soa.at.error("the SOA record is unreadable"))?,
            [_, second, ..] => {
                return Err(second
                    .at
                    .error("the zone has a second, different SOA record"));
            }
        }
        Ok(head)
    }

    fn default_contact(&self) -> String {
        format!("hostmaster@{}", self.zone.as_str().replace('/', "-"))
    }

    fn servers(
        &mut self,
        records: &[&ZoneFileRecord],
        snapshot: &Snapshot,
        file: &InputLine,
    ) -> Result<(), ImportError> {
        let mut nodes = nodes_with(snapshot, "dns-primary");
        _ = match nodes.as_slice() {
            [] => return Err(file.error("no node can serve the zone: give one the role `dns-primary`, see `windlass help bind`")),
            [_] => writeln!(self.text, "primary: {{ role: dns-primary }}"),
            [first, ..] => writeln!(self.text, "primary: {{ nodes: [{}] }}", scalar(first)),
        };
        nodes.truncate(1);
        let secondaries = nodes_with(snapshot, "dns-secondary");
        if !secondaries.is_empty() {
            self.text.push_str("secondaries: { role: dns-secondary }\n");
            nodes = secondaries;
        }
        let mut names = Vec::new();
        for record in records {
            match record.value.parse::<HostName>() {
                Ok(name) => {
                    names.push(name.to_string());
                    self.item
                        .records
                        .push((self.zone.clone(), record.to_string()));
                }
                Err(why) => _ = self.item.notes.insert(record.at.not_imported(why)),
            }
        }
        if names.is_empty() {
            names.extend(nodes.iter().map(|node| format!("{node}.{}", self.zone)));
            self.item.notes.insert(
                file.review("the file has no usable NS record, so `nameservers` lists your nodes"),
            );
        }
        _ = writeln!(self.text, "nameservers: {}", sequence(names));
        Ok(())
    }

    fn soa(&mut self, soa: &ZoneFileRecord) -> Option<()> {
        let fields: Vec<&str> = soa.value.split(' ').collect();
        let [primary, mailbox, _, refresh, retry, expire, minimum] =
            <[&str; 7]>::try_from(fields).ok()?;
        let [refresh, retry, expire, minimum] =
            [refresh, retry, expire, minimum].map(|timer| timer.parse::<u32>().ok());
        let (refresh, retry, expire) = (refresh?, retry?, expire?);
        let mut replaced = Vec::new();
        let mut contact = mailbox
            .trim_end_matches('.')
            .replacen('.', "@", 1)
            .replace("\\046", ".");
        if soa_contact(&contact).is_none() {
            contact = self.default_contact();
            replaced.push("its contact is not a mail address with a dot for the `@`");
        }
        _ = writeln!(self.text, "contact: {}", scalar(&contact));
        if (1..refresh).contains(&retry) && expire > refresh.saturating_add(retry) {
            for (key, timer) in [("refresh", refresh), ("retry", retry), ("expire", expire)] {
                _ = writeln!(self.text, "{key}: {}", Seconds::new(timer));
            }
        } else {
            replaced
                .push("retry must be shorter than refresh, and both together shorter than expire");
        }
        _ = writeln!(self.text, "minimum: {}\nrecords:", Seconds::new(minimum?));
        if rdata(RecordType::Soa, primary, self.zone).is_ok() {
            let (primary, ttl) = (scalar(primary), Seconds::new(soa.ttl));
            _ = writeln!(
                self.text,
                "  - {{ name: '@', type: SOA, value: {primary}, ttl: {ttl} }}"
            );
        } else {
            replaced.push("its primary is not a host name");
        }
        if replaced.is_empty() {
            self.item.records.push((self.zone.clone(), soa.to_string()));
        }
        for why in replaced {
            self.item.notes.insert(
                soa.at
                    .review(format!("defaults replace a part of the SOA record: {why}")),
            );
        }
        Some(())
    }
}

/// Read without the model, which may be invalid until the zone exists.
fn nodes_with<'a>(snapshot: &'a Snapshot, role: &str) -> Vec<&'a str> {
    snapshot
        .entries
        .keys()
        .filter_map(|path| {
            let name = path.strip_prefix("nodes/")?.strip_suffix(".yaml")?;
            let node: Node = yaml::parse(path, snapshot.file(path)?).ok()?;
            let has_role = node.roles.iter().any(|written| written.as_str() == role);
            (has_role && !node.is_retired()).then_some(name)
        })
        .collect()
}
