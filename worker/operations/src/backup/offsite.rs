//! Writes the off-site repository and its credentials. Errors quote neither.

use anyhow::{Context as _, Result, ensure};
use regex::Regex;
use serde_json::Value;
use windlass_adapters::secrets::age;
use windlass_model::encrypted_secrets::path_of;
use windlass_model::model::is_system_path;
use windlass_model::secrets::SecretText;
use windlass_model::snapshot::decode;

use super::layout::OFFSITE;
use crate::checkout::Checkout;
use crate::setup::change::RepoChange;
use crate::setup::yaml_edit::{self, scalar};

const CLUSTER: &str = "cluster.yaml";
/// The secret that encrypts the repository.
pub(super) const PASSWORD: &str = "backup_offsite";
const VARIABLE: &str =
    r#"^(?:export[ \t]+)?([A-Za-z0-9_]+)[ \t]*=[ \t]*(?:"(.*?)"|'(.*?)'|(.*?))(?:[ \t]+#.*)?$"#;
const REMOTE_BACKENDS: &str = "s3 b2 sftp rest azure gs swift rclone";

pub(crate) fn is_path(repository: &str) -> bool {
    repository.starts_with('/') || repository.starts_with("local:/")
}

pub(super) fn set_repository(change: &mut RepoChange, repository: &str) -> Result<()> {
    let (backend, place) = repository.split_once(':').unwrap_or_default();
    let is_remote = REMOTE_BACKENDS.split(' ').any(|it| it == backend) && !place.is_empty();
    ensure!(
        (is_remote || is_path(repository)) && !repository.contains(char::is_control),
        "--offsite takes a restic repository, such as s3:s3.example.org/backups, sftp:user@host:/backups or an absolute path"
    );
    ensure!(
        !is_path(repository) || !is_system_path(repository.trim_start_matches("local:")),
        "--offsite needs a lasting folder of its own, such as /mnt/backups"
    );
    ensure!(
        !has_password(backend, place),
        "omit the password from --offsite, and put the whole address in the file of --credentials, as RESTIC_REPOSITORY"
    );
    set(change, "repository", repository)
}

fn has_password(backend: &str, place: &str) -> bool {
    let login = match place.split_once("//") {
        // The user name may be a mail address.
        Some((_, address)) => address.rsplit_once('@'),
        None => place.split_once('@'),
    };
    // rclone takes its settings, keys included, as `NAME=VALUE` in the remote's name.
    login.is_some_and(|(login, _)| login.contains(':'))
        || backend == "rclone" && place.contains('=')
}

/// The name of the secret that the cluster uses.
pub(super) fn credentials_secret(change: &RepoChange) -> Result<Option<String>> {
    Ok(credentials_in(&change.text(CLUSTER)?))
}

/// The same from the text of cluster.yaml.
pub(super) fn credentials_in(cluster: &str) -> Option<String> {
    let name = yaml_edit::get(cluster, &path("credentials"));
    let name = name.as_ref().and_then(Value::as_str);
    name.filter(|it| !it.is_empty()).map(str::to_owned)
}

fn decrypted(session: &Checkout, change: &RepoChange, name: &str) -> Option<SecretText> {
    let armored = change.snapshot().file(&path_of(name))?;
    age::open(armored, session.age_identities()).ok()
}

/// `None` if there are none, or this computer cannot read them.
pub(super) fn stored_credentials(session: &Checkout, change: &RepoChange) -> Option<SecretText> {
    decrypted(session, change, &credentials_secret(change).ok()??)
}

pub(super) fn set_credentials(
    session: &Checkout,
    change: &mut RepoChange,
    credentials: &SecretText,
) -> Result<()> {
    let credentials = age::usable(credentials.reveal()).context("the credentials")?;
    validate(credentials.reveal())?;
    let name = credentials_secret(change)?;
    let name = name.as_deref().unwrap_or("offsite_login");
    // Each encryption yields other bytes, which would make a commit of every repetition.
    if decrypted(session, change, name).is_none_or(|old| old.reveal() != credentials.reveal()) {
        let model = change.model()?;
        change.put_secret(&model, name, &credentials)?;
    }
    set(change, "credentials", name)
}

fn validate(credentials: &str) -> Result<()> {
    for (number, name, _) in environment(credentials).context("the credentials")? {
        ensure!(
            !name.starts_with("RESTIC_PASSWORD"),
            "remove line {number} of the credentials: the repository's password is the secret {PASSWORD}"
        );
    }
    Ok(())
}

/// Each variable after its line's number, as the store's `offsite.py` reads them.
pub(crate) fn environment(text: &str) -> Result<Vec<(u32, String, SecretText)>> {
    let (pattern, mut variables) = (Regex::new(VARIABLE)?, Vec::new());
    let text = decode(text.as_bytes());
    for (number, line) in (1_u32..).zip(text.lines().map(str::trim)) {
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        let found = pattern.captures(line);
        let found = found.with_context(|| format!("line {number} is not NAME=VALUE"))?;
        let value = (2..=4).find_map(|group| found.get(group));
        let value = SecretText::new(value.map_or("", |it| it.as_str()));
        variables.push((number, found[1].to_owned(), value));
    }
    Ok(variables)
}

fn path(variable: &str) -> [&str; 4] {
    ["components", OFFSITE, "vars", variable]
}

fn set(change: &mut RepoChange, variable: &str, value: &str) -> Result<()> {
    change.edit(CLUSTER, |text| {
        yaml_edit::set(text, &path(variable), &scalar(value))
    })
}
