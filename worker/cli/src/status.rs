//! `windlass status`: how the cluster is, whether a site is down, and what needs a person.

use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::{Timestamp, Zoned};
use tokio::sync::Mutex;
use windlass_adapters::node::{Nodes, SshTarget, SshTargetExt as _};
use windlass_adapters::probe::NetProber;
use windlass_engine::members::Standing;
use windlass_engine::observed::{AttemptPhase, NodeObservation, Observed};
use windlass_engine::outcome::Outcome;
use windlass_engine::stored::RollingTaskView as _;
use windlass_model::finding::Findings;
use windlass_model::model::{Drift, Model};
use windlass_operations::console::Console as _;
use windlass_operations::examples;
use windlass_operations::held::{correction, held_commit, rolled_model};
use windlass_render::component;
use windlass_report::health::{
    HealthFacts, HealthGrid, HealthReport, HealthTopology, published_hosts,
};
use windlass_report::report;
use windlass_report::report::applications::ApplicationTable;
use windlass_report::report::message::{Level, Message, Step};
use windlass_report::report::refusal::finding_step;
use windlass_report::report::status::{self, ClusterFacts, first_to_end, is_stuck};
use windlass_service::certificates::{self, CertificateView};
use windlass_service::health::HealthCheck;
use windlass_service::json_output::{ClusterStatus, StatusAlert};
use windlass_service::members::Wanted;
use windlass_service::overview::latest;
use windlass_service::roll::Probes;

use super::cert::report_findings;
use super::session::Session;
use super::{BuiltInFiles, Exit, history, outdated};

pub(super) async fn run(session: &Session<'_>, files: &BuiltInFiles) -> anyhow::Result<Exit> {
    let Some((model, best)) = session.known_nodes()? else {
        return Ok(Exit::Findings);
    };
    let (nodes, prober) = (session.nodes(&model)?, session.prober()?);
    let (given, reachable) = (session.given(), session.without_examples(&model));
    let (observed, certificates) = tokio::join!(
        session.observe(&nodes, &model),
        certificates::seen_from_outside(&prober, &reachable, given),
    );
    let probes = Probes {
        nodes: &*nodes,
        prober: &prober,
    };
    if let Some(task) = observed.rolling_task().map(report::escape::clean) {
        let text = format!("The rolling task {task} is in progress, so a node may be down.");
        session.output.note(&text);
    }
    let health = check_health(session, probes, reachable, &observed).await?;
    let alerts = HealthReport::of(&health).into_alerts();
    let listed = alerts.iter().map(|alert| StatusAlert {
        subject: alert.key.subject.clone(),
        urgent: alert.urgent,
        title: alert.message.headline.plain(),
    });
    let history = history::read(session, &model.cluster.name).await;
    let status = ClusterStatus {
        observed,
        certificates,
        components: health.components(),
        applications: health.applications(&ApplicationTable::default()),
        health: HealthGrid::of(&health),
        alerts: listed.collect(),
        latest: history.latest,
        unfinished: history.unfinished,
    };
    let mut facts = facts(session, &model, &status).await;
    facts.sites = health.site_health();
    if !matches!(best, Exit::Done) {
        let check = Step::new("Correct the definitions:").command("windlass check");
        facts.steps.insert(0, check);
    }
    if session.output.is_json() {
        let findings = status.certificates.iter().map(|view| &view.findings);
        report_findings(session.output, findings);
    }
    let messages = status::with_alerts(&facts, &alerts);
    session.output.result(&status, || {
        text(session, &messages, &facts, &status, &health)
    })?;
    mention_outdated(session, files)?;
    let has_trouble = messages
        .iter()
        .any(|message| message.level == Level::Trouble);
    let is_fine = alerts.is_empty() && !has_trouble;
    Ok(exit(&status, if is_fine { best } else { Exit::Findings }))
}

async fn check_health(
    session: &Session<'_>,
    probes: Probes<'_, Nodes, NetProber>,
    model: Model,
    observed: &Observed,
) -> anyhow::Result<HealthFacts> {
    let (components, _) = component::load(&*session.snapshot(None)?);
    let wanted = Wanted::new(&model, &components, Timestamp::UNIX_EPOCH);
    let logins = SshTarget::logins(&SshTarget::all(&model));
    let is_rolled_out = observed.states().map(|state| state.current.is_some()).max();
    let no_gates = BTreeMap::new();
    let records = rolled_model(session, observed).map(|rolled| published_hosts(&rolled));
    let check = HealthCheck {
        probes,
        topology: &Arc::new(HealthTopology::new(Arc::new(model), &components, logins)),
        wanted: wanted.as_ref(),
        roller: latest::roller(observed),
        rendered: (is_rolled_out != Some(false)).then_some(&no_gates),
        records: records.as_ref(),
        querying: &Mutex::new(()),
    };
    Ok(check.run(observed.clone()).await)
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
fn mention_outdated(session: &Session<'_>, files: &BuiltInFiles) -> anyhow::Result<()> {
    let output = session.output;
    let mut warnings = Findings::default();
    let line = outdated::advise(files, &*session.snapshot(None)?, &mut warnings)?;
    if let Some(line) = line.filter(|_| !output.is_json()) {
        output.text(&format!("\n{}", output.layout().paragraph(&line)));
    }
    report_findings(output, [&warnings]);
    Ok(())
}

/// Without the sites.
async fn facts(session: &Session<'_>, model: &Model, status: &ClusterStatus) -> ClusterFacts {
    let (mut observed, mut report) = (status.observed.clone(), status.latest.as_ref());
    let mut held = held_commit(session, &observed, report).await;
    if status::shows_rollback(&observed)
        && let Some(corrected) = correction(session, &observed, report)
    {
        held = Some(corrected);
        report.take_if(|it| matches!(it.outcome, Outcome::RolledBack { .. }));
        for seen in observed.nodes.values_mut() {
            if let NodeObservation::State(state) = seen {
                state
                    .attempt
                    .take_if(|it| it.phase == AttemptPhase::RolledBack);
                state
                    .standing
                    .take_if(|it| it.phase == AttemptPhase::RolledBack);
            }
        }
    }
    let targets = SshTarget::all(model);
    let roller = latest::roller(&observed);
    let unfinished = status.unfinished.as_ref();
    // What is under way comes after what ended last.
    let last = report.filter(|_| unfinished.is_none());
    let is_held = |commit: &String| held.as_ref().is_some_and(|held| held.commit == *commit);
    let refused = report.filter(|report| !is_held(&report.commit));
    let refusal = refused.and_then(latest::refusal).into_iter();
    // Certificates that end soon, or that a node does not serve.
    let alerts = status.certificates.iter().flat_map(|view| &view.findings);
    ClusterFacts {
        order: model.in_order().map(|(name, _)| name.clone()).collect(),
        examples: examples::example_nodes(model, &targets),
        logins: SshTarget::logins(&targets),
        last: last.and_then(|report| latest::last_roll(report, &observed)),
        unfinished: unfinished.map(|open| (open.commit.clone(), open.subject.clone())),
        retry: roller.retry(model.cluster.name.as_str()),
        roller,
        overwrites: model.cluster.policy.drift == Drift::Overwrite,
        steps: refusal.chain(alerts.map(finding_step)).collect(),
        observed,
        held,
        ..ClusterFacts::default()
    }
}

fn text(
    session: &Session<'_>,
    messages: &[Message],
    facts: &ClusterFacts,
    of: &ClusterStatus,
    health: &HealthFacts,
) -> String {
    let layout = session.output.layout();
    let Some((first, others)) = messages.split_first() else {
        return String::new();
    };
    let mut details: String = others.iter().map(|it| layout.message(it) + "\n").collect();
    let (head, rows) = status::table(facts);
    details += &layout.table(head, &rows);
    if !health.vitals.is_empty() {
        if first.level == Level::Fine {
            details = details + "\n" + &layout.paragraph(&of.health.summary(health).0.into());
        }
        details = details + "\n" + &of.health.text(health, &layout);
    }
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
    for standing in health
        .standings
        .iter()
        .filter(|it| it.is_well() && !it.machines.is_empty())
    {
        details =
            details + "\n" + &layout.message(&report::members::message(standing, &health.now));
    }
    layout.with_details(first, &details)
}

/// When the first of what the nodes serve ends; where none of them answers, the file that is given.
fn ends(view: &CertificateView) -> Option<Timestamp> {
    let served = view.served.iter().filter_map(|own| own.until).min();
    served.or_else(|| view.in_use.as_ref().map(|own| own.until))
}
