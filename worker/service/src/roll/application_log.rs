//! Reads an application's log with the task `logs` of the component that watches it.

use anyhow::{Result, anyhow};
use futures_util::future::BoxFuture;
use windlass_adapters::ports::NodeWriter;
use windlass_model::ids::NodeName;
use windlass_model::reason::CommandEnd;
use windlass_model::release::ReleaseTask;
use windlass_render::component::TaskArguments as _;
use windlass_render::render::shell_quote;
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
        let release = facts.observed.state(&reading.node)?.current.as_ref()?;
        let mut tasks = ReleaseTask::all(release).into_iter();
        let task = tasks.find(|task| {
            task.component == reading.component && task.name == "logs" && task.stage.is_none()
        })?;
        Some(LogSource {
            node: reading.node.clone(),
            script: script(&task, application)?,
        })
    })
}

/// The agent keeps only the start of a long output. A line that was cut is dropped, because the
/// agent would not recognise half a secret.
fn script(task: &ReleaseTask, application: &str) -> Option<String> {
    if task.is_disruptive() || task.turn || task.terminal || task.has_input || task.at.is_some() {
        return None;
    }
    let arguments = task.bind(&[application.to_owned()]).ok()?;
    let variables = arguments
        .iter()
        .map(|(name, value)| shell_quote(&format!("{name}={value}")));
    Some(format!(
        "export {}\ntask() (\nset -e\n{}\n)\nset +e\noutput=$(task 2>&1)\nstatus=$?\n\
         printf '\\n%s\\n' \"$output\" | tail -c 60000 | sed 1d\nexit \"$status\"\n",
        Vec::from_iter(variables).join(" "),
        task.run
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
