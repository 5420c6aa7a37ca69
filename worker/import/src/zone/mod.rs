//! Turns a zone file into `zones/<name>.yaml`, in the file's order and with its comments.

mod cleanup;
mod compare;
mod generate;
mod head;
mod lexer;
mod origin;
mod reader;
mod values;

use std::fmt::Write as _;

pub use compare::{ZoneComparison, compare_zones};

use windlass_model::model::names::{DomainName, is_under};
use windlass_model::model::record_set::relative;
use windlass_model::model::scalars::Seconds;
use windlass_model::model::{RecordType, rdata};
use windlass_model::snapshot::Snapshot;
use windlass_report::report::escape::clean;

use super::draft::{DraftItem, ImportDraft, scalar};
use super::sources::{ImportError, ImportSources, InputFile, InputLine};
use head::ZoneHead;
use reader::ZoneFileRecord;

pub fn import_zone(
    draft: &mut ImportDraft,
    sources: &mut ImportSources,
    path: &str,
    name: Option<&DomainName>,
    snapshot: &Snapshot,
) -> Result<(), ImportError> {
    let file = sources.read(path, None)?;
    let whole = InputLine::new(&file.name, 0, "");
    let zone = zone_name(name, &file, &whole, draft)?;
    let target = format!("zones/{zone}.yaml");
    if draft
        .items
        .iter()
        .flat_map(|item| &item.texts)
        .any(|(path, _)| *path == target)
    {
        return Err(whole.error(format!("an earlier file is also the zone {zone}")));
    }
    let (mut records, mut notes) = reader::read(sources, &file, &zone)?;
    let apex = format!("{zone}.");
    if let Some(soa) = records
        .iter()
        .find(|record| record.kind == RecordType::Soa && record.owner != apex)
    {
        return Err(soa.at.error(format!(
            "the SOA record belongs to {}, not to {apex}",
            soa.owner
        )));
    }
    cleanup::clean_up(&mut records, &mut notes);
    draft.notes.extend(notes);
    let (of_head, others): (Vec<_>, Vec<_>) = records.into_iter().partition(|record| {
        record.owner == apex && matches!(record.kind, RecordType::Soa | RecordType::Ns)
    });
    let ZoneHead {
        ttl,
        text,
        mut item,
        ..
    } = ZoneHead::new(&zone, &of_head, snapshot, &whole)?;
    item.texts.push((target.clone(), text));
    draft.items.push(item);
    let before = draft.items.len();
    for record in others {
        match definition(&record, &zone, ttl) {
            Ok(text) => draft.items.push(DraftItem {
                texts: vec![(target.clone(), text)],
                records: vec![(zone.clone(), record.to_string())],
                origins: vec![record.at],
                ..DraftItem::default()
            }),
            Err(why) => _ = draft.notes.insert(record.at.not_imported(why)),
        }
    }
    if of_head.is_empty() && draft.items.len() == before {
        return Err(whole.error(format!(
            "found no record of {zone}: is this a zone file in BIND's format?"
        )));
    }
    Ok(())
}

fn definition(record: &ZoneFileRecord, zone: &DomainName, zone_ttl: u32) -> Result<String, String> {
    let kind = record.kind;
    let explained = |problem: rdata::Problem| format!("{}: {}", problem.message, problem.hint);
    let owner = rdata::owner(&record.owner, kind, zone).map_err(explained)?;
    let served = rdata::rdata(kind, &record.value, zone)
        .map_err(explained)?
        .text;
    if served != record.value {
        return Err(format!("the value would be served as `{served}`"));
    }
    let mut name = relative(&owner, zone);
    if is_under(&name, zone.as_str()) {
        name.clone_from(&record.owner);
    }
    let comment = |text: &str| clean(&text.replace('\t', " "));
    let mut text = String::new();
    for line in &record.comments_above {
        _ = writeln!(text, "  # {}", comment(line));
    }
    let (name, kind, value) = (scalar(&name), scalar(&kind.to_string()), scalar(&served));
    _ = write!(text, "  - {{ name: {name}, type: {kind}, value: {value}");
    if record.ttl != zone_ttl {
        _ = write!(text, ", ttl: {}", Seconds::new(record.ttl));
    }
    text.push_str(" }");
    if !record.comment.is_empty() {
        _ = write!(text, "  # {}", comment(&record.comment));
    }
    Ok(text + "\n")
}

fn zone_name(
    name: Option<&DomainName>,
    file: &InputFile,
    whole: &InputLine,
    draft: &mut ImportDraft,
) -> Result<DomainName, ImportError> {
    let stated = match name {
        Some(name) => Some(name.clone()),
        None => origin::stated(file)?,
    };
    if stated.is_none() {
        draft
            .notes
            .insert(whole.review("the zone is named after the file; `--origin` sets another name"));
    }
    stated
        .or_else(|| origin::from_file_name(&file.name))
        .ok_or_else(|| whole.error("the file does not name its zone: add `--origin NAME`"))
}
