//! Finds what a zone says and its servers' components are too old to read. It would be lost without
//! a finding.

use memchr::memmem;
use windlass_model::codes::components as codes;
use windlass_model::finding::{Finding, Location};
use windlass_model::model::{Placement, RecordType, derive};

use super::lax_names;
use crate::component::Folder;
use crate::render::inputs::Inputs;

/// Something that a zone says, and the template value that has it.
struct Said<'a> {
    what: &'static str,
    value: &'static str,
    place: Location,
    on: &'a Placement,
    /// The value by which a component finds the zones that it serves in this part.
    part: &'static str,
}

/// `how_to_update` gives the hint for a component's name.
pub(in crate::render) fn unread(
    inputs: &Inputs<'_>,
    how_to_update: impl Fn(&str) -> String,
) -> Vec<Finding> {
    let mut all = Vec::new();
    for (name, zone) in &inputs.model.zones {
        let at_primary = |what, value, place| Said {
            what,
            value,
            place,
            on: &zone.primary,
            part: "is_primary",
        };
        if let Some(record) = zone.records_of(RecordType::Soa).next() {
            all.push(at_primary(
                "the SOA record",
                "soa_primary",
                zone.place(&record.kind),
            ));
        }
        if let Some(address) = zone.secondaries.address.first() {
            let place = zone.place(address);
            all.push(at_primary(
                "`secondaries.address`",
                "other_secondaries",
                place,
            ));
        }
        if name.as_str().contains('/') {
            let said = || at_primary("the `/` in the zone's name", "file_name", zone.whole());
            all.push(said());
            all.push(Said {
                on: &zone.secondaries,
                part: "is_secondary",
                ..said()
            });
        }
    }
    all.extend(lax(inputs));
    let old = all.iter().filter_map(|said| {
        let component = too_old(inputs, said)?.name().as_str();
        let message = format!("the component `{component}` ignores {}", said.what);
        let finding = Finding::error(codes::UNREAD, message).at(said.place.clone());
        Some(finding.hint(how_to_update(component)))
    });
    old.collect()
}

fn lax<'a>(inputs: &Inputs<'a>) -> Vec<Said<'a>> {
    // Other name servers do not check names.
    let (value, part) = ("lax_names", "named-checkzone");
    if !inputs
        .components
        .iter()
        .any(|folder| names(folder, part) && !names(folder, value))
    {
        return Vec::new();
    }
    let zones = derive::zones(inputs.model);
    let said = inputs.model.zones.iter().filter_map(|(name, zone)| {
        Some(Said {
            what: "that this host name is beyond RFC 1123, so that BIND refuses the zone",
            value,
            place: lax_names::first(name, zones.get(name)?)?.from.clone(),
            on: &zone.primary,
            part,
        })
    });
    said.collect()
}

/// A component that serves the zone on a node where none reads the value.
fn too_old<'a>(inputs: &Inputs<'a>, said: &Said<'_>) -> Option<&'a Folder> {
    let model = inputs.model;
    model.nodes_of(said.on).into_iter().find_map(|name| {
        let node = model.nodes.get(name)?;
        let folders = inputs.components.iter();
        let serving =
            folders.filter(|folder| folder.is_on(model, name, node) && names(folder, said.part));
        let serving: Vec<&Folder> = serving.collect();
        let is_read = serving.iter().any(|folder| names(folder, said.value));
        serving.first().copied().filter(|_| !is_read)
    })
}

/// Reading only the value's `key`, as a signer beside the server does, serves nothing.
fn names(folder: &Folder, word: &str) -> bool {
    folder.files.values().any(|text| {
        memmem::find_iter(text, word).any(|at| !text[at + word.len()..].starts_with(b".key"))
    })
}
