//! `windlass drill`: isolates a node and measures what fails. It is never forwarded to a worker,
//! whose machine may be that node.

mod isolation;
mod procedure;
mod sampling;

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result};
use jiff::Timestamp;
use tokio::sync::Mutex;
use windlass_adapters::node::SshTarget;
use windlass_engine::members::Machines;
use windlass_engine::plan::rolling_task::TurnConditions;
use windlass_model::ids::NodeName;
use windlass_model::model::Model;
use windlass_render::component::{self, Components};
use windlass_report::health::drill::{DrillReport, NodeRisks};
use windlass_report::health::{HealthTopology, value_summaries};
use windlass_report::report::message::Text;
use windlass_service::health::{HealthCheck, query_nodes};
use windlass_service::members::Wanted;
use windlass_service::overview::latest;
use windlass_service::roll::Probes;
use windlass_service::roll::rolling_task::{RollingClient, RollingDriver};

use super::checkout::Checkout;
use super::held::rolled_model;
use super::task::cancel_on_signals;
use procedure::{DrillConsole, DrillProcedure};

/// What depends on one node in the checkout's definitions, as `drill --plan` prints it.
pub(crate) fn single_points(session: &Checkout) -> Result<String> {
    let model = session
        .load()?
        .model
        .context("the definitions have errors: run `windlass check`")?;
    let (components, _) = component::load(&*session.snapshot(None)?);
    Ok(NodeRisks::of(&model, &components, None).text(&session.console().layout()))
}

/// What the definitions cannot tell, such as which member is the primary. It connects to the nodes
/// only if a component has such a value.
pub async fn current_values(
    session: &Checkout,
    model: &Model,
    components: &Components,
) -> Result<Vec<Text>> {
    let reporting: Vec<&str> = components
        .iter()
        .filter(|folder| folder.has_summary() && !folder.nodes(model).is_empty())
        .map(|folder| folder.name().as_str())
        .collect();
    if reporting.is_empty() {
        return Ok(Vec::new());
    }
    let (nodes, prober) = (session.nodes(model)?, &session.prober()?);
    let observed = session.observe(&nodes, model).await;
    let probes = Probes {
        nodes: &*nodes,
        prober,
    };
    let (_, readings) = query_nodes(&probes, &Machines::from_model(model), &observed).await;
    let mut lines = value_summaries(&readings, Timestamp::now());
    if lines.is_empty() {
        lines.push(
            format!(
                "No node reports the current state of {}.",
                reporting.join(" or ")
            )
            .into(),
        );
    }
    Ok(lines)
}

pub async fn run(
    session: &Checkout,
    model: &Model,
    components: &Components,
    node: &NodeName,
    duration: Duration,
    yes: bool,
) -> Result<DrillReport> {
    session.ssh_key().map_err(anyhow::Error::msg)?;
    let (control, nodes) = (session.nodes(model)?, session.nodes(model)?);
    let (output, prober) = (session.console(), &session.prober()?);
    let observed = session.observe(&nodes, model).await;
    // A second instance that is only in the checkout protects nothing.
    let rolled = rolled_model(session, &observed);
    if rolled.is_none() {
        output.error(
            "warning: the nodes run no commit of this checkout, so more may depend on the node",
        );
    }
    let rolled = rolled.as_deref().unwrap_or(model);
    let risks = NodeRisks::of(rolled, components, Some(node));
    output.error(&risks.text(&output.layout_of_errors()));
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
        duration,
    };
    let seconds = duration.as_secs();
    let question = format!("Real requests may fail. Isolate {node} for {seconds} s?");
    let question = (!yes).then_some(question);
    let mut report = DrillReport::new(node.clone(), risks.points);
    cancel_on_signals(session)?;
    if let Err(refusal) = Box::pin(procedure.run(question, &mut report)).await {
        report.problems = format!("{refusal:#}").lines().map(str::to_owned).collect();
    }
    Ok(report)
}
