//! `windlass status`: how the cluster is, whether a site is down, and what needs a person.

use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::{Timestamp, ZonedDateTime};
use tokio::sync::Mutex;
use windlass_adapters::node::{Nodes, SshTarget};
use windlass_adapters::probe::NetProber;
use windlass_engine::members::Standing;
use windlass_engine::observed::{NodeObservation, Observed, TurnRecordPhase};
use windlass_engine::outcome::Outcome;
use windlass_model::model::{self, Drift, Model};
use windlass_operations::app::releases;
use windlass_operations::backup::coverage::{self, BackupShortfall};
use windlass_operations::console::Console as _;
use windlass_operations::examples;
use windlass_operations::held::{correction, held_commit, rolled_commit, rolled_model};
use windlass_operations::remote_worker::has_worker;
use windlass_operations::runtime::runtime;
use windlass_render::component;
use windlass_report::health::drill::NodeRisks;
use windlass_report::health::{
    HealthFacts, HealthGrid, HealthReport, HealthTopology, StatusTables, published_hosts,
};
use windlass_report::report;
use windlass_report::report::alert::Alert;
use windlass_report::report::applications::ApplicationTable;
use windlass_report::report::message::{Level, Message, Step, Text};
use windlass_report::report::refusal::finding_step;
use windlass_report::report::status::{self, ClusterFacts, RolledBy, first_to_end, is_stuck};
use windlass_service::certificates::{self, CertificateView};
use windlass_service::daemon::status_socket;
use windlass_service::health::HealthCheck;
use windlass_service::json_output::{ClusterStatus, StatusAlert, StatusBackups};
use windlass_service::members::Wanted;
use windlass_service::notify::coverage::NotifyCoverage;
use windlass_service::overview::latest;
use windlass_service::overview::short_status::StatusVerdict;
use windlass_service::roll::Probes;
use windlass_service::traffic;

use super::cert::report_findings;
use super::options::Global;
use super::output::Output;
use super::session::Session;
use super::worker_checkout::{self, MirrorUse, WorkerCheckout};
use super::{BuiltInFiles, Exit, history, notify, outdated, worker};

#[derive(Debug, clap::Args)]
pub(super) struct StatusArgs {
    /// Probe the nodes now instead of showing the worker's last check, and list every check.
    #[arg(long)]
    full: bool,
    /// Follow a commit of the cluster or of a followed application; exit code 0 once it is live, 1 if it fails.
    #[arg(long, conflicts_with = "full")]
    pub(super) wait: bool,
    /// The commit to wait for (default: HEAD; outside a checkout, the watched branch).
    #[arg(requires = "wait")]
    pub(super) rev: Option<String>,
    /// REV is a commit of this application repository; for the command on the worker's machine.
    #[arg(long = "repository", requires = "rev", hide = true)]
    pub(super) repositories: Vec<String>,
}

/// Prints what this machine's worker knows. `None`: the nodes must be probed.
pub(super) fn from_worker(
    global: &Global,
    output: &Output,
    files: &BuiltInFiles,
    args: &StatusArgs,
) -> anyhow::Result<Option<Exit>> {
    let path = worker_checkout::config_path(global).filter(|_| !args.full && !output.is_json());
    let Some(config) = path.and_then(|path| worker::read(&path).ok()) else {
        return Ok(None);
    };
    // First, because root starts again as the worker's user. It fails before the first roll.
    let quiet = Output::new(&Global {
        quiet: true,
        ..global.clone()
    });
    let mirror = WorkerCheckout::find(global, Some(MirrorUse::Operate), &quiet);
    let (cluster, layout) = (&worker_checkout::cluster(&config)?.name, output.layout());
    let status = match runtime()?.block_on(status_socket::query(&config.state, cluster, &layout)) {
        Ok(Some(status)) => status,
        Ok(None) => {
            output.note("The worker has no current health check, so the nodes are probed.");
            return Ok(None);
        }
        Err(error) => {
            output.error(&format!(
                "warning: the worker does not respond, so the nodes are probed: {error}"
            ));
            return Ok(None);
        }
    };
    output.text(&status.text);
    if let Ok(Some(mirror)) = &mirror {
        let session = Session::of_worker(mirror, output, files);
        mention_backups(&session, backup_shortfall(&session, None));
        notify::mention_nobody(output, notify::coverage(&session).as_ref());
        mention_outdated(&session)?;
    }
    Ok(Some(match status.verdict {
        StatusVerdict::Fine => Exit::Done,
        StatusVerdict::Findings => Exit::Findings,
        StatusVerdict::Stuck => Exit::Stuck,
    }))
}

pub(super) async fn run(session: &Session<'_>, args: &StatusArgs) -> anyhow::Result<Exit> {
    let Some((model, best)) = session.known_nodes()? else {
        return Ok(Exit::Findings);
    };
    let (nodes, prober) = (session.nodes_to_check(&model)?, session.prober()?);
    let (given, reachable) = (session.given(), session.without_examples(&model));
    let (observed, certificates) = tokio::join!(
        session.observe(&nodes, &model),
        certificates::seen_from_outside(&prober, &reachable, given),
    );
    let (nodes, prober) = (&*nodes, &prober);
    let probes = Probes { nodes, prober };
    mention_rolling_task(session, &observed);
    let health = check_health(session, probes, reachable, &observed).await?;
    let alerts = all_alerts(session, &model, &health).await;
    let history = history::read(session, &model.cluster.name).await;
    let rolled = rolled_commit(session, &observed);
    let shortfall = backup_shortfall(session, rolled.as_deref());
    let notifications = notify::coverage(session).or_else(|| unwatched(session, &observed));
    let status = ClusterStatus {
        observed,
        certificates,
        components: health.components(),
        applications: health.applications(&ApplicationTable::default()),
        health: HealthGrid::of(&health),
        alerts: alerts.iter().map(listed).collect(),
        backups: shortfall.as_ref().map(listed_backups),
        notifications,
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
    let running = releases::running(session, &model, &status.observed, &status.applications);
    let shown = (&messages[..], Box::pin(running).await);
    session.output.result(&status, || {
        text(session, args, shown, &facts, &status, &health)
    })?;
    mention_single_points(session, rolled.as_deref());
    mention_backups(session, shortfall);
    notify::mention_nobody(session.output, status.notifications.as_ref());
    mention_outdated(session)?;
    let has_trouble = messages.iter().any(|it| it.level == Level::Trouble);
    let is_fine = alerts.is_empty() && !has_trouble;
    Ok(exit(&status, if is_fine { best } else { Exit::Findings }))
}

/// The urgent ones first.
async fn all_alerts(session: &Session<'_>, model: &Model, health: &HealthFacts) -> Vec<Alert> {
    let mut alerts = HealthReport::of(health).into_alerts();
    alerts.extend(traffic_alerts(session, model).await);
    alerts.sort_by_key(|alert| !alert.urgent);
    alerts
}

fn listed_backups(shortfall: &BackupShortfall) -> StatusBackups {
    StatusBackups {
        missing: shortfall.missing.iter().cloned().collect(),
        warning: shortfall.line.plain(),
    }
}

fn listed(alert: &Alert) -> StatusAlert {
    StatusAlert {
        subject: alert.key.subject.clone(),
        urgent: alert.urgent,
        title: alert.message.headline.plain(),
    }
}

/// For a single node that its owner rolls manually.
fn unwatched(session: &Session<'_>, observed: &Observed) -> Option<NotifyCoverage> {
    let is_unwatched = observed.nodes.len() == 1
        && observed.states().any(|state| state.current.is_some())
        && latest::roller(observed) == RolledBy::Person
        && !has_worker(session);
    is_unwatched.then_some(NotifyCoverage::NO_WORKER)
}

/// Only a worker has the history from which they follow.
async fn traffic_alerts(session: &Session<'_>, model: &Model) -> Vec<Alert> {
    let Some(state) = session.existing_state() else {
        return Vec::new();
    };
    let alerts = traffic::stored_alerts(&state, &model.cluster.name).await;
    alerts.unwrap_or_else(|error| {
        session.output.error(&format!(
            "Cannot read the alerts about visitors' requests: {error}"
        ));
        Vec::new()
    })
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
fn mention_outdated(session: &Session<'_>) -> anyhow::Result<()> {
    let output = session.output;
    let line = outdated::summary(session.built_in(), &*session.snapshot(None)?)?;
    if let Some(line) = line.filter(|_| !output.is_json()) {
        output.text(&format!("\n{}", output.layout().paragraph(&line)));
    }
    Ok(())
}

/// Goes by the `rolled` commit if the checkout has it.
fn backup_shortfall(session: &Session<'_>, rolled: Option<&str>) -> Option<BackupShortfall> {
    let snapshot = session.snapshot(rolled).or_else(|_| session.snapshot(None));
    coverage::shortfall(&*snapshot.ok()?)
}

/// Does not change the exit code.
fn mention_backups(session: &Session<'_>, shortfall: Option<BackupShortfall>) {
    let output = session.output;
    if let Some(BackupShortfall { line, .. }) = shortfall.filter(|_| !output.is_json()) {
        output.text(&format!("\n{}", output.layout().paragraph(&line)));
    }
}

/// Goes by the same commit as `backup_shortfall`.
fn mention_single_points(session: &Session<'_>, rolled: Option<&str>) {
    let output = session.output;
    if !output.is_json()
        && let Ok(snapshot) = session.snapshot(rolled).or_else(|_| session.snapshot(None))
        && let Some(model) = model::load(&snapshot).model
        && let Some(line) = NodeRisks::of(&model, &component::load(&snapshot).0, None).line()
    {
        output.text(&format!("\n{}", output.layout().paragraph(&line)));
    }
}

fn mention_rolling_task(session: &Session<'_>, observed: &Observed) {
    if let Some(task) = observed.rolling_task().map(report::escape::clean) {
        let text = format!("The rolling task {task} is in progress, so a node may be down.");
        session.output.note(&text);
    }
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
                    .latest_turn
                    .take_if(|it| it.phase == TurnRecordPhase::RolledBack);
                state
                    .standing
                    .take_if(|it| it.phase == TurnRecordPhase::RolledBack);
            }
        }
    }
    let targets = SshTarget::all(model);
    let roller = latest::roller(&observed);
    let unfinished = status.unfinished.as_ref();
    // What is under way comes after what ended last, unless it is one of many retries.
    let last = report.filter(|report| {
        unfinished
            .is_none_or(|roll| roll.commit == report.commit && report.outcome.waits_for_action())
    });
    let is_held = |commit: &String| held.as_ref().is_some_and(|held| held.commit == *commit);
    let refused = report.filter(|report| !is_held(&report.commit));
    let refused_push = last
        .and(refused)
        .and_then(|report| latest::refused_push(report, &observed));
    let refusal = refused
        .filter(|_| refused_push.is_none())
        .and_then(latest::refusal)
        .into_iter();
    // Certificates that end soon, or that a node does not serve.
    let alerts = status.certificates.iter().flat_map(|view| &view.findings);
    ClusterFacts {
        order: model.in_order().map(|(name, _)| name.clone()).collect(),
        examples: examples::example_nodes(model, &targets),
        logins: SshTarget::logins(&targets),
        last: refused_push.or_else(|| latest::last_roll(last?, &observed)),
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
    args: &StatusArgs,
    (messages, mut remarks): (&[Message], Vec<Text>),
    facts: &ClusterFacts,
    of: &ClusterStatus,
    health: &HealthFacts,
) -> String {
    let layout = session.output.layout();
    if !health.vitals.is_empty() && messages.iter().all(|message| message.level == Level::Fine) {
        remarks.push(of.health.summary(health).0.into());
    }
    let ends = of
        .certificates
        .iter()
        .filter_map(|view| Some((ends(view)?, view)));
    if let Some((until, view)) = ends.min_by_key(|(until, _)| *until) {
        remarks.push(first_to_end(
            view.name.as_str(),
            until,
            &ZonedDateTime::now(),
        ));
    }
    let tables = StatusTables {
        nodes: facts,
        health,
        grid: &of.health,
        applications: &of.applications,
        remarks,
    };
    let mut blocks = Vec::from_iter(messages.iter().cloned().map(|mut message| {
        tables.drop_repetitions(&mut message);
        layout.message(&message)
    }));
    blocks.push(if args.full {
        tables.full(&layout)
    } else {
        tables.short(&layout)
    });
    blocks.join("\n")
}

/// When the first of what the nodes serve ends; where none of them answers, the file that is given.
fn ends(view: &CertificateView) -> Option<Timestamp> {
    let served = view.served.iter().filter_map(|own| own.until).min();
    served.or_else(|| view.in_use.as_ref().map(|own| own.until))
}
