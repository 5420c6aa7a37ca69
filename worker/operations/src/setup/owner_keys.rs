//! The owner's keys that `init` has made or found, so that later commands need no options.

use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use anyhow::{Context as _, Result, ensure};
use windlass_adapters::git::checkout;

use super::git;

/// In the checkout's Git configuration, which a push cannot change.
const SSH_KEY_SETTING: &str = "windlass.identity";

/// Fills in the keys that the command line does not name.
pub fn add_defaults(
    repo: &Path,
    identity: &mut Option<PathBuf>,
    age_identities: &mut Vec<PathBuf>,
) {
    let path = repo.join("cluster.yaml");
    // A link in an untrusted checkout may lead to a file without an end.
    if !path.symlink_metadata().is_ok_and(|file| file.is_file()) {
        return;
    }
    if identity.is_none() {
        *identity = remembered_ssh_key(repo);
    }
    if age_identities.is_empty()
        && let Ok(key) = default_age_key()
        && key.is_file()
        && let Ok(public) = recipient(&key)
        && fs::read_to_string(path).is_ok_and(|cluster| cluster.contains(&public))
    {
        age_identities.push(key);
    }
}

pub(crate) fn remembered_ssh_key(dir: &Path) -> Option<PathBuf> {
    checkout::configured_path(dir, SSH_KEY_SETTING)
}

pub(crate) fn remember_ssh_key(dir: &Path, key: &Path) -> Result<()> {
    let key = std::path::absolute(key)?.display().to_string();
    git::run(dir, &["config", SSH_KEY_SETTING, &key]).map(drop)
}

/// The first of the given age keys, or else the default key, which is created if it is missing.
pub(crate) fn age_key(given: &[PathBuf]) -> Result<PathBuf> {
    if let Some(key) = given.first() {
        return Ok(key.clone());
    }
    let key = default_age_key()?;
    if let Some(folder) = key.parent().filter(|_| !key.exists()) {
        let mut builder = fs::DirBuilder::new();
        let created = builder.recursive(true).mode(0o700).create(folder);
        created.with_context(|| format!("cannot create {}", folder.display()))?;
        age_keygen("-o", &key)?;
    }
    Ok(key)
}

/// The same for a command that must not create one.
pub(crate) fn existing_age_key(given: &[PathBuf]) -> Result<PathBuf> {
    let key = given.first().cloned().map_or_else(default_age_key, Ok)?;
    let file = key.display();
    ensure!(
        key.exists(),
        "there is no age key {file}: give yours as --age-identity"
    );
    Ok(key)
}

/// `age-keygen` cannot read the file of a hardware key, which has its recipient in a comment.
pub(crate) fn recipient_among(key: &Path, known: &[String]) -> Result<String> {
    recipient(key).or_else(|error| {
        let text = fs::read_to_string(key).unwrap_or_default();
        let mut named = known.iter().filter(|id| id.starts_with("age1"));
        named.find(|id| text.contains(*id)).cloned().ok_or(error)
    })
}

pub(crate) fn recipient(key: &Path) -> Result<String> {
    let printed = age_keygen("-y", key)?;
    let first = printed.lines().next().map(str::to_owned);
    first.with_context(|| format!("{} has no age key", key.display()))
}

fn default_age_key() -> Result<PathBuf> {
    let folder = match env::var_os("XDG_CONFIG_HOME").filter(|dir| !dir.is_empty()) {
        Some(folder) => PathBuf::from(folder),
        None => env::home_dir().context("HOME is not set")?.join(".config"),
    };
    Ok(folder.join("windlass/age.key"))
}

fn age_keygen(option: &str, key: &Path) -> Result<String> {
    let ended = Command::new("age-keygen").arg(option).arg(key).output();
    let ended = ended.context("cannot run `age-keygen` (Debian package age)")?;
    let errors = String::from_utf8_lossy(&ended.stderr);
    let cause = errors.lines().next().unwrap_or_default();
    ensure!(ended.status.success(), "{}: {cause}", key.display());
    Ok(String::from_utf8(ended.stdout)?)
}
