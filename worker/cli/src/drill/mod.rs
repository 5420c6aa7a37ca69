//! `windlass drill`: isolates a node and measures what fails. It is never forwarded to a worker,
//! whose machine may be that node.

mod args;
mod isolation;
mod procedure;
mod sampling;

use std::sync::Arc;

use anyhow::{Result, ensure};
use jiff::Timestamp;
use tokio::sync::Mutex;
use windlass_adapters::node::SshTarget;
use windlass_engine::plan::rolling_task::TurnConditions;
use windlass_model::ids::NodeName;
use windlass_model::model::Model;
use windlass_render::component::{self, Components};
use windlass_report::health::HealthTopology;
use windlass_report::health::drill::{DrillOutcome, DrillReport, SinglePoint};
use windlass_service::health::HealthCheck;
use windlass_service::members::Wanted;
use windlass_service::overview::latest;
use windlass_service::roll::Probes;
use windlass_service::roll::rolling_task::{RollingClient, RollingDriver};

use super::Exit;
use super::held::rolled_model;
use super::session::Checkout;
use super::task::cancel_on_signals;
pub(super) use args::DrillArgs;
use procedure::{DrillConsole, DrillProcedure};

#[tokio::main]
pub(super) async fn run(session: &Checkout<'_>, args: &DrillArgs) -> Result<Exit> {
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
        let points: Vec<SinglePoint> = model
            .in_order()
            .filter(|(node, _)| only.is_none_or(|only| only == *node))
            .flat_map(|(node, _)| SinglePoint::all(&model, &components, node))
            .collect();
        output.result(&points, || {
            SinglePoint::text(&points, only, &output.layout())
        })?;
        return Ok(Exit::Done);
    };
    let report = Box::pin(drill(session, &model, &components, node, args)).await?;
    output.result(&report, || report.text(&output.layout()))?;
    Ok(match report.outcome {
        DrillOutcome::Survived => Exit::Done,
        DrillOutcome::NotRecovered => Exit::Stuck,
        _ => Exit::Findings,
    })
}

async fn drill(
    session: &Checkout<'_>,
    model: &Model,
    components: &Components,
    node: &NodeName,
    args: &DrillArgs,
) -> Result<DrillReport> {
    session.ssh_key().map_err(anyhow::Error::msg)?;
    let (control, nodes) = (session.nodes(model)?, session.nodes(model)?);
    let (output, prober) = (session.output, &session.prober()?);
    let observed = session.observe(&nodes, model).await;
    // A second instance that is only in the checkout protects nothing.
    let rolled = rolled_model(session, &observed);
    if rolled.is_none() {
        output.error(
            "warning: the nodes run no commit of this checkout, so more may depend on the node",
        );
    }
    let rolled = rolled.as_deref().unwrap_or(model);
    let points = SinglePoint::all(rolled, components, node);
    let listed = SinglePoint::text(&points, Some(node), &output.layout_of_errors());
    output.error(&listed);
    let conditions = &TurnConditions::new(model, components);
    let wanted = Wanted::new(model, components, Timestamp::UNIX_EPOCH);
    let logins = SshTarget::logins(&SshTarget::all(model));
    let real = Arc::new(session.without_examples(model));
    let holder = format!("command-{}", uuid::Uuid::new_v4().simple());
    let procedure = DrillProcedure {
        session,
        driver: RollingDriver {
            client: RollingClient {
                nodes: &*control,
                holder: &holder,
            },
            prober,
            conditions,
            supervisor: &DrillConsole { output, conditions },
        },
        check: HealthCheck {
            probes: Probes {
                nodes: &*nodes,
                prober,
            },
            topology: &Arc::new(HealthTopology::new(real, components, logins)),
            wanted: wanted.as_ref(),
            roller: latest::roller(&observed),
            rendered: None,
            records: None,
            querying: &Mutex::new(()),
        },
        rolled,
        node,
        duration: args.duration,
    };
    let seconds = args.duration.as_secs();
    let question = format!("Real requests may fail. Isolate {node} for {seconds} s?");
    let question = (!args.yes).then_some(question);
    let mut report = DrillReport::new(node.clone(), points);
    cancel_on_signals(session)?;
    if let Err(refusal) = Box::pin(procedure.run(question, &mut report)).await {
        report.problems = format!("{refusal:#}").lines().map(str::to_owned).collect();
    }
    Ok(report)
}
