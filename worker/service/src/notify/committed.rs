//! A cluster's `notify.yaml`. It has the keys of `notify` in `worker.yaml`, but its files are the
//! repository's encrypted secrets.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, anyhow};
use windlass_adapters::secrets::age;
use windlass_model::codes::definitions::WRONG_VALUE;
use windlass_model::encrypted_secrets;
use windlass_model::finding::{Finding, Findings, Location, Severity};
use windlass_model::secrets::SecretText;
use windlass_model::snapshot::Snapshot;
use windlass_model::yaml::{self, At};

use super::attempt::SendOptions;
use crate::config::{NotifyConfig, check_notify};

pub const FILE: &str = "notify.yaml";

/// The file with its secrets decrypted.
#[derive(Debug, Clone)]
pub struct CommittedTargets {
    pub config: NotifyConfig,
    text: Vec<u8>,
    secrets: BTreeMap<PathBuf, SecretText>,
}

impl PartialEq for CommittedTargets {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text && self.secrets == other.secrets
    }
}

impl CommittedTargets {
    /// The snapshot's targets; `None` without the file. Blocks.
    pub fn open(snapshot: &Snapshot, identities: &[PathBuf]) -> anyhow::Result<Option<Self>> {
        let Some(mut config) = read(snapshot)? else {
            return Ok(None);
        };
        let mut secrets = BTreeMap::new();
        for file in config.files() {
            let armored = armored(snapshot, file);
            let armored = armored.context("a secret is missing; `windlass check` shows which")?;
            let secret = age::open(armored, identities)
                .with_context(|| format!("cannot decrypt {}", file.display()))?;
            secrets.insert(file.clone(), secret);
        }
        let text = snapshot.file(FILE).unwrap_or_default().to_vec();
        Ok(Some(Self {
            config,
            text,
            secrets,
        }))
    }

    pub fn options(&self, ca_file: Option<PathBuf>) -> SendOptions {
        SendOptions::with_secrets(ca_file, self.secrets.clone())
    }
}

/// The file's settings, whether or not their secrets exist; `None` without the file.
pub fn parse(snapshot: &Snapshot) -> Result<Option<NotifyConfig>, Findings> {
    let Some(bytes) = snapshot.file(FILE) else {
        return Ok(None);
    };
    let config: NotifyConfig = yaml::parse(FILE, bytes)?;
    let mut findings = Findings::default();
    check_notify(&config, FILE, &mut findings);
    if findings.has_errors() {
        return Err(findings);
    }
    Ok(Some(config))
}

/// Like `parse`, for callers that do not show findings.
pub fn read(snapshot: &Snapshot) -> anyhow::Result<Option<NotifyConfig>> {
    parse(snapshot).map_err(|_| anyhow!("{FILE} has errors; `windlass check` shows them"))
}

/// The file's mistakes. It decrypts nothing and sends nothing.
pub fn check(snapshot: &Snapshot) -> Findings {
    let mut config = match parse(snapshot) {
        Ok(Some(config)) => config,
        Ok(None) => return Findings::default(),
        Err(findings) if is_ours(snapshot) => return findings,
        Err(findings) => {
            let warning = |finding: &Finding| Finding {
                severity: Severity::Warning,
                ..finding.clone()
            };
            return findings.iter().map(warning).collect();
        }
    };
    let mut files = Vec::new();
    for target in &mut config.targets {
        let place = target.with(());
        files.extend(
            target
                .value
                .files()
                .into_iter()
                .map(|file| place.with(file.clone())),
        );
    }
    files.extend(config.heartbeat.map(|own| own.with(own.url_file.clone())));
    files.retain(|file| armored(snapshot, &file.value).is_none());
    files.iter().map(|file| missing(snapshot, file)).collect()
}

/// Earlier releases ignored the file, so a repository may have one for another tool.
fn is_ours(snapshot: &Snapshot) -> bool {
    let text = String::from_utf8_lossy(snapshot.file(FILE).unwrap_or_default());
    text.contains("target") || text.contains("heartbeat")
}

/// The paths of the secrets that the file uses.
pub fn secret_paths(snapshot: &Snapshot) -> Vec<String> {
    let mut config = parse(snapshot).ok().flatten();
    let files = config.iter_mut().flat_map(NotifyConfig::files);
    files.map(|file| file.display().to_string()).collect()
}

/// Whether anybody learns of an alert: from a target, or from the monitor of a heartbeat that stops.
pub(crate) fn reaches_anybody(config: &NotifyConfig) -> bool {
    !config.targets.is_empty() || config.heartbeat.iter().any(|own| !own.despite_concerns)
}

fn armored<'a>(snapshot: &'a Snapshot, file: &Path) -> Option<&'a [u8]> {
    let secret = encrypted_secrets::all(snapshot).find(|secret| file.as_os_str() == secret.path);
    secret.map(|secret| secret.armored)
}

/// `file` has the place of its target; the finding points at the value below that.
fn missing(snapshot: &Snapshot, file: &At<PathBuf>) -> Finding {
    let text = String::from_utf8_lossy(snapshot.file(FILE).unwrap_or_default());
    let mut lines = (1_u32..)
        .zip(text.lines())
        .skip_while(|(number, _)| *number < file.line);
    let place = lines.find_map(|(number, line)| {
        let (before, _) = line.rsplit_once(file.to_str()?)?;
        let column = u32::try_from(before.chars().count() + 1).ok()?;
        Some(Location::new(FILE, number, column))
    });
    Finding::error(
        WRONG_VALUE,
        "this file is not an encrypted secret of the repository",
    )
    .at(place.unwrap_or_else(|| file.location(FILE)))
    .hint("write `secrets/NAME.age`, and create it with `windlass secret set NAME`")
}
