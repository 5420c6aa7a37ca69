//! Runs a task on a node in three calls of the agent: `task-put` stores its script and arguments,
//! `task` runs it with live input and output, and `task-end` stops what is left and reports the exit
//! status. So no argument passes through a shell, and a lost connection is not taken for a status.

use std::process::Stdio;
use std::time::Duration;

use tokio::process::Child;
use windlass_model::ids::{Digest, NodeName};
use windlass_model::release::{ReleaseTask, TaskStage};

use super::agent::Nodes;
use super::archive;
use super::script::{CALL, PATH};
use crate::ports::NodeError;

const EXIT_GRACE: Duration = Duration::from_secs(2);

/// A task with all that one run of it is given.
pub struct TaskCall<'a> {
    pub node: &'a NodeName,
    /// The confirmed release that the task was read from.
    pub release: Digest,
    /// The token of a staged turn whose roll has ended, which the node cannot know.
    pub abandoned: Option<&'a str>,
    pub task: &'a ReleaseTask,
    pub arguments: Vec<(String, String)>,
    pub words: &'a [String],
    pub has_terminal: bool,
    /// It does what the task's timer does, so the node records its result.
    pub is_recorded: bool,
    /// Its standard output is data for this program.
    pub is_captured: bool,
}

/// Must be given to `Nodes::end_task`.
pub struct StartedTask {
    id: String,
    /// Without a terminal its standard input is a pipe.
    pub ssh: Child,
}

impl TaskCall<'_> {
    /// Its standard output is data: never shown, and so not scrubbed of secrets.
    fn is_piped(&self) -> bool {
        self.is_captured || matches!(self.task.stage, Some(TaskStage::Input | TaskStage::Plan))
    }

    fn files(&self) -> Vec<(String, String)> {
        let mut files = vec![
            ("script".to_owned(), self.task.run.clone()),
            ("release".to_owned(), self.release.to_string()),
            (
                "limit".to_owned(),
                self.task.timeout.unwrap_or(0).to_string(),
            ),
        ];
        let flags = [
            ("disruptive", self.task.is_disruptive()),
            ("raw", self.is_piped()),
            ("verbatim", self.task.is_verbatim()),
            ("terminal", self.has_terminal),
            ("record", self.is_recorded),
        ];
        for (name, is_set) in flags {
            files.extend(is_set.then(|| (name.to_owned(), self.task.id())));
        }
        files.extend(
            self.abandoned
                .map(|token| ("abandoned".to_owned(), token.to_owned())),
        );
        for (name, value) in &self.arguments {
            files.push((format!("argument/{name}"), value.clone()));
        }
        for (index, word) in self.words.iter().enumerate() {
            files.push((format!("word/{index:08}"), word.clone()));
        }
        files
    }
}

fn cannot_start(node: &NodeName, error: &std::io::Error) -> NodeError {
    NodeError::Unreachable {
        node: node.clone(),
        why: format!("cannot start the task: {error}"),
    }
}

impl Nodes {
    pub fn names(&self) -> Vec<NodeName> {
        self.pool.names()
    }

    /// Stores the task on its node, which may refuse it. Returns its id there.
    async fn put_task(&self, call: &TaskCall<'_>) -> Result<String, NodeError> {
        let id = uuid::Uuid::new_v4().simple().to_string();
        let packed = archive::pack_texts(&call.files());
        let packed = packed.map_err(|error| cannot_start(call.node, &error))?;
        self.read(call.node, "task-put", &[&id], &packed).await?;
        Ok(id)
    }

    /// Fails as `start_task` would if the node refuses the task, but runs nothing.
    pub async fn offer_task(&self, call: &TaskCall<'_>) -> Result<(), NodeError> {
        let id = self.put_task(call).await?;
        self.read(call.node, "task-end", &[&id], &[]).await?;
        Ok(())
    }

    /// Its output goes straight to that of this process; data goes to a pipe.
    pub async fn start_task(&self, call: &TaskCall<'_>) -> Result<StartedTask, NodeError> {
        let (node, id) = (call.node, self.put_task(call).await?);
        let argv = self.as_root(node, CALL, &[&PATH, "task", &id])?;
        let (connection, _) = self.pool.connection(node).await?;
        let mut ssh = connection.client(&argv, call.has_terminal);
        if call.is_piped() {
            ssh.stdin(Stdio::piped()).stdout(Stdio::piped());
        } else if !call.has_terminal {
            ssh.stdin(Stdio::piped());
        }
        let ssh = ssh
            .kill_on_drop(true)
            .spawn()
            .map_err(|error| cannot_start(node, &error))?;
        Ok(StartedTask { id, ssh })
    }

    /// Stops the task if it still runs. Returns its exit status if it had ended.
    pub async fn end_task(
        &self,
        node: &NodeName,
        mut task: StartedTask,
    ) -> Result<Option<u8>, NodeError> {
        let answer = self.read(node, "task-end", &[&task.id], &[]).await?;
        // `ssh` restores the terminal only if it is not killed.
        drop(tokio::time::timeout(EXIT_GRACE, task.ssh.wait()).await);
        Ok(answer.one("exit").and_then(|status| status.parse().ok()))
    }
}
