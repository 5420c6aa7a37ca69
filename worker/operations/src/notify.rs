//! Adds targets to `notify.yaml` and removes them. Errors quote no secret.

mod credentials;

use std::collections::BTreeMap;
use std::io::{IsTerminal as _, Read as _};
use std::path::PathBuf;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use jiff::Timestamp;
use serde_json::{Map, Value};
use windlass_adapters::secrets::age;
use windlass_model::encrypted_secrets::{is_name, path_of};
use windlass_model::secrets::SecretText;
use windlass_model::snapshot::as_text;
use windlass_report::report::message::{Level, Message, Step, Text};
use windlass_service::config::NotifyConfig;
use windlass_service::notify::attempt::{SendOptions, SendRetry};
use windlass_service::notify::committed::{self, FILE};
use windlass_service::notify::keys::{NeededSecret, TargetKeys, TargetUrl};
use windlass_service::notify::notification::Notification;
use windlass_service::notify::targets::keys_of;
use windlass_service::notify::{address, heartbeat};

use crate::checkout::Checkout;
use crate::runtime::runtime;
use crate::setup::change::RepoChange;
use crate::setup::yaml_edit::{self, scalar};

pub const HEARTBEAT: &str = "heartbeat";
const STDIN: &str = "-";

pub struct NewNotifyTarget {
    /// A kind of target, or `heartbeat`.
    pub kind: String,
    pub name: String,
    /// Each `KEY=VALUE`.
    pub settings: Vec<String>,
    /// Each `KEY` or `KEY=FILE`.
    pub secrets: Vec<String>,
    pub unencrypted: bool,
    pub no_test: bool,
}

impl NewNotifyTarget {
    fn declared_keys(&self) -> TargetKeys {
        keys_of(&self.kind).unwrap_or(heartbeat::KEYS)
    }

    /// The keys that are committed unencrypted.
    fn plain_keys(&self) -> Result<Map<String, Value>> {
        let mut keys = Map::new();
        let declared = self.declared_keys();
        if let TargetUrl::ServerOr(default) = declared.url {
            keys.insert("url".to_owned(), default.into());
        }
        for setting in &self.settings {
            let pair = setting
                .split_once('=')
                .filter(|(key, _)| !key.contains([':', '/']));
            let (key, text) = pair
                .context("write each setting as KEY=VALUE, and give a secret on standard input")?;
            let is_secret = declared.secrets.contains(&key) || credentials::is_secret_key(key);
            ensure!(
                !is_secret,
                "`{key}` is a secret: give `--secret {key}` to type it, or `--secret {key}=FILE`"
            );
            ensure!(
                !key.contains("_file"),
                "give a file as `--secret KEY=FILE`, with the key that precedes `_file`"
            );
            self.check_url(key, text)?;
            self.refuse_credentials(key, text)?;
            let value: Value = match key {
                "to" => text.split(',').map(str::trim).collect(),
                "port" | "despite_concerns" => text.parse().unwrap_or_else(|_| text.into()),
                _ => text.into(),
            };
            insert(&mut keys, key, value);
        }
        Ok(keys)
    }

    fn refuse_credentials(&self, key: &str, text: &str) -> Result<()> {
        let is_secret = match (self.declared_keys().url, key) {
            (TargetUrl::Endpoint, "url") => credentials::is_in_url(text),
            // The other kinds have a server's address, and a key of its own for the token.
            (_, "url") if credentials::is_beside_path(text) => {
                bail!(
                    "the URL would be committed with its credentials: remove them, and give `--secret token`"
                )
            }
            _ => key
                .strip_prefix("headers.")
                .is_some_and(|name| credentials::is_in_header(name, text)),
        };
        ensure!(
            !is_secret,
            "`{key}` may hold a credential, and would be committed unencrypted: give `--secret {key}` to type it, or `--secret {key}=FILE`"
        );
        Ok(())
    }

    /// The source of each secret by its key, including the secret that the kind needs.
    fn secret_sources(&self, plain: &Map<String, Value>) -> BTreeMap<&str, &str> {
        let needed = match self.declared_keys().needed {
            NeededSecret::Nothing => None,
            NeededSecret::Key(key) => Some(key),
            NeededSecret::Login { user, password } => plain.contains_key(user).then_some(password),
        };
        let needed = needed.filter(|key| !plain.contains_key(*key));
        let all = needed
            .into_iter()
            .chain(self.secrets.iter().map(String::as_str));
        all.map(|own| own.split_once('=').unwrap_or((own, STDIN)))
            .collect()
    }

    fn secret_name(&self, key: &str) -> String {
        format!("notify_{}_{key}", self.name).replace(|c: char| !c.is_ascii_alphanumeric(), "_")
    }

    fn check_url(&self, key: &str, text: &str) -> Result<()> {
        if key == "url" {
            let text = text.trim();
            address::parse(text, true).map_err(|(message, hint)| anyhow!("{message}; {hint}"))?;
            address::parse(text, self.unencrypted).map_err(|(message, _)| {
                anyhow!("{message}; use https, or give --unencrypted in a network that you trust")
            })?;
        }
        Ok(())
    }

    /// The file's text with this target.
    fn added_to(&self, text: Option<&str>, keys: Map<String, Value>) -> Result<String> {
        let mut entry = Map::new();
        if self.kind == HEARTBEAT {
            ensure!(self.name == HEARTBEAT, "the heartbeat takes no --name");
            entry = keys;
        } else {
            entry.insert("name".to_owned(), self.name.as_str().into());
            entry.insert(self.kind.clone(), keys.into());
        }
        if self.unencrypted {
            entry.insert("unencrypted".to_owned(), true.into());
        }
        let entry = flow(&entry.into());
        match (text, self.kind.as_str()) {
            (None, HEARTBEAT) => Ok(format!("heartbeat: {entry}\n")),
            (None, _) => Ok(format!("targets:\n  - {entry}\n")),
            (Some(text), HEARTBEAT) => yaml_edit::set(text, &[HEARTBEAT], &entry),
            (Some(text), _) => yaml_edit::append(text, &["targets"], &entry),
        }
    }
}

fn file_key(key: &str) -> String {
    key.strip_prefix("headers.").map_or_else(
        || format!("{key}_file"),
        |name| format!("header_files.{name}"),
    )
}

/// A key such as `headers.NAME` is an entry of a map.
fn insert(keys: &mut Map<String, Value>, key: &str, value: Value) {
    if let Some((outer, inner)) = key.split_once('.')
        && let Value::Object(map) = keys.entry(outer).or_insert_with(|| Map::new().into())
    {
        map.insert(inner.to_owned(), value);
    } else {
        keys.insert(key.to_owned(), value);
    }
}

fn flow(value: &Value) -> String {
    match value {
        Value::String(text) => scalar(text),
        Value::Object(map) => {
            let entries = map
                .iter()
                .map(|(key, value)| format!("{}: {}", scalar(key), flow(value)));
            format!("{{ {} }}", Vec::from_iter(entries).join(", "))
        }
        other => other.to_string(),
    }
}

/// The targets' names in the file's order, and then the heartbeat.
fn names(change: &RepoChange) -> Result<Vec<String>> {
    change.text("cluster.yaml")?;
    let config = committed::read(change.snapshot())?;
    let targets = config
        .iter()
        .flat_map(|config| &config.targets)
        .map(|own| own.name());
    let heartbeat = config
        .iter()
        .flat_map(|config| &config.heartbeat)
        .map(|_| HEARTBEAT.to_owned());
    Ok(targets.chain(heartbeat).collect())
}

pub fn add(session: &Checkout, new: &NewNotifyTarget) -> Result<Message> {
    let mut change = RepoChange::open(session)?;
    let name = &new.name;
    ensure!(
        !names(&change)?.contains(name),
        "{FILE} already has {name}: run `windlass notify remove {name}` first, or give a further target a --name"
    );
    let model = change.model()?;
    let mut keys = new.plain_keys()?;
    let sources = new.secret_sources(&keys);
    for key in sources.keys() {
        let secret = new.secret_name(key);
        let path = path_of(&secret);
        ensure!(
            is_name(&secret) && !change.has(&path),
            "{path} exists or is too long a name: give another --name"
        );
        insert(&mut keys, &file_key(key), path.into());
    }
    let text = change.has(FILE).then(|| change.text(FILE)).transpose()?;
    change.put(FILE, new.added_to(text.as_deref(), keys)?);
    let config = committed::parse(change.snapshot()).map_err(|found| change.refusal(&found))?;
    change.refuse_uncommitted()?;
    let mut secrets = BTreeMap::new();
    for (key, source) in sources {
        let secret = read_secret(session, key, source)?;
        new.check_url(key, secret.reveal())?;
        change.put_secret(&model, &new.secret_name(key), &secret)?;
        secrets.insert(PathBuf::from(path_of(&new.secret_name(key))), secret);
    }
    let findings = committed::check(change.snapshot());
    if findings.has_errors() {
        return Err(change.refusal(&findings));
    }
    let mut message = Message::new(Level::Fine, Text::fill("Added {} to notify.yaml.", [name]));
    if let Some(config) = config.filter(|_| !new.no_test) {
        let options = SendOptions::with_secrets(session.ca_file().map(PathBuf::from), secrets);
        message = message.about(test(&config, name, &options)?);
    }
    change.apply(Some(&format!("Add the notification target {name}")))?;
    Ok(message.step(push_step()))
}

fn read_secret(session: &Checkout, key: &str, source: &str) -> Result<SecretText> {
    let bytes = if source != STDIN {
        // The path is not quoted: it may be the secret itself, by mistake.
        std::fs::read(source)
            .with_context(|| format!("cannot read the file of --secret {key}=FILE"))?
    } else if std::io::stdin().is_terminal() {
        let question = format!("Type or paste the {key}; it is not shown:");
        session
            .console()
            .ask_secret(&question)
            .unwrap_or_default()
            .into_bytes()
    } else {
        let mut piped = Vec::new();
        std::io::stdin().read_to_end(&mut piped)?;
        piped
    };
    let text = as_text(&bytes);
    let text = str::from_utf8(&text).context("the secret is not text")?;
    age::usable(text.trim()).with_context(|| {
        format!("cannot use the {key} (give it on standard input, or as --secret {key}=FILE)")
    })
}

/// Sends a test from this machine, and returns what to report of it.
fn test(config: &NotifyConfig, name: &str, options: &SendOptions) -> Result<String> {
    let notification = Notification::test(None, Timestamp::now());
    let target = config.targets.iter().find(|own| own.name() == name);
    let result = match (target, &config.heartbeat) {
        (Some(target), _) => runtime()?.block_on(target.send(&notification, options)),
        (None, Some(own)) => runtime()?.block_on(heartbeat::test(own, options)),
        (None, None) => bail!("no target is named {name}"),
    };
    match result {
        Ok(()) => Ok("The test was accepted.".to_owned()),
        Err(error) if error.retry == SendRetry::Doubtful => Ok(format!("Warning: {}", error.why)),
        Err(error) => bail!(
            "the test failed, so nothing was changed: {}\nIf only the workers can reach the target, add --no-test.",
            error.why
        ),
    }
}

pub fn remove(session: &Checkout, name: &str) -> Result<Message> {
    let mut change = RepoChange::open(session)?;
    let index = names(&change)?.iter().position(|own| own == name);
    let index =
        index.with_context(|| format!("{FILE} has no {name}; see `windlass notify list`"))?;
    let before = committed::secret_paths(change.snapshot());
    change.edit(FILE, |text| {
        if name == HEARTBEAT {
            // A file needs at least one key.
            let text = match yaml_edit::get(text, &["targets"]) {
                Some(_) => text.to_owned(),
                None => yaml_edit::set(text, &["targets"], "[]")?,
            };
            return yaml_edit::remove_key(&text, &[], HEARTBEAT);
        }
        let targets = yaml_edit::get(text, &["targets"]).unwrap_or_default();
        yaml_edit::remove_item(
            text,
            &["targets"],
            &targets.get(index).unwrap_or(&targets).to_string(),
        )
    })?;
    if change.text(FILE)?.trim() == "targets: []" {
        change.delete(FILE);
    }
    let after = committed::secret_paths(change.snapshot());
    // A secret that `add` did not name may have other users.
    for path in before
        .iter()
        .filter(|path| path.starts_with("secrets/notify_") && !after.contains(path))
    {
        change.delete(path);
    }
    change.refuse_uncommitted()?;
    change.apply(Some(&format!("Remove the notification target {name}")))?;
    Ok(Message::new(
        Level::Fine,
        Text::fill("Removed {} from notify.yaml.", [name]),
    )
    .step(push_step()))
}

pub fn list(session: &Checkout) -> Result<Message> {
    let names = names(&RepoChange::open(session)?)?;
    let headline = if names.is_empty() {
        Text::from("The repository has no notification target.")
    } else {
        Text::from("The repository notifies ")
            .join(Text::list(&names, usize::MAX))
            .ended()
    };
    let all = Step::new("Test the targets in use, including those of worker.yaml:");
    Ok(Message::new(Level::Fine, headline).option(all.command("windlass notify test")))
}

fn push_step() -> Step {
    Step::new("Roll it out to every worker:").command("git push")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_asks_for_its_secret_and_refuses_it_as_a_setting() {
        for (kind, settings, expected) in [
            ("apprise", "", Ok("url")),
            ("apprise", "urls=a", Err("is a secret")),
            ("email", "", Ok("")),
            ("email", "user=me", Ok("password")),
            ("gotify", "url=https://a.example/A1b2C3", Ok("token")),
            (
                "gotify",
                "url=https://a.example?token=a",
                Err("remove them"),
            ),
            ("matrix", "", Ok("token")),
            ("ntfy", "", Ok("topic")),
            ("ntfy", "topic=ops", Ok("")),
            ("slack", "url=https://a.example", Err("is a secret")),
            ("slack", "token=a", Err("is a secret")),
            ("telegram", "", Ok("token")),
            ("webhook", "url=https://a.example/hook", Ok("")),
            ("webhook", "url=https://a.example/A1b2C3", Err("may hold")),
            (HEARTBEAT, "", Ok("url")),
            (HEARTBEAT, "url=https://a.example", Err("is a secret")),
        ] {
            let new = NewNotifyTarget {
                kind: kind.to_owned(),
                name: kind.to_owned(),
                settings: settings.split_whitespace().map(str::to_owned).collect(),
                secrets: Vec::new(),
                unencrypted: false,
                no_test: true,
            };
            match (new.plain_keys(), expected) {
                (Ok(plain), Ok(secret)) => {
                    let asked = Vec::from_iter(new.secret_sources(&plain).into_keys());
                    assert_eq!(asked.join(" "), secret, "{kind} {settings}");
                }
                (Err(error), Err(words)) => assert!(error.to_string().contains(words), "{error}"),
                (found, _) => panic!("{kind} {settings}: {found:?}"),
            }
        }
    }
}
