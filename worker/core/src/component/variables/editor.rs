//! JSON Schemas for editors: of a variable, and of `var_types` itself. They know the keys and the
//! kind of each value; spellings, ranges and patterns are left to `windlass check`.

use serde_json::{Map, Value, json};

use super::declaration::type_names;
use super::scalar::{FALSE_WORDS, ScalarKind, TRUE_WORDS};
use super::var_type::{ANY, MapType, VarForm, VarType, VarTypes};

/// The schema of a variable, and whether it may be written with `+` and `=`.
pub(crate) fn variable_schema(types: &VarTypes, name: &str) -> (Value, bool) {
    let var_type = types.get(name).unwrap_or(&ANY);
    (or_null(var_type), var_type.has_entries())
}

fn or_null(var_type: &VarType) -> Value {
    let mut forms = forms(var_type);
    forms.push(json!({ "type": "null" }));
    let mut schema = Map::new();
    if !var_type.description.is_empty() {
        schema.insert("description".into(), var_type.description.as_str().into());
    }
    schema.extend(var_type.default.clone().map(|it| ("default".into(), it)));
    schema.insert("anyOf".into(), forms.into());
    schema.into()
}

fn forms(var_type: &VarType) -> Vec<Value> {
    let mut schemas = match &var_type.form {
        VarForm::Any => vec![json!({})],
        VarForm::Scalar(scalar) => of_scalar(scalar.kind),
        VarForm::Choice(values) => vec![json!({ "enum": values })],
        VarForm::Either(types) => types.iter().flat_map(forms).collect(),
        VarForm::Map(map) => vec![of_map(map)],
        VarForm::List { item, .. } => {
            let one = forms(item);
            let list = json!({ "type": "array", "items": { "anyOf": one } });
            // A list in a list would double the schema with each level.
            let single = one.into_iter().filter(|form| form["type"] != "array");
            std::iter::once(list).chain(single).collect()
        }
    };
    if var_type.empty {
        schemas.push(json!({ "const": "" }));
    }
    schemas
}

fn of_scalar(kind: ScalarKind) -> Vec<Value> {
    let text = |pattern: &str| json!({ "type": "string", "pattern": pattern });
    match kind {
        ScalarKind::Boolean => {
            let words = [TRUE_WORDS, FALSE_WORDS].concat().join("|");
            let words = text(&format!("^({words})$"));
            vec![
                json!({ "type": "boolean" }),
                json!({ "enum": [0, 1] }),
                words,
            ]
        }
        ScalarKind::Integer => vec![json!({ "type": "integer" }), text("^-?[0-9]+$")],
        ScalarKind::Number | ScalarKind::Duration | ScalarKind::Size => {
            vec![json!({ "type": "number" }), text("^[-0-9P]")]
        }
        ScalarKind::Port | ScalarKind::PortRange | ScalarKind::Ports => vec![
            json!({ "type": "integer", "minimum": 1, "maximum": 65535 }),
            text("^[0-9]"),
        ],
        ScalarKind::Text => vec![json!({ "type": ["string", "integer", "boolean"] })],
        ScalarKind::Lines => vec![json!({ "type": ["string", "integer", "boolean", "array"] })],
        _ => vec![json!({ "type": "string" })],
    }
}

fn of_map(map: &MapType) -> Value {
    let keys = map.keys.iter().map(|(key, it)| (key.clone(), or_null(it)));
    let required = map.keys.iter().filter(|(_, it)| it.required);
    let matching = map.matching.iter().map(|(_, it)| it);
    let mut free = Vec::from_iter(matching.chain(map.others.as_deref()).map(or_null));
    free.dedup();
    json!({
        "type": "object",
        "properties": Map::from_iter(keys),
        "required": Vec::from_iter(required.map(|(key, _)| key)),
        "patternProperties": { "[+=]$": {} },
        "additionalProperties": if free.is_empty() { json!(false) } else { json!({ "anyOf": free }) },
    })
}

/// The schema of one type in `var_types`. `reference` is where it will stand.
pub(crate) fn declaration_schema(reference: &str) -> Value {
    let names = json!({ "enum": Vec::from_iter(type_names()) });
    let var_type = json!({ "$ref": reference });
    let named = json!({ "type": "object", "additionalProperties": var_type });
    let (text, flag) = (json!({ "type": "string" }), json!({ "type": "boolean" }));
    let amount = json!({ "type": ["string", "integer"] });
    let rule = json!({
        "type": "object",
        "properties": { "pattern": text, "hint": text },
        "additionalProperties": false,
    });
    let keys = json!({
        "type": names,
        "choice": { "type": "array" },
        "list": var_type,
        "keys": named,
        "matching": named,
        "map": var_type,
        "either": { "type": "array", "items": var_type },
        "description": text,
        "hint": text,
        "example": {},
        "empty": flag,
        "required": flag,
        "default": {},
        "unique": text,
        "pattern": text,
        "refuse": { "type": "array", "items": rule },
        "min": amount,
        "max": amount,
        "unit": text,
        "unit_from": { "type": "integer" },
        "brackets": flag,
    });
    json!({ "anyOf": [names, { "type": "object", "properties": keys, "additionalProperties": false }] })
}
