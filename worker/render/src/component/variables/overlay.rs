//! Lays the variables of cluster.yaml or of a node over those that they inherit. `name:` replaces a
//! value and warns of lost entries, `name=:` replaces it, and `name+:` adds to it.
//!
//! The signs count at a variable and within what is added. Anywhere else they are part of a key, so
//! that a map with the key `c++` means what it always meant.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};
use windlass_model::collect::CollectMap as _;

use super::lost::{item_key, lost};
use super::problem::{PathStep, VarFault};
use super::reader::{VarReader, identity};
use super::scalar::Misfit;
use super::var_type::{ANY, ANY_MAP, VarForm, VarType, VarTypes};

type Vars = Map<String, Value>;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Sign {
    None,
    Add,
    Replace,
}

/// The keys by which a file may set a variable. The last one adds.
pub fn spellings(name: &str) -> [String; 3] {
    [name.to_owned(), format!("{name}="), format!("{name}+")]
}

/// `known`: a key that it has is no other key with a sign.
fn split<'k>(key: &'k str, known: &Vars) -> (&'k str, Sign) {
    match (key.strip_suffix('+'), key.strip_suffix('=')) {
        _ if known.contains_key(key) => (key, Sign::None),
        (Some(name), _) => (name, Sign::Add),
        (_, Some(name)) => (name, Sign::Replace),
        _ => (key, Sign::None),
    }
}

/// For a variable without a type. Where the default is a list, one value is a list of one. Where it
/// is an empty list or map, so is a key with nothing below it.
pub(crate) fn like_default(default: Option<&Value>, value: &Value) -> Value {
    match (default, value) {
        (Some(Value::Array(list)), Value::Null) if list.is_empty() => Value::Array(Vec::new()),
        (Some(Value::Object(map)), Value::Null) if map.is_empty() => Value::Object(Map::new()),
        (_, Value::Null | Value::Array(_)) => value.clone(),
        (Some(Value::Array(_)), one) => Value::Array(vec![one.clone()]),
        _ => value.clone(),
    }
}

/// What one component's variables inherit.
pub(crate) struct Layer<'t, 'v> {
    pub(crate) types: &'t VarTypes,
    pub(crate) defaults: &'v Vars,
    /// For a node: the result for cluster.yaml.
    pub(crate) of_cluster: Option<&'v Vars>,
}

impl<'t> Layer<'t, '_> {
    /// The written variables by their plain names, each with its whole value. Unknown ones, and
    /// those with neither type nor sign, stay as they are written.
    pub(crate) fn lay(&self, reader: &mut VarReader<'t>, written: &Vars) -> Vars {
        let mut result = Vars::new();
        for (key, value) in written {
            let (name, sign) = split(key, self.defaults);
            let Some(default) = self.defaults.get(name) else {
                result.insert(key.clone(), value.clone());
                continue;
            };
            let laid = reader.below(PathStep::Key(key.clone()), |reader| {
                if result.contains_key(name) {
                    return reader.note(VarFault::SetTwice(name.to_owned()));
                }
                self.variable(reader, name, sign, default, value)
            });
            result.insert(name.to_owned(), laid);
        }
        result
    }

    fn variable(
        &self,
        reader: &mut VarReader<'t>,
        name: &str,
        sign: Sign,
        default: &Value,
        value: &Value,
    ) -> Value {
        let above = self.of_cluster.and_then(|vars| vars.get(name));
        let above = above.unwrap_or(default);
        match self.types.get(name) {
            // The default is in its normal form already.
            Some(var_type) if value.is_null() && sign != Sign::Add => {
                if sign == Sign::None {
                    reader.warn_of_loss(var_type, above, default);
                }
                default.clone()
            }
            Some(var_type) => reader.lay(var_type, name, sign, above, value),
            None => {
                let [above, whole] = [above, value].map(|it| like_default(Some(default), it));
                let laid = reader.lay(&ANY, name, sign, &above, &whole);
                if sign == Sign::None {
                    value.clone()
                } else {
                    laid
                }
            }
        }
    }
}

impl<'t> VarReader<'t> {
    fn lay(
        &mut self,
        var_type: &'t VarType,
        name: &str,
        sign: Sign,
        above: &Value,
        value: &Value,
    ) -> Value {
        match (sign, var_type.collection_for(above)) {
            (Sign::Add, Some(collection)) => self.add(collection, above, value),
            (Sign::Add, None) => self.note(VarFault::NoEntries(name.to_owned())),
            (Sign::Replace, None) if !value.is_array() && !value.is_object() => {
                self.note(VarFault::NoEntries(name.to_owned()))
            }
            (Sign::Replace, _) => self.read(var_type, value),
            (Sign::None, _) => {
                let before = self.problems.len();
                let read = self.read(var_type, value);
                if self.problems.len() == before {
                    self.warn_of_loss(var_type, above, &read);
                }
                read
            }
        }
    }

    fn warn_of_loss(&mut self, var_type: &VarType, old: &Value, new: &Value) {
        let entries = lost(var_type, old, new);
        if !entries.is_empty() {
            self.note(VarFault::Lost(entries));
        }
    }

    fn add(&mut self, collection: &'t VarType, above: &Value, value: &Value) -> Value {
        let is_map = match collection.form {
            VarForm::Any => above.is_object() || above.is_null() && value.is_object(),
            _ => matches!(collection.form, VarForm::Map(_)),
        };
        match value {
            Value::Null => above.clone(),
            Value::Object(written) if is_map => self.add_keys(collection, above, written),
            _ if is_map => self.misfit(Misfit::Form, &ANY_MAP, value),
            _ => self.add_items(collection, above, value),
        }
    }

    /// A key without a value takes the inherited entry away.
    fn add_keys(&mut self, map: &'t VarType, above: &Value, written: &Vars) -> Value {
        let none = Vars::new();
        let above = above.as_object().unwrap_or(&none);
        let mut entries = above.clone();
        let (mut seen, mut removed) = (BTreeSet::new(), BTreeSet::new());
        for (key, value) in written {
            let (name, sign) = split(key, above);
            self.below(PathStep::Key(key.clone()), |reader| {
                if !seen.insert(name) {
                    reader.note(VarFault::SetTwice(name.to_owned()));
                } else if value.is_null() && sign != Sign::Add && above.contains_key(name) {
                    removed.insert(name);
                } else if let Some(var_type) = reader.type_of_key(map, name) {
                    if value.is_null() {
                        return reader.no_value(map, name, var_type);
                    }
                    let inherited = above.get(name).unwrap_or(&Value::Null);
                    let laid = reader.lay(var_type, name, sign, inherited, value);
                    entries.insert(name.to_owned(), laid);
                }
            });
        }
        entries.retain(|key, _| !removed.contains(key.as_str()));
        self.complete(map, entries, written)
    }

    /// An item that is there already is not repeated; one with the same `unique` key is added to.
    fn add_items(&mut self, list: &'t VarType, above: &Value, value: &Value) -> Value {
        let item_type = list.of_items().0;
        let mut items = above.as_array().cloned().unwrap_or_default();
        let keys = items.iter().map(|item| item_key(list, item));
        let mut indexes: BTreeMap<String, usize> = keys.zip(0..).collect_map();
        self.each_item(list, value, |reader, item| {
            let index = identity(list, item).and_then(|name| indexes.get(&name));
            if let Some(inherited) = index.and_then(|index| items.get_mut(*index)) {
                *inherited = reader.add(item_type, inherited, item);
                return;
            }
            for read in reader.item(item_type, item) {
                indexes.entry(item_key(list, &read)).or_insert_with(|| {
                    items.push(read);
                    items.len() - 1
                });
            }
        });
        Value::Array(items)
    }
}
