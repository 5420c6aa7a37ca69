//! Turns the variables of the command line into what a stack's files get, and assigns them to services.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, ensure};
use serde_json::Value;
use windlass_model::model::compose_syntax::variables_in;
use windlass_report::report::message::Text;

use super::document::{self, pairs};
use super::env_file::EnvFile;
use super::file::{ComposeFile, EnvironmentEntry, leaves, literal};
use super::secrets::{FOR_BROWSERS, StackSecrets, is_secret};
use crate::app::options::VariableOptions;
use crate::app::words::{find_all, has_token, has_word, is_match};

/// Values in Compose's syntax. `None` removes the variable.
pub(crate) type Assignments<'a> = BTreeMap<&'a str, Option<&'a str>>;

/// Returns the values in Compose's syntax. The build gets the variables in `arguments`, and takes no secret.
pub(crate) fn of_options(
    options: &VariableOptions,
    arguments: &BTreeSet<String>,
    secrets: &mut StackSecrets,
    notes: &mut Vec<Text>,
) -> Result<BTreeMap<String, String>> {
    let mut values = BTreeMap::new();
    for (name, value) in &options.plain {
        let value = written(name, value, arguments.contains(name), secrets, notes)?;
        values.insert(name.clone(), value);
    }
    for (name, value) in &options.secrets {
        values.insert(name.clone(), secrets.reference(name, value.reveal()));
    }
    Ok(values)
}

/// `${name}` stands for the repository's secret of that name, and everything else is literal.
fn written(
    name: &str,
    value: &str,
    is_built_in: bool,
    secrets: &mut StackSecrets,
    notes: &mut Vec<Text>,
) -> Result<String> {
    let (mut text, mut rest) = (literal(value), value.to_owned());
    let mentioned = BTreeSet::from_iter(find_all(r"\$\{(\w+)\}", value, "$1"));
    for secret in mentioned.intersection(&secrets.existing) {
        let reference = format!("${{{secret}}}");
        text = text.replace(&format!("${reference}"), &reference);
        rest = rest.replace(&reference, "");
        notes.push(Text::fill("{} contains the secret {}.", [name, secret]));
    }
    if !mentioned.is_subset(&secrets.existing) {
        let words = "{} has a `${…}` that names no secret, so the application gets it as typed.";
        notes.push(Text::fill(words, [name]));
    }
    if rest != value {
        ensure!(
            !is_secret("", &rest),
            "{name} mixes a secret's name with a literal password: give the whole value with --secret {name}"
        );
    } else if is_secret(name, value) {
        return Ok(secrets.reference(name, value));
    }
    if is_match(FOR_BROWSERS, name) || !is_credential(&rest) {
        return Ok(text);
    }
    if is_built_in || rest != value {
        let words = "{} may hold a credential, but is not encrypted. If it is secret, give it with --secret before you push.";
        notes.push(Text::fill(words, [name]));
        return Ok(text);
    }
    Ok(secrets.reference(name, value))
}

/// Whether the value has a random part, a login in a web address, or the prefix of a secret key.
fn is_credential(value: &str) -> bool {
    has_token(value) || is_match(r"https?://[^/@\s]+@|\A[rs]k[_-]\w+[_-]", value)
}

/// The value that switches it off, if the variable switches on the debug mode of a whole application.
/// The name of the `stack` may begin such a name, as in `SHOP_DEBUG`.
pub(crate) fn without_debug(name: &str, value: &str, stack: &str) -> Option<&'static str> {
    let prefix = name.strip_suffix("DEBUG")?;
    let prefixes = format!("APP DJANGO FLASK WORDPRESS WP {}", stack.replace('-', " "));
    let mut words = prefix.split_terminator('_');
    let off = match value {
        "1" => "0",
        "True" => "False",
        "on" => "off",
        "yes" => "no",
        "true" | "TRUE" => "false",
        _ => return None,
    };
    let is_whole = prefix.is_empty() || prefix.ends_with('_');
    (is_whole && words.all(|word| has_word(&prefixes, word))).then_some(off)
}

pub(crate) fn assign(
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
            assign_in_map(anchor, values);
        } else if is_used(&anchor["environment"]) {
            assign_in_service(anchor, values);
        }
    }
    after
}

/// A build argument of the same name changes too, unless the value is a secret.
fn assign_in_service(service: &mut Value, values: &Assignments<'_>) {
    if service.get("environment").is_some() || values.values().any(Option::is_some) {
        assign_in_map(&mut service["environment"], values);
    }
    if let Some(arguments) = service.pointer_mut("/build/args") {
        let mut values = values.clone();
        values.retain(|name, value| {
            pairs(arguments).contains_key(*name)
                && value.iter().all(|text| variables_in(text).next().is_none())
        });
        assign_in_map(arguments, &values);
    }
}

fn assign_in_map(variables: &mut Value, values: &Assignments<'_>) {
    let mut all = pairs(variables);
    for (name, value) in values {
        match value {
            Some(value) => all.insert((*name).to_owned(), (*value).into()),
            None => all.shift_remove(*name),
        };
    }
    if all != pairs(variables) {
        *variables = all.into();
    }
}

/// The variables that end up where the loader takes no secret.
pub(crate) fn structural(compose: &ComposeFile, dotenv: &EnvFile) -> BTreeSet<String> {
    const TAKE_SECRETS: [&str; 6] = [
        "command",
        "content",
        "entrypoint",
        "environment",
        "labels",
        "test",
    ];
    let sections = compose
        .tree
        .entries()
        .iter()
        .filter(|(key, node)| !key.starts_with("x-") || node.text().is_some());
    let nodes = sections.flat_map(|(_, node)| leaves(node, &TAKE_SECRETS));
    let used = nodes.filter_map(|node| node.text()).flat_map(variables_in);
    let mut names: BTreeSet<String> = used.map(str::to_owned).collect();
    names.extend(bare_arguments(compose));
    for (name, value) in dotenv.assignments().rev() {
        if names.contains(name) {
            names.extend(variables_in(value).map(str::to_owned));
        }
    }
    names
}

/// Build arguments without a value, which take that of the variable.
pub(crate) fn bare_arguments(compose: &ComposeFile) -> Vec<String> {
    let services = compose.section("services");
    let builds = services.iter().filter_map(|(_, keys)| keys.get("build"));
    builds
        .flat_map(|build| EnvironmentEntry::under(build, "args"))
        .filter(|entry| entry.value.is_none())
        .map(|entry| entry.name.to_owned())
        .collect()
}
