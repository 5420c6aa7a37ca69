//! Finds the databases whose `engine` changes. The other server starts them without their data.

use serde_json::Value;

use crate::codes::plan::STORAGE_LEFT;
use crate::finding::{Finding, Location};
use crate::model::Model;

/// Each with the file of its database.
pub fn engine_changes<'a>(
    before: &'a Model,
    after: &'a Model,
) -> impl Iterator<Item = (&'a str, Finding)> {
    let databases = after.definitions.get("databases").into_iter().flatten();
    databases.filter_map(move |(name, database)| {
        let old = engine(before.definitions.get("databases")?.get(name)?)?;
        let new = engine(database).filter(|new| *new != old)?;
        let message = format!("the database `{name}` changes to {new}, but its data stays in {old}");
        let hint = format!(
            "to keep the data, write `engine: {old}`. The roll refuses to switch a stack without your consent"
        );
        let finding = Finding::warning(STORAGE_LEFT, message).hint(hint);
        Some((&*database.file, finding.at(Location::file(&*database.file))))
    })
}

/// An owner's kind of the same name may have other values.
fn engine(database: &Value) -> Option<&str> {
    let engine = database["engine"].as_str().unwrap_or("mariadb");
    ["mariadb", "postgresql"]
        .contains(&engine)
        .then_some(engine)
}
