//! Finds the volumes with uploads, and rewrites their stacks so that every node has them.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use anyhow::{Context as _, Result, ensure};
use serde::Deserialize;
use serde_json::Value;
use windlass_adapters::node::SshTarget;
use windlass_model::model::Model;
use windlass_model::model::compose_syntax::is_backend;
use windlass_model::model::stack::{Mount, Service, ServiceKind, Stack};
use windlass_report::report::message::Text;

use crate::checkout::Checkout;
use crate::setup::change::RepoChange;
use crate::setup::login::Login;
use crate::setup::placement::is_plain_volume;
use crate::setup::yaml_edit;

const LIST_VOLUMES: &str = "if [ -x /usr/local/sbin/windlass-stacks ]; then /usr/local/sbin/windlass-stacks volumes; else echo '{}'; fi";
const PIN: &str = "x-node";

/// What a node reports of a local volume that its release uses.
#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum VolumeContent {
    Uploads,
    Database,
    Unknown,
}

pub(super) struct SharedVolume {
    pub(super) stack: String,
    file: String,
    pub(super) key: String,
}

impl fmt::Display for SharedVolume {
    /// Its name in Docker and in the backups.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}_{}", self.stack, self.key)
    }
}

#[derive(Default)]
pub(super) struct UploadPlan {
    pub(super) shared: Vec<SharedVolume>,
    /// Shared in the definitions, but still local on a node.
    pub(super) unmoved: Vec<SharedVolume>,
    kept: Vec<(SharedVolume, VolumeContent)>,
}

impl UploadPlan {
    pub(super) fn read(session: &Checkout, change: &RepoChange, chosen: &[String]) -> Result<Self> {
        let (model, mut plan) = (change.model()?, Self::default());
        let contents = volume_contents(session, &model)?;
        for stack in model.stacks() {
            let declared =
                yaml_edit::get(&change.text(&stack.file)?, &["volumes"]).unwrap_or_default();
            for (key, settings) in declared.as_object().into_iter().flatten() {
                let volume = SharedVolume {
                    stack: stack.name.clone(),
                    file: stack.file.clone(),
                    key: key.clone(),
                };
                let found = contents.get(&volume.to_string());
                match found.filter(|_| is_plain_volume(settings)) {
                    None => {}
                    Some(_) if settings["x-shared"] == true => plan.unmoved.push(volume),
                    Some(VolumeContent::Uploads) => plan.shared.push(volume),
                    Some(VolumeContent::Unknown) if chosen.contains(&volume.to_string()) => {
                        plan.shared.push(volume)
                    }
                    Some(content) => plan.kept.push((volume, *content)),
                }
            }
        }
        for name in chosen {
            let is_planned = plan.shared.iter().any(|volume| volume.to_string() == *name);
            ensure!(
                is_planned || is_shared(&model, name),
                "{name} cannot be shared: --share takes STACK_VOLUME of a deployed volume that has no database, `name` or `driver_opts`"
            );
        }
        Ok(plan)
    }

    pub(super) fn notes(&self) -> Vec<Text> {
        let moved = self.unmoved.iter().chain(&self.shared).map(|volume| {
            format!("{volume} moves to shared storage, so that every node can run its services. {} is down during the final copy.", volume.stack)
        });
        let kept = self.kept.iter().map(|(volume, content)| match content {
            VolumeContent::Database => format!("{volume} stays on one node, because it has a database."),
            _ => format!("{volume} stays on one node. If several containers can use its files at once, add `--share {volume}`."),
        });
        moved.chain(kept).map(|note| Text::told(&note)).collect()
    }
}

/// The volumes that a node's release still keeps on that node.
pub(super) fn still_local<'v>(
    session: &Checkout,
    volumes: &'v [SharedVolume],
) -> Result<Vec<&'v SharedVolume>> {
    let contents = volume_contents(session, &*RepoChange::open(session)?.model()?)?;
    let is_local = |volume: &&SharedVolume| contents.contains_key(&volume.to_string());
    Ok(volumes.iter().filter(is_local).collect())
}

/// By Docker's names.
fn volume_contents(session: &Checkout, model: &Model) -> Result<BTreeMap<String, VolumeContent>> {
    let mut contents = BTreeMap::new();
    for (name, target) in SshTarget::all(model) {
        if model
            .nodes
            .get(&name)
            .is_some_and(|node| node.has_role("swarm"))
        {
            let printed = Login::of_node(session, &target)?.as_root(LIST_VOLUMES, &[]);
            let printed = printed.with_context(|| format!("cannot list the volumes of {name}, which must be up and run this commit's components"))?;
            contents.append(&mut serde_json::from_str(
                printed.lines().last().unwrap_or_default(),
            )?);
        }
    }
    Ok(contents)
}

fn is_shared(model: &Model, volume: &str) -> bool {
    let mut mounts = model.services().flat_map(|service| &service.mounts);
    mounts.any(|mount| mount.is_shared() && mount.source().replace('/', "_") == volume)
}

/// The node of each pinned service that must stay there, once the volumes in `shared` are.
fn remaining_pins<'s>(stack: &'s Stack, shared: &[String]) -> BTreeMap<&'s str, &'s str> {
    let is_moved = |mount: &Mount| shared.iter().any(|name| name == mount.source());
    let needs_node = |service: &Service| {
        let mut mounts = service.mounts.iter();
        mounts.any(|it| !it.source().is_empty() && !it.is_shared() && !is_moved(it))
            || is_backend(&service.image) && service.kind == ServiceKind::Published
            || service.global.value
    };
    let services = || stack.services.values();
    // Companions such as a cache were pinned only to stay beside the volumes' users.
    let is_left = |companion: &Service| {
        let users = services().filter(|it| it.mounts.iter().any(is_moved));
        let mut there = users.filter(|it| it.nodes == companion.nodes).peekable();
        there.peek().is_some() && there.all(|service| !needs_node(service))
    };
    services()
        .filter(|service| service.pinned && (needs_node(service) || !is_left(service)))
        .filter_map(|service| Some((service.name.as_str(), service.nodes.first()?.as_str())))
        .collect()
}

/// Removes every pin, because services may inherit one, and writes those that remain.
fn rewritten(text: &str, keys: &[&str], pins: &BTreeMap<&str, &str>) -> Result<String> {
    let (document, mut text) = (
        yaml_edit::get(text, &[]).unwrap_or_default(),
        text.to_owned(),
    );
    let names = |map| {
        Value::as_object(map)
            .into_iter()
            .flatten()
            .map(|(name, _)| name.as_str())
    };
    let mut paths = vec![vec![PIN]];
    paths.extend(names(&document).map(|anchor| vec![anchor, PIN]));
    paths.extend(names(&document["services"]).map(|name| vec!["services", name, PIN]));
    paths.extend(keys.iter().map(|key| vec!["volumes", key, PIN]));
    for path in paths {
        if yaml_edit::get(&text, &path).is_some() {
            text = yaml_edit::unverified(&text, &path, None).unwrap_or(text);
        }
    }
    for key in keys {
        text = yaml_edit::set(&text, &["volumes", key, "x-shared"], "true")?;
    }
    for (name, node) in pins {
        text = yaml_edit::set_inherited(&text, ["services", name, PIN], &yaml_edit::scalar(node))?;
    }
    Ok(text)
}

pub(super) fn share(change: &mut RepoChange, volumes: &[SharedVolume]) -> Result<()> {
    let model = change.model()?;
    let shared = Vec::from_iter(volumes.iter().map(ToString::to_string));
    for (name, file) in
        BTreeSet::from_iter(volumes.iter().map(|volume| (&volume.stack, &volume.file)))
    {
        let of_stack = volumes.iter().filter(|volume| volume.stack == *name);
        let keys = Vec::from_iter(of_stack.map(|volume| volume.key.as_str()));
        let pins = model
            .stack(name)
            .map(|it| remaining_pins(it, &shared))
            .unwrap_or_default();
        change.edit(file, |text| rewritten(text, &keys, &pins))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use windlass_model::model::stack::Storage;
    use windlass_model::yaml::At;

    use super::*;

    #[test]
    fn only_what_was_pinned_for_the_uploads_is_freed() {
        let service = |name: &str, image: &str, node: &str, volumes: &[&str]| {
            let mut service = Service::default();
            (service.name.value, service.image) = (name.to_owned(), image.to_owned());
            (service.nodes, service.pinned) = (vec![node.parse().unwrap()], true);
            service.mounts = Vec::from_iter(volumes.iter().map(|source| Mount {
                target: format!("/{source}"),
                storage: Storage::Bind {
                    source: (*source).to_owned(),
                    read_only: false,
                    create: true,
                },
                written: At::default(),
            }));
            (name.to_owned(), service)
        };
        for (of_web, expected) in [
            (&["a_media"][..], "db gpu"),
            (&["a_media", "a_sqlite"], "cache db gpu web"),
        ] {
            let services = BTreeMap::from([
                service("web", "app", "vps1", of_web),
                service("cache", "redis", "vps1", &[]),
                service("db", "postgres", "vps1", &["a_data"]),
                service("gpu", "app", "vps2", &[]),
            ]);
            let stack = Stack {
                services,
                ..Stack::default()
            };
            let pins = remaining_pins(&stack, &["a_media".to_owned()]);
            assert_eq!(Vec::from_iter(pins.into_keys()).join(" "), expected);
        }
    }

    #[test]
    fn pins_are_found_wherever_they_are_written() {
        for text in [
            "x-node: vps1\nservices:\n  web: { image: a }\n  db: { image: b }\nvolumes:\n  media:\n",
            "x-app: &app\n  image: a\n  x-node: vps1\nservices:\n  web:\n    <<: *app\n  db: { image: b }\nvolumes: { media: {} }\n",
            "services:\n  web:\n    x-node: vps1\n    image: a\n  db: { image: b, x-node: vps1 }\nvolumes:\n  media: { x-node: vps1 }\n",
        ] {
            let edited = rewritten(text, &["media"], &BTreeMap::from([("db", "vps1")])).unwrap();
            let document = yaml_edit::get(&edited, &[]).unwrap();
            assert_eq!(edited.matches(PIN).count(), 1, "{edited}");
            assert_eq!(document["services"]["db"][PIN], "vps1");
            assert_eq!(
                document["volumes"],
                json!({ "media": { "x-shared": true } })
            );
        }
    }
}
