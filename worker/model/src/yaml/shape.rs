//! What a type's JSON Schema allows at one place of a file. Kind reading and hints ask it, so that
//! they follow the types and need no list of keys.

use serde_json::Value;

/// References and alternatives are followed this far.
const DEEPEST: usize = 8;

#[derive(Clone)]
pub(super) struct Shape<'s> {
    root: &'s Value,
    /// The alternatives, with references resolved. None where the schema says nothing.
    forms: Vec<&'s Value>,
}

impl<'s> Shape<'s> {
    pub(super) fn of(root: &'s Value) -> Self {
        Self::among(root, [root])
    }

    fn among(root: &'s Value, schemas: impl IntoIterator<Item = &'s Value>) -> Self {
        let mut shape = Self {
            root,
            forms: Vec::new(),
        };
        for schema in schemas {
            shape.add(schema, 0);
        }
        shape
    }

    fn add(&mut self, schema: &'s Value, depth: usize) {
        let target = schema["$ref"].as_str().and_then(|to| to.strip_prefix('#'));
        let target = target.and_then(|pointer| self.root.pointer(pointer));
        let lists = ["anyOf", "oneOf", "allOf"].map(|key| schema[key].as_array());
        if depth < DEEPEST {
            for other in lists.into_iter().flatten().flatten().chain(target) {
                self.add(other, depth + 1);
            }
        }
        if ["type", "const", "enum"]
            .iter()
            .any(|key| schema.get(key).is_some())
        {
            self.forms.push(schema);
        }
    }

    /// Whether anything may be written here.
    pub(super) fn is_free(&self) -> bool {
        self.forms.is_empty()
    }

    /// `kind` is a type of JSON Schema.
    pub(super) fn takes(&self, kind: &str) -> bool {
        self.forms.iter().any(|form| match &form["type"] {
            Value::Array(kinds) => kinds.iter().any(|own| own == kind),
            Value::Null => kind == "string" && words(form).next().is_some(),
            own => own == kind,
        })
    }

    pub(super) fn takes_number(&self) -> bool {
        self.takes("integer") || self.takes("number")
    }

    pub(super) fn takes_scalar(&self) -> bool {
        self.takes("string") || self.takes("boolean") || self.takes_number()
    }

    /// Of a list's items.
    pub(super) fn item(&self) -> Self {
        let items = self.forms.iter().filter_map(|form| form.get("items"));
        Self::among(self.root, items)
    }

    /// Of a value that is not a list, and may stand for a list of one.
    pub(super) fn single(&self) -> Self {
        let mut single = self.clone();
        single.forms.extend(self.item().forms);
        single
    }

    /// Of a key's value.
    pub(super) fn below(&self, key: &str) -> Self {
        let schemas = self.forms.iter().filter_map(|form| {
            let patterned = || form["patternProperties"].as_object()?.values().next();
            let named = form["properties"].get(key).or_else(patterned);
            named.or_else(|| form.get("additionalProperties"))
        });
        Self::among(self.root, schemas)
    }

    /// The keys that have a name of ours.
    pub(super) fn keys(&self) -> Vec<&'s str> {
        let forms = self.forms.iter();
        let maps = forms.filter_map(|form| form["properties"].as_object());
        let mut keys = Vec::new();
        for key in maps.flat_map(|map| map.keys()) {
            if !keys.contains(&key.as_str()) {
                keys.push(key.as_str());
            }
        }
        keys
    }

    /// The keys that any of the forms requires.
    pub(super) fn required(&self) -> Vec<&'s str> {
        let forms = self.forms.iter();
        let lists = forms.filter_map(|form| form["required"].as_array());
        lists.flatten().filter_map(Value::as_str).collect()
    }

    /// Whether a map has one form only here, so that all of `required` belong together.
    pub(super) fn is_one_map(&self) -> bool {
        let forms = self.forms.iter();
        forms
            .filter(|form| form.get("properties").is_some())
            .count()
            == 1
    }

    /// The words that are allowed by name.
    pub(super) fn words(&self) -> Vec<&'s str> {
        self.forms.iter().flat_map(|form| words(form)).collect()
    }

    /// Every key with a name of ours here and below, as `ssh.port`; the outer ones first.
    pub(super) fn paths(&self) -> Vec<String> {
        let mut paths = Vec::new();
        let mut level = vec![(String::new(), self.single())];
        for _ in 0..DEEPEST {
            for (above, shape) in std::mem::take(&mut level) {
                for key in shape.keys() {
                    paths.push(format!("{above}{key}"));
                    level.push((format!("{above}{key}."), shape.below(key).single()));
                }
            }
        }
        paths
    }
}

fn words(form: &Value) -> impl Iterator<Item = &str> {
    let listed = form["enum"].as_array().into_iter().flatten();
    listed.chain(form.get("const")).filter_map(Value::as_str)
}
