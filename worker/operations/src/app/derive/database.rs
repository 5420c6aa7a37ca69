//! Gives a stack the database of its `x-database`, and the components and roles that both need.

use anyhow::Result;
use windlass_model::model::Model;

use crate::app::compose::file::ComposeFile;
use super::draft::StackDraft;
use crate::app::names::label;
use crate::app::options::AppDatabase;
use crate::setup::{placement, yaml_edit};
use crate::BuiltInFiles;
use crate::checkout::Checkout;
use crate::setup::change::RepoChange;

pub(crate) fn provide(
    (session, files): (&Checkout, &BuiltInFiles),
    draft: &mut StackDraft<'_>,
    change: &mut RepoChange,
    before: &Model,
    compose: &ComposeFile,
) -> Result<()> {
    let server = write_database(draft, change, compose)?;
    let added = placement::add_components(session, files, change, components(server))?;
    draft.notes.extend(added);
    for role in [Some("swarm"), server].into_iter().flatten() {
        let given = placement::give_role(change, before, role, draft.args.node.as_ref())?;
        draft.notes.extend(given);
    }
    Ok(())
}

/// For a stack whose database is on the nodes with the role `server`.
pub(crate) fn components(server: Option<&str>) -> Vec<String> {
    let names: &[&str] = match server {
        None => &["stacks"],
        Some("postgresql") => &["stacks", "postgresql-databases"],
        Some(_) => &["stacks", "galera", "databases"],
    };
    names.iter().map(|&name| name.to_owned()).collect()
}

/// Returns the role of the server that has the stack's `x-database`.
fn write_database(
    draft: &StackDraft<'_>,
    change: &mut RepoChange,
    compose: &ComposeFile,
) -> Result<Option<&'static str>> {
    let name = compose.field(&compose.tree, "x-database");
    let Some(name) = name.as_deref().and_then(label) else {
        return Ok(None);
    };
    let file = format!("databases/{name}.yaml");
    let secret = match draft.args.database {
        Some(_) => draft.secrets.name_for("db"),
        None => format!("{name}_db").replace('-', "_"),
    };
    let further = draft.proposal.further_databases.iter();
    for file in further
        .map(|purpose| format!("databases/{name}-{purpose}.yaml"))
        .chain([file.clone()])
    {
        if change.has(&file) {
            continue;
        }
        let engine = match draft.args.database {
            Some(AppDatabase::PostgresCluster) => "engine: postgresql\n",
            _ => "",
        };
        change.put(
            &file,
            format!("{engine}password: {secret}   # the name of a secret\n"),
        );
    }
    let engine = yaml_edit::get(&change.text(&file)?, &["engine"]);
    let is_postgresql = engine.is_some_and(|engine| engine == "postgresql");
    Ok(Some(if is_postgresql {
        "postgresql"
    } else {
        "galera"
    }))
}
