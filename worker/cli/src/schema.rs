//! `windlass schema`: the JSON Schemas, for editors and for programs that read Windlass's JSON.

use std::path::Path;

use anyhow::Context as _;
use include_dir::Dir;
use serde_json::Value;
use windlass_adapters::git::built_in::BuiltInComponents as _;
use windlass_adapters::git::checkout::snapshot_worktree;
use windlass_model::snapshot::Snapshot;
use windlass_operations::console::Console as _;
use windlass_render::component;

use super::output::Output;
use super::{BuiltInFiles, Exit};

/// All schemas, with the variables of the checkout's components; outside a checkout, the starter's.
pub(super) fn with_variables(
    output: &Output,
    checkout: &Path,
    files: &BuiltInFiles,
) -> anyhow::Result<Vec<(&'static str, Value)>> {
    let is_checkout = checkout.join("cluster.yaml").is_file();
    let snapshot = if is_checkout {
        files.expanded(snapshot_worktree(checkout)?)
    } else {
        Snapshot::of_texts("starter", texts(&files.starter))
    };
    let (components, findings) = component::load(&snapshot);
    if findings.has_errors() {
        output.note("The variables of components with errors are left out; `windlass check` shows the errors.");
    }
    let mut schemas = windlass_service::schema::all();
    windlass_report::schema::add_variables(&mut schemas, &components, is_checkout);
    Ok(schemas)
}

fn texts<'d>(folder: &'d Dir<'_>) -> Vec<(&'d str, &'d str)> {
    let files = folder.files();
    let files = files.filter_map(|file| file.path().to_str().zip(file.contents_utf8()));
    files.chain(folder.dirs().flat_map(texts)).collect()
}

pub(super) fn run(
    output: &Output,
    schemas: &[(&str, Value)],
    out: Option<&Path>,
    name: Option<&str>,
) -> anyhow::Result<Exit> {
    if let Some(dir) = out {
        std::fs::create_dir_all(dir).with_context(|| format!("cannot create {}", dir.display()))?;
        for (file, schema) in schemas {
            let path = dir.join(file);
            std::fs::write(
                &path,
                format!("{}\n", serde_json::to_string_pretty(schema)?),
            )
            .with_context(|| format!("cannot write {}", path.display()))?;
        }
        output.note(&format!(
            "{} schemas written to {}",
            schemas.len(),
            dir.display()
        ));
        return Ok(Exit::Done);
    }
    let Some(name) = name else {
        let names: Vec<&str> = schemas
            .iter()
            .map(|(file, _)| file.trim_end_matches(".json"))
            .collect();
        output.result(&names, || names.join("\n") + "\n")?;
        return Ok(Exit::Done);
    };
    let wanted = format!("{}.json", name.trim_end_matches(".json"));
    let Some((_, schema)) = schemas.iter().find(|(file, _)| *file == wanted) else {
        output.error(&format!(
            "there is no schema {name:?}; `windlass schema` lists them"
        ));
        return Ok(Exit::Usage);
    };
    output.text(&format!("{}\n", serde_json::to_string_pretty(schema)?));
    Ok(Exit::Done)
}
