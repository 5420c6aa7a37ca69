//! One attempt to reach a target. It remembers each secret that it reads and removes it from the
//! error, because servers quote what they were sent.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use reqwest::Url;
use windlass_adapters::secrets::keys;
use windlass_model::secrets::SecretText;
use windlass_model::snapshot::decode;
use windlass_report::report::escape::clean;

use super::address;
use super::notification::cut;

const TIMEOUT: Duration = Duration::from_secs(20);
const LONGEST_SECRET: u64 = 64 * 1024;
const LONGEST_ERROR: usize = 400;
/// Parts of a secret from this length are removed also where they stand alone.
const SHORTEST_PART: usize = 6;

#[derive(Debug, Clone)]
pub struct SendOptions {
    /// Authorities that count besides the machine's.
    pub ca_file: Option<PathBuf>,
    pub timeout: Duration,
    /// The secrets of targets in Git, which must not read this machine's files.
    committed: Option<BTreeMap<PathBuf, SecretText>>,
}

impl SendOptions {
    pub fn new(ca_file: Option<PathBuf>) -> Self {
        Self {
            ca_file,
            timeout: TIMEOUT,
            committed: None,
        }
    }

    pub fn with_secrets(ca_file: Option<PathBuf>, secrets: BTreeMap<PathBuf, SecretText>) -> Self {
        Self {
            committed: Some(secrets),
            ..Self::new(ca_file)
        }
    }

    pub(super) fn secret(&self, file: &Path) -> Result<String, String> {
        let text = match self.committed.as_ref().map(|secrets| secrets.get(file)) {
            None => read(file)?,
            Some(Some(secret)) => secret.reveal().to_owned(),
            Some(None) => return Err("the file is not a secret of the repository".to_owned()),
        };
        // Editors on Windows begin a file with a byte order mark.
        Ok(decode(text.as_bytes()).trim().to_owned())
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NotifyError {
    pub why: String,
    pub retry: SendRetry,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SendRetry {
    /// Also for a wrong token: the operator can replace its file.
    Later,
    After(Duration),
    /// The target refuses this notification, and may accept the next.
    Refused,
    /// It may pass or last, and some recipients may have the notification already. So there are
    /// few further attempts, and later notifications do not wait for them.
    Sparingly,
    /// The target accepted it, but its configuration needs a correction.
    Misconfigured,
    /// The server accepted it, but may not be the one that was meant.
    Doubtful,
}

/// The recipients that have one notification already.
pub(super) type ServedRecipients = Arc<Mutex<BTreeSet<String>>>;

impl SendRetry {
    pub(super) fn because(self, why: impl Into<String>) -> NotifyError {
        NotifyError {
            why: why.into(),
            retry: self,
        }
    }
}

impl From<String> for NotifyError {
    fn from(why: String) -> Self {
        Self {
            why,
            retry: SendRetry::Later,
        }
    }
}

pub(super) struct SendAttempt {
    options: SendOptions,
    unencrypted: bool,
    secrets: Mutex<Vec<String>>,
    pub(super) served: ServedRecipients,
}

impl SendAttempt {
    pub(super) fn new(options: &SendOptions, unencrypted: bool) -> Self {
        Self {
            options: options.clone(),
            unencrypted,
            secrets: Mutex::default(),
            served: ServedRecipients::default(),
        }
    }

    pub(super) fn secret(&self, file: &Path) -> Result<String, String> {
        let secret = self.options.secret(file)?;
        self.hide(&secret);
        Ok(secret)
    }

    /// The URL of `worker.yaml`, or else the one in the file.
    pub(super) fn url(&self, plain: Option<&str>, file: Option<&Path>) -> Result<Url, String> {
        let (text, source) = match (plain, file) {
            (None, Some(file)) => (self.options.secret(file)?, file.display().to_string()),
            (plain, _) => (plain.unwrap_or_default().to_owned(), "`url`".to_owned()),
        };
        let url = address::parse(&text, self.unencrypted);
        let url = url.map_err(|(message, hint)| format!("{source}: {message}; {hint}"))?;
        if plain.is_none() {
            let parts = [url.query(), url.password(), Some(url.username())];
            let parts = parts.into_iter().flatten();
            for part in parts.chain([url.path().trim_matches('/')]) {
                self.hide(part);
            }
        }
        Ok(url)
    }

    /// The content of `ca_file`; empty without one.
    pub(super) fn authorities(&self) -> Result<Vec<u8>, String> {
        let Some(file) = &self.options.ca_file else {
            return Ok(Vec::new());
        };
        std::fs::read(file).map_err(|error| format!("cannot read {}: {error}", file.display()))
    }

    pub(super) fn hide(&self, secret: &str) {
        let parts = secret.split(|c: char| !c.is_alphanumeric());
        let parts = parts.filter(|part| part.len() >= SHORTEST_PART);
        let all = parts.chain([secret]).filter(|part| !part.is_empty());
        self.secrets.lock().extend(all.map(str::to_owned));
    }

    /// Limits the time, and makes the error fit for a log.
    pub(super) async fn finish(
        &self,
        sending: impl Future<Output = Result<(), NotifyError>>,
    ) -> Result<(), NotifyError> {
        let timeout = self.options.timeout;
        let result = tokio::time::timeout(timeout, sending).await;
        let late = |_| Err(format!("no answer within {timeout:?}").into());
        result.unwrap_or_else(late).map_err(|mut error| {
            let mut secrets = self.secrets.lock();
            secrets.sort_by_key(|secret| std::cmp::Reverse(secret.len()));
            for secret in secrets.iter() {
                error.why = error.why.replace(secret, "…");
            }
            error.why = cut(&clean(&error.why), LONGEST_ERROR);
            error
        })
    }
}

fn read(file: &Path) -> Result<String, String> {
    // Its errors say what to do, also about systemd's credentials.
    keys::secret(file)?;
    let mut text = String::new();
    File::open(file)
        .and_then(|opened| opened.take(LONGEST_SECRET).read_to_string(&mut text))
        .map_err(|error| format!("cannot read {}: {error}", file.display()))?;
    Ok(text)
}
