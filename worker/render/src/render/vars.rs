//! Merges components' variables with their overrides, and refuses overrides that no component
//! declares. What goes wrong with an override is reported at the line that sets it, not in a
//! template that its owner never opened.

use std::sync::Arc;

use memchr::memmem;
use serde_json::{Map, Value as Json};
use windlass_model::codes::components as codes;
use windlass_model::finding::{Finding, Findings, Location};
use windlass_model::model::{Defined, Model, Node};
use windlass_model::snapshot::Snapshot;
use windlass_model::yaml::{locate_key, nearest};

use super::inputs::Inputs;
use super::values::{from_json, named};
use crate::component::Folder;
use crate::component::variables::{like_default, spellings};

const CLUSTER: &str = "cluster.yaml";
/// Finding a key parses its file, so the keys after these have the file as their place.
const MOST_PLACED: usize = 20;

/// The component's variables: its own, then cluster.yaml's, then the node's; and the files that set
/// them.
pub(super) fn vars(
    model: &Model,
    folder: &Folder,
    node: &Defined<Node>,
) -> (tera::Value, Vec<Arc<str>>) {
    let name = folder.name();
    let mut all = folder.definition.vars.clone();
    let mut files = vec![Arc::from(folder.file.as_str())];
    if let Some(own) = model.cluster.components.get(name) {
        all.extend(like_defaults(folder, &own.vars));
        files.push(Arc::clone(&model.cluster.file));
    }
    if let Some(Json::Object(own)) = node.vars.get(name.as_str()) {
        all.extend(like_defaults(folder, own));
        files.push(Arc::clone(&node.file));
    }
    let present = all.iter().filter(|(_, value)| !value.is_null());
    (
        named(present.map(|(key, value)| (key, from_json(value)))),
        files,
    )
}

/// Variables with a type have their form already.
fn like_defaults<'a>(
    folder: &'a Folder,
    overrides: &'a Map<String, Json>,
) -> impl Iterator<Item = (String, Json)> + 'a {
    overrides.iter().map(|(key, value)| {
        let default = folder.definition.vars.get(key);
        let default = default.filter(|_| folder.var_types.get(key).is_none());
        (key.clone(), like_default(default, value))
    })
}

/// One variable, with the same precedence as in `vars`.
pub fn var<'a>(
    model: &'a Model,
    folder: &'a Folder,
    node: &'a Defined<Node>,
    key: &str,
) -> Option<&'a Json> {
    let name = folder.name();
    let of_node = node.vars.get(name.as_str()).and_then(|own| own.get(key));
    let of_cluster = || model.cluster.components.get(name)?.vars.get(key);
    of_node
        .or_else(of_cluster)
        .or_else(|| folder.definition.vars.get(key))
}

/// An override that no component declares is a misspelt one.
pub(super) fn overrides(inputs: &Inputs<'_>) -> Findings {
    let mut findings = Findings::default();
    let components = inputs.components;
    for (name, own) in &inputs.model.cluster.components {
        if let Some(folder) = components.get(name.as_str()) {
            findings.extend(unknown_vars(inputs.snapshot, folder, &own.vars, CLUSTER));
        } else if !components.names.contains(name) {
            let message =
                format!("there is no component `{name}`, so its variables have no effect");
            let keys = ["components", name.as_str()];
            let at = place(inputs.snapshot, CLUSTER, &keys, findings.len());
            let names = components.names.iter().map(|name| name.as_str());
            findings.push(Finding {
                hint: nearest(name.as_str(), names).map(|near| format!("did you mean `{near}`?")),
                ..Finding::error(codes::UNKNOWN_VAR, message).at(at)
            });
        }
    }
    for node in inputs.model.nodes.values() {
        for (key, value) in &node.vars {
            if let (Some(folder), Json::Object(own)) = (components.get(key), value) {
                findings.extend(unknown_vars(inputs.snapshot, folder, own, &node.file));
            } else if findings.len() < MOST_PLACED
                && let Some(hint) = misplaced(inputs, key, value)
            {
                let at = place(inputs.snapshot, &node.file, &["vars", key], 0);
                let message = format!("no component reads `{key}` here");
                findings.push(
                    Finding::warning(codes::UNKNOWN_VAR, message)
                        .at(at)
                        .hint(hint),
                );
            }
        }
    }
    findings
}

/// What to write for a node's own value that seems meant for a component. Templates may read any
/// value as `node.vars.<key>`, so it is no error.
fn misplaced(inputs: &Inputs<'_>, key: &str, value: &Json) -> Option<String> {
    let folders = || inputs.components.iter();
    let declares = |folder: &Folder, key: &str| folder.definition.vars.contains_key(key);
    let hint = match (inputs.components.get(key), value) {
        (_, Json::Null) => return None,
        (Some(folder), _) => {
            let known: Vec<&str> = folder.definition.vars.keys().map(String::as_str).collect();
            format!(
                "write its variables below it, as `name: value`: {}",
                known.join(", ")
            )
        }
        (None, _) => match folders().find(|folder| declares(folder, key)) {
            Some(folder) => format!("write `vars: {{ {}: {{ {key}: … }} }}`", folder.name()),
            None => {
                let first = value.as_object()?.keys().next()?;
                let fitting = folders().filter(|folder| declares(folder, first));
                let near = nearest(key, fitting.map(|folder| folder.name().as_str()))?;
                format!("did you mean `{near}`?")
            }
        },
    };
    let reading = [
        format!(".vars.{key}"),
        ".vars[".to_owned(),
        ".vars ".to_owned(),
    ];
    let mut files = folders().flat_map(|folder| folder.files.values());
    let reads = |text: &[u8]| {
        reading
            .iter()
            .any(|it| memmem::find(text, it.as_bytes()).is_some())
    };
    (!files.any(|text| reads(text))).then_some(hint)
}

fn unknown_vars(
    snapshot: &Snapshot,
    folder: &Folder,
    own: &Map<String, Json>,
    file: &str,
) -> Vec<Finding> {
    let known = &folder.definition.vars;
    let unknown = own.keys().filter(|key| !known.contains_key(*key));
    let findings = unknown.enumerate().map(|(count, key)| {
        let name = folder.name();
        let message = format!("component `{name}` has no variable `{key}`");
        let hint = match nearest(key, known.keys().map(String::as_str)) {
            Some(near) => format!("did you mean `{near}`?"),
            None if key == "vars" => format!("write the variables directly below `{name}:`"),
            None if known.is_empty() => format!("declare it in `vars` of {}", folder.file),
            None => {
                let known: Vec<&str> = known.keys().map(String::as_str).collect();
                let (file, known) = (&folder.file, known.join(", "));
                format!("declare it in `vars` of {file}, or write one of: {known}")
            }
        };
        let at = place(snapshot, file, &keys_of(file, folder, key), count);
        Finding::error(codes::UNKNOWN_VAR, message)
            .at(at)
            .hint(hint)
    });
    findings.collect()
}

/// The keys that lead to a variable in cluster.yaml or in another definition.
fn keys_of<'a>(file: &str, folder: &'a Folder, variable: &'a str) -> Vec<&'a str> {
    match file {
        CLUSTER => vec!["components", folder.name().as_str(), "vars", variable],
        _ => vec!["vars", folder.name().as_str(), variable],
    }
}

/// `count`: how many were looked for before it.
fn place(snapshot: &Snapshot, file: &str, keys: &[&str], count: usize) -> Location {
    let bytes = snapshot.file(file).filter(|_| count < MOST_PLACED);
    let place = bytes.and_then(|bytes| locate_key(file, bytes, keys));
    place.unwrap_or_else(|| Location::file(file))
}

/// The line that sets a node's variable last.
pub(super) fn place_of_var(
    snapshot: &Snapshot,
    folder: &Folder,
    node: &Defined<Node>,
    variable: &str,
) -> Location {
    let mut files = [&*node.file, CLUSTER].into_iter();
    let line = files.find_map(|file| line_of_var(snapshot, folder, file, variable));
    line.unwrap_or_else(|| Location::file(folder.file.as_str()))
}

fn line_of_var(snapshot: &Snapshot, folder: &Folder, file: &str, name: &str) -> Option<Location> {
    let bytes = snapshot.file(file)?;
    let mut keys = spellings(name).into_iter();
    keys.find_map(|key| locate_key(file, bytes, &keys_of(file, folder, &key)))
}

/// Moves a template's failure over a variable to the line that overrides the variable. `files` are
/// those that `vars` returned for the node.
pub(super) fn at_override(
    snapshot: &Snapshot,
    folder: &Folder,
    files: &[Arc<str>],
    finding: Finding,
) -> Finding {
    let found = || {
        let at = finding
            .at
            .clone()
            .filter(|_| finding.code == codes::TEMPLATE_FAILED)?;
        let template = str::from_utf8(snapshot.file(&at.file)?).ok()?;
        let variable = variable_at(template, &at)?;
        let default = folder.definition.vars.get(variable)?;
        let mut files = files.iter().rev().filter(|file| ***file != folder.file);
        let line = files.find_map(|file| line_of_var(snapshot, folder, file, variable))?;
        Some((at, variable, default, line))
    };
    let Some((template, variable, default, line)) = found() else {
        return finding;
    };
    let name = folder.name();
    let message = format!("the component `{name}` cannot use this value of `{variable}`");
    let hint = format!(
        "write it as the comment at `{variable}` in {} shows, or delete the key for the default, `{default}`",
        folder.file
    );
    let cause = finding.message.clone();
    let finding = Finding { message, ..finding };
    finding.at(line).related(template, cause).hint(hint)
}

/// The variable that a template names at this place, itself or through an item of a loop over it.
fn variable_at<'t>(template: &'t str, at: &Location) -> Option<&'t str> {
    let is_word = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let mut lines: Vec<&str> = template.lines().take(at.line as usize).collect();
    let line = *lines.last()?;
    let (column, _) = line
        .char_indices()
        .nth((at.column as usize).checked_sub(1)?)?;
    let before = line[..column].trim_end_matches(|c| is_word(c) || c == '.');
    let mut path = &line[before.len()..];
    // Each round leads from an item to the list of its loop, further up.
    loop {
        let mut words = path.split(|c| !is_word(c));
        let first = words.next()?;
        if first == "vars" {
            return words.next();
        }
        let loops = [format!("for {first} in "), format!("each: {first} in ")];
        path = std::iter::from_fn(|| lines.pop()).find_map(|line| {
            let mut found = loops
                .iter()
                .filter_map(|start| line.split_once(start.as_str()));
            found.next().map(|(_, list)| list)
        })?;
    }
}

#[cfg(test)]
mod tests;
