//! The data that the checks share, computed once.

use std::collections::{BTreeMap, BTreeSet};

use crate::collect::CollectMap as _;
use crate::finding::Location;
use crate::model::names::DomainName;
use crate::model::rdata::{self, Pointer, Problem, Rdata};
use crate::model::record_set::{RecordSet, relative, upwards};
use crate::model::{Defined, Model, Record, RecordType, Zone, derive};
use crate::snapshot::Snapshot;
use crate::yaml::At;

pub(super) struct View<'a> {
    pub(super) model: &'a Model,
    pub(super) snapshot: &'a Snapshot,
    pub(super) zones: BTreeMap<&'a str, ZoneView<'a>>,
    /// The names that CNAME records point to.
    aliased: BTreeSet<String>,
}

pub(super) struct ZoneView<'a> {
    pub(super) name: &'a DomainName,
    pub(super) zone: &'a Defined<Zone>,
    /// The zone's own records that could be read.
    pub(super) records: Vec<Parsed<'a>>,
    pub(super) problems: Vec<(Problem, Location)>,
    /// Everything the zone will hold, by owner relative to it.
    pub(super) owners: BTreeMap<String, Vec<RecordSet>>,
    /// The names that longer ones end in.
    pub(super) parents: BTreeSet<String>,
    /// Whether it is the zone for challenges.
    pub(super) is_dynamic: bool,
}

pub(super) struct Parsed<'a> {
    pub(super) record: &'a Record,
    /// Relative to the zone.
    pub(super) owner: String,
    pub(super) values: Vec<(&'a At<String>, Rdata)>,
}

/// One value of a zone's own records.
pub(super) struct RecordValue<'z> {
    pub(super) owner: &'z str,
    pub(super) kind: RecordType,
    /// As zone files write it.
    pub(super) text: &'z str,
    pub(super) place: Location,
}

/// A value of a zone's own records that points to a name.
pub(super) struct Pointing<'z, 'a> {
    pub(super) value: &'a At<String>,
    pub(super) parsed: &'z Parsed<'a>,
    pub(super) pointer: &'z Pointer,
}

impl<'a> View<'a> {
    pub(super) fn new(model: &'a Model, snapshot: &'a Snapshot) -> Self {
        let mut derived = derive::zones(model);
        let sets = derived.values().flatten();
        let aliased = sets
            .filter(|set| set.kind == RecordType::Cname)
            .flat_map(|set| &set.values)
            .map(|target| target.trim_end_matches('.').to_owned())
            .collect();
        let dynamic = model.dynamic_zone();
        let zones = model.zones.iter().map(|(name, zone)| {
            let mut view = ZoneView::new(name, zone, derived.remove(name).unwrap_or_default());
            view.is_dynamic = dynamic.as_ref() == Some(name);
            (name.as_str(), view)
        });
        Self {
            model,
            snapshot,
            zones: zones.collect_map(),
            aliased,
        }
    }

    /// Whether the records of this name are answers for other names too.
    pub(super) fn answers_for_others(&self, name: &str) -> bool {
        name.starts_with('*') || self.aliased.contains(name)
    }

    /// The zone that holds a name: the longest that it ends in.
    pub(super) fn zone_of(&self, name: &str) -> Option<&ZoneView<'a>> {
        upwards(name).find_map(|name| self.zones.get(name))
    }
}

impl<'a> ZoneView<'a> {
    fn new(name: &'a DomainName, zone: &'a Defined<Zone>, sets: Vec<RecordSet>) -> Self {
        let mut view = Self {
            name,
            zone,
            records: Vec::new(),
            problems: Vec::new(),
            owners: BTreeMap::new(),
            parents: BTreeSet::new(),
            is_dynamic: false,
        };
        for set in sets {
            let above = upwards(&set.name).skip(1);
            view.parents.extend(above.map(str::to_owned));
            view.owners.entry(set.name.clone()).or_default().push(set);
        }
        for record in &zone.records {
            view.read(record);
        }
        view
    }

    fn read(&mut self, record: &'a Record) {
        let kind = record.kind.value;
        let owner = match rdata::owner(&record.name, kind, self.name) {
            Ok(owner) => relative(&owner, self.name),
            Err(problem) => {
                self.problems.push((problem, self.zone.place(&record.name)));
                return;
            }
        };
        let mut values = Vec::new();
        for value in record.values() {
            match rdata::rdata(kind, value, self.name) {
                Ok(rdata) => values.push((value, rdata)),
                Err(problem) => self.problems.push((problem, self.zone.place(value))),
            }
        }
        self.records.push(Parsed {
            record,
            owner,
            values,
        });
    }

    /// Without the dot at its end.
    pub(super) fn absolute(&self, owner: &str) -> String {
        match owner {
            "@" => self.name.to_string(),
            _ => format!("{owner}.{}", self.name),
        }
    }

    pub(super) fn values(&self) -> impl Iterator<Item = RecordValue<'_>> {
        self.records.iter().flat_map(move |parsed| {
            parsed.values.iter().map(move |(value, rdata)| RecordValue {
                owner: &parsed.owner,
                kind: parsed.record.kind.value,
                text: &rdata.text,
                place: self.zone.place(value),
            })
        })
    }

    pub(super) fn values_of(&self, kind: RecordType) -> impl Iterator<Item = RecordValue<'_>> {
        self.values().filter(move |value| value.kind == kind)
    }

    pub(super) fn pointing(&self) -> impl Iterator<Item = Pointing<'_, 'a>> {
        self.records.iter().flat_map(|parsed| {
            parsed.values.iter().filter_map(move |(value, rdata)| {
                Some(Pointing {
                    value,
                    parsed,
                    pointer: rdata.target.as_ref()?,
                })
            })
        })
    }

    pub(super) fn set(&self, owner: &str, kind: RecordType) -> Option<&RecordSet> {
        self.owners.get(owner)?.iter().find(|set| set.kind == kind)
    }

    /// The NS records that delegate a name. Of several the highest count: the others are below them.
    pub(super) fn cut(&self, name: &str) -> Option<&RecordSet> {
        let names = upwards(name).filter(|name| *name != "@");
        names
            .filter_map(|name| self.set(name, RecordType::Ns))
            .last()
    }

    /// The DNAME that a name is below.
    pub(super) fn redirection(&self, name: &str) -> Option<&RecordSet> {
        let mut above = upwards(name).skip(1);
        above.find_map(|name| self.set(name, RecordType::Dname))
    }

    /// The owner whose records answer for a name: itself, or a wildcard (RFC 4592).
    pub(super) fn source(&self, name: &str) -> Option<&str> {
        let exists = |name: &&str| self.owners.contains_key(*name) || self.parents.contains(*name);
        let source = match upwards(name).find(exists)? {
            closest if closest == name => name.to_owned(),
            "@" => "*".to_owned(),
            closest => format!("*.{closest}"),
        };
        let (source, _) = self.owners.get_key_value(&source)?;
        Some(source)
    }
}
