//! Finds the keys that the definitions list, and removes them there.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use jiff::{SignedDuration, Timestamp};
use serde_json::Value;
use windlass_model::encrypted_secrets::{self, public_path_of};
use windlass_model::model::Model;
use windlass_model::model::revocations::{self, RevokedKey};
use windlass_model::pin::CLUSTER;

use super::access::{AccessKind, KeyKeeper, KeyRing, ssh_key};
use super::text::listed;
use crate::component_need::ComponentNeed;
use crate::remote_worker::WORKER_KEYS;
use crate::setup::change::RepoChange;
use crate::setup::yaml_edit::{self, scalar};

const RECIPIENTS: [&str; 2] = ["secrets", "recipients"];
const REVOKED: [&str; 4] = ["components", "sshd", "vars", "revoked_keys"];

/// An item of a component's list, where cluster.yaml or a node's file has it.
struct ListItem {
    file: String,
    path: Vec<String>,
    value: Value,
}

impl ListItem {
    fn all(change: &RepoChange, model: &Model, component: &str, variable: &str) -> Vec<Self> {
        let nodes = model.nodes.values();
        let of_nodes = nodes.map(|node| (&*node.file, vec!["vars", component]));
        let mut items = Vec::new();
        for (file, above) in of_nodes.chain([(CLUSTER, vec!["components", component, "vars"])]) {
            let text = change.text(file).unwrap_or_default();
            for key in ["", "+", "="].map(|mode| format!("{variable}{mode}")) {
                let path = [above.as_slice(), &[key.as_str()]].concat();
                let values = values(yaml_edit::get(&text, &path).as_ref());
                items.extend(values.into_iter().map(|value| Self {
                    file: file.to_owned(),
                    path: path.iter().map(|&key| key.to_owned()).collect(),
                    value,
                }));
            }
        }
        items
    }

    fn text(&self, key: &str) -> &str {
        self.value[key].as_str().unwrap_or_default()
    }

    fn replace(&self, change: &mut RepoChange, new: Option<Value>) -> Result<()> {
        let path = Vec::from_iter(self.path.iter().map(String::as_str));
        if let Some(new) = new {
            change.edit(&self.file, |text| {
                yaml_edit::append(text, &path, &new.to_string())
            })?;
        }
        change.edit(&self.file, |text| {
            yaml_edit::remove_item(text, &path, &self.value.to_string())
        })
    }
}

/// A single value stands for a list with one item.
fn values(list: Option<&Value>) -> Vec<Value> {
    match list {
        Some(Value::Array(items)) => items.clone(),
        Some(Value::Null) | None => Vec::new(),
        Some(single) => vec![single.clone()],
    }
}

fn texts(text: &str, path: &[&str]) -> BTreeSet<String> {
    let items = values(yaml_edit::get(text, path).as_ref());
    let texts = items.iter().filter_map(Value::as_str);
    texts.map(str::to_owned).collect()
}

/// The comment in `- age1… # mia`, with its `#`.
fn comment_of<'a>(text: &'a str, recipient: &str) -> Option<(&'a str, &'a str)> {
    let is_item = |line: &&str| line.trim_start().starts_with("- ") && line.contains(recipient);
    let line = text.lines().find(is_item)?;
    Some((line, &line[line.find('#')?..]))
}

/// The age recipients in the text of cluster.yaml.
pub(super) fn recipients(cluster: &str) -> BTreeSet<String> {
    texts(cluster, &RECIPIENTS)
}

pub(super) fn require_current_sshd(change: &RepoChange) -> Result<()> {
    ensure!(
        change.has("components/sshd/component.yaml"),
        "this command needs the component sshd: run `windlass component add sshd`, and commit"
    );
    ComponentNeed::Key(&REVOKED[2..]).require(change.snapshot(), "sshd")
}

pub(super) fn add_keys(ring: &mut KeyRing, change: &RepoChange, model: &Model) -> Result<()> {
    for user in ListItem::all(change, model, "base", "users") {
        let lines = values(user.value.get("ssh_keys"));
        for (id, comment) in lines.iter().filter_map(|line| ssh_key(line.as_str()?)) {
            let key = ring.entry(AccessKind::Ssh, &id);
            key.label(user.text("name")).label(&comment).is_defined = true;
        }
    }
    for device in ListItem::all(change, model, "wireguard", "devices") {
        let key = ring.entry(AccessKind::Mesh, device.text("public_key"));
        key.label(device.text("name")).is_defined = true;
    }
    let text = change.text(CLUSTER)?;
    for recipient in recipients(&text) {
        let comment = comment_of(&text, &recipient).map_or("", |(_, comment)| &comment[1..]);
        let key = ring.entry(AccessKind::Age, &recipient);
        key.label(comment).is_defined = true;
    }
    let secrets = encrypted_secrets::all(change.snapshot());
    let halves = secrets.map(|secret| public_path_of(secret.name));
    for path in halves.chain([WORKER_KEYS.to_owned()]) {
        let lines = change.text(&path).unwrap_or_default();
        for (id, comment) in lines.lines().filter_map(ssh_key) {
            let key = ring.entry(AccessKind::Ssh, &id).label(&comment);
            (key.is_defined, key.keeper) = (true, Some(KeyKeeper::Windlass));
        }
    }
    Ok(())
}

/// A person whom `words` name loses the whole entry, and with it sudo and groups.
pub(super) fn remove_keys(
    change: &mut RepoChange,
    ring: &KeyRing,
    ids: &BTreeSet<String>,
    words: &[String],
) -> Result<()> {
    let model = change.model()?;
    let is_revoked = |line: &Value| {
        let key = line.as_str().and_then(ssh_key);
        key.is_some_and(|(id, _)| ids.contains(&id))
    };
    for user in ListItem::all(change, &model, "base", "users") {
        let mut lines = values(user.value.get("ssh_keys"));
        if words.iter().any(|word| word == user.text("name")) {
            user.replace(change, None)?;
        } else if lines.iter().any(is_revoked) {
            lines.retain(|line| !is_revoked(line));
            let mut rest = user.value.clone();
            rest["ssh_keys"] = Value::Array(lines);
            user.replace(change, Some(rest))?;
        }
    }
    for device in ListItem::all(change, &model, "wireguard", "devices") {
        if ids.contains(device.text("public_key")) {
            device.replace(change, None)?;
        }
    }
    for id in ring.of_kind(ids, AccessKind::Age) {
        change.edit(CLUSTER, |text| {
            let bare = match comment_of(text, id) {
                Some((line, comment)) => text.replace(line, line.replace(comment, "").trim_end()),
                None => text.to_owned(),
            };
            yaml_edit::remove_item(&bare, &RECIPIENTS, id)
        })?;
    }
    for id in ring.of_kind(ids, AccessKind::Ssh) {
        change.edit(CLUSTER, |text| {
            yaml_edit::append(text, &REVOKED, &scalar(id))
        })?;
    }
    Ok(())
}

/// Its owner's name becomes a comment, where the list has a line for each item.
pub(super) fn add_recipient(change: &mut RepoChange, recipient: &str, owner: &str) -> Result<()> {
    change.edit(CLUSTER, |text| {
        let edited = yaml_edit::append(text, &RECIPIENTS, recipient)?;
        let owner = owner.replace(char::is_control, " ");
        if edited == text || owner.is_empty() {
            return Ok(edited);
        }
        let item = format!("- {recipient}");
        let named = |end| (format!("{item}{end}"), format!("{item} # {owner}{end}"));
        let endings = ["\n", "\r\n"].map(named);
        Ok((endings.iter()).fold(edited, |text, (bare, named)| text.replace(bare, named)))
    })
}

/// The fingerprints of this and all earlier revocations, without those that were readmitted.
pub(super) fn revoked_ssh_keys(change: &RepoChange) -> Result<BTreeSet<String>> {
    let mut listed = texts(&change.text(CLUSTER)?, &REVOKED);
    listed.retain(|id| revocations::is_fingerprint(id));
    Ok(listed)
}

/// The keys to refuse, each with the time of its revocation: that of the record if it is in force,
/// and otherwise `now`.
pub(super) fn revoked_keys(
    change: &RepoChange,
    ring: &KeyRing,
    ids: &BTreeSet<String>,
    now: Timestamp,
) -> Result<Vec<RevokedKey>> {
    let (listed, record) = (
        revoked_ssh_keys(change)?,
        revocations::all(change.snapshot()),
    );
    let named = (ring.of_kind(ids, AccessKind::Ssh)).chain(ring.of_kind(ids, AccessKind::Age));
    let all = BTreeSet::from_iter(named.chain(listed.iter().map(String::as_str)));
    let keys = all.into_iter().map(|id| {
        let recorded = record
            .iter()
            .filter(|key| key.id == id)
            .map(|key| key.time)
            .max();
        let time = match recorded {
            Some(time) if listed.contains(id) => time,
            // Another computer's clock may be ahead.
            Some(time) => now.max(
                time.checked_add(SignedDuration::from_secs(1))
                    .unwrap_or(time),
            ),
            None => now,
        };
        let id = id.to_owned();
        RevokedKey { time, id }
    });
    Ok(keys.collect())
}

pub(super) fn add_to_record(change: &mut RepoChange, ring: &KeyRing, keys: &[RevokedKey]) {
    let record = revocations::all(change.snapshot());
    for key in keys.iter().filter(|key| !record.contains(key)) {
        let labels = ring.keys.get(&key.id).into_iter().flat_map(|it| &it.labels);
        let text = revocations::with_key(change.snapshot(), key, &listed(labels));
        change.put(revocations::FILE, text);
    }
}
