//! `windlass plan`: what a roll would do. It changes no node.

use windlass_engine::observed::{Found, Observed};
use windlass_engine::plan::Plan;
use windlass_operations::console::Console as _;
use windlass_report::report;
use windlass_report::report::diff::Fingerprints;
use windlass_report::report::message::Step;
use windlass_service::pipeline::plan::{self, PlanOptions};

use super::args::RollArgs;
use super::candidate::{Candidate, Looked, candidate};
use super::roll_driver::typed;
use super::session::Session;
use super::{Exit, drift};

pub(super) async fn plan(
    session: &Session<'_>,
    what: &RollArgs,
    diff: bool,
) -> anyhow::Result<Exit> {
    let options = PlanOptions {
        retry: what.retry,
        ..PlanOptions::default()
    };
    let mut candidate = match candidate(session, &what.rev)? {
        Looked::Sound(candidate) => candidate,
        Looked::Broken(prepared) => return session.broken(&prepared),
    };
    let Some(observed) = candidate.examine(session).await? else {
        return session.broken(&candidate.prepared);
    };
    let plan = candidate.plan(&observed, &options);
    let differences = match diff && !session.output.is_json() {
        true => Some(differences(session, &candidate, &plan, &observed).await),
        false => None,
    };
    let value = plan.clone().without_secret_digests();
    session.output.result(&value, || {
        let outlook = candidate.outlook(session, &plan, &observed);
        let (differences, options) = (differences.as_deref(), next_commands(what, &plan, diff));
        let (retry, layout) = (typed("roll", &what.rev, true), session.output.layout());
        outlook.text(&plan, &retry, differences, &options, &layout)
    })?;
    let refused = plan.findings.has_errors();
    Ok(if refused { Exit::Findings } else { Exit::Done })
}

/// What a person may type after a plan.
fn next_commands(what: &RollArgs, plan: &Plan, diff: bool) -> Vec<Step> {
    let mut steps = Vec::new();
    if plan.turns.is_empty() {
        return steps;
    }
    if !diff {
        let command = typed("plan", &what.rev, what.retry) + " --diff";
        steps.push(Step::new("Show the lines:").command(command));
    }
    if !plan.findings.has_errors() {
        let command = typed("roll", &what.rev, what.retry);
        steps.push(Step::new("Roll it out:").command(command));
    }
    steps
}

/// The differences of the plan's files, and the edits made on the nodes.
async fn differences(
    session: &Session<'_>,
    candidate: &Candidate,
    plan: &Plan,
    observed: &Observed,
) -> String {
    let mut old = plan::old_contents(&*candidate.nodes, plan, None).await;
    for (node, found) in &observed.found {
        let Found::Answers { texts, .. } = found else {
            continue;
        };
        old.entry(node.clone()).or_default().extend(texts.clone());
    }
    let key = uuid::Uuid::new_v4().into_bytes();
    let diffs = report::diff::of_plan(plan, &old, &candidate.rendered.bundle, &Fingerprints(&key));
    let nodes = report::alike::addresses(&candidate.rendered.model);
    let colours = session.output.colours();
    let text = report::diff::text(&diffs, &nodes, colours);
    match drift::changes(&candidate.nodes, observed).await.as_slice() {
        [] => text,
        edits => text + "Edited on the nodes:\n" + &report::drift::files(edits, colours),
    }
}
