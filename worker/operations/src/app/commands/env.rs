//! `windlass app env`: lists and changes an application's variables.

use std::collections::BTreeMap;

use anyhow::{Result, ensure};
use serde_json::Value;
use windlass_model::model::compose_syntax::variables_in;
use windlass_model::secrets::SecretText;
use windlass_report::report::escape::clean;
use windlass_report::report::message::{Level, Message, Text};

use crate::app::compose::file::ComposeFile;
use super::delivery::AppEdit;
use crate::app::compose::{document, given_value};
use crate::app::compose::document::pairs;
use crate::app::compose::env_file::EnvFile;
use crate::app::source::paths;
use crate::app::source::paths::PathUse;
use super::release::ReleasedStack;
use crate::app::compose::secrets::{StackSecrets, shown};
use crate::setup::placement;
use crate::checkout::Checkout;
use crate::setup::change::RepoChange;

pub struct VariableChanges {
    pub plain: Vec<(String, String)>,
    pub secrets: Vec<(String, SecretText)>,
    pub unset: Vec<String>,
}

/// Values in Compose's syntax. `None` removes the variable.
pub(crate) type Assignments<'a> = BTreeMap<&'a str, Option<String>>;

pub fn list(session: &Checkout, name: &str, only: Option<&str>) -> Result<()> {
    let change = RepoChange::open(session)?;
    let model = change.model()?;
    let compose = ReleasedStack::open(&change, name)?.compose;
    only.map(|name| compose.service(name)).transpose()?;
    let mut users: BTreeMap<_, Vec<&str>> = BTreeMap::new();
    for (file, service, keys) in placement::services(&model) {
        if file == compose.path && only.is_none_or(|only| only == service) {
            for (name, value) in pairs(&keys["environment"]) {
                let value = shown(&name, value.as_str().unwrap_or_default()).replace("$$", "$");
                users.entry((name, value)).or_default().push(service);
            }
        }
    }
    let rows = users
        .iter()
        .map(|((name, value), users)| [clean(name), users.join(", "), clean(value)]);
    let console = session.console();
    console.text(
        &console
            .layout()
            .table(["VARIABLE", "SERVICES", "VALUE"], &Vec::from_iter(rows)),
    );
    Ok(())
}

pub fn change(edit: &AppEdit<'_>, service: Option<&str>, given: &VariableChanges) -> Result<()> {
    let (mut change, mut stack) = edit.open()?;
    let model = change.model()?;
    let services = Vec::from_iter(
        stack
            .compose
            .application(service)?
            .into_iter()
            .map(|(name, _)| name),
    );
    let mut secrets = StackSecrets::of(edit.name, change.snapshot());
    let (mut values, mut notes) = (Assignments::new(), Vec::new());
    let defined = placement::stack(&model, edit.name);
    let builds = pairs(&defined["builds"]);
    for (name, value) in &given.plain {
        let is_built_in = builds.values().any(|it| it["args"].get(name).is_some());
        let value = given_value::written((name, value), is_built_in, &mut secrets, &mut notes)?;
        values.insert(name, Some(value));
    }
    for (name, value) in &given.secrets {
        values.insert(name, Some(secrets.reference(name, value.reveal())));
    }
    let defined = &defined["services"];
    for name in &given.unset {
        let is_set = services
            .iter()
            .any(|it| defined[it]["environment"].get(name).is_some());
        ensure!(is_set, "{name} is not set for {}", services.join(", "));
        unset_in_files(edit, &stack, &mut change, &services, name)?;
        values.insert(name, None);
    }
    set_for(&mut stack.compose, &services, &values)?;
    change.put(&stack.compose.path, &stack.compose.text);
    for (name, value) in &secrets.values {
        change.put_secret(&model, name, value)?;
    }
    change.verify(edit.session)?;
    let names = Text::list(values.keys(), 5);
    let subject = format!("Change {} of {}", names.plain(), edit.name);
    let headline = Text::from("Changed ")
        .join(names)
        .words(" for ")
        .join(Text::list(&services, 10));
    let mut message = Message::new(Level::Fine, headline.ended());
    message
        .about
        .extend(notes.into_iter().chain(encrypted(&secrets)));
    edit.deliver(change, &subject, message)
}

/// Names the new secrets.
pub(crate) fn encrypted(secrets: &StackSecrets) -> Option<Text> {
    let names = Text::list(secrets.values.keys(), 20);
    (!secrets.values.is_empty()).then(|| Text::from("Encrypted in secrets/: ").join(names).ended())
}

pub(crate) fn set_for(
    compose: &mut ComposeFile,
    services: &[String],
    values: &Assignments<'_>,
) -> Result<()> {
    let desired = with_values(&document::data(&compose.tree), services, values);
    document::rewrite(compose, &desired)
}

fn with_values(before: &Value, services: &[String], values: &Assignments<'_>) -> Value {
    let mut after = before.clone();
    for name in services {
        assign_in_service(&mut after["services"][name], values);
    }
    // The anchors of these services change with them, so that they stay shared.
    let is_used = |map: &Value| {
        !map.is_null()
            && services
                .iter()
                .any(|name| before["services"][name]["environment"] == *map)
    };
    let sections = after.as_object_mut().into_iter().flatten();
    for (_, anchor) in sections.filter(|(key, _)| key.starts_with("x-")) {
        if is_used(anchor) {
            assign(anchor, values);
        } else if is_used(&anchor["environment"]) {
            assign_in_service(anchor, values);
        }
    }
    after
}

/// A build argument of the same name changes too, unless the value is a secret.
fn assign_in_service(service: &mut Value, values: &Assignments<'_>) {
    if service.get("environment").is_some() || values.values().any(Option::is_some) {
        assign(&mut service["environment"], values);
    }
    if let Some(arguments) = service.pointer_mut("/build/args") {
        let mut values = values.clone();
        values.retain(|name, value| {
            pairs(arguments).contains_key(*name)
                && value.iter().all(|text| variables_in(text).next().is_none())
        });
        assign(arguments, &values);
    }
}

fn assign(variables: &mut Value, values: &Assignments<'_>) {
    let mut all = pairs(variables);
    for (name, value) in values {
        match value {
            Some(value) => all.insert((*name).to_owned(), value.as_str().into()),
            None => all.shift_remove(*name),
        };
    }
    if all != pairs(variables) {
        *variables = all.into();
    }
}

fn unset_in_files(
    edit: &AppEdit<'_>,
    stack: &ReleasedStack,
    change: &mut RepoChange,
    services: &[String],
    name: &str,
) -> Result<()> {
    let mut used = paths::used(&stack.compose, &edit.session.repo().join(&stack.folder));
    used.retain(|path| matches!(path.usage, PathUse::EnvFile { .. }));
    let (own, others): (Vec<_>, Vec<_>) =
        used.iter().partition(|path| services.contains(&path.user));
    for used in own {
        let path = format!("{}/{}", stack.folder, used.to);
        let mut file = EnvFile::parse(&path, &change.text(&path).unwrap_or_default())?;
        if file.assignments().any(|(other, _)| other == name) {
            ensure!(
                others.iter().all(|other| other.to != used.to),
                "other services also read {name} from {path}: remove it there if none needs it"
            );
            file.entries
                .retain(|entry| entry.assignment.iter().all(|(other, _)| other != name));
            change.put(&path, file.text());
        }
    }
    Ok(())
}
