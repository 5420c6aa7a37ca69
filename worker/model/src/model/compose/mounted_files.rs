//! Files that a container gets from the repository: `configs`, `secrets`, and binds of files in Git.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::keys;
use super::networks::external_name;
use super::reader::{StackReader, items, short};
use super::stack::{MountedFile, Service};
use super::text::Interpolated;
use super::units::{COUNT, MODE, OBJECT_NAME, TARGET};
use super::unset::Usage;
use super::variables::Unresolved;
use crate::codes::definitions as codes;
use crate::collect::CollectMap as _;
use crate::finding::Location;
use crate::yaml::{At, Written};

/// Swarm's limit for a config or secret.
const LARGEST_FILE: usize = 500 * 1024;
const MOST_FILES: usize = 200;

/// The stack's `configs` or `secrets`.
pub(super) struct FileSources<'n> {
    key: &'static str,
    by_name: BTreeMap<&'n str, (&'n At<String>, &'n Written)>,
}

pub(super) fn declared<'n>(
    reader: &mut StackReader<'_>,
    document: &'n Written,
    key: &'static str,
) -> FileSources<'n> {
    let entries = reader.entries(document.get(key)).iter();
    let by_name = entries.map(|(name, node)| {
        reader.check_keys(node, &keys::FILE_SOURCE);
        (name.as_str(), (name, node))
    });
    let by_name = by_name.collect_map();
    FileSources { key, by_name }
}

fn of_text(text: Option<Interpolated>) -> MountedFile {
    MountedFile {
        target: String::new(),
        text,
        base64: None,
        mode: 0o444,
        uid: "0".to_owned(),
        gid: "0".to_owned(),
        secret: false,
    }
}

/// A file of the stack's folder. Snapshots have no modes, so a script is known by its first line.
pub(super) fn from_git<T>(
    reader: &mut StackReader<'_>,
    within: &str,
    at: &At<T>,
) -> Option<MountedFile> {
    let Some(bytes) = reader.input(within) else {
        reader.missing_file(within, at);
        return None;
    };
    if bytes.len() > LARGEST_FILE {
        let message = format!("{} exceeds 500 KiB", short(within));
        reader.error(codes::STACK_LIMIT, at, &message, "build it into the image");
        return None;
    }
    reader.charge(bytes.len())?;
    let text = str::from_utf8(bytes).ok().filter(|it| !it.contains('\0'));
    Some(MountedFile {
        base64: text.is_none().then(|| STANDARD.encode(bytes)),
        mode: if bytes.starts_with(b"#!") {
            0o555
        } else {
            0o444
        },
        ..of_text(text.map(Interpolated::literal))
    })
}

/// Of two files at one path the later one counts, as in Compose.
pub(super) fn add<T>(
    reader: &mut StackReader<'_>,
    service: &mut Service,
    file: MountedFile,
    at: &At<T>,
) -> Option<()> {
    if service.files.len() >= MOST_FILES {
        let message = format!("the service mounts more than {MOST_FILES} files");
        reader.error(
            codes::STACK_LIMIT,
            at,
            &message,
            "build them into the image",
        );
        return None;
    }
    service.files.retain(|other| other.target != file.target);
    service.mounts.retain(|other| other.target != file.target);
    service.files.push(file);
    Some(())
}

impl FileSources<'_> {
    pub(super) fn read(&self, reader: &mut StackReader<'_>, node: &Written, service: &mut Service) {
        for item in items(node, self.key) {
            if let Some(file) = self.mounted(reader, item) {
                add(reader, service, file, item);
            }
        }
    }

    /// A build's secrets, by the ids that the Dockerfile mounts.
    pub(super) fn of_build(
        &self,
        reader: &mut StackReader<'_>,
        build: &Written,
    ) -> BTreeMap<String, Interpolated> {
        let secrets = items(build, self.key).iter().filter_map(|item| {
            let file = self.mounted(reader, item)?;
            let id = item.with(file.target.trim_start_matches("/run/secrets/").to_owned());
            Some((reader.parse(&id, &OBJECT_NAME)?, file.text?))
        });
        secrets.collect_map()
    }

    fn mounted(&self, reader: &mut StackReader<'_>, item: &Written) -> Option<MountedFile> {
        let source = if item.is_map() {
            reader.check_keys(item, &keys::FILE_MOUNT);
            reader.required(item, "source")?
        } else {
            reader.text(item)?
        };
        let Some((name, declaration)) = self.by_name.get(source.as_str()) else {
            let known: Vec<&str> = self.by_name.keys().copied().collect();
            let hint = format!(
                "add `{}:` below the top-level `{}`",
                short(&source),
                self.key
            );
            reader.unknown(self.key.trim_end_matches('s'), &source, &known, &hint);
            return None;
        };
        let is_secret = self.key == "secrets";
        let mut target = reader.field(item, "target").unwrap_or(source);
        if !target.starts_with('/') {
            let folder = if is_secret { "/run/secrets/" } else { "/" };
            target.value.insert_str(0, folder);
        }
        let mut file = content(reader, name, declaration, is_secret)?;
        let has_secret = file.text.iter().any(|it| it.references().next().is_some());
        file.secret = is_secret || has_secret;
        file.mode = reader.value(item, "mode", &MODE).unwrap_or(file.mode);
        file.uid = reader.value(item, "uid", &COUNT).unwrap_or(0).to_string();
        file.gid = reader.value(item, "gid", &COUNT).unwrap_or(0).to_string();
        file.target = reader.parse(&target, &TARGET)?;
        Some(file)
    }
}

fn content(
    reader: &mut StackReader<'_>,
    name: &At<String>,
    node: &Written,
    is_secret: bool,
) -> Option<MountedFile> {
    let external = external_name(reader, name, node);
    let given = ["file", "content", "environment"].map(|key| node.get(key));
    let (at, file) = match (given, external) {
        ([Some(path), None, None], None) => {
            let path = reader.text(path)?;
            let within = reader.relative(&path)?;
            if is_secret && reader.input(&within).is_none() {
                let message = format!(
                    "{}/{} is not in the repository",
                    reader.folder,
                    short(&within)
                );
                let hint = format!(
                    "replace `file` with `external: true`, and {}",
                    how_to_store(name)
                );
                reader.error(codes::STACK_FILE, &path, &message, &hint);
                return None;
            }
            (reader.at(&path), from_git(reader, &within, &path)?)
        }
        ([None, Some(text), None], None) => {
            (reader.at(text), of_text(Some(reader.interpolated(text)?)))
        }
        ([None, None, Some(variable)], None) => {
            let (at, variable) = (reader.at(variable), reader.text(variable)?.value);
            let Some(value) = reader.variable(&variable) else {
                reader.unresolved(
                    Unresolved::Unset(variable, String::new()),
                    &at,
                    &Usage::default(),
                );
                return None;
            };
            let value = reader.accept(value, &at)?;
            (at, of_text(Some(value)))
        }
        ([None, None, None], Some(external)) => return stored(reader, &external),
        _ => {
            let message = format!("`{}` needs exactly one source", short(name));
            let hint = "write one of `file`, `content`, `environment` and `external: true`";
            reader.error(codes::WRONG_VALUE, name, &message, hint);
            return None;
        }
    };
    if is_secret {
        return hidden(reader, name, file, &at);
    }
    Some(file)
}

/// Keeps a secret that is in Git out of previews.
fn hidden(
    reader: &mut StackReader<'_>,
    name: &At<String>,
    mut file: MountedFile,
    at: &Location,
) -> Option<MountedFile> {
    let Some(text) = &file.text else {
        let message = format!("the secret `{}` is not text", short(name));
        let hint = "store it in Base64 with `windlass secret set`, and decode it in the container";
        reader.error(codes::STACK_FILE, name, &message, hint);
        return None;
    };
    if text.references().next().is_none() {
        let literal = text.0.replace("$$", "$");
        let key = format!("_secrets/{}", reader.parse(name, &OBJECT_NAME)?);
        let hint = format!(
            "store it with `windlass secret set {}`, and replace this key with `external: true`",
            secret_name(name)
        );
        file.text = Some(reader.hide(&key, literal, at, &hint));
    }
    Some(file)
}

fn secret_name(name: &str) -> String {
    short(name).to_ascii_lowercase().replace(['-', '.'], "_")
}

fn how_to_store(name: &str) -> String {
    let secret = secret_name(name);
    format!(
        "list `{secret}` in `x-secrets: [{secret}]` at the top of the file, or run `windlass secret set {secret}`"
    )
}

/// The repository's secret of this name.
fn stored(reader: &mut StackReader<'_>, name: &At<String>) -> Option<MountedFile> {
    let secret = secret_name(name);
    if !reader.is_secret(&secret) {
        reader.unknown("secret", &name.with(secret), &[], &how_to_store(name));
        return None;
    }
    let text = reader.accept(Interpolated::reference(&secret), &reader.at(name))?;
    Some(of_text(Some(text)))
}
