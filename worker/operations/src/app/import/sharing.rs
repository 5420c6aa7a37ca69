//! Keeps a new stack away from the data of the others. A Compose file that fixes the names of its
//! storage would otherwise let a staging copy write to production's.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Result, ensure};
use serde_json::Value;
use windlass_model::model::is_system_path;
use windlass_model::model::stack::{Mount, Stack, Storage};
use windlass_report::report::message::Text;

use super::twin::original::has_same_sources;
use crate::app::compose::file::ComposeFile;
use crate::app::compose::mounts::WrittenMount;
use crate::app::derive::StackDraft;
use crate::app::derive::stack_values::{self, host_of, is_loopback, revealed};
use crate::app::words::has_word;
use crate::setup::git;
use crate::setup::yaml_edit::{self, scalar};

/// The keys that tie a volume or network to something outside its stack.
const FIXING_KEYS: [&str; 4] = ["name", "external", "driver", "driver_opts"];

pub(crate) fn separate(draft: &mut StackDraft<'_>) -> Result<()> {
    let model = draft.load()?;
    let Some(ours) = model.as_ref().and_then(|it| it.stack(draft.name())) else {
        return Ok(());
    };
    let others = model.iter().flat_map(|model| model.stacks());
    for theirs in others.filter(|other| other.name != ours.name) {
        let (name, compose) = (&theirs.name, &mut draft.compose);
        let mut own = separate_mounts(compose, ours, theirs)?;
        own.extend(separate_networks(compose, ours, theirs)?);
        let database = compose.field(&compose.tree, "x-database");
        if let Some(database) = database.filter(|it| theirs.database.as_ref() == Some(it)) {
            separate_database(draft, &database)?;
            own.insert(format!("the database {database}"));
        }
        if !own.is_empty() {
            let start = Text::fill("The stack {} already uses ", [name]);
            let end = Text::fill(", so {} gets its own, which start empty.", [&ours.name]);
            draft.notes.push(start.join(Text::list(own, 10)).join(end));
        }
        // A stack of the same application does not get them at all.
        if has_same_sources(&draft.change, ours, theirs) {
            continue;
        }
        for variable in same_stores(draft, ours, theirs) {
            let words = "{} is the same as in the stack {}, so both use the same data outside the cluster. Change it with `windlass app env`.";
            draft.warnings.push(Text::fill(words, [&variable, name]));
        }
    }
    Ok(())
}

/// Names the storage outside the container, if the mount writes data there.
fn written_place(mount: &Mount) -> Option<String> {
    let options = mount.option("o").unwrap_or_default();
    let server = options.split(',').find_map(|it| it.strip_prefix("addr="));
    let place = mount.option("device").unwrap_or_else(|| mount.source());
    let is_data =
        mount.keeps_writes() && !matches!(mount.storage, Storage::Bind { create: false, .. });
    (is_data && !is_system_path(place)).then(|| format!("{}{place}", server.unwrap_or_default()))
}

fn written_places(stack: &Stack) -> BTreeSet<String> {
    let mounts = stack.services.values().flat_map(|service| &service.mounts);
    mounts.filter_map(written_place).collect()
}

fn separate_mounts(
    compose: &mut ComposeFile,
    ours: &Stack,
    theirs: &Stack,
) -> Result<BTreeSet<String>> {
    let taken = written_places(theirs);
    let is_taken = |place: &String| {
        let overlaps = |other: &String| {
            Path::new(place).starts_with(other) || Path::new(other).starts_with(place)
        };
        taken.iter().any(overlaps)
    };
    let mounts = WrittenMount::all(compose);
    let shared = mounts.iter().filter(|mount| {
        let service = ours.services.get(&mount.service);
        let normal = service.and_then(|it| it.mounts.iter().find(|it| it.target == mount.target));
        normal.and_then(written_place).filter(is_taken).is_some()
    });
    let (mut own, mut edits, mut volumes) = (BTreeSet::new(), Vec::new(), BTreeSet::new());
    for mount in shared {
        if mount.is_named() {
            own.insert(format!("the volume {}", mount.source));
            volumes.insert(mount.source.as_str());
        } else if mount.source.starts_with('/') {
            own.insert(format!("the folder {}", mount.source));
            // The whole path is kept, so that a folder within another stays there.
            let folder = format!("./host{}", mount.source);
            let users = mounts.iter().filter(|other| other.source == mount.source);
            edits.extend(users.flat_map(|user| user.changed_to(&folder)));
        }
    }
    compose.replace(edits)?;
    for key in volumes {
        unfix(compose, "volumes", key)?;
    }
    Ok(own)
}

/// The networks of a stack, each with the services that join it.
fn attachments(stack: &Stack) -> BTreeSet<(&str, &str)> {
    let mut all = BTreeSet::new();
    for (name, service) in &stack.services {
        all.extend(
            service
                .networks
                .iter()
                .map(|it| (it.name.as_str(), name.as_str())),
        );
    }
    all
}

/// On a shared network, a service's name would resolve to both stacks. An external network is meant
/// to connect stacks, so it is left only for the sake of a database.
fn separate_networks(
    compose: &mut ComposeFile,
    ours: &Stack,
    theirs: &Stack,
) -> Result<BTreeSet<String>> {
    let (ambiguous, mut own) = (&attachments(ours) & &attachments(theirs), BTreeSet::new());
    for (key, keys) in compose.section("networks") {
        let external = keys.get("external");
        let name = external.and_then(|it| compose.field(it, "name"));
        let name = name.or_else(|| compose.field(&keys, "name"));
        let name = name.unwrap_or_else(|| key.clone());
        let is_ambiguous = ambiguous.iter().any(|(network, service)| {
            *network == name && (external.is_none() || ours.servers.contains_key(*service))
        });
        if is_ambiguous && name != "host" {
            unfix(compose, "networks", &key)?;
            own.insert(format!("the network {name}"));
        }
    }
    Ok(own)
}

fn unfix(compose: &mut ComposeFile, section: &str, key: &str) -> Result<()> {
    FIXING_KEYS.iter().try_for_each(|fixing| {
        compose.edit(|text| yaml_edit::remove_key(text, &[section, key], fixing))
    })
}

/// Defines a database like `old` under the stack's name, and changes the logins. Without a password
/// of `old`, the stack cannot reach that even through a value that was missed.
fn separate_database(draft: &mut StackDraft<'_>, old: &str) -> Result<()> {
    let (stack, change) = (&draft.secrets.stack.clone(), &mut draft.change);
    let file = format!("databases/{stack}.yaml");
    let refusal = format!(
        "another stack uses the database {old}: give another --name, a database of its own in `x-database`, or --share-storage"
    );
    let text = change.text(&format!("databases/{old}.yaml"))?;
    let before = yaml_edit::get(&text, &[]).unwrap_or_default();
    if !change.has(&file) {
        let text = yaml_edit::set(&text, &["password"], &draft.secrets.name_for("db"))?;
        let text = yaml_edit::remove_key(&text, &[], "name")?;
        change.put(&file, yaml_edit::remove_key(&text, &[], "users")?);
    }
    // Further databases, such as Rails's for its cache, have the main one's password.
    for further in change.below("databases") {
        let text = change.text(&further).unwrap_or_default();
        let own = further.strip_prefix(&format!("databases/{old}-"));
        let own = own.map(|rest| format!("databases/{stack}-{rest}"));
        if let Some(own) = own.filter(|it| !change.has(it))
            && yaml_edit::get(&text, &["password"]).as_ref() == Some(&before["password"])
        {
            change.put(
                &own,
                yaml_edit::set(&text, &["password"], &draft.secrets.name_for("db"))?,
            );
        }
    }
    let after = yaml_edit::get(&change.text(&file)?, &[]).unwrap_or_default();
    let reference = |keys: &Value| format!("${{{}}}", keys["password"].as_str().unwrap_or(""));
    let old_name = before["name"].as_str().unwrap_or(old);
    let new_name = after["name"].as_str().unwrap_or(stack);
    stack_values::rewrite(draft, |value| {
        let words = "DATABASE DB MARIADB MYSQL PGDATABASE PGUSER POSTGRES";
        if value.text == old_name && has_word(words, value.name) {
            return Some(new_name.to_owned());
        }
        let text = value.text.replace(&reference(&before), &reference(&after));
        Some(match host_of(&text).as_deref() {
            Some("db") => text.replace(&format!("/{old_name}"), &format!("/{new_name}")),
            _ => text,
        })
    })?;
    draft
        .compose
        .edit(|text| yaml_edit::set(text, &["x-database"], &scalar(stack)))?;
    let model = draft.load()?;
    let used = model
        .as_ref()
        .and_then(|it| it.stack(stack))
        .map(|it| &it.secrets);
    let is_used = |login: &Value| {
        used.into_iter()
            .flatten()
            .any(|it| login["password"] == *it)
    };
    let mut logins = before["users"]
        .as_array()
        .into_iter()
        .flatten()
        .chain([&before]);
    ensure!(old != stack && !logins.any(is_used), "{refusal}");
    Ok(())
}

/// The variables that name the same database or bucket outside the cluster in both stacks.
fn same_stores(draft: &StackDraft<'_>, ours: &Stack, theirs: &Stack) -> BTreeSet<String> {
    const STORES: &str = "BUCKET DATABASE DB MONGO MONGODB MYSQL PGHOST POSTGRES REDIS";
    let variables = |stack: &Stack| {
        let all = stack
            .services
            .values()
            .flat_map(|service| &service.environment);
        let stores = all.filter(|(name, _)| {
            has_word(STORES, name) && has_word("BUCKET DSN HOST PGHOST URI URL", name)
        });
        BTreeSet::from_iter(stores.map(|(name, value)| (name.clone(), value.as_str().to_owned())))
    };
    let (session, change) = (draft.session, &draft.change);
    let (mut same, others) = (BTreeSet::new(), variables(theirs));
    for (name, text) in variables(ours) {
        let value = revealed(session, change, ours, &text).unwrap_or_default();
        let is_outside = has_word("BUCKET", &name) && !value.is_empty()
            || host_of(&value).is_some_and(|host| host.contains('.') && !is_loopback(&host));
        let is_same = |(other, text): &(String, String)| {
            *other == name && revealed(session, change, theirs, text).as_ref() == Some(&value)
        };
        if is_outside && others.iter().any(is_same) {
            same.insert(name);
        }
    }
    same
}

/// Removing an application leaves its data on the nodes, where one of the same name finds it.
pub(crate) fn note_earlier_data(draft: &mut StackDraft<'_>) -> Result<()> {
    let (session, folder) = (draft.session, format!("stacks/{}", draft.name()));
    let last = git::run(session.repo(), &["log", "-1", "--format=%h", "--", &folder]);
    let commit = last.ok().filter(|commit| !commit.is_empty());
    let Some(old) = commit
        .as_ref()
        .and_then(|it| session.defined(&format!("{it}~")))
    else {
        return Ok(());
    };
    let new = draft.load()?;
    let places =
        [Some(&*old), new.as_ref()].map(|model| model?.stack(draft.name()).map(written_places));
    let [old, new] = places.map(Option::unwrap_or_default);
    let found = &old & &new;
    if !found.is_empty() {
        let words = "The commit {} removed an application of this name. If that was deployed, this one finds its data in ";
        let start = Text::fill(words, commit).join(Text::list(found, 5));
        draft
            .notes
            .push(start.words(". To start empty, give another --name."));
    }
    Ok(())
}
