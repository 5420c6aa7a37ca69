//! The manual's tables and the editors' schemas follow from the declarations. `BLESS=1` writes them.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};
use windlass_render::component::{self, Components};
use windlass_report::schema::variable_table;

use crate::definitions::fixture::{Repository, root};

const TABLES: &str = "## The built-in components' variables\n";

fn starter() -> Components {
    let (components, findings) = component::load(&Repository::starter().snapshot);
    assert!(findings.is_empty(), "{findings:#?}");
    components
}

fn assert_current(path: &str, current: &str) {
    let file = root().join(path);
    if std::env::var_os("BLESS").is_some() {
        fs::write(&file, current).unwrap();
    }
    let how = "BLESS=1 cargo test -p windlass --test integration definitions::variables::generated";
    assert!(
        fs::read_to_string(file).unwrap() == current,
        "{path} is not current: {how}"
    );
}

fn printed_schema(folder: &Path, name: &str) -> String {
    let mut windlass = Command::new(env!("CARGO_BIN_EXE_windlass"));
    let output = windlass
        .current_dir(folder)
        .args(["schema", name])
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

fn validator(folder: &Path, name: &str) -> jsonschema::Validator {
    let schema: Value = serde_json::from_str(&printed_schema(folder, name)).unwrap();
    jsonschema::validator_for(&schema).unwrap()
}

fn yaml(path: &str) -> Value {
    windlass_model::yaml::parse(path, Repository::starter().text(path).as_bytes()).unwrap()
}

#[test]
fn every_variable_of_the_starter_has_a_type_and_a_description() {
    for folder in starter().iter() {
        let types = &yaml(&folder.file)["var_types"];
        let lines = &folder.definition.definition_vars;
        let of_definitions = [&lines.sites, &lines.forwards, &lines.zones].map(|it| it.keys());
        for name in folder
            .definition
            .vars
            .keys()
            .chain(of_definitions.into_iter().flatten())
        {
            let is_declared =
                types[name]["description"].is_string() && types[name]["type"] != "any";
            assert!(is_declared, "`{name}` in {}", folder.file);
        }
    }
}

#[test]
fn the_tables_of_the_manual_are_current() {
    let page = fs::read_to_string(root().join("docs/variables.md")).unwrap();
    let (head, _) = page.split_once(TABLES).unwrap();
    let components = starter();
    let folders = components
        .iter()
        .filter(|it| !it.definition.vars.is_empty());
    let tables = folders.map(|it| format!("\n### {}\n\n{}", it.name(), variable_table(it)));
    let mut tables = Vec::from_iter(tables);
    tables.sort();
    assert_current(
        "docs/variables.md",
        &format!("{head}{TABLES}{}", tables.concat()),
    );
}

#[test]
fn the_committed_schemas_have_the_variables_of_the_starter() {
    let elsewhere = tempfile::tempdir().unwrap();
    for name in ["cluster", "node", "site", "forward", "zone", "component"] {
        assert_current(
            &format!("schemas/{name}.json"),
            &printed_schema(elsewhere.path(), name),
        );
    }
}

#[test]
fn an_editor_takes_the_starter_and_marks_wrong_variables() {
    let checkout = root().join("repo-template");
    let of_components = validator(&checkout, "component");
    let of_nodes = validator(&checkout, "node");
    let mut node = yaml("nodes/vps1.yaml");
    for folder in starter().iter() {
        let component = yaml(&folder.file);
        assert!(of_components.is_valid(&component), "{}", folder.file);
        node["vars"] = json!({ folder.name().as_str(): component["vars"] });
        assert!(of_nodes.is_valid(&node), "{}", folder.file);
    }
    let of_cluster = validator(&checkout, "cluster");
    let mut cluster = yaml("cluster.yaml");
    for (vars, is_valid) in [
        (
            json!({ "users+": { "name": "ida", "sudo": "no", "groups+": "adm" } }),
            true,
        ),
        (
            json!({ "users": [{ "name": "ida", "sudo": "ALL" }] }),
            false,
        ),
        (
            json!({ "users": [{ "name": "ida", "state": "absent" }] }),
            false,
        ),
        (json!({ "user": [] }), false),
    ] {
        node["vars"] = json!({ "base": vars });
        cluster["components"] = json!({ "base": { "vars": vars } });
        assert_eq!(of_nodes.is_valid(&node), is_valid, "{vars}");
        assert_eq!(of_cluster.is_valid(&cluster), is_valid, "{vars}");
    }
}

#[test]
fn in_a_checkout_the_schemas_have_its_own_components() {
    let checkout = tempfile::tempdir().unwrap();
    let folder = checkout.path().join("components/app");
    fs::create_dir_all(&folder).unwrap();
    fs::write(checkout.path().join("cluster.yaml"), "name: x\n").unwrap();
    let component = "name: app\non: all\nvars: { x: 1 }\nvar_types: { x: { type: port, description: Its port. } }\n";
    fs::write(folder.join("component.yaml"), component).unwrap();
    let schema = printed_schema(checkout.path(), "node");
    assert!(
        schema.contains("Its port.") && !schema.contains("ssh_keys"),
        "{schema}"
    );
}
