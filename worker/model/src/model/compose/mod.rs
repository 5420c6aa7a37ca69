//! Reads Compose files: the definitions of a kind whose schema says `"reader": "compose"`. Each key
//! is honoured, translated or refused, and templates get one normal form (`stack`). How Docker is
//! driven is the component's business.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde_json::Value;

use super::definition_secrets::{NamedSecret, SecretRecipe};
use super::files::{brought_folders, brought_kinds};
use super::named_secrets::known_secrets;
use super::names::Label;
use super::stacks::STACKS;
use super::{Defined, Model};
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings, Location, Severity};
use crate::snapshot::Snapshot;
pub use mounts::is_system_path;
use reader::{Collected, StackReader};
use stack::Stack;
pub use text::is_confidential_line;

mod addresses;
mod backups;
mod build;
mod build_context;
pub(super) mod changes;
mod closed_ports;
mod collisions;
mod data_folders;
mod databases;
mod dependencies;
mod deploy;
mod dockerfile;
pub(super) mod dockerignore;
mod document;
mod dotenv;
mod environment;
mod extends;
pub(super) mod folder;
pub mod follow_rule;
mod followed_ref;
mod forwards;
mod host_names;
pub(super) mod ignored;
mod image_name;
mod keys;
mod mounted_files;
mod mounts;
mod networks;
mod placement;
mod ports;
mod process;
mod reader;
mod replacement;
mod schedule;
pub(super) mod secret_uses;
mod servers;
mod shared_storage;
mod sites;
pub mod stack;
mod start_order;
mod stopped;
pub mod syntax;
mod text;
mod units;
mod unset;
mod variables;
mod volumes;

const MOST_STACKS: usize = 200;

/// Adds the stacks to a model that has all other definitions, and leads sites to them.
pub(super) fn load(snapshot: &Snapshot, model: &mut Model, findings: &mut Findings) {
    let (mut stacks, mut broken) = (Vec::new(), BTreeSet::new());
    if let Some((kind, schema)) = compose_kind(snapshot, findings) {
        let known = known_secrets(snapshot, &model.definitions);
        let nodes = placement::component_nodes(model, snapshot, schema);
        let backed_up = placement::component_nodes(model, snapshot, backups::COMPONENT);
        let runs_late_jobs = folder::has_feature(snapshot, schema, "late_jobs");
        let (can_build, mut packed) = (folder::has_feature(snapshot, schema, "builds"), 0);
        let has_stored_sources = folder::has_feature(snapshot, schema, "stored_sources");
        let can_stop = folder::has_feature(snapshot, schema, "stopped");
        findings.extend(folder::strays(snapshot, kind));
        for name in names(snapshot, kind, findings) {
            let folder = format!("{kind}/{name}");
            let Some((label, file)) = locate(snapshot, name, &folder, findings) else {
                broken.insert(name);
                continue;
            };
            let mut reader = StackReader {
                snapshot,
                stack: name,
                folder: &folder,
                file: &file,
                known_secrets: &known,
                runs_late_jobs,
                can_build,
                has_stored_sources,
                can_stop,
                state: Collected::default(),
            };
            reader.state.packed = packed;
            if nodes.is_empty() {
                let finding = Finding::warning(codes::STACK_PLACEMENT, "no node runs this stack");
                let hint = "give nodes the role that `on` of the component for stacks names";
                reader.report(finding.at(Location::file(&file)).hint(hint));
            }
            let stack = document::read(&mut reader, model, &nodes);
            if let Some(stack) = &stack {
                backups::check(&mut reader, stack, &backed_up);
            }
            let mut state = reader.state;
            packed = state.packed;
            let is_error = |finding: &Finding| finding.severity == Severity::Error;
            if state.findings.iter().any(is_error) {
                broken.insert(name);
            }
            findings.extend(std::mem::take(&mut state.findings));
            if let (Some(stack), Some(defined)) = (&stack, model.definitions.get_mut(kind)) {
                defined.insert(label, definition(stack, state));
            }
            stacks.extend(stack);
        }
    }
    accept_source_folders(&stacks, findings);
    databases::check_exclusive(&stacks, findings);
    shared_storage::check(&stacks, findings);
    host_names::check(&stacks, findings);
    forwards::resolve(snapshot, model, &stacks, &broken, findings);
    collisions::check(model, &stacks, findings);
    sites::resolve(model, &stacks, &broken, findings);
    closed_ports::check(snapshot, model, &stacks, findings);
    attach(model, stacks);
}

/// Keeps each stack beside its JSON, for `Model::stacks`.
fn attach(model: &mut Model, stacks: Vec<Stack>) {
    for mut stack in stacks {
        for build in stack.builds.values_mut() {
            build.data = String::new();
        }
        let defined = model.definitions.get_mut(STACKS);
        if let Some(defined) = defined.and_then(|all| all.get_mut(stack.name.as_str()))
            && *defined.file == stack.file
        {
            defined.stack = Some(Arc::new(stack));
        }
    }
}

/// Withdraws the warning that nothing reads a top-level folder, if a build does.
fn accept_source_folders(stacks: &[Stack], findings: &mut Findings) {
    let top = |path: &str| path.split('/').next().map(str::to_owned);
    let mut read = BTreeSet::new();
    for stack in stacks {
        let folders = stack
            .builds
            .values()
            .filter_map(|build| build.settings.folder.as_deref());
        read.extend(
            folders
                .map(top)
                .filter(|folder| *folder != top(&stack.file)),
        );
    }
    let is_withdrawn = |finding: &Finding| {
        finding.code == codes::UNKNOWN_FILE
            && finding.severity == Severity::Warning
            && finding
                .at
                .as_ref()
                .is_some_and(|at| read.contains(&top(&at.file)))
    };
    *findings = std::mem::take(findings)
        .into_iter()
        .filter(|finding| !is_withdrawn(finding))
        .collect();
}

/// The kind of the stacks, and the path of its schema.
fn compose_kind<'a>(snapshot: &'a Snapshot, findings: &mut Findings) -> Option<(&'a str, &'a str)> {
    let (folders, mut found) = (brought_folders(snapshot), None);
    for (kind, schema) in brought_kinds(snapshot).filter(|(kind, _)| folders.contains(kind)) {
        match folder::reader(snapshot, schema) {
            Some(reader) if reader == "compose" && found.is_none() => found = Some((kind, schema)),
            Some(Value::String(_)) => findings.push(
                Finding::error(codes::BROKEN_SCHEMA, "this `reader` cannot be used")
                    .at(Location::file(schema))
                    .hint("the only reader is `compose`, and only one kind may have it"),
            ),
            _ => {}
        }
    }
    found
}

fn names<'a>(snapshot: &'a Snapshot, kind: &str, findings: &mut Findings) -> BTreeSet<&'a str> {
    let names = folder::stack_names(snapshot, kind);
    if names.len() <= MOST_STACKS {
        return names;
    }
    let message = format!("there are more than {MOST_STACKS} stacks");
    let finding = Finding::error(codes::STACK_LIMIT, message).at(Location::file(kind));
    findings.push(finding.hint("merge some, or spread them over several clusters"));
    BTreeSet::new()
}

/// The stack's checked name and its Compose file.
fn locate(
    snapshot: &Snapshot,
    name: &str,
    folder: &str,
    findings: &mut Findings,
) -> Option<(Label, String)> {
    let file = folder::compose_file(snapshot, folder, &mut |finding| findings.push(finding))?;
    match name.parse() {
        Ok(label) => Some((label, file)),
        Err(why) => {
            let finding = Finding::error(codes::BAD_FILE_NAME, why).at(Location::file(file));
            findings.push(finding.hint("rename the stack's folder: a-z, 0-9 and `-`"));
            None
        }
    }
}

fn definition(stack: &Stack, state: Collected) -> Defined<Value> {
    // All keys are texts, so this cannot fail.
    let mut value = serde_json::to_value(stack).unwrap_or_default();
    drop_unset(&mut value);
    let mut definition = Defined::new(Arc::from(stack.file.as_str()), Arc::new(value));
    definition.beside = state.inputs.into_iter().map(Arc::from).collect();
    let used = state.used.into_iter();
    let used =
        used.filter(|(name, _)| stack.secrets.contains(name) && !state.declared.contains_key(name));
    let used: Vec<_> = used
        .map(|(name, at)| ("services", name, at, None))
        .collect();
    let declared = state.declared.into_iter();
    let declared = declared.map(|(name, at)| ("x-secrets", name, at, Some(SecretRecipe::Password)));
    for (field, name, at, make) in declared.chain(used) {
        let field = field.to_owned();
        definition.name_secret(NamedSecret {
            field,
            name,
            at,
            make,
        });
    }
    definition
}

/// What is not set is absent for templates, never null.
fn drop_unset(value: &mut Value) {
    match value {
        Value::Object(entries) => {
            entries.retain(|_, below| !below.is_null());
            entries.values_mut().for_each(drop_unset);
        }
        Value::Array(items) => items.iter_mut().for_each(drop_unset),
        _ => {}
    }
}
