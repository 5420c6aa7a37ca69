//! `windlass status`: how the cluster is, whether a site is down, and what needs a person.

use std::collections::BTreeMap;

use jiff::{Timestamp, Zoned};
use windlass_core::finding::Findings;
use windlass_core::members::{ComponentLook, Machines, Standing};
use windlass_core::model::{Drift, Model};
use windlass_core::observed::{AttemptPhase, NodeState};
use windlass_core::report;
use windlass_core::report::applications::ApplicationTable;
use windlass_core::report::message::Step;
use windlass_core::report::refusal::finding_step;
use windlass_core::report::status::{self, ClusterFacts, first_to_end};

use super::cert::report_findings;
use super::held::held_commit;
use super::members::defined;
use super::session::Checkout;
use super::{BuiltInFiles, Exit, examples, history, outdated};
use crate::certificates::{self, CertificateView};
use crate::json_output::ClusterStatus;
use crate::members;
use crate::node::SshTarget;
use crate::overview::latest;
use crate::ports::SiteProber;
use crate::probe::own_site_health;
use crate::roll::{Probes, applications};

pub(super) async fn run(session: &Checkout<'_>, files: &BuiltInFiles) -> anyhow::Result<Exit> {
    let Some((model, best)) = session.known_nodes()? else {
        return Ok(Exit::Findings);
    };
    let (nodes, prober) = (session.nodes(&model)?, session.prober()?);
    let (given, reachable) = (session.given(), session.without_examples(&model));
    let (mut observed, certificates) = tokio::join!(
        session.observe(&nodes, &model),
        certificates::seen_from_outside(&prober, &reachable, given),
    );
    let probes = Probes {
        nodes: &*nodes,
        prober: &prober,
    };
    let machines = Machines::from_model(&model);
    let wanted = match ComponentLook::components(&observed).is_empty() {
        true => None,
        false => defined(session, &model)?,
    };
    let components =
        members::standings_with(&probes, (&machines, wanted.as_ref()), &mut observed).await;
    let none = ApplicationTable::default();
    let applications = applications::query(&*nodes, &machines, &observed, &none).await;
    let history = history::read(session, &model.cluster.name).await;
    let status = ClusterStatus {
        observed,
        certificates,
        components,
        applications,
        latest: history.latest,
        unfinished: history.unfinished,
    };
    let text = if session.output.is_json() {
        let findings = status.certificates.iter().map(|view| &view.findings);
        report_findings(session.output, findings);
        String::new()
    } else {
        let mut facts = facts(session, &model, &probes, &status).await;
        if !matches!(best, Exit::Done) {
            let check = Step::new("Correct the definitions:").command("windlass check");
            facts.steps.insert(0, check);
        }
        text(session, &facts, &status)
    };
    session.output.result(&status, || text)?;
    mention_outdated(session, files)?;
    Ok(exit(&status, best))
}

fn exit(status: &ClusterStatus, best: Exit) -> Exit {
    let observed = &status.observed;
    if observed.states().any(is_stuck) {
        return Exit::Stuck;
    }
    let is_served = status
        .certificates
        .iter()
        .all(|view| view.findings.is_empty());
    let is_fine = status.components.iter().all(Standing::is_well)
        && observed.states().count() == observed.nodes.len()
        && observed.states().all(|state| state.drift.is_empty());
    if is_fine && is_served {
        best
    } else {
        Exit::Findings
    }
}

/// Changes neither the JSON nor the exit code.
fn mention_outdated(session: &Checkout<'_>, files: &BuiltInFiles) -> anyhow::Result<()> {
    let output = session.output;
    let mut warnings = Findings::default();
    let line = outdated::advise(files, &*session.snapshot(None)?, &mut warnings)?;
    if let Some(line) = line.filter(|_| !output.is_json()) {
        output.text(&format!("\n{}", output.layout().paragraph(&line)));
    }
    report_findings(output, [&warnings]);
    Ok(())
}

fn is_stuck(state: &NodeState) -> bool {
    let attempt = state.attempt.as_ref();
    attempt.is_some_and(|attempt| attempt.phase == AttemptPhase::Stuck)
}

async fn facts(
    session: &Checkout<'_>,
    model: &Model,
    probes: &impl SiteProber,
    status: &ClusterStatus,
) -> ClusterFacts {
    let (observed, report) = (&status.observed, status.latest.as_ref());
    let (machines, rendered) = (Machines::from_model(model), BTreeMap::new());
    let (sites, held) = tokio::join!(
        own_site_health(probes, observed, &machines, &rendered),
        held_commit(session, observed, report),
    );
    let targets = SshTarget::all(model);
    let roller = latest::roller(observed);
    let unfinished = status.unfinished.as_ref();
    // What is under way comes after what ended last.
    let last = report.filter(|_| unfinished.is_none());
    let is_held = |commit: &String| held.as_ref().is_some_and(|held| held.commit == *commit);
    let refused = report.filter(|report| !is_held(&report.commit));
    let refusal = refused.and_then(latest::refusal).into_iter();
    // Certificates that end soon, or that a node does not serve.
    let alerts = status.certificates.iter().flat_map(|view| &view.findings);
    let unwell = status.components.iter().filter(|own| !own.is_well());
    let unwell = unwell.map(|own| Step::new(format!("See below how {} stands.", own.component)));
    ClusterFacts {
        order: model.in_order().map(|(name, _)| name.clone()).collect(),
        examples: examples::example_nodes(model, &targets),
        logins: SshTarget::logins(&targets),
        last: last.and_then(|report| latest::last_roll(report, observed)),
        unfinished: unfinished.map(|open| (open.commit.clone(), open.subject.clone())),
        retry: roller.retry(model.cluster.name.as_str()),
        roller,
        overwrites: model.cluster.policy.drift == Drift::Overwrite,
        steps: refusal
            .chain(alerts.map(finding_step))
            .chain(unwell)
            .collect(),
        observed: observed.clone(),
        held,
        sites,
    }
}

fn text(session: &Checkout<'_>, facts: &ClusterFacts, of: &ClusterStatus) -> String {
    let layout = session.output.layout();
    let (head, rows) = status::table(facts);
    let mut details = layout.table(head, &rows);
    if !of.applications.is_empty() {
        details = details + "\n" + &of.applications.text(&facts.order, &layout);
    }
    let ends = of
        .certificates
        .iter()
        .filter_map(|view| Some((ends(view)?, view)));
    if let Some((until, view)) = ends.min_by_key(|(until, _)| *until) {
        let sentence = first_to_end(view.name.as_str(), until, &Zoned::now());
        details = details + "\n" + &layout.paragraph(&sentence);
    }
    let mut message = status::message(facts);
    for standing in &of.components {
        let own = report::members::message(standing, &Zoned::now());
        message.level = message.level.max(own.level);
        details = details + "\n" + &layout.message(&own);
    }
    layout.with_details(&message, &details)
}

/// When the first of what the nodes serve ends; where none of them answers, the file that is given.
fn ends(view: &CertificateView) -> Option<Timestamp> {
    let served = view.served.iter().filter_map(|own| own.until).min();
    served.or_else(|| view.in_use.as_ref().map(|own| own.until))
}
