//! Compares the imported records with the zone file that the repository's components render.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::Serialize;
use windlass_model::model::Model;
use windlass_model::model::names::DomainName;
use windlass_model::model::zone::file_name;
use windlass_model::release::Bundle;

use super::reader::read;
use crate::draft::ImportDraft;
use crate::sources::{ImportError, ImportSources, InputFile};

#[derive(Debug, Serialize, JsonSchema)]
pub struct ZoneComparison {
    pub zone: String,
    /// Records that the rendered zone has with the same name, TTL, type and value. The SOA serial is not compared.
    pub equal: usize,
    /// Records that only the rendered zone has, such as the addresses of sites.
    pub added: Vec<String>,
}

/// Fails unless every imported record is rendered.
pub fn compare_zones(
    draft: &ImportDraft,
    model: &Model,
    bundle: &Bundle,
) -> Result<Vec<ZoneComparison>, ImportError> {
    let mut zones: BTreeMap<&DomainName, Vec<&String>> = BTreeMap::new();
    for (zone, record) in draft.items.iter().flat_map(|item| &item.records) {
        zones.entry(zone).or_default().push(record);
    }
    let mut comparisons = Vec::new();
    for (zone, expected) in zones {
        let file = rendered_file(zone, model, bundle).ok_or_else(|| {
            ImportError(format!(
                "no component renders the zone {zone}: run `windlass component add bind-primary`"
            ))
        })?;
        let mut no_files = ImportSources::new(|_, _| Err("it is only on the node".to_owned()));
        let (records, _) = read(&mut no_files, &file, zone)?;
        let mut rendered: BTreeSet<String> = records.iter().map(ToString::to_string).collect();
        for record in &expected {
            if !rendered.remove(*record) {
                return Err(ImportError(format!(
                    "the rendered {} lacks the record `{record}`",
                    file.name
                )));
            }
        }
        comparisons.push(ZoneComparison {
            zone: zone.to_string(),
            equal: expected.len(),
            added: rendered.into_iter().collect(),
        });
    }
    Ok(comparisons)
}

fn rendered_file(zone: &DomainName, model: &Model, bundle: &Bundle) -> Option<InputFile> {
    let primary = model.nodes_of(&model.zones.get(zone)?.primary).pop()?;
    let release = bundle.releases.get(primary)?;
    let name = file_name(zone);
    let (path, _) = release
        .meta
        .files
        .iter()
        .filter(|(path, meta)| meta.serial && path.as_str().contains(&name))
        .min_by_key(|(path, _)| path.as_str().len())?;
    Some(InputFile {
        name: path.as_str().into(),
        bytes: release.contents.get(path)?.to_vec(),
    })
}
