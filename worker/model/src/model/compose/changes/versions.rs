//! Warns when a database's files get a server of another major version or engine. It either does not
//! start, or converts them so that the rollback does not.

use std::cmp::Ordering;

use super::deployed::Deployed;
use super::storage::{database_mount, place_of};
use super::storage_text::describe;
use crate::codes::plan::DATABASE_VERSION;
use crate::finding::Finding;
use crate::model::compose::image_name::ImageName;
use crate::model::compose::reader::short;
use crate::model::compose::stack::DatabaseEngine::{Mariadb, Mongo, Mysql, Postgres};

enum ServerChange {
    Engine,
    Upgrade,
    Downgrade,
    /// One of the tags names no version.
    Unknown,
}

/// The second number, where it is part of the major version: MariaDB 10.6 and 10.11, MySQL 8.0 and 8.4.
fn series(deployed: Deployed<'_>) -> Option<u32> {
    let server = deployed.server()?;
    let major = server.major?;
    let counts = match server.engine {
        Mariadb | Mysql | Mongo => true,
        Postgres => major < 10,
        _ => false,
    };
    let tag = ImageName::parse(&deployed.service.image)
        .tag
        .filter(|_| counts)?;
    let rest = tag.strip_prefix(&format!("{major}."))?;
    rest.split(['.', '-']).next()?.parse().ok()
}

fn change(old: Deployed<'_>, new: Deployed<'_>) -> Option<ServerChange> {
    let (before, after) = (old.server()?, new.server()?);
    if before.engine != after.engine {
        return Some(ServerChange::Engine);
    }
    let Some((from, to)) = before.major.zip(after.major) else {
        return (old.service.image != new.service.image).then_some(ServerChange::Unknown);
    };
    let (old_series, new_series) = series(old).zip(series(new)).unwrap_or_default();
    match (from, old_series).cmp(&(to, new_series)) {
        Ordering::Less => Some(ServerChange::Upgrade),
        Ordering::Greater => Some(ServerChange::Downgrade),
        Ordering::Equal => None,
    }
}

pub(super) fn finding(old: Deployed<'_>, new: Deployed<'_>) -> Option<Finding> {
    let change = change(old, new)?;
    let place = place_of(old.service, &database_mount(old)?.target)?;
    let mut mounts = new.service.mounts.iter();
    mounts.find(|mount| place_of(new.service, &mount.target).as_ref() == Some(&place))?;
    let converts = new.server()?.engine != Postgres || new.image_name() == "pgautoupgrade";
    let what = match change {
        ServerChange::Engine => "gets another database engine",
        ServerChange::Upgrade => "gets a newer major version",
        ServerChange::Downgrade => "gets an older major version",
        ServerChange::Unknown => "may get another major version",
    };
    let effect = match change {
        ServerChange::Upgrade | ServerChange::Unknown if converts => "may irreversibly convert",
        _ if converts => "may refuse or damage",
        _ => "cannot read",
    };
    let (from, to) = (short(&old.service.image), short(&new.service.image));
    let message = format!(
        "{} {what} (`{from}` → `{to}`), which {effect} the data in {}",
        new.title(),
        describe(&place)
    );
    Some(Finding::warning(DATABASE_VERSION, message).hint(format!(
        "keep `{from}`, or dump the data and restore it into a new volume: `windlass help storage` has the steps"
    )))
}
