//! Reads an application's log with the task `logs` of the component that watches it.

use anyhow::{Result, anyhow};
use futures_util::future::BoxFuture;
use windlass_adapters::ports::NodeWriter;
use windlass_model::ids::NodeName;
use windlass_model::reason::CommandEnd;
use windlass_model::release::{ReleaseMeta, ReleaseTask};
use windlass_model::shell::shell_quote;
use windlass_render::component::bind_arguments;
use windlass_report::health::HealthFacts;

const SECONDS: u32 = 20;
const MOST_NODES: usize = 3;

pub(crate) struct LogSource {
    node: NodeName,
    script: String,
}

/// One for each reachable node of the application, from the release that the node has confirmed.
pub(crate) fn sources<'a>(
    facts: &'a HealthFacts,
    application: &'a str,
) -> impl Iterator<Item = LogSource> + 'a {
    facts.watches.iter().filter_map(move |reading| {
        reading
            .application
            .as_ref()
            .filter(|(name, _)| name == application)?;
        let task = logs_task(facts, &reading.node, reading.component.as_str())?;
        Some(LogSource {
            node: reading.node.clone(),
            script: script(&task, application, None)?,
        })
    })
}

/// For the build of the image with this tag. The swarm keeps it even if the stack has never run.
pub(crate) fn build_sources(facts: &HealthFacts, stack: &str, tag: &str) -> Vec<LogSource> {
    let option = format!("--build={tag}");
    let sources = facts.topology.order.iter().filter_map(|node| {
        Some(LogSource {
            node: node.clone(),
            script: script(&logs_task(facts, node, "stacks")?, stack, Some(&option))?,
        })
    });
    sources.collect()
}

/// Prints the line of the stack's last error. An older component fails instead.
pub(crate) fn last_error_script<'a>(
    mut releases: impl Iterator<Item = &'a ReleaseMeta>,
    stack: &str,
) -> Option<String> {
    let task = releases.find_map(|release| task_in(release, "stacks"))?;
    script(&task, stack, Some("--last-error"))
}

fn logs_task(facts: &HealthFacts, node: &NodeName, component: &str) -> Option<ReleaseTask> {
    task_in(facts.observed.state(node)?.current.as_ref()?, component)
}

fn task_in(release: &ReleaseMeta, component: &str) -> Option<ReleaseTask> {
    let task = release.tasks.iter().find(|task| {
        task.component.as_str() == component && task.name == "logs" && task.stage.is_none()
    });
    task.cloned()
}

/// The agent keeps only the start of a long output. A line that was cut is dropped, because the
/// agent would not recognise half a secret.
fn script(task: &ReleaseTask, application: &str, option: Option<&str>) -> Option<String> {
    if task.is_disruptive() || task.turn || task.terminal || task.has_input || task.at.is_some() {
        return None;
    }
    let arguments = bind_arguments(task, &[application.to_owned()]).ok()?;
    let variables = arguments
        .iter()
        .map(|(name, value)| shell_quote(&format!("{name}={value}")));
    Some(format!(
        "export {}\ntask() (\nset -e\n{}\n)\nset +e\noutput=$(task {} 2>&1)\nstatus=$?\n\
         printf '\\n%s\\n' \"$output\" | tail -c 60000 | sed 1d\nexit \"$status\"\n",
        Vec::from_iter(variables).join(" "),
        task.run,
        option.map(shell_quote).unwrap_or_default()
    ))
}

/// All that the web UI may do on the nodes.
pub(crate) trait LogReader: Send + Sync {
    /// From the first node on which the task succeeds.
    fn read_log<'a>(&'a self, sources: &'a [LogSource]) -> BoxFuture<'a, Result<String>>;
}

impl<N: NodeWriter + Send + Sync> LogReader for N {
    fn read_log<'a>(&'a self, sources: &'a [LogSource]) -> BoxFuture<'a, Result<String>> {
        Box::pin(read(self, sources))
    }
}

async fn read(nodes: &impl NodeWriter, sources: &[LogSource]) -> Result<String> {
    let mut failures = Vec::new();
    for LogSource { node, script } in sources.iter().take(MOST_NODES) {
        failures.push(match nodes.run(node, script, SECONDS).await {
            Ok((Some(0), output)) => return Ok(output),
            Ok((exit, output)) => {
                let end = exit.map_or(CommandEnd::GateTimeout(SECONDS), CommandEnd::Exit);
                format!("{node}: {end}\n{}", output.trim_end())
            }
            Err(error) => error.to_string(),
        });
    }
    Err(anyhow!(failures.join("\n")))
}
