//! Reads the off-site copy, with restic on the owner's computer.

use std::collections::BTreeMap;
use std::env;
use std::io::{BufRead as _, BufReader, Read as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use regex::Regex;
use serde::Deserialize;
use windlass_model::secrets::SecretText;
use windlass_report::report::escape::clean;

use super::offsite::environment;
use crate::console::Console;

const ADDRESS: &str = "RESTIC_REPOSITORY";
const PASSWORD: &str = "RESTIC_PASSWORD";
/// The data set in the store.
const SERIES: &str = "/git/cluster/";
/// restic retries a wrong address, login or bucket for a quarter of an hour.
const FIRST_CONTACT: Duration = Duration::from_secs(12);
/// How the variables with the logins of restic's backends begin.
const LOGINS: [&str; 8] = [
    "AWS_", "AZURE_", "B2_", "GOOGLE_", "MINIO_", "OS_", "RESTIC_", "ST_",
];
const RETRY: &str = "returned error, retrying after ";

#[derive(PartialEq, Eq)]
pub struct OffsiteCopy {
    /// restic's environment.
    variables: BTreeMap<String, SecretText>,
    /// Whether the logins of the owner's environment are hidden from restic.
    is_isolated: bool,
}

/// The newest backup of a data set.
pub(super) struct CopiedData {
    pub(super) name: String,
    pub(super) time: Timestamp,
}

#[derive(Debug, thiserror::Error)]
#[error("the off-site repository refuses this password")]
pub(super) struct WrongPassword;

#[derive(Debug, thiserror::Error)]
#[error("cannot run `restic` (Debian package restic)")]
pub(super) struct NoRestic;

impl CopiedData {
    pub(super) fn is_git(&self) -> bool {
        self.name == SERIES.trim_matches('/')
    }
}

/// An entry of `restic snapshots --json`.
#[derive(Deserialize)]
struct ResticSnapshot {
    id: String,
    paths: Vec<String>,
}

impl OffsiteCopy {
    /// `address` replaces that of the kit. Asks for a password that neither the kit nor the
    /// environment has.
    pub fn open(
        console: &dyn Console,
        kit: Option<&SecretText>,
        address: Option<&str>,
    ) -> Result<Self> {
        let Self { mut variables, .. } =
            Self::read(kit.map_or("", SecretText::reveal))?.at(address);
        ensure!(
            variables.contains_key(ADDRESS),
            "the kit has no {ADDRESS}: give the address as --offsite"
        );
        let is_password = |name: &str| name.starts_with(PASSWORD);
        if !variables.keys().any(|name| is_password(name))
            && !env::vars_os().any(|(name, _)| is_password(&name.to_string_lossy()))
        {
            let typed = console.ask_secret("The off-site password; it is not shown:");
            let typed = typed.context("give the password with --kit, or as RESTIC_PASSWORD")?;
            variables.insert(PASSWORD.to_owned(), SecretText::new(&typed));
        }
        Ok(Self {
            variables,
            is_isolated: false,
        })
    }

    fn read(kit: &str) -> Result<Self> {
        let lines = environment(kit).context("the kit")?.into_iter();
        let variables = lines.map(|(_, name, value)| (name, value)).collect();
        Ok(Self {
            variables,
            is_isolated: false,
        })
    }

    /// A whole kit, which needs nothing from the environment.
    pub(super) fn of_kit(kit: &SecretText) -> Result<Self> {
        let mut copy = Self::read(kit.reveal())?;
        copy.is_isolated = true;
        for name in [ADDRESS, PASSWORD] {
            ensure!(copy.variables.contains_key(name), "the kit has no {name}");
        }
        Ok(copy)
    }

    pub(super) fn at(mut self, address: Option<&str>) -> Self {
        let address = address.map(|it| (ADDRESS.to_owned(), SecretText::new(it)));
        self.variables.extend(address);
        self
    }

    pub(super) fn has_password(&self, password: &SecretText) -> bool {
        let own = self.variables.get(PASSWORD).map(SecretText::reveal);
        own == Some(password.reveal().trim())
    }

    /// Fails within seconds where restic would only retry.
    pub(super) fn contact(&self, console: &dyn Console) -> Result<()> {
        self.restic(console, &["cat", "config"], FIRST_CONTACT)
            .map(drop)
    }

    fn snapshots(&self, console: &dyn Console) -> Result<Vec<ResticSnapshot>> {
        self.contact(console)?;
        let words = [
            "snapshots",
            "--json",
            "--tag=windlass",
            "--tag=windlass-git",
        ];
        let listed = self.restic(console, &words, Duration::MAX)?;
        let copies: Option<Vec<ResticSnapshot>> =
            serde_json::from_slice(&listed).context("cannot read restic's list of snapshots")?;
        Ok(copies.unwrap_or_default())
    }

    pub(super) fn data(&self, console: &dyn Console) -> Result<Vec<CopiedData>> {
        Ok(newest_data(&self.snapshots(console)?))
    }

    /// Returns the bare repository, which is below `scratch`.
    pub(crate) fn download(&self, console: &dyn Console, scratch: &Path) -> Result<PathBuf> {
        console.note("Reading the off-site copy.");
        let copies = self.snapshots(console)?;
        let lacking = "the off-site copy has no Git repository, as with a forge or the components of 0.5.0: run `windlass rebuild` in a clone";
        let (time, id) = newest(&copies).context(lacking)?;
        let folder = format!("{SERIES}{time}/files");
        let target = format!("--target={}", scratch.display());
        let words = ["restore", &target, "--include", &folder, "--", id];
        self.restic(console, &words, Duration::MAX)?;
        let bare = scratch.join(folder.trim_start_matches('/'));
        ensure!(bare.join("HEAD").exists(), lacking);
        Ok(bare)
    }

    /// It writes nothing to the repository, so a read-only login is enough.
    fn command(&self, words: &[&str]) -> Command {
        let mut restic = Command::new("restic");
        restic.args(["--no-cache", "--no-lock", "--quiet"]);
        restic.args(words).stdin(Stdio::null());
        for (name, _) in env::vars_os().filter(|_| self.is_isolated) {
            if LOGINS
                .iter()
                .any(|it| name.to_string_lossy().starts_with(it))
            {
                restic.env_remove(name);
            }
        }
        for (name, value) in &self.variables {
            // restic would prefer these forms of the variable.
            restic.env_remove(format!("{name}_FILE"));
            restic.env_remove(format!("{name}_COMMAND"));
            restic.env(name, value.reveal());
        }
        restic.stdout(Stdio::piped()).stderr(Stdio::piped());
        restic
    }

    /// Shows restic's retries, and ends it once they have lasted for `patience`.
    fn restic(&self, console: &dyn Console, words: &[&str], patience: Duration) -> Result<Vec<u8>> {
        let logins = Regex::new(r"//[^/\s]*@")?;
        let child = self.command(words).spawn();
        let mut child = child.context(NoRestic)?;
        let (mut stdout, stderr) =
            (child.stdout.take().zip(child.stderr.take())).context("restic has no pipes")?;
        let output = std::thread::spawn(move || {
            let mut bytes = Vec::new();
            stdout.read_to_end(&mut bytes).map(|_| bytes)
        });
        let (sender, lines) = mpsc::channel();
        std::thread::spawn(move || {
            BufReader::new(stderr)
                .lines()
                .map_while(Result::ok)
                .try_for_each(|it| sender.send(it))
        });
        console.wait_for("waiting for the off-site repository");
        let (began, mut retried, mut complaints) = (Instant::now(), None, Vec::new());
        loop {
            match lines
                .recv_timeout(Duration::from_secs(1))
                .map(|line| clean(&logins.replace_all(&line, "//")))
            {
                Ok(line) => match line
                    .split_once(RETRY)
                    .and_then(|(_, rest)| rest.split_once(' '))
                {
                    Some((_, cause)) => {
                        console.wait_for(&format!("restic is retrying: {cause}"));
                        retried = Some(cause.to_owned());
                    }
                    None => complaints.push(line),
                },
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => break,
            }
            if let Some(cause) = retried.take_if(|_| began.elapsed() > patience) {
                complaints.push(cause);
                child.kill()?;
                break;
            }
        }
        console.settle();
        if !child.wait()?.success() {
            // restic before 0.17 has no exit code for it.
            ensure!(
                !complaints.iter().any(|it| it.contains("wrong password")),
                WrongPassword
            );
            anyhow::bail!("cannot read the off-site copy: {}", complaints.join(" "));
        }
        Ok(output
            .join()
            .ok()
            .context("cannot read restic's output")??)
    }
}

/// A copy's paths end with `KIND/NAME/TIME`.
fn newest_data(copies: &[ResticSnapshot]) -> Vec<CopiedData> {
    let mut newest = BTreeMap::new();
    for path in copies.iter().flat_map(|copy| &copy.paths) {
        if let [time, name, kind] = Vec::from_iter(path.rsplit('/').take(3))[..]
            && let Ok(time) = DateTime::strptime("%Y%m%dT%H%M%SZ", time)
            && let Ok(time) = TimeZone::UTC.to_timestamp(time)
        {
            let known = newest.entry(format!("{kind}/{name}")).or_insert(time);
            *known = time.max(*known);
        }
    }
    let data = newest.into_iter();
    data.map(|(name, time)| CopiedData { name, time }).collect()
}

/// The time of the newest pull, and its copy. A store that lags may have made a later copy.
fn newest(copies: &[ResticSnapshot]) -> Option<(&str, &str)> {
    let pulls = copies.iter().flat_map(|copy| {
        let times = copy.paths.iter().filter_map(|it| it.rsplit_once(SERIES));
        times.map(|(_, time)| (time, copy.id.as_str()))
    });
    pulls
        .filter(|(time, _)| time.chars().all(|c| c.is_ascii_alphanumeric()))
        .max()
}
