//! `windlass drill`: its arguments and its results.

use std::time::Duration;

use anyhow::{Result, ensure};
use clap::Args;
use jiff::SignedDuration;
use windlass_model::ids::NodeName;
use windlass_operations::console::Console as _;
use windlass_operations::drill;
use windlass_render::component;
use windlass_report::health::drill::{DrillOutcome, NodeRisks};

use super::Exit;
use super::session::Session;

#[derive(Debug, Args)]
pub(crate) struct DrillArgs {
    /// The node to isolate.
    #[arg(required_unless_present = "plan")]
    node: Option<NodeName>,
    /// List the single points of failure in the definitions, and change nothing.
    #[arg(long, conflicts_with_all = ["duration", "yes"])]
    plan: bool,
    /// How long the node is isolated, from 20s to 10m.
    #[arg(long, default_value = "60s", value_parser = duration)]
    duration: Duration,
    /// Do not ask for confirmation.
    #[arg(long, short)]
    yes: bool,
}

#[tokio::main]
pub(super) async fn run(session: &Session<'_>, args: &DrillArgs) -> Result<Exit> {
    let Some(model) = session.model()? else {
        return Ok(Exit::Findings);
    };
    let (components, findings) = component::load(&*session.snapshot(None)?);
    ensure!(
        !findings.has_errors(),
        "a component has errors: run `windlass check`"
    );
    let (output, only) = (session.output, args.node.as_ref());
    if let Some(node) = only {
        ensure!(model.nodes.contains_key(node), "no node is named {node}");
    }
    let Some(node) = only.filter(|_| !args.plan) else {
        let risks = NodeRisks::of(&model, &components, only);
        output.result(&risks.points, || risks.text(&output.layout()))?;
        if !output.is_json() {
            let values = Box::pin(drill::current_values(session, &model, &components)).await?;
            let lines: String = values
                .iter()
                .map(|text| output.layout().paragraph(text))
                .collect();
            if !lines.is_empty() {
                output.text(&format!("\n{lines}"));
            }
        }
        return Ok(Exit::Done);
    };
    let report = Box::pin(drill::run(
        session,
        &model,
        &components,
        node,
        args.duration,
        args.yes,
    ))
    .await?;
    output.result(&report, || report.text(&output.layout()))?;
    Ok(match report.outcome {
        DrillOutcome::Survived => Exit::Done,
        DrillOutcome::NotRecovered => Exit::Stuck,
        _ => Exit::Findings,
    })
}

/// In less time, services do not even notice the loss.
fn duration(text: &str) -> Result<Duration, &'static str> {
    match text.parse::<SignedDuration>().map(|time| time.as_secs()) {
        Ok(seconds @ 20..=600) => Ok(Duration::from_secs(seconds.unsigned_abs())),
        _ => Err("write a duration from `20s` to `10m`"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_duration_is_bounded() {
        assert_eq!(duration("1m 30s"), Ok(Duration::from_secs(90)));
        for text in ["19s", "601s", "-1m", "60", "1h", ""] {
            assert!(duration(text).is_err(), "{text}");
        }
    }
}
