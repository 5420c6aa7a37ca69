//! Reads a value by its type: gives the normal form, and notes everything that does not fit.

use std::collections::BTreeSet;

use serde_json::{Map, Value};
use windlass_model::yaml::nearest;

use super::problem::{PathStep, VarFault, VarProblem};
use super::scalar::{Misfit, ScalarKind, ScalarType, breaks_line, spelling};
use super::var_type::{VarForm, VarType};

#[derive(Default)]
pub(crate) struct VarReader<'t> {
    /// The cluster's networks; `None` where their names are not checked.
    networks: Option<&'t [&'t str]>,
    path: Vec<PathStep>,
    pub(crate) problems: Vec<VarProblem<'t>>,
}

impl<'t> VarReader<'t> {
    pub(crate) fn new(networks: Option<&'t [&'t str]>) -> Self {
        Self {
            networks,
            ..Self::default()
        }
    }

    /// The normal form of a variable. It means nothing where a problem was noted.
    pub(crate) fn variable(&mut self, name: &str, var_type: &'t VarType, value: &Value) -> Value {
        if value.is_null() {
            return Value::Null;
        }
        self.below(PathStep::Key(name.to_owned()), |it| {
            it.read(var_type, value)
        })
    }

    pub(super) fn below<T>(&mut self, step: PathStep, read: impl FnOnce(&mut Self) -> T) -> T {
        self.path.push(step);
        let result = read(self);
        self.path.pop();
        result
    }

    pub(super) fn note(&mut self, fault: VarFault<'t>) -> Value {
        let path = self.path.clone();
        self.problems.push(VarProblem { path, fault });
        Value::Null
    }

    pub(super) fn misfit(&mut self, misfit: Misfit, var_type: &'t VarType, value: &Value) -> Value {
        // Of a list or map a message names only the kind.
        let found = match value {
            Value::Array(_) => Value::Array(Vec::new()),
            Value::Object(_) => Value::Object(Map::new()),
            single => single.clone(),
        };
        self.note(VarFault::Misfit(misfit, var_type, found))
    }

    /// Reads without noting the problems.
    fn attempt(&mut self, var_type: &'t VarType, value: &Value) -> (Value, Vec<VarProblem<'t>>) {
        let before = self.problems.len();
        let read = self.read(var_type, value);
        (read, self.problems.split_off(before))
    }

    pub(super) fn read(&mut self, var_type: &'t VarType, value: &Value) -> Value {
        if var_type.empty && value == "" {
            return value.clone();
        }
        match &var_type.form {
            VarForm::Any => value.clone(),
            VarForm::Scalar(scalar) => self.scalar(var_type, scalar, value),
            VarForm::Choice(choices) => match chosen(choices, value) {
                Some(choice) => choice.clone(),
                None => self.misfit(Misfit::Form, var_type, value),
            },
            VarForm::List { .. } => self.list(var_type, value),
            VarForm::Map(_) => self.map(var_type, value),
            VarForm::Either(types) => self.either(var_type, types, value),
        }
    }

    fn scalar(&mut self, var_type: &'t VarType, scalar: &ScalarType, value: &Value) -> Value {
        let read = match scalar.read(value) {
            Ok(read) => read,
            Err(misfit) => return self.misfit(misfit, var_type, value),
        };
        let Some(text) = read.as_str() else {
            return read;
        };
        if let Some(hint) = refusal(var_type, text) {
            return self.note(VarFault::RefusedText(text.to_owned(), hint));
        }
        if !fits_pattern(var_type, text) {
            return self.misfit(Misfit::Form, var_type, value);
        }
        match self.networks {
            Some(known) if scalar.kind == ScalarKind::NetworkName && !known.contains(&text) => {
                self.note(VarFault::UnknownNetwork(text.to_owned(), known))
            }
            _ => read,
        }
    }

    fn list(&mut self, list: &'t VarType, value: &Value) -> Value {
        let mut items = Vec::new();
        self.each_item(list, value, |reader, item| {
            items.extend(reader.item(list.of_items().0, item));
        });
        Value::Array(items)
    }

    /// Visits the items of a list. One value is a list of one.
    pub(super) fn each_item(
        &mut self,
        list: &'t VarType,
        value: &Value,
        mut visit: impl FnMut(&mut Self, &Value),
    ) {
        let items = match value {
            Value::Array(items) => items,
            Value::Null => return,
            one if one == "" => return,
            one => return visit(self, one),
        };
        let unique = list.of_items().1;
        let mut seen = BTreeSet::new();
        for (index, item) in items.iter().enumerate() {
            self.below(PathStep::Index(index), |reader| {
                match unique.zip(identity(list, item)) {
                    Some((key, name)) if !seen.insert(name.clone()) => {
                        reader.note(VarFault::Repeated(key, name.into()));
                    }
                    _ => visit(reader, item),
                }
            });
        }
    }

    /// A text such as `80, 443` is several items, where it is not one and each part is.
    pub(super) fn item(&mut self, var_type: &'t VarType, value: &Value) -> Vec<Value> {
        let (read, problems) = self.attempt(var_type, value);
        if problems.is_empty() {
            return vec![read];
        }
        let parts = value.as_str().unwrap_or_default().split([',', ' ']);
        let parts = parts.filter(|part| !part.is_empty()).map(|part| {
            let (read, problems) = self.attempt(var_type, &part.into());
            (problems.is_empty() && !part.contains(breaks_line)).then_some(read)
        });
        let parts: Option<Vec<Value>> = parts.collect();
        parts.filter(|parts| parts.len() > 1).unwrap_or_else(|| {
            self.problems.extend(problems);
            Vec::new()
        })
    }

    fn map(&mut self, map: &'t VarType, value: &Value) -> Value {
        let Value::Object(written) = value else {
            return self.misfit(Misfit::Form, map, value);
        };
        let mut entries = Map::new();
        for (key, value) in written {
            self.below(PathStep::Key(key.clone()), |reader| {
                match reader.type_of_key(map, key) {
                    Some(var_type) if value.is_null() => reader.no_value(map, key, var_type),
                    Some(var_type) => {
                        entries.insert(key.clone(), reader.read(var_type, value));
                    }
                    None => {}
                }
            });
        }
        self.complete(map, entries, written)
    }

    /// A known key without a value is left out. A free one would vanish without a word.
    pub(super) fn no_value(&mut self, map: &VarType, key: &str, var_type: &'t VarType) {
        if map.known_key(key).is_none() && !matches!(var_type.form, VarForm::Any) {
            self.note(VarFault::NoValue(var_type));
        }
    }

    /// `None`, and a problem, where the map does not take the key.
    pub(super) fn type_of_key(&mut self, map: &'t VarType, key: &str) -> Option<&'t VarType> {
        if let Some(known) = map.known_key(key) {
            return Some(known);
        }
        if let Some(hint) = refusal(map, key) {
            self.note(VarFault::RefusedKey(hint));
            return None;
        }
        let fits = fits_pattern(map, key) && !key.contains(breaks_line);
        let var_type = map.of_key(key).filter(|_| fits);
        if var_type.is_none() {
            self.note(VarFault::UnknownKey(map));
        }
        var_type
    }

    /// Fills in the defaults of known keys, and notes the required ones that are missing.
    pub(super) fn complete(
        &mut self,
        map: &'t VarType,
        mut entries: Map<String, Value>,
        written: &Map<String, Value>,
    ) -> Value {
        for (key, var_type) in map.known_keys() {
            if entries.contains_key(key) {
                continue;
            }
            // A misspelt key has its own problem.
            let mut unknown = written.keys().filter(|it| map.of_key(it).is_none());
            if let Some(default) = &var_type.default {
                entries.insert(key.clone(), default.clone());
            } else if var_type.required && !unknown.any(|it| nearest(it, [key.as_str()]).is_some())
            {
                self.note(VarFault::MissingKey(key, var_type));
            }
        }
        Value::Object(entries)
    }

    /// The first alternative that fits. Otherwise the problems are those of the one that came closest.
    fn either(&mut self, either: &'t VarType, types: &'t [VarType], value: &Value) -> Value {
        let mut closest: Option<Vec<VarProblem<'t>>> = None;
        for var_type in types {
            let (read, problems) = self.attempt(var_type, value);
            let Some(first) = problems.first() else {
                return read;
            };
            let is_another_form = first.path.len() == self.path.len()
                && matches!(first.fault, VarFault::Misfit(Misfit::Form, ..));
            if !is_another_form && closest.as_ref().is_none_or(|it| problems.len() < it.len()) {
                closest = Some(problems);
            }
        }
        let Some(problems) = closest else {
            return self.misfit(Misfit::Form, either, value);
        };
        self.problems.extend(problems);
        Value::Null
    }
}

/// What tells an item from the others, in a list with `unique`.
pub(super) fn identity(list: &VarType, item: &Value) -> Option<String> {
    spelling(item.get(list.of_items().1?)?)
}

fn chosen<'c>(choices: &'c [Value], value: &Value) -> Option<&'c Value> {
    let text = spelling(value)?;
    let is_like = |choice: &&Value| {
        spelling(choice).is_some_and(|word| word.eq_ignore_ascii_case(text.trim()))
    };
    let exact = choices.iter().find(|choice| *choice == value);
    exact.or_else(|| choices.iter().find(is_like))
}

fn refusal<'t>(var_type: &'t VarType, text: &str) -> Option<&'t str> {
    let mut rules = var_type.refuse.iter();
    let (_, hint) = rules.find(|(pattern, _)| pattern.is_match(text))?;
    Some(hint)
}

fn fits_pattern(var_type: &VarType, text: &str) -> bool {
    let pattern = var_type.pattern.as_ref();
    pattern.is_none_or(|pattern| pattern.is_match(text))
}
