//! Renders `offers.shows` and `offers.cautions`. `Bundle` cannot get a field for them without
//! breaking its users, so those who compare commits ask for them apart.

use tera::Value;
use windlass_model::collect::CollectMap as _;
use windlass_model::model::Model;
use windlass_model::release::Remarks;
use windlass_model::secrets::{RenderSecrets, SecretText};
use windlass_model::snapshot::Snapshot;

use super::bundle::engine_of;
use super::cache::{Engines, RenderCache};
use super::context::SharedContext;
use super::inputs::Inputs;
use super::offer_rules::field;
use super::offered::entries;
use super::typed_vars::typed;
use crate::component::offers::{CAUTIONS, SHOWS};
use crate::component::{Components, Folder};

/// In characters; they are lines of a comment.
const LONGEST_TEXT: usize = 300;

/// For a commit that renders: `render` reports what is wrong with these offers.
pub fn remarks(model: &Model, components: &Components) -> Remarks {
    let has_remarks = |folder: &&Folder| {
        let lists = &folder.definition.offers.lists;
        lists.contains_key(SHOWS) || lists.contains_key(CAUTIONS)
    };
    let cache = RenderCache::default();
    let engines: Engines<'_> = components
        .iter()
        .filter(has_remarks)
        .map(|folder| (folder.name().as_str(), engine_of(folder, &cache)))
        .collect_map();
    let mut remarks = Remarks::default();
    if engines.is_empty() {
        return remarks;
    }
    // Offers see no secrets, and the snapshot would only place findings.
    let written = Inputs {
        snapshot: &Snapshot::default(),
        model,
        components,
        materials: &RenderSecrets::none(SecretText::new("")),
    };
    let (model, _) = typed(&written);
    let inputs = Inputs {
        model: &model,
        ..written
    };
    let nodes = SharedContext::new(inputs, &engines).scopes();
    for (list, entry) in entries(&inputs, &engines, &nodes) {
        match list.as_str() {
            SHOWS => add_shown(&mut remarks, &entry),
            CAUTIONS => add_caution(&mut remarks, &entry),
            _ => {}
        }
    }
    remarks
}

fn add_shown(remarks: &mut Remarks, entry: &Value) {
    if let Some(what) = line(entry, "what") {
        let thing = remarks.shows.entry(what).or_default();
        thing.values.extend(line(entry, "value"));
        thing.removed = thing.removed.take().or_else(|| line(entry, "removed"));
    }
}

fn add_caution(remarks: &mut Remarks, entry: &Value) {
    let node = field(entry, "node").and_then(|node| node.parse().ok());
    if let (Some(node), Some(path), Some(text)) = (node, field(entry, "path"), line(entry, "text"))
    {
        let of_node = remarks.cautions.entry(node).or_default();
        of_node.entry(path).or_default().insert(text);
    }
}

/// `None` where the text is empty.
fn line(entry: &Value, key: &'static str) -> Option<String> {
    let text = field(entry, key)?;
    let mut line = Vec::from_iter(text.split_whitespace()).join(" ");
    if let Some((end, _)) = line.char_indices().nth(LONGEST_TEXT) {
        line.replace_range(end.., "…");
    }
    (!line.is_empty()).then_some(line)
}
