//! The files with which a node opens a run: the steps of its turn, from its own confirmed release.

use std::fmt::Write as _;

use windlass_model::ids::NodeName;
use windlass_model::release::{Command, ReleaseMeta};
use windlass_model::shell::shell_quote;
use windlass_render::component::bind_arguments;

#[derive(Debug, Clone, Default)]
pub struct RollingRequest {
    /// `COMPONENT.TASK`
    pub task: String,
    /// Those that get a turn.
    pub nodes: Vec<NodeName>,
    /// The node of `--node`.
    pub only: Option<NodeName>,
    /// As they were typed.
    pub arguments: Vec<String>,
    pub words: Vec<String>,
}

impl RollingRequest {
    /// Paths and contents. `None` if the node is to get a turn, and its release has no such task.
    pub fn files(
        &self,
        node: &NodeName,
        release: Option<&ReleaseMeta>,
    ) -> Option<Vec<(String, String)>> {
        let line = |name: &str, text: &str| (name.to_owned(), format!("{text}\n"));
        let mut files = vec![line("task", &self.task)];
        files.extend(self.only.iter().map(|node| line("only", node.as_str())));
        if !self.nodes.contains(node) {
            files.push(line("phase", "idle"));
            return Some(files);
        }
        let release = release?;
        let task = self.command(release)?;
        let components = || release.components.iter();
        let units = components()
            .flat_map(|it| &it.units)
            .flat_map(|unit| [unit.as_str(), "\n"]);
        files.extend([
            line("phase", "waiting"),
            line("release", &release.digest.to_string()),
            ("units".to_owned(), units.collect()),
        ]);
        let drain = components().rev().flat_map(|it| &it.drain);
        let undrain = components().flat_map(|it| &it.undrain);
        let steps = drain
            .map(|command| ("running", "action", command))
            .chain([("running", "task", &task)])
            .chain(undrain.map(|command| ("undraining", "action", command)));
        for (index, (phase, kind, command)) in steps.enumerate() {
            let about = format!("{kind} {} {}", command.timeout, command.label);
            files.push(line(&format!("{phase}/{index:05}.about"), &about));
            files.push(line(
                &format!("{phase}/{index:05}.sh"),
                &command.run.to_string(),
            ));
        }
        Some(files)
    }

    fn command(&self, release: &ReleaseMeta) -> Option<Command> {
        let mut tasks = release.tasks.iter();
        let task = tasks.find(|task| task.turn && task.id() == self.task)?;
        let words = Vec::from_iter(self.words.iter().map(|word| shell_quote(word)));
        let mut run = format!("set -- {}\n", words.join(" "));
        for (name, value) in bind_arguments(task, &self.arguments).ok()? {
            let _ = writeln!(run, "export {name}={}", shell_quote(&value));
        }
        Some(Command {
            label: format!("{} {}", task.component, task.name),
            run: (run + &task.run).into(),
            timeout: task.timeout.unwrap_or_default(),
            component: task.component.clone(),
        })
    }
}
