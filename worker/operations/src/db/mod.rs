//! `windlass db`: finds an application's database, in the cluster or in a container, and runs that
//! component's task. `databases` and `stacks` have tasks of the same names.

pub mod dump;
pub mod tunnel;

use std::process::ExitCode;
use std::sync::Arc;

use anyhow::{Context as _, Result, bail, ensure};
use windlass_model::ids::NodeName;
use windlass_model::model::Model;
use windlass_model::model::names::Label;

use crate::checkout::Checkout;
use crate::task::{self, TaskOptions};

/// The database that the owner has named.
pub struct DatabaseChoice {
    /// An application, or a file in `databases/`.
    pub name: Label,
    pub service: Option<String>,
    /// One of several in a container.
    pub database: Option<String>,
    pub node: Option<NodeName>,
}

impl DatabaseChoice {
    /// The component and the arguments of its tasks.
    fn locate(&self, model: &Model) -> Result<(&'static str, Vec<String>)> {
        let (name, stack) = (&self.name, model.stack(self.name.as_str()));
        let of_stack = stack.and_then(|stack| stack.database.as_deref());
        let has_server = stack.is_some_and(|stack| !stack.servers.is_empty());
        let is_defined =
            (model.definitions.get("databases")).is_some_and(|all| all.contains_key(name));
        let in_cluster = of_stack.or_else(|| (is_defined && !has_server).then_some(name.as_str()));
        if let Some(database) = in_cluster.filter(|_| self.service.is_none()) {
            ensure!(
                self.database.is_none(),
                "--database chooses within a container: name a file of databases/ instead of {name}"
            );
            return Ok(("databases", vec![format!("database={database}")]));
        }
        if stack.is_none() {
            bail!("there is no application {name} in stacks/, and no databases/{name}.yaml");
        }
        let mut arguments = vec![format!("stack={name}")];
        arguments.extend(self.service.iter().map(|it| format!("service={it}")));
        arguments.extend(self.database.iter().map(|it| format!("database={it}")));
        Ok(("stacks", arguments))
    }

    fn task(&self, session: &Checkout, name: &str) -> Result<(Arc<Model>, TaskOptions)> {
        let known = session.nodes_despite_errors()?;
        let (model, _) = known.context("the definitions have errors")?;
        session.ssh_key().map_err(anyhow::Error::msg)?;
        let (component, arguments) = self.locate(&model)?;
        let options = TaskOptions {
            component: Some(component.parse()?),
            task: Some(name.to_owned()),
            arguments,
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
    let (_, options) = choice.task(session, "sql")?;
    task::run(session, &TaskOptions { words, ..options })
}

pub fn queries(session: &Checkout, choice: &DatabaseChoice) -> Result<ExitCode> {
    task::run(session, &choice.task(session, "queries")?.1)
}
