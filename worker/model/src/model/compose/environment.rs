//! `.env`, `env_file`, `environment`, and the other keys that hold names with values.

use std::collections::BTreeMap;

use super::dotenv::assignments;
use super::keys;
use super::reader::{StackReader, items, short};
use super::stack::Service;
use super::text::{Interpolated, PRIVATE};
use super::units::{SWITCH, Unit};
use crate::codes::definitions as codes;
use crate::collect::CollectMap as _;
use crate::finding::{Finding, Location};
use crate::snapshot::{as_text, not_text};
use crate::yaml::{At, Written, YamlContent};

type Values = BTreeMap<String, Interpolated>;

/// No service has this name.
const DOTENV_SCOPE: &str = "_env";

const IS_RAW: Unit<bool> = Unit {
    parse: |text| (text == "raw").then_some(true),
    hint: "write `format: raw`, or remove `format`",
};

pub(super) fn read_dotenv(reader: &mut StackReader<'_>) {
    let Some(bytes) = reader.input(".env") else {
        return;
    };
    for (name, value, at) in lines(reader, ".env", bytes, false) {
        if name == "COMPOSE_FILE" {
            let finding = Finding::error(
                codes::STACK_UNSUPPORTED,
                "a stack has only one Compose file",
            );
            let hint = format!("merge the files into {}, and remove this line", reader.file);
            reader.report(finding.at(at.clone()).hint(hint));
        }
        let Some(value) = value else { continue };
        if let Some(value) = reader.expand(&value, &at, &Values::new()) {
            if name == "COMPOSE_PROJECT_NAME" && !value.0.is_empty() {
                reader.state.project = Some((value.0.clone(), at.clone()));
            }
            let value = reader.guarded(DOTENV_SCOPE, &name, value, &at);
            reader.state.variables.insert(name, value);
        } else {
            reader.state.unset.insert(name);
        }
    }
}

fn lines(
    reader: &mut StackReader<'_>,
    within: &str,
    bytes: &[u8],
    raw: bool,
) -> Vec<(String, Option<String>, Location)> {
    let (path, bytes) = (format!("{}/{within}", reader.folder), as_text(bytes));
    if reader.charge(bytes.len()).is_none() {
        return Vec::new();
    }
    if let Some(cause) = not_text(&path, &bytes) {
        let finding = Finding::error(codes::NOT_TEXT, cause.message);
        reader.report(finding.at(cause.at).hint(cause.hint));
        return Vec::new();
    }
    let mut found = Vec::new();
    for assignment in assignments(&String::from_utf8_lossy(&bytes), raw) {
        match assignment {
            Ok(it) => found.push((
                it.name.to_owned(),
                it.value,
                Location::new(&path, it.line, 1),
            )),
            Err(line) => reader.report(
                Finding::error(codes::STACK_VARIABLE, "this line is not an assignment")
                    .at(Location::new(&path, line, 1))
                    .hint("write `NAME=value`; close each quote, and put only a comment after it"),
            ),
        }
    }
    found
}

/// The values of the files that `env_file` or `label_file` lists. Later ones win.
fn from_files(reader: &mut StackReader<'_>, entries: &[Written], scope: &str) -> Values {
    let mut values = Values::new();
    for entry in entries {
        let path = if entry.is_map() {
            reader.check_keys(entry, &keys::ENV_FILE);
            reader.required(entry, "path")
        } else {
            reader.text(entry)
        };
        let Some(within) = path.and_then(|path| reader.relative(&path)) else {
            continue;
        };
        let raw = reader.value(entry, "format", &IS_RAW).unwrap_or_default();
        let required = reader.value(entry, "required", &SWITCH).unwrap_or(true);
        match reader.input(&within) {
            Some(_) if within == ".env" && !raw => {
                let (variables, at) = (reader.state.variables.clone(), reader.at(entry));
                let accepted = variables.into_iter();
                values.extend(
                    accepted.filter_map(|(name, value)| Some((name, reader.accept(value, &at)?))),
                );
            }
            Some(bytes) => {
                for (name, value, at) in lines(reader, &within, bytes, raw) {
                    let value = match value {
                        Some(value) => reader.expand(&value, &at, &values),
                        None => inherited(reader, &name, &at),
                    };
                    let value = value.map(|value| reader.guarded(scope, &name, value, &at));
                    values.extend(value.map(|value| (name, value)));
                }
            }
            None if required => reader.missing_file(&within, entry),
            None => {}
        }
    }
    values
}

fn inherited(reader: &mut StackReader<'_>, name: &str, at: &Location) -> Option<Interpolated> {
    reader.accept(reader.variable(name)?, at)
}

/// A map, or a list of `NAME=value`. The value is `None` for a name alone.
fn pairs(
    reader: &mut StackReader<'_>,
    map: &Written,
    key: &str,
) -> Vec<(At<String>, Option<Interpolated>)> {
    let mut found = Vec::new();
    match map.get(key) {
        Some(node) if node.is_map() => {
            for (name, value) in node.entries() {
                if matches!(value.value, YamlContent::Null) {
                    found.push((name.clone(), None));
                } else if let Some(text) = reader.interpolated(value) {
                    found.push((value.with(name.value.clone()), Some(text)));
                }
            }
        }
        _ => found.extend(items(map, key).iter().filter_map(|item| {
            let text = reader.interpolated(item)?.0;
            let split = text.split_once('=');
            let name = Interpolated(split.map_or(&*text, |(name, _)| name).to_owned());
            let value = split.map(|(_, value)| Interpolated(value.to_owned()));
            Some((item.with(reader.without_secrets(&name, item)?), value))
        })),
    }
    found.retain(|(name, _)| {
        let is_bad = |c: char| c == '=' || c.is_whitespace() || c.is_control();
        let is_good = !name.is_empty() && !name.contains(is_bad);
        if !is_good {
            let message = format!("`{}` is not a name", short(name));
            let hint = "write `- NAME=value` without spaces around `=`, or `NAME: value`";
            reader.error(codes::WRONG_VALUE, name, &message, hint);
        }
        is_good
    });
    found
}

/// Names with values that cannot be secrets.
pub(super) fn options(
    reader: &mut StackReader<'_>,
    map: &Written,
    key: &str,
) -> BTreeMap<String, String> {
    let pairs = pairs(reader, map, key).into_iter();
    let literal = pairs.filter_map(|(name, value)| {
        let value = reader.without_secrets(&value.unwrap_or_default(), &name)?;
        Some((name.value, value))
    });
    literal.collect_map()
}

/// A build's `args`. A name alone takes the variable's value, if there is one.
pub(super) fn arguments(reader: &mut StackReader<'_>, build: &Written) -> BTreeMap<String, String> {
    let pairs = pairs(reader, build, "args").into_iter();
    let literal = pairs.filter_map(|(name, value)| {
        let value = value.or_else(|| reader.variable(&name))?;
        if value.references().any(|secret| !secret.starts_with(PRIVATE)) {
            let message = "a secret cannot be a build argument, which the image would keep";
            let hint = "list it in the build's `secrets`, and read it with `RUN --mount=type=secret,id=NAME`";
            reader.error(codes::STACK_VARIABLE, &name, message, hint);
            return None;
        }
        reader.charge(value.0.len())?;
        let value = reader.without_secrets(&value, &name)?;
        Some((name.value, value))
    });
    literal.collect_map()
}

pub(super) fn read(reader: &mut StackReader<'_>, node: &Written, service: &mut Service) {
    let scope = service.name.as_str();
    service.environment = from_files(reader, items(node, "env_file"), scope);
    for (name, value) in pairs(reader, node, "environment") {
        let at = reader.at(&name);
        match value.or_else(|| inherited(reader, &name, &at)) {
            Some(value) => {
                let value = reader.guarded(scope, &name, value, &at);
                service.environment.insert(name.value, value)
            }
            None => service.environment.remove(&name.value),
        };
    }
    service.labels = from_files(reader, items(node, "label_file"), scope);
    let deployed = node.get("deploy").map(|it| pairs(reader, it, "labels"));
    service.wishes.service_labels = deployed
        .iter()
        .flatten()
        .map(|(name, _)| name.value.clone())
        .collect();
    let labels = [deployed.unwrap_or_default(), pairs(reader, node, "labels")].concat();
    if let Some((name, _)) = labels.iter().find(|(name, _)| name.starts_with("traefik.")) {
        let hint = format!(
            "publish the port with `ports`, and write sites/{0}.yaml with `hosts: [HOST]` and `on: {{ stack: {0} }}`",
            reader.stack
        );
        let message = "Traefik's labels route nothing at the cluster's edge";
        reader.warn(codes::STACK_IGNORED, name, message, &hint);
    }
    for (name, value) in labels {
        let at = reader.at(&name);
        let value = reader.guarded(scope, &name, value.unwrap_or_default(), &at);
        service.labels.insert(name.value, value);
    }
}
