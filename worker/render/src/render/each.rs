//! The items of an `each`, with the definition files that they come from.

use std::sync::Arc;

use tera::value::Key;
use tera::{Context, Value};
use windlass_model::codes::components as codes;
use windlass_model::finding::{Finding, Location};
use windlass_model::ids::Digest;
use windlass_model::model::clauses::{Clause, clauses};
use windlass_model::snapshot::Snapshot;
use windlass_model::yaml::{At, single_values};

use super::context::{Scope, context_of};
use super::engine::Engine;
use super::inline_templates::clause_name;
use super::values::{self, Named, as_written, object};
use crate::component::Folder;

/// Nested clauses multiply.
const MOST_NESTED_ITEMS: usize = 100_000;

#[derive(Clone)]
pub(super) struct Item<'a> {
    /// One for each clause, with the name under which templates see it.
    pub(super) values: Vec<(&'a str, Value)>,
    pub(super) digest: Digest,
    pub(super) files: Vec<Arc<str>>,
    /// The definition of one of the repository's own kinds that it is, or is a part of.
    pub(super) definition: Option<Arc<str>>,
    /// The file of the forward that it is a route of.
    forward: Option<Arc<str>>,
}

impl Item<'_> {
    pub(super) fn add_to(&self, context: &mut Context) {
        for (name, value) in &self.values {
            context.insert_value((*name).to_owned(), value.clone());
        }
    }

    /// A template's `throw` refuses the definition. Any other failure is the template's.
    pub(super) fn blame(&self, snapshot: &Snapshot, finding: Finding) -> Finding {
        let (Some(definition), Some(at)) = (
            self.definition.as_ref().or(self.forward.as_ref()),
            finding.at.clone(),
        ) else {
            return finding;
        };
        let definition = Location::file(&**definition);
        if is_throw(snapshot, &at) {
            let quoted = quoted_entry(snapshot, &definition.file, &finding.message);
            let place = quoted.unwrap_or(definition);
            finding.at(place).related(at, "refused here")
        } else if at.file == definition.file {
            finding
        } else {
            finding.related(definition, "for this definition")
        }
    }

    fn value(&self, name: &str) -> Option<&Value> {
        let mut values = self.values.iter();
        values.find_map(|(item, value)| (*item == name).then_some(value))
    }
}

/// The place in `file` of the first `key` or `key: value` that a template's message quotes.
fn quoted_entry(snapshot: &Snapshot, file: &str, message: &str) -> Option<Location> {
    let bytes = snapshot.file(file)?;
    let values = single_values(file, bytes);
    message.split('`').skip(1).step_by(2).find_map(|quoted| {
        let (key, expected) = quoted.split_once(": ").unwrap_or((quoted, ""));
        let found = values.iter().find(|value| {
            let text = String::from_utf8_lossy(bytes.get(value.range.clone()).unwrap_or_default());
            value.path.last().is_some_and(|last| last == key)
                && (expected.is_empty() || text.trim_matches(['"', '\'']) == expected)
        });
        found.map(|value| value.at.clone())
    })
}

fn is_throw(snapshot: &Snapshot, at: &Location) -> bool {
    let text = String::from_utf8_lossy(snapshot.file(&at.file).unwrap_or_default());
    let line = text.lines().nth((at.line as usize).saturating_sub(1));
    let rest = line.unwrap_or_default().chars();
    let rest: String = rest.skip((at.column as usize).saturating_sub(1)).collect();
    rest.starts_with("throw(")
}

pub(super) struct EachLoop<'a> {
    pub(super) scope: &'a Scope,
    pub(super) folder: &'a Folder,
    pub(super) engine: &'a Engine,
    pub(super) snapshot: &'a Snapshot,
}

impl EachLoop<'_> {
    /// `entry`: how the names of the entry's templates begin.
    pub(super) fn items<'e>(
        &self,
        entry: &str,
        each: &'e At<String>,
    ) -> Result<Vec<Item<'e>>, Finding> {
        let mut items = vec![Item {
            values: Vec::new(),
            digest: Digest::of(&[]),
            files: Vec::new(),
            definition: None,
            forward: None,
        }];
        for (depth, clause) in clauses(each).enumerate() {
            let template = clause_name(entry, depth);
            let mut inner = Vec::new();
            for outer in &items {
                let list = self.list(&template, clause, outer);
                let found = list.and_then(|list| {
                    let found = self.within(outer, clause, &template, &list);
                    found.ok_or_else(|| self.no_list(each, clause))
                });
                inner.extend(found.map_err(|finding| {
                    let finding = finding.in_component(self.folder.name());
                    outer.blame(self.snapshot, finding)
                })?);
                if depth > 0 && inner.len() > MOST_NESTED_ITEMS {
                    let message = format!("`each` has more than {MOST_NESTED_ITEMS} items");
                    let finding = Finding::error(codes::TOO_LARGE, message);
                    return Err(finding.at(self.folder.place(each)));
                }
            }
            items = inner;
        }
        Ok(items)
    }

    /// None where a path leads nowhere.
    fn list(&self, template: &str, clause: Clause<'_>, outer: &Item<'_>) -> Result<Value, Finding> {
        if let Some(path) = plain_path(clause) {
            let shared = || self.scope.get(clause.root()).map(|named| &named.value);
            let root = outer.value(clause.root()).or_else(shared);
            let mut keys = path.split('.').skip(1);
            let found = root
                .and_then(|root| keys.try_fold(root, |at, key| at.as_map()?.get(&Key::Str(key))));
            if found.is_some_and(|list| list.as_map().is_some()) || clause.is_path() {
                return Ok(found.cloned().unwrap_or_else(Value::none));
            }
        }
        let mut context = context_of(self.scope);
        outer.add_to(&mut context);
        let json = self.engine.render(template, &context)?;
        Ok(as_written(&serde_json::from_str(&json).unwrap_or_default()))
    }

    fn within<'e>(
        &self,
        outer: &Item<'e>,
        clause: Clause<'e>,
        template: &str,
        list: &Value,
    ) -> Option<Vec<Item<'e>>> {
        let named = |name: &str| self.scope.get(name).filter(|_| outer.value(name).is_none());
        let root = named(clause.root());
        let others = self.engine.uses(template);
        let others = others
            .filter(|name| *name != clause.root())
            .filter_map(named);
        let mut around = outer.clone();
        for other in others {
            around.files.extend(other.files.iter().cloned());
        }
        let item = |value: Value, digest: Option<Digest>, files: &[Arc<str>]| {
            let digest = digest.unwrap_or_else(|| values::digest(&value));
            let parts = [&around.digest, &digest].map(|part| part.as_bytes().as_slice());
            let mut item = around.clone();
            item.digest = if around.values.is_empty() {
                digest
            } else {
                Digest::of_parts(parts)
            };
            item.values.push((clause.item, value));
            item.files.extend_from_slice(files);
            item
        };
        let whole = root.map_or(&[][..], |root| &root.files);
        if let Some(values) = list.as_array() {
            let known = root.filter(|_| clause.list == clause.root());
            let items = values.iter().enumerate().map(|(index, value)| {
                let digest = known.and_then(|root| root.item_digests().get(index).copied());
                let files = known.and_then(|root| root.items.get(index));
                let mut item = item(value.clone(), digest, files.map_or(whole, |files| files));
                if let Some(file) = files.and_then(|files| files.first())
                    && file.starts_with("forwards/")
                {
                    item.forward = Some(Arc::clone(file));
                }
                item
            });
            return Some(items.collect());
        }
        let pairs = list.as_map()?.iter().map(|(key, value)| {
            let pair = Value::from(object([("key", key.as_value()), ("value", value.clone())]));
            let digest = known_digest(root, clause, key, &pair);
            let Some(files @ [file, ..]) = root.and_then(|root| definition(root, clause, key))
            else {
                return item(pair, digest, whole);
            };
            let mut item = item(pair, digest, files);
            item.definition.get_or_insert_with(|| Arc::clone(file));
            item
        });
        Some(pairs.collect())
    }

    fn no_list(&self, each: &At<String>, clause: Clause<'_>) -> Finding {
        let list = clause.list;
        let hint = if clause.is_path() && (clause.root() == "definitions" || each.contains('\n')) {
            format!("if it may be missing, write `{list} | default(value=[])`")
        } else {
            "give `each` a list, or a map, whose items then have `key` and `value`".to_owned()
        };
        Finding::error(codes::TEMPLATE_FAILED, format!("`{list}` is not a list"))
            .at(self.folder.place(&self.folder.clause(each, clause)))
            .hint(hint)
    }
}

/// Also of definitions with an empty default, which may be too large to pass through a template.
fn plain_path(clause: Clause<'_>) -> Option<&str> {
    let start = clause.start();
    let rest = clause.list.strip_prefix(start)?.replace(' ', "");
    let has_default = clause.root() == "definitions" && rest == "|default(value={})";
    (clause.is_path() || has_default).then_some(start)
}

/// The digest of a map's entry, where it need not be computed again.
fn known_digest(
    root: Option<&Arc<Named>>,
    clause: Clause<'_>,
    key: &Key<'_>,
    pair: &Value,
) -> Option<Digest> {
    let path = format!("{}.{}", plain_path(clause)?, key.as_value());
    let Some(root) = root else {
        // The outer item's digest covers its parts.
        return Some(Digest::of(path.as_bytes()));
    };
    Some(
        *root
            .definition_digests
            .get(&path)?
            .get_or_init(|| values::digest(pair)),
    )
}

/// The files of the definition with this name, its own first, where the clause walks `definitions.<kind>`.
fn definition<'a>(root: &'a Named, clause: Clause<'_>, name: &Key<'_>) -> Option<&'a [Arc<str>]> {
    let (_, kind) = clause.start().split_once('.')?;
    root.kinds
        .get(kind)?
        .get(name.as_str()?)
        .map(|files| &files[..])
}
