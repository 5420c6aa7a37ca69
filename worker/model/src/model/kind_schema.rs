//! The JSON Schema of a kind that the repository defines.

use std::sync::Arc;

use jsonschema::{PatternOptions, Validator};
use serde_json::Value;

use super::Defined;
use super::definition_secrets::{NamedSecret, SecretRecipe};
use super::kind_values::{drop_empty_keys, keep_untyped, read_kindly};
use super::kind_violations::{REFERS_TO, violations};
use super::references::References;
use crate::codes::definitions as codes;
use crate::encrypted_secrets::is_name;
use crate::finding::{Finding, Location};
use crate::snapshot::Snapshot;
use crate::yaml::{self, WrittenValues};

const SECRETS: &str = "secrets";
const MAKE: &str = "make";

pub(super) struct KindSchema {
    validator: Validator,
    schema: Value,
    names_secrets: bool,
    /// The component that brings it, if `windlass component update` knows its origin.
    copy: Option<String>,
}

impl KindSchema {
    /// The schema may be hostile: patterns run in time linear to their input, and nothing outside the
    /// schema is fetched.
    pub(super) fn read(
        snapshot: &Snapshot,
        kind: &str,
        path: &str,
        references: &References,
    ) -> Result<Self, Box<Finding>> {
        let broken = |message: String, line: usize, column: usize| {
            let at = Location::new(path, number(line), number(column));
            Box::new(
                Finding::error(codes::BROKEN_SCHEMA, message)
                    .at(at)
                    .hint("begin with `{ \"type\": \"object\" }`"),
            )
        };
        let bytes = snapshot
            .file(path)
            .ok_or_else(|| broken(format!("the kind `{kind}` has no schema.json"), 0, 0))?;
        let mut schema: Value = serde_json::from_slice(bytes).map_err(|error| {
            let message = format!("the schema is not JSON: {error}");
            broken(message, error.line(), error.column())
        })?;
        let names_secrets = spell_out(&mut schema, references)
            .map_err(|finding| Box::new(finding.at(Location::file(path))))?;
        let validator = jsonschema::options()
            .with_pattern_options(PatternOptions::regex())
            .build(&schema)
            .map_err(|error| broken(format!("the schema cannot be used: {error}"), 0, 0))?;
        let component = path
            .strip_prefix("components/")
            .and_then(|rest| rest.split('/').next());
        let copy = component.filter(|name| {
            snapshot
                .file(&format!("components/{name}/.origin"))
                .is_some()
                || crate::pin::is_pinned(snapshot, name)
        });
        Ok(Self {
            validator,
            schema,
            names_secrets,
            copy: copy.map(str::to_owned),
        })
    }

    /// Makes the value of a file fit where it can, reports where it does not, and notes the secrets
    /// that it names.
    pub(super) fn fit(&self, definition: &mut Defined<Value>, bytes: &[u8]) -> Vec<Finding> {
        let (validator, schema) = (&self.validator, &self.schema);
        let file = Arc::clone(&definition.file);
        let written = WrittenValues::new(&file, bytes);
        let mut value = Value::clone(definition);
        let untyped = keep_untyped(validator, &mut value, &written);
        if !validator.is_valid(&value) {
            read_kindly(validator, schema, &mut value, &written);
        }
        let mut findings = violations(validator, schema, &value, &written, self.copy.as_deref());
        if self.names_secrets {
            for secret in secrets(validator, &value, &written) {
                match secret {
                    Ok(secret) => definition.name_secret(secret),
                    Err(finding) => findings.push(finding),
                }
            }
        }
        drop_empty_keys(&mut value, &untyped);
        definition.value = Arc::new(value);
        findings
    }
}

/// The texts for which a part of the schema with `"refers_to": "secrets"` holds.
fn secrets(
    validator: &Validator,
    value: &Value,
    written: &WrittenValues<'_>,
) -> Vec<Result<NamedSecret, Finding>> {
    let evaluation = validator.evaluate(value);
    let named = evaluation.iter_annotations().filter_map(|entry| {
        let (rules, pointer) = (entry.annotations.value(), entry.instance_location.as_str());
        let named = value.pointer(pointer).filter(|_| rules[REFERS_TO] == SECRETS)?;
        if named.is_null() {
            return None;
        }
        let at = written.place(pointer);
        // Not quoted: it may be the password itself.
        let Some(name) = named.as_str().filter(|name| is_name(name)) else {
            let finding = Finding::error(codes::SCHEMA_VIOLATION, "this is not the name of a secret");
            let hint = "write a name of letters, digits and `_`; `windlass secret set NAME` stores its value";
            return Some(Err(finding.at(at).hint(hint)));
        };
        Some(Ok(NamedSecret {
            field: field(value, pointer),
            name: name.to_owned(),
            at,
            make: recipe(&rules[MAKE]),
        }))
    });
    named.collect()
}

/// The keys of a pointer, without its indexes into lists.
fn field(mut value: &Value, pointer: &str) -> String {
    let mut keys = Vec::new();
    for step in pointer.split('/').skip(1) {
        if value.is_object() {
            keys.push(step);
        }
        value = value.pointer(&format!("/{step}")).unwrap_or(value);
    }
    keys.join(".")
}

fn recipe(make: &Value) -> Option<SecretRecipe> {
    match make.as_str()? {
        "password" => Some(SecretRecipe::Password),
        "random" => Some(SecretRecipe::Random),
        _ => None,
    }
}

/// Gives each `refers_to` the `enum` of the names that exist, so that the validator finds the places.
/// Returns whether one refers to secrets.
fn spell_out(schema: &mut Value, references: &References) -> Result<bool, Box<Finding>> {
    let mut names_secrets = false;
    let mut open = vec![schema];
    while let Some(value) = open.pop() {
        let rules = match value {
            Value::Object(rules) => rules,
            Value::Array(all) => {
                open.extend(all);
                continue;
            }
            _ => continue,
        };
        let kind = rules.get(REFERS_TO).and_then(Value::as_str);
        // A repository may have a kind of its own with this name.
        if kind == Some(SECRETS) && !references.names.contains_key(SECRETS) {
            names_secrets = true;
            if rules.get(MAKE).is_some_and(|make| recipe(make).is_none()) {
                let message = format!("`{MAKE}` in a schema is `password` or `random`");
                return Err(Box::new(Finding::error(codes::BROKEN_SCHEMA, message)));
            }
        } else if let Some(kind) = kind {
            let Some(names) = references.names.get(kind) else {
                let kinds = references.names.keys().map(String::as_str);
                let kinds: Vec<&str> = kinds.chain([SECRETS]).collect();
                let message = format!("`{REFERS_TO}` names `{kind}`, and there is no such kind");
                let finding = Finding::error(codes::BROKEN_SCHEMA, message);
                return Err(Box::new(finding.hint(yaml::did_you_mean(kind, &kinds))));
            };
            if !references.incomplete {
                let written = rules.get("enum").and_then(Value::as_array);
                let is_allowed =
                    |name: &&str| written.is_none_or(|all| all.iter().any(|own| own == name));
                let names = names.iter().map(String::as_str).filter(is_allowed);
                let names: Value = names.collect();
                rules.insert("enum".to_owned(), names);
            }
        }
        open.extend(rules.values_mut());
    }
    Ok(names_secrets)
}

fn number(count: usize) -> u32 {
    u32::try_from(count).unwrap_or(u32::MAX)
}
