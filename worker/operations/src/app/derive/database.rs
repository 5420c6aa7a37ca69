//! Gives a stack the database of its `x-database`, and the components and roles that both need.

use anyhow::Result;
use windlass_report::report::message::Text;

use super::draft::{Difference, StackDraft};
use crate::app::description::AppDescription;
use crate::app::names::label;
use crate::app::options::AppDatabase;
use crate::setup::{placement, risks, yaml_edit};

pub(super) fn provide(draft: &mut StackDraft<'_>, difference: &Difference<'_>) -> Result<()> {
    if !difference.is_addition() && !difference.adds_database() {
        return Ok(());
    }
    let server = define(draft, difference.new)?;
    let (change, node) = (&mut draft.change, difference.new.node.as_ref());
    let added = placement::add_components(draft.session, change, components(server))?;
    draft.notes.extend(added);
    for role in [Some("swarm"), server].into_iter().flatten() {
        let given = placement::give_role(change, &draft.before, role, node)?;
        draft.notes.extend(given);
    }
    draft.notes.extend(risks::accept_keys_in_swarm(change)?);
    Ok(())
}

/// The components of a stack whose database is on the nodes with the role `server`.
fn components(server: Option<&str>) -> Vec<String> {
    let names: &[&str] = match server {
        None => &["stacks"],
        Some("postgresql") => &["stacks", "postgresql-databases"],
        Some(_) => &["stacks", "galera", "databases"],
    };
    names.iter().map(|&name| name.to_owned()).collect()
}

/// Returns the role of the server that has the stack's `x-database`, which the owner's file may name too.
fn define(draft: &mut StackDraft<'_>, app: &AppDescription) -> Result<Option<&'static str>> {
    let name = draft.compose.field(&draft.compose.tree, "x-database");
    let Some(name) = name.as_deref().and_then(label) else {
        return Ok(None);
    };
    let file = format!("databases/{name}.yaml");
    let secret = match &app.database {
        Some(database) if draft.change.has(&file) => {
            let words = "The stack uses the existing database {}.";
            draft.notes.push(Text::fill(words, [&database.login]));
            draft.secrets.name_for("db")
        }
        Some(_) => draft.secrets.name_for("db"),
        None => format!("{name}_db").replace('-', "_"),
    };
    let engine = match app.database_kind() {
        Some(AppDatabase::PostgresCluster) => "engine: postgresql\n",
        _ => "",
    };
    let text = format!("{engine}password: {secret}   # the name of a secret\n");
    let further = app.database.iter().flat_map(|database| &database.further);
    let further = further.map(|purpose| format!("databases/{name}-{purpose}.yaml"));
    for file in further.chain([file.clone()]) {
        if !draft.change.has(&file) {
            draft.change.put(&file, &text);
        }
    }
    let engine = yaml_edit::get(&draft.change.text(&file)?, &["engine"]);
    let is_postgresql = engine.is_some_and(|engine| engine == "postgresql");
    Ok(Some(if is_postgresql {
        "postgresql"
    } else {
        "galera"
    }))
}
