//! `windlass db`: finds an application's database, in the cluster or in a container, and runs that
//! component's task. `databases` and `stacks` have tasks of the same names.

pub mod dump;
mod location;
pub mod tunnel;

use std::process::ExitCode;
use std::sync::Arc;

use anyhow::{Context as _, Result, ensure};
use windlass_model::model::Model;

pub use self::location::DatabaseChoice;
use crate::checkout::Checkout;
use crate::task::{self, TaskOptions};

/// The task that opens a shell.
const SHELL: &str = "sql";

impl DatabaseChoice {
    fn task(&self, session: &Checkout, name: &str) -> Result<(Arc<Model>, TaskOptions)> {
        let known = session.nodes_despite_errors()?;
        let (model, _) = known.context("the definitions have errors")?;
        session.ssh_key().map_err(anyhow::Error::msg)?;
        let location = self.locate(&model)?;
        ensure!(
            name == SHELL || location.client_option.is_none(),
            "only `windlass db shell` opens a restored copy in the cluster's servers; for another database, name its file in databases/"
        );
        let options = TaskOptions {
            component: Some(location.component.parse()?),
            task: Some(name.to_owned()),
            arguments: location.arguments,
            words: Vec::from_iter(location.client_option),
            node: self.node.clone(),
            ..TaskOptions::default()
        };
        Ok((model, options))
    }

    fn unreachable(&self) -> String {
        format!("no reachable node serves the database of {}", self.name)
    }
}

/// `words` are options for the database's client.
pub fn shell(session: &Checkout, choice: &DatabaseChoice, words: Vec<String>) -> Result<ExitCode> {
    let (_, mut options) = choice.task(session, SHELL)?;
    options.words.extend(words);
    task::run(session, &options)
}

pub fn queries(session: &Checkout, choice: &DatabaseChoice) -> Result<ExitCode> {
    task::run(session, &choice.task(session, "queries")?.1)
}
