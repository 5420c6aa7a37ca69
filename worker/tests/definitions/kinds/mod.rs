//! Kinds of the repository's own, and the components that walk them.

mod loops;
mod remarks;
mod secrets;
mod values;

use crate::definitions::fixture::{Repository, lines};

const COMPONENT: &str = "components/apps/component.yaml";
const SCHEMA: &str = "components/apps/kinds/apps.json";

fn component(keys: &str) -> String {
    format!("name: apps\non: all\n{keys}")
}

/// The starter with a component `apps`, which brings a kind of that name.
fn repository(schema: &str, keys: &str, files: &[(&str, &str)]) -> Repository {
    Repository::starter()
        .with(&[(SCHEMA, schema), (COMPONENT, &component(keys))])
        .with(files)
}

fn findings(repository: &Repository) -> String {
    lines(&repository.render().1)
}
