//! Mounts an application's new volumes, unless that would hide its data or leave it behind.

use std::path::Path;

use anyhow::{Result, bail, ensure};
use serde_json::Value;
use windlass_model::codes::definitions::STACK_PLACEMENT;
use windlass_model::finding::Findings;
use windlass_model::model;
use windlass_model::model::stack::Stack;
use windlass_report::report::message::Text;

use super::draft::{Difference, StackDraft};
use crate::app::compose::document;
use crate::app::compose::file::{ComposeFile, literal};
use crate::app::compose::mounts::WrittenMount;
use crate::app::names::file_name;
use crate::app::options::AppVolume;
use crate::setup::yaml_edit::{self, scalar};

pub(super) fn derive(draft: &mut StackDraft<'_>, difference: &Difference<'_>) -> Result<()> {
    let (main, is_server) = (difference.new.main_service(), is_server(difference));
    // Other services with a database's image are clients, or have their own data.
    let mut users = difference.new.services.clone();
    users.retain(|name| !is_server || name == main);
    for volume in added(difference) {
        let mounts = WrittenMount::all(&draft.compose);
        let own = Vec::from_iter(mounts.iter().filter(|mount| mount.service == main));
        if let Some(present) = own.iter().find(|mount| mount.target == volume.path) {
            let note = replace(&mut draft.compose, &mounts, present, &volume.source)?;
            draft.notes.extend(note);
        } else if !(is_server && move_mount(&mut draft.compose, &own, volume)?) {
            if let Some(stack) = difference.existing {
                refuse_hiding(stack, main, &mounts, volume)?;
                draft.notes.extend(notes(stack, main, volume));
            }
            mount(&mut draft.compose, &users, volume)?;
        }
    }
    Ok(())
}

fn added<'a>(difference: &Difference<'a>) -> impl Iterator<Item = &'a AppVolume> + use<'a> {
    let (old, new) = (difference.old, difference.new);
    new.volumes.iter().filter(|it| !old.volumes.contains(it))
}

fn is_server(difference: &Difference<'_>) -> bool {
    let main = difference.new.main_service();
    difference
        .existing
        .is_some_and(|it| it.servers.contains_key(main))
}

fn mount(compose: &mut ComposeFile, users: &[String], volume: &AppVolume) -> Result<()> {
    let entry = literal(&format!("{}:{}", volume.source, volume.path));
    if append_to_anchor(compose, users, &entry).is_none() {
        for user in users {
            // An entry without a source only costs a warning, if an anchor keeps it from being removed.
            let keys = ["services", user.as_str(), "volumes"];
            drop(compose.edit(|text| yaml_edit::remove_item(text, &keys, &scalar(&volume.path))));
            compose.append(user, "volumes", &scalar(&entry))?;
        }
    }
    compose.declare_volume(&volume.source)
}

/// Appends to the volumes of the anchor `app`, if exactly these services have them from there. A
/// service that the owner adds later then gets them too.
fn append_to_anchor(compose: &mut ComposeFile, users: &[String], entry: &str) -> Option<()> {
    let mut anchor = document::data(compose.app_anchor()?);
    let mut volumes = anchor["volumes"].as_array().cloned().unwrap_or_default();
    volumes.retain(|item| entry.split_once(':').is_none_or(|(_, path)| item != path));
    volumes.push(entry.into());
    anchor["volumes"] = volumes.into();
    let line = document::flow(&anchor["volumes"]);
    let mut edited = compose.clone();
    let text = yaml_edit::unverified(&compose.text, &["x-app", "volumes"], Some(&line))?;
    edited.edit(|_| Ok(text)).ok()?;
    let mut intended = document::data(&compose.tree);
    for user in users {
        let own: &mut Value = &mut intended["services"][user]["volumes"];
        (*own == document::data(&compose.tree)["x-app"]["volumes"]).then_some(())?;
        own.clone_from(&anchor["volumes"]);
    }
    intended["x-app"] = anchor;
    (document::data(&edited.tree) == intended).then(|| *compose = edited)
}

/// Returns whether a database has this source among its `mounts`, which then gets the new path.
fn move_mount(
    compose: &mut ComposeFile,
    mounts: &[&WrittenMount],
    volume: &AppVolume,
) -> Result<bool> {
    let path = &volume.path;
    for mount in mounts {
        let (old, target) = (&mount.source, &mount.target);
        if *old == volume.source {
            return compose.replace(vec![mount.moved_to(path)]).map(|()| true);
        }
        ensure!(
            !Path::new(target).starts_with(path),
            "the mount at {target} would stay: to move it, give --volume {old}:{path}"
        );
    }
    Ok(false)
}

/// Refuses a mount within another volume, and a second path for a volume that has data.
fn refuse_hiding(
    stack: &Stack,
    main: &str,
    mounts: &[WrittenMount],
    volume: &AppVolume,
) -> Result<()> {
    let AppVolume { source, path } = volume;
    let mut present = stack
        .services
        .get(main)
        .into_iter()
        .flat_map(|it| it.persistent_paths());
    if let Some(outer) = present.find(|outer| Path::new(path).starts_with(outer)) {
        bail!("the volume at {outer} already keeps {path}, and a new one would hide its files");
    }
    let name = source.trim_start_matches("./volumes/");
    ensure!(
        mounts
            .iter()
            .all(|it| it.source.trim_start_matches("./volumes/") != name),
        "{} already mounts {name} at another path: give the new volume another name",
        stack.name
    );
    Ok(())
}

fn notes(stack: &Stack, main: &str, volume: &AppVolume) -> Vec<Text> {
    let AppVolume { source, path } = volume;
    let has_unknown_user = stack.services.get(main).is_some_and(|service| {
        service.user.is_none()
            && stack.build_of(service).is_none()
            && !stack.servers.contains_key(main)
    });
    let words = "{} keeps {} from now on. If a running container has data there, the roll is refused until you run `windlass run stacks move {}`.";
    let mut notes = vec![Text::fill(words, [source, path, &stack.name])];
    if source.starts_with('.') {
        let words = "{} is a data folder, which belongs to the container's user, and starts without the image's files.";
        notes.push(Text::fill(words, [source]));
    } else if has_unknown_user {
        let words = "If the image runs without root and lacks that folder, it cannot write there: then repeat this command with `--volume ./{}:{}`.";
        notes.push(Text::fill(words, [source, path]));
    }
    notes
}

/// Only a data folder may take the place of a volume. The nodes refuse that roll if the volume is in use.
fn replace(
    compose: &mut ComposeFile,
    mounts: &[WrittenMount],
    present: &WrittenMount,
    source: &str,
) -> Result<Option<Text>> {
    let (old, path) = (&present.source, &present.target);
    let is_shared = yaml_edit::get(&compose.text, &["volumes", old, "x-shared"]).is_some();
    if !source.starts_with('.') || !present.is_named() || is_shared {
        ensure!(
            file_name(Path::new(old)) == file_name(Path::new(source)),
            "{path} is already kept in {old}, and another volume would start empty. To move the data with `windlass run stacks move`, see `windlass help storage`"
        );
        return Ok(None);
    }
    ensure!(
        mounts.iter().all(|mount| mount.source != source),
        "{source} is already mounted at another path: give the data folder another name"
    );
    let users = mounts.iter().filter(|mount| mount.source == *old);
    compose.replace(users.flat_map(|mount| mount.changed_to(source)).collect())?;
    compose.edit(|text| yaml_edit::remove_key(text, &["volumes"], old))?;
    let words = "The data folder {}, which belongs to the container's user, replaces the volume {}. It starts empty: if the volume has data, see `windlass help storage` before you push.";
    Ok(Some(Text::fill(words, [source, old])))
}

/// Checks the saved draft of an existing stack. `known` are the findings before the command.
pub(crate) fn verify(
    draft: &StackDraft<'_>,
    difference: &Difference<'_>,
    known: &Findings,
) -> Result<()> {
    let (after, main) = (draft.change.model()?, difference.new.main_service());
    let service = after
        .stack(draft.name())
        .and_then(|it| it.services.get(main));
    let persistent = service.map(|it| it.persistent_paths()).unwrap_or_default();
    for AppVolume { source, path } in added(difference) {
        // A data folder with the name of a folder in Git would be mounted read-only.
        ensure!(
            persistent.contains(&path.as_str()),
            "{source} would not keep what {main} writes to {path}: give a name that the stack's folder does not have, and remove other mounts at this path"
        );
        // A database's volume may only move from a path that `check` warns of to the right one.
        if difference.old.volumes.iter().any(|it| it.source == *source) {
            let count = |all: &Findings| all.iter().filter(|it| it.code == STACK_PLACEMENT).count();
            ensure!(
                count(&model::load(draft.change.snapshot()).findings) < count(known),
                "the database would not keep its data at that path: `windlass check` names the right one, if the present one is wrong"
            );
        }
    }
    Ok(())
}
