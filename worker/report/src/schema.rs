//! JSON Schemas of everything that people write and of everything that `--format json` prints.
//! Draft 7, because the editors' YAML servers read that. They are committed under `schemas/`; a
//! test keeps them current.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use schemars::generate::SchemaSettings;
use serde_json::{Map, Value, json};
use windlass_engine::observed::{Drifted, NodeState};
use windlass_engine::outcome::Outcome;
use windlass_engine::plan::Plan;
use windlass_engine::roll::TurnMessage;
use windlass_model::codes::CodeEntry;
use windlass_model::finding::Findings;
use windlass_model::ids::NodeName;
use windlass_model::model::{Certificate, Cluster, Forward, Node, Site, Zone};
use windlass_render::component::format::Component;
use windlass_render::component::test_case::TestCase;
use windlass_render::component::variables::{
    declaration_schema, spellings, table, variable_schema,
};
use windlass_render::component::{Components, Folder};

use crate::preview::Preview;
use crate::report::diff::FileDiff;
use crate::report::doctor::DoctorCheck;

/// Each schema with the name of its file.
pub fn all() -> Vec<(&'static str, Value)> {
    vec![
        ("cluster.json", schema_of::<Cluster>()),
        ("node.json", schema_of::<Node>()),
        ("site.json", schema_of::<Site>()),
        ("zone.json", schema_of::<Zone>()),
        ("forward.json", schema_of::<Forward>()),
        ("certificate.json", schema_of::<Certificate>()),
        ("component.json", component()),
        ("component-test.json", schema_of::<TestCase>()),
        ("plan.json", schema_of::<Plan>()),
        ("preview.json", schema_of::<Preview>()),
        ("turn.json", schema_of::<TurnMessage>()),
        ("outcome.json", schema_of::<Outcome>()),
        ("node-state.json", schema_of::<NodeState>()),
        ("drift.json", schema_of::<Vec<Drifted>>()),
        (
            "diff.json",
            schema_of::<BTreeMap<NodeName, Vec<FileDiff>>>(),
        ),
        ("doctor.json", schema_of::<Vec<DoctorCheck>>()),
        ("explanation.json", schema_of::<CodeEntry>()),
        ("findings.json", schema_of::<Findings>()),
    ]
}

fn component() -> Value {
    let reference = "#/definitions/VarType";
    let mut schema = schema_of::<Component>();
    schema["definitions"]["TaskEntry"]["properties"]["args"]["additionalProperties"] =
        json!({ "$ref": reference });
    schema["definitions"]["VarType"] = declaration_schema(reference);
    let var_types = &mut schema["properties"]["var_types"];
    var_types["type"] = json!("object");
    var_types["additionalProperties"] = json!({ "$ref": reference });
    schema
}

/// Adds the components' variables to the schemas of the files that set them. `are_all`: a variable
/// that these components lack is a mistake, and not one of an owner's changed copy.
pub fn add_variables(
    schemas: &mut [(&'static str, Value)],
    components: &Components,
    are_all: bool,
) {
    for (file, schema) in schemas {
        for folder in components.iter() {
            let lines = &folder.definition.definition_vars;
            let names: Vec<&String> = match *file {
                "cluster.json" | "node.json" => folder.definition.vars.keys().collect(),
                "site.json" => lines.sites.keys().collect(),
                "forward.json" => lines.forwards.keys().collect(),
                "zone.json" => lines.zones.keys().collect(),
                _ => Vec::new(),
            };
            if names.is_empty() {
                continue;
            }
            let has_signs = matches!(*file, "cluster.json" | "node.json");
            let keys = variables(folder, &names, has_signs, &mut schema["definitions"]);
            let vars = json!({ "properties": keys, "additionalProperties": !are_all });
            let on = schema
                .pointer("/definitions/ComponentOverride/properties/on")
                .cloned();
            let (key, value) = match *file {
                "cluster.json" => (
                    "components",
                    json!({ "properties": { "vars": vars, "on": on }, "additionalProperties": false }),
                ),
                _ => ("vars", vars),
            };
            schema["properties"][key]["properties"][folder.name().as_str()] = value;
        }
    }
}

/// The keys that set these variables. They refer to schemas that are added to `definitions`.
fn variables(
    folder: &Folder,
    names: &[&String],
    has_signs: bool,
    definitions: &mut Value,
) -> Map<String, Value> {
    let mut keys = Map::new();
    for (number, name) in names.iter().enumerate() {
        let (mut schema, has_entries) = variable_schema(folder.var_types(), name);
        let written = folder.var_types().written_default(name);
        let default = written.or_else(|| folder.definition.vars.get(*name));
        if let Some(default) = default.filter(|_| has_signs) {
            schema["default"] = default.clone();
        }
        // A reference is a URL, which not every name can stand in.
        let is_word = name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        let label = if is_word {
            (*name).clone()
        } else {
            format!("-{number}")
        };
        let definition = format!("{}.{label}", folder.name());
        let count = if has_signs && has_entries { 3 } else { 1 };
        for key in spellings(name).into_iter().take(count) {
            keys.insert(
                key,
                json!({ "$ref": format!("#/definitions/{definition}") }),
            );
        }
        definitions[definition] = schema;
    }
    keys
}

/// The manual's table of a component's variables, in Markdown.
pub fn variable_table(folder: &Folder) -> String {
    table(folder.var_types())
}

fn schema_of<T: JsonSchema>() -> Value {
    SchemaSettings::draft07()
        .into_generator()
        .into_root_schema_for::<T>()
        .to_value()
}
