//! Reads fly.toml.

use anyhow::{Context as _, Result, anyhow, ensure};
use serde_json::Value;

use super::declaration::{Document, items};
use super::{Declaration, Declared, DeclaredValue, FLY_TOML, Omission};
use crate::app::image;
use crate::app::names::label;
use crate::app::options::AppVolume;
use crate::app::words::is_match;
use crate::shell_word::quoted;

const READ: &str =
    "app build checks deploy env experimental files http_service mounts processes services statics";

fn declared<T>(value: T) -> Declared<T> {
    let file = FLY_TOML;
    Declared { value, file }
}

pub(super) fn read(path: &str, text: &str, declaration: &mut Declaration) -> Result<()> {
    let root: Value = toml::from_str(text).map_err(|error: toml::de::Error| {
        let before = error.span().and_then(|span| text.get(..span.start));
        let line = before.unwrap_or_default().matches('\n').count() + 1;
        anyhow!("{path}:{line}: this is no valid TOML: {}", error.message())
    })?;
    let document = Document { path, text };
    declaration.files.push(FLY_TOML);
    declaration.omit_others(FLY_TOML, &root, "", READ);
    for (table, read) in [("deploy", "release_command"), ("experimental", "cmd")] {
        declaration.omit_others(FLY_TOML, &root[table], &format!("{table}."), read);
    }
    let site = read_services(&document, &root, declaration)?;
    read_processes(&document, &root, site, declaration)?;
    read_build(&document, &root["build"], declaration)?;
    read_mounts(&document, &root, declaration)?;
    let release = document.text(&root["deploy"], "release_command")?;
    declaration.release = release.map(declared).or_else(|| declaration.release.take());
    for name in document.keys(&root, "env")? {
        let value = document.maybe_empty(&root["env"], name)?;
        let value = declared(DeclaredValue::Text(value.unwrap_or_default()));
        declaration.variables.insert(name.to_owned(), value);
    }
    for (key, reason) in [("statics", Omission::Statics), ("files", Omission::Files)] {
        for entry in items(&root[key]) {
            let path = document.text(entry, "guest_path")?;
            declaration.omit(reason, FLY_TOML, path.unwrap_or_else(|| key.to_owned()));
        }
    }
    Ok(())
}

/// Returns the service that answers visitors.
fn read_services<'v>(
    document: &Document<'_>,
    root: &'v Value,
    to: &mut Declaration,
) -> Result<&'v Value> {
    let is_public = |service: &&Value| {
        let mut ports = items(&service["ports"])
            .iter()
            .map(|it| it["port"].to_string());
        ports.any(|port| is_match(r#"\A"?(80|443)"?\z"#, &port))
    };
    let services = items(&root["services"]);
    let site = root
        .get("http_service")
        .or_else(|| services.iter().find(is_public));
    let site = site.unwrap_or(&Value::Null);
    for other in services
        .iter()
        .filter(|it| it["internal_port"] != site["internal_port"])
    {
        let port = document.text(other, "internal_port")?;
        to.omit(Omission::Port, FLY_TOML, port.unwrap_or_default());
    }
    let read = "checks http_checks internal_port ports processes protocol";
    to.omit_others(FLY_TOML, site, "", read);
    if let Some(port) = document.text(site, "internal_port")? {
        let port = port.parse().ok().filter(|port| *port > 0);
        let port =
            port.with_context(|| document.mistake(site, "internal_port", "a port's number"))?;
        to.port = Some(declared(port));
    }
    let named = root["checks"].as_object().into_iter().flatten();
    let named = named.map(|(_, check)| check);
    let own = items(&site["checks"])
        .iter()
        .chain(items(&site["http_checks"]));
    for check in own.chain(named.filter(|it| it["port"] == site["internal_port"])) {
        if let Some(path) = document.path_in(check)? {
            to.health = Some(declared(path));
            break;
        }
    }
    Ok(site)
}

fn read_processes(
    document: &Document<'_>,
    root: &Value,
    site: &Value,
    to: &mut Declaration,
) -> Result<()> {
    let words = items(&root["experimental"]["cmd"])
        .iter()
        .filter_map(Value::as_str);
    let command = match &root["experimental"]["cmd"] {
        Value::String(line) => line.clone(),
        _ => Vec::from_iter(words.map(quoted)).join(" "),
    };
    if !command.is_empty() {
        to.web = Some(declared(command));
    }
    let names = document.keys(root, "processes")?;
    if names.is_empty() {
        return Ok(());
    }
    let replaced = to
        .processes
        .extract_if(.., |_, it| it.value.schedule.is_none());
    let replaced = Vec::from_iter(replaced);
    let served = items(&site["processes"]).iter().filter_map(Value::as_str);
    let mut usual = served.chain(["app", "web"]).chain(names.first().copied());
    let web = usual.find(|name| names.contains(name));
    for &name in &names {
        match document.text(&root["processes"], name)? {
            command if Some(name) == web => to.web = command.map(declared),
            Some(command) => to.add_worker(FLY_TOML, name, &command),
            None => to.omit(Omission::ManualProcess, FLY_TOML, name),
        }
    }
    for (name, process) in replaced {
        if !to.processes.contains_key(&name) {
            to.omit(Omission::ReplacedProcess, process.file, name);
        }
    }
    Ok(())
}

fn read_build(document: &Document<'_>, build: &Value, to: &mut Declaration) -> Result<()> {
    to.omit_others(
        FLY_TOML,
        build,
        "build.",
        "args build-target dockerfile image",
    );
    to.dockerfile = document.text(build, "dockerfile")?;
    to.target = document.text(build, "build-target")?;
    to.image = document.text(build, "image")?;
    ensure!(
        to.image.as_deref().is_none_or(image::is_reference),
        document.mistake(build, "image", "an image's name")
    );
    for name in document.keys(build, "args")? {
        let value = document.maybe_empty(&build["args"], name)?;
        to.build_arguments
            .insert(name.to_owned(), value.unwrap_or_default());
    }
    Ok(())
}

fn read_mounts(document: &Document<'_>, root: &Value, to: &mut Declaration) -> Result<()> {
    for mount in items(&root["mounts"]) {
        let source = document.text(mount, "source")?.and_then(|it| label(&it));
        let source =
            source.with_context(|| document.mistake(mount, "source", "a volume's name"))?;
        let path = document.text(mount, "destination")?;
        let path = path.filter(|it| is_match(r"\A(/[\w.@-]+)+/?\z", it));
        let path =
            path.with_context(|| document.mistake(mount, "destination", "a folder below /"))?;
        let (source, path) = (source.to_string(), path.trim_end_matches('/').to_owned());
        if to.mounts.iter().all(|other| other.path != path) {
            to.mounts.push(AppVolume { source, path });
        }
    }
    Ok(())
}
