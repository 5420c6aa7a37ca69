//! Keeps a new stack away from the data of the others. A Compose file that fixes the names of its
//! storage would otherwise let a staging copy write to production's.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Result, ensure};
use serde_json::Value;
use windlass_model::model::{self, Model, is_system_path};
use windlass_report::report::message::Text;

use crate::app::compose::file::ComposeFile;
use crate::app::derive::draft::StackDraft;
use crate::app::compose::mounts::WrittenMount;
use crate::setup::{placement, git, yaml_edit};
use crate::setup::placement::entries;
use crate::app::derive::stack_values;
use crate::app::derive::stack_values::{host_of, is_loopback, revealed};
use crate::app::words::has_word;
use crate::checkout::Checkout;
use crate::setup::change::RepoChange;
use crate::setup::yaml_edit::scalar;

/// The keys that tie a volume or network to something outside its stack.
const FIXING_KEYS: [&str; 4] = ["name", "external", "driver", "driver_opts"];

/// The stack must be in `change`, with its secrets.
pub(crate) fn separate(
    session: &Checkout,
    draft: &mut StackDraft<'_>,
    change: &mut RepoChange,
    compose: &mut ComposeFile,
) -> Result<()> {
    let model = model::load_partly(change.snapshot());
    let Some(model) = model.filter(|_| !draft.args.shares_storage) else {
        return Ok(());
    };
    let ours = placement::stack(&model, &draft.name);
    let all = model.definitions.get("stacks").into_iter().flatten();
    for (name, _) in all {
        let (name, theirs) = (name.as_str(), placement::stack(&model, name.as_str()));
        if name == draft.name {
            continue;
        }
        let mut own = separate_mounts(compose, ours, theirs)?;
        own.extend(separate_networks(compose, ours, theirs)?);
        let database = compose.field(&compose.tree, "x-database");
        if let Some(database) = database.filter(|it| theirs["database"] == it.as_str()) {
            separate_database(draft, change, compose, &database)?;
            own.insert(format!("the database {database}"));
        }
        if !own.is_empty() {
            let start = Text::fill("The stack {} already uses ", [name]);
            let end = Text::fill(
                ", so {} gets its own, which start empty. To share them instead, give --share-storage.",
                [&draft.name],
            );
            draft.notes.push(start.join(Text::list(own, 10)).join(end));
        }
        for variable in same_stores(session, change, ours, theirs) {
            let words = "{} is the same as in the stack {}, so both use the same data outside the cluster. Change it with `windlass app env`.";
            draft.warnings.push(Text::fill(words, [&variable, name]));
        }
    }
    Ok(())
}

/// Names the storage outside the container, if a mount in normal form writes data there.
fn written_place(mount: &Value) -> Option<String> {
    let options = mount["options"]["o"].as_str().unwrap_or_default();
    let server = options.split(',').find_map(|it| it.strip_prefix("addr="));
    let place = mount["options"]["device"].as_str();
    let place = place.or_else(|| mount["source"].as_str())?;
    let is_data = mount["create"] != false && mount["options"]["type"] != "tmpfs";
    (is_data && mount["read_only"] != true && !place.is_empty() && !is_system_path(place))
        .then(|| format!("{}{place}", server.unwrap_or_default()))
}

fn written_places(stack: &Value) -> BTreeSet<String> {
    let lists = entries(&stack["services"]).filter_map(|(_, it)| it["mounts"].as_array());
    lists.flatten().filter_map(written_place).collect()
}

fn separate_mounts(
    compose: &mut ComposeFile,
    ours: &Value,
    theirs: &Value,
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
        let normal = ours["services"][&mount.service]["mounts"].as_array();
        let mut normal = normal.into_iter().flatten();
        let normal = normal.find(|it| it["target"] == mount.target);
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
fn attachments(stack: &Value) -> BTreeSet<(&str, &str)> {
    let mut all = BTreeSet::new();
    for (service, keys) in entries(&stack["services"]) {
        let networks = keys["networks"].as_array().into_iter().flatten();
        all.extend(networks.filter_map(|it| Some((it["name"].as_str()?, service))));
    }
    all
}

/// On a shared network, a service's name would resolve to both stacks. An external network is meant
/// to connect stacks, so it is left only for the sake of a database.
fn separate_networks(
    compose: &mut ComposeFile,
    ours: &Value,
    theirs: &Value,
) -> Result<BTreeSet<String>> {
    let (ambiguous, mut own) = (&attachments(ours) & &attachments(theirs), BTreeSet::new());
    for (key, keys) in compose.section("networks") {
        let external = keys.get("external");
        let name = external.and_then(|it| compose.field(it, "name"));
        let name = name.or_else(|| compose.field(&keys, "name"));
        let name = name.unwrap_or_else(|| key.clone());
        let is_ambiguous = ambiguous.iter().any(|(network, service)| {
            *network == name && (external.is_none() || ours["servers"].get(*service).is_some())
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
fn separate_database(
    draft: &StackDraft<'_>,
    change: &mut RepoChange,
    compose: &mut ComposeFile,
    old: &str,
) -> Result<()> {
    let (stack, file) = (&draft.name, format!("databases/{}.yaml", draft.name));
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
    let after = yaml_edit::get(&change.text(&file)?, &[]).unwrap_or_default();
    let reference = |keys: &Value| format!("${{{}}}", keys["password"].as_str().unwrap_or(""));
    let old_name = before["name"].as_str().unwrap_or(old);
    let new_name = after["name"].as_str().unwrap_or(stack);
    stack_values::rewrite(change, stack, compose, |value| {
        let words = "DATABASE DB MARIADB MYSQL PGDATABASE PGUSER POSTGRES";
        if value.text == old_name && has_word(words, value.name) {
            return new_name.to_owned();
        }
        let text = value.text.replace(&reference(&before), &reference(&after));
        match host_of(&text).as_deref() {
            Some("db") => text.replace(&format!("/{old_name}"), &format!("/{new_name}")),
            _ => text,
        }
    })?;
    compose.edit(|text| yaml_edit::set(text, &["x-database"], &scalar(stack)))?;
    change.put(&format!("stacks/{stack}/compose.yaml"), &compose.text);
    let model = model::load_partly(change.snapshot());
    let used = model
        .as_ref()
        .map(|it| &placement::stack(it, stack)["secrets"]);
    let used = used.and_then(Value::as_array).cloned().unwrap_or_default();
    let mut logins = before["users"]
        .as_array()
        .into_iter()
        .flatten()
        .chain([&before]);
    ensure!(
        old != stack && !logins.any(|login| used.contains(&login["password"])),
        "{refusal}"
    );
    Ok(())
}

/// The variables that name the same database or bucket outside the cluster in both stacks.
fn same_stores(
    session: &Checkout,
    change: &RepoChange,
    ours: &Value,
    theirs: &Value,
) -> BTreeSet<String> {
    const STORES: &str = "BUCKET DATABASE DB MONGO MONGODB MYSQL PGHOST POSTGRES REDIS";
    let variables = |stack: &Value| {
        let mut all = BTreeSet::new();
        for (_, service) in entries(&stack["services"]) {
            for (name, value) in entries(&service["environment"]) {
                if has_word(STORES, name) && has_word("BUCKET DSN HOST PGHOST URI URL", name) {
                    all.insert((name.to_owned(), value.as_str().unwrap_or("").to_owned()));
                }
            }
        }
        all
    };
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
pub(crate) fn note_earlier_data(session: &Checkout, draft: &mut StackDraft<'_>, model: &Model) {
    let folder = format!("stacks/{}", draft.name);
    let last = git::run(session.repo(), &["log", "-1", "--format=%h", "--", &folder]);
    let commit = last.ok().filter(|commit| !commit.is_empty());
    let Some(old) = commit
        .as_ref()
        .and_then(|it| session.defined(&format!("{it}~")))
    else {
        return;
    };
    let [old, new] = [&*old, model].map(|it| written_places(placement::stack(it, &draft.name)));
    let found = &old & &new;
    if !found.is_empty() {
        let words = "The commit {} removed an application of this name. If that was deployed, this one finds its data in ";
        let start = Text::fill(words, commit).join(Text::list(found, 5));
        draft
            .notes
            .push(start.words(". To start empty, give another --name."));
    }
}
