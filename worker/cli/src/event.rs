//! `windlass event`: lists the events of the queue, wakes a cluster, and replays or drops dead
//! letters.

use anyhow::bail;
use jiff::ZonedDateTime;
use windlass_adapters::queue::{BulkResult, EventKind, Selection};
use windlass_operations::console::Console as _;
use windlass_operations::runtime::runtime;
use windlass_service::config::Config;
use windlass_service::daemon::queue_admin::{self, QueueAdmin};

use super::Exit;
use super::args::{DeadCommand, EventCommand, WakeKind};
use super::event_list::{listed, whole};
use super::output::Output;
use super::worker::{read, read_without_keys};

/// Events in the JSON, unless another number is asked for.
const MOST_LISTED: u32 = 50;
/// Events that are read to find what waits and what failed.
const MOST_READ: u32 = 1000;

pub(super) fn run(output: &Output, command: &EventCommand) -> anyhow::Result<Exit> {
    if let EventCommand::Send {
        cluster,
        why,
        config,
    } = command
    {
        let (config, cluster) = (read_without_keys(&config.config)?, cluster.parse()?);
        let kind = match why {
            WakeKind::Moved => EventKind::Moved,
            WakeKind::Sweep => EventKind::Sweep,
        };
        let id = runtime()?.block_on(queue_admin::send(&config, &cluster, kind))?;
        output.text(&format!("{id}\n"));
        return Ok(Exit::Done);
    }
    let config = read_config(command)?;
    runtime()?.block_on(async {
        let events = QueueAdmin::open(&config)?;
        let done = execute(output, command, &events).await;
        events.close().await;
        done
    })
}

/// Reads the keys only for a queue at a broker, which needs its password.
fn read_config(command: &EventCommand) -> anyhow::Result<Config> {
    let path = &command.config().config;
    let config = read_without_keys(path)?;
    if config.queue.value == "embedded" {
        Ok(config)
    } else {
        read(path)
    }
}

async fn execute(
    output: &Output,
    command: &EventCommand,
    events: &QueueAdmin,
) -> anyhow::Result<Exit> {
    match command {
        EventCommand::List { limit, .. } if output.is_json() => {
            let all = events.list(limit.unwrap_or(MOST_LISTED)).await?;
            output.result(&all, String::new)?;
        }
        EventCommand::List { limit, .. } => {
            let all = events.list(limit.unwrap_or(MOST_READ)).await?;
            output.text(&listed(
                &all,
                limit.is_some(),
                &output.layout(),
                &ZonedDateTime::now(),
            ));
        }
        EventCommand::Show { id, .. } => {
            let queued = events.show(id).await?;
            output.result(&queued, || whole(&queued, &output.layout()))?;
        }
        EventCommand::Dead(DeadCommand::List { .. }) => {
            let all = events.dead().await?;
            output.result(&all, || match all.is_empty() {
                true => "No event failed.\n".to_owned(),
                false => listed(&all, true, &output.layout(), &ZonedDateTime::now()),
            })?;
        }
        EventCommand::Dead(DeadCommand::Replay { ids, all, .. }) => {
            let answered = events.replay(&chosen(ids, *all)).await?;
            return print_result(output, &answered, "requeued");
        }
        EventCommand::Dead(DeadCommand::Drop { ids, all, .. }) => {
            let answered = events.discard(&chosen(ids, *all)).await?;
            return print_result(output, &answered, "forgotten");
        }
        EventCommand::Send { .. } => {}
    }
    Ok(Exit::Done)
}

fn chosen(ids: &[String], all: bool) -> Selection {
    if all {
        Selection::All
    } else {
        Selection::These(ids.to_vec())
    }
}

/// What became of each; where one stays, that is a failure.
fn print_result(output: &Output, answered: &BulkResult, done: &str) -> anyhow::Result<Exit> {
    output.result(answered, || {
        let lines = answered.done.iter().map(|id| format!("{id}: {done}\n"));
        lines.collect()
    })?;
    let left = answered.left.iter();
    let left: Vec<_> = left
        .map(|left| format!("{}: {}", left.id, left.why))
        .collect();
    if left.is_empty() {
        return Ok(Exit::Done);
    }
    bail!("these remain dead letters:\n  {}", left.join("\n  "))
}
