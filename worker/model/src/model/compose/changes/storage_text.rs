//! Names the storage that a service leaves, and the edit that keeps it.

use super::deployed::Deployed;
use super::storage::{DataPlace, Detachment, Medium, below, medium, mount_at};
use crate::codes::plan::STORAGE_LEFT;
use crate::finding::Finding;
use crate::model::compose::mounts::DATA;
use crate::model::compose::reader::short;
use crate::model::compose::stack::{DatabaseEngine, Stack};
use crate::snapshot::Snapshot;

pub(super) fn detached(
    left: &Detachment<'_>,
    old: Deployed<'_>,
    new: Deployed<'_>,
    snapshot: &Snapshot,
) -> Finding {
    let (before, path) = (describe(&left.before), short(left.path));
    let mut message = format!(
        "{} leaves {before}, and starts without that data at `{path}`",
        new.title()
    );
    let edit = match file_in_data_folder(left, new, snapshot) {
        Some(file) => {
            message += &format!(", because {file} makes it a folder from Git");
            format!("remove {file}: in Git a data folder can have only `.gitkeep`")
        }
        None => keeping_edit(left, old, new),
    };
    let after = left.after.as_ref().map(describe);
    let instead = match after.filter(|after| *after != before) {
        Some(after) => format!("To use {after} instead"),
        None => "If the change is intended".to_owned(),
    };
    let steps = if is_movable(left, old, new) {
        let stack = &new.stack.name;
        format!("push, then run `windlass run stacks move {stack}`; see")
    } else {
        "follow".to_owned()
    };
    Finding::warning(STORAGE_LEFT, message).hint(format!(
        "to keep the data, {edit}. {instead}, {steps} `windlass help storage`"
    ))
}

/// The task copies a whole mount to the storage that takes its place, except for network shares.
fn is_movable(left: &Detachment<'_>, old: Deployed<'_>, new: Deployed<'_>) -> bool {
    let target = |side: Deployed<'_>| Some(mount_at(side.service, left.path)?.target.clone());
    let data = |side: Deployed<'_>| Some(side.server()?.data.clone());
    let is_on_nodes =
        |place: &DataPlace| place.node.is_some() || matches!(place.medium, Medium::Shared(_));
    target(old) == target(new)
        && data(old) == data(new)
        && is_on_nodes(&left.before)
        && left.after.as_ref().is_some_and(is_on_nodes)
}

pub(super) fn abandoned(old: Deployed<'_>, place: &DataPlace) -> Finding {
    let message = format!(
        "{} is removed, and no service uses {} any more",
        old.title(),
        describe(place)
    );
    Finding::warning(STORAGE_LEFT, message).hint(format!(
        "the data stays on disk; to use it in another service, {}",
        source_edit(&place.medium, None, "")
    ))
}

pub(super) fn other_database(old: &Stack, new: &Stack) -> Option<Finding> {
    let database = old
        .database
        .as_ref()
        .filter(|_| old.database != new.database)?;
    let message = format!(
        "the stack `{}` leaves the database `{database}`, and starts without that data",
        new.name
    );
    Some(Finding::warning(STORAGE_LEFT, message).hint(format!(
        "to keep the data, write `x-database: {database}`, or copy it to the new database first: the roll does not check this"
    )))
}

/// Without a volume's options, which may contain a password.
pub(super) fn describe(place: &DataPlace) -> String {
    let mut text = match &place.medium {
        Medium::Volume { name, .. } => format!("the volume `{name}`"),
        Medium::Shared(name) => format!("the shared volume `{name}`"),
        Medium::Path(path) if below(path, DATA).is_some() => {
            format!("the data folder `{}`", short(path))
        }
        Medium::Path(path) => format!("the path `{}`", short(path)),
    };
    if !place.below.is_empty() {
        text = format!("`{}` in {text}", short(&place.below));
    }
    match &place.node {
        Some(node) => format!("{text} on {node}"),
        None => text,
    }
}

fn file_in_data_folder(
    left: &Detachment<'_>,
    new: Deployed<'_>,
    snapshot: &Snapshot,
) -> Option<String> {
    let Medium::Path(path) = &left.before.medium else {
        return None;
    };
    let folder = below(path, DATA)?;
    let files = new.service.files.iter();
    files
        .filter_map(|file| Some(format!("stacks{folder}{}", below(&file.target, left.path)?)))
        .find(|file| snapshot.entries.contains_key(file))
        .map(|file| short(&file))
}

fn keeping_edit(left: &Detachment<'_>, old: Deployed<'_>, new: Deployed<'_>) -> String {
    let mount = mount_at(old.service, left.path);
    let target = mount.map_or(left.path, |mount| &mount.target);
    let before = mount
        .and_then(medium)
        .unwrap_or_else(|| left.before.medium.clone());
    let mounts = &new.service.mounts;
    let at_target = mounts.iter().find(|mount| mount.target == target);
    let after = at_target.and_then(medium);
    let is_mounted = mounts
        .iter()
        .filter_map(medium)
        .any(|other| other == before);
    let mut edits = Vec::new();
    match &after {
        Some(after) if *after == before => {}
        Some(after) if !is_mounted => {
            edits.push(source_edit(&before, Some(after), &new.stack.name))
        }
        _ => edits.push(format!("mount it at `{}` again", short(target))),
    }
    if let (Some(was), Some(is)) = (old.server(), new.server())
        && was.data == left.path
        && was.data != is.data
    {
        let setting = if is.engine == DatabaseEngine::Postgres {
            "`PGDATA`"
        } else {
            "the server's data folder"
        };
        edits.push(format!("set {setting} to `{}`", short(&was.data)));
    }
    if let Some(node) = &left.before.node
        && new
            .service
            .only_node()
            .is_none_or(|own| own.as_str() != node)
    {
        edits.push(format!("write `x-node: {node}`"));
    }
    if edits.is_empty() {
        let covering = mount_at(new.service, left.path).map_or(left.path, |mount| &mount.target);
        return format!("remove the mount at `{}`, which hides it", short(covering));
    }
    edits.join(", and ")
}

/// How a service of `stack` gets `before` in place of `after`.
fn source_edit(before: &Medium, after: Option<&Medium>, stack: &str) -> String {
    match (before, after) {
        (Medium::Volume { name, .. }, Some(Medium::Volume { name: other, .. }))
            if name == other =>
        {
            "restore the volume's `driver` and `driver_opts`".to_owned()
        }
        (Medium::Volume { name, .. }, Some(Medium::Volume { .. })) => {
            format!("give the volume `name: {name}` in the top-level `volumes`")
        }
        (Medium::Volume { name, .. }, Some(Medium::Shared(_))) => {
            format!("replace the volume's `x-shared` with `name: {name}`")
        }
        (Medium::Volume { name, .. }, _) => format!("mount a volume that has `name: {name}`"),
        (Medium::Shared(name), _) => {
            let (owner, volume) = name.split_once('/').unwrap_or_default();
            format!("mount the volume `{volume}` with `x-shared: true` in stacks/{owner}")
        }
        (Medium::Path(path), _) => match path.strip_prefix(&format!("{DATA}/{stack}/")) {
            Some(folder) => format!("mount `./{}`", short(folder)),
            None => format!("mount `{}`", short(path)),
        },
    }
}
