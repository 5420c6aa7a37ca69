//! `windlass roll`. A permit keeps two commands from rolling one cluster at the same time.

use std::collections::BTreeSet;
use std::sync::Arc;

use anyhow::bail;
use jiff::Timestamp;
use windlass_adapters::probe::NetProber;
use windlass_adapters::store::Store;
use windlass_engine::observed::Observed;
use windlass_engine::outcome::Outcome;
use windlass_engine::plan::Plan;
use windlass_engine::roll::edited_lines::blame_edited_lines;
use windlass_model::codes::plan::CANCELLED;
use windlass_model::finding::{Finding, Findings};
use windlass_model::ids::NodeName;
use windlass_model::model;
use windlass_model::release::Bundle;
use windlass_operations::checkout::bundle_of;
use windlass_operations::console::Console as _;
use windlass_operations::pull::mark_rolled;
use windlass_operations::remote_worker::StepsLeft;
use windlass_report::report;
use windlass_report::report::message::Text;
use windlass_report::report::refusal::refusal;
use windlass_report::report::roll::RollSubject;
use windlass_report::report::site_health::SiteHealth;
use windlass_service::deploy::{acceptance, sources, zone_serials};
use windlass_service::pipeline::plan::PlanOptions;
use windlass_service::pipeline::prepare::PreparedCommit;
use windlass_service::roll::{Driver, RollPermit};

use super::Exit;
use super::args::RollArgs;
use super::candidate::{Candidate, Looked, candidate};
use super::history::{self, ReportSubject};
use super::members::Kept;
use super::progress::LiveProgress;
use super::roll_driver::{
    CliDriver, driver, finish_unfinished, holder, not_wanted, stopped, typed,
};
use super::session::Session;

/// A command that rolls, and when it began.
#[derive(Clone)]
pub(super) struct Begun {
    command: &'static str,
    at: Timestamp,
    yes: bool,
    /// What to type to roll the same, and to try it again after it went back.
    again: String,
    retry: String,
    /// Set if the roll is a step of another command.
    left: Option<StepsLeft>,
}

pub(super) async fn roll(
    session: &Session<'_>,
    what: &RollArgs,
    accepts: bool,
    yes: bool,
) -> anyhow::Result<Exit> {
    roll_revision(session, what, accepts, Begun::roll(what, yes)).await
}

/// For a command whose plan the owner has confirmed.
pub(super) async fn roll_as_step(
    session: &Session<'_>,
    what: &RollArgs,
    left: StepsLeft,
) -> anyhow::Result<Exit> {
    let begun = Begun {
        left: Some(left),
        ..Begun::roll(what, true)
    };
    roll_revision(session, what, false, begun).await
}

async fn roll_revision(
    session: &Session<'_>,
    what: &RollArgs,
    accepts: bool,
    begun: Begun,
) -> anyhow::Result<Exit> {
    let options = PlanOptions {
        retry: what.retry || accepts,
        ..PlanOptions::default()
    };
    match candidate(session, &what.rev)? {
        Looked::Sound(candidate) => {
            if accepts {
                accept(session, &candidate).await?;
            }
            carry_out(session, candidate, begun, |_| options).await
        }
        Looked::Broken(prepared) => broken(session, &prepared, begun).await,
    }
}

async fn accept(session: &Session<'_>, candidate: &Candidate) -> anyhow::Result<()> {
    let store = history::open(&session.state_dir()?)?;
    let cluster = &candidate.rendered.model.cluster.name;
    let commit = &candidate.prepared.snapshot.commit;
    let Some(pending) = acceptance::pending(&store, cluster, commit).await? else {
        bail!(
            "nothing to accept: the last manual roll reported no regression or WL433 for this commit; roll it without --accept first"
        );
    };
    pending.save(&store, cluster).await?;
    let message = report::retry::accepted(commit, &pending.accepted);
    let text = session.output.layout_of_errors().message(&message);
    session.output.error(text.trim_end());
    Ok(())
}

impl Begun {
    /// `again` and `retry`: what to type to roll the same, and to try it again after it went back.
    pub(super) fn now(command: &'static str, yes: bool, (again, retry): (String, String)) -> Self {
        Self {
            command,
            at: Timestamp::now(),
            yes,
            again,
            retry,
            left: None,
        }
    }

    fn roll(what: &RollArgs, yes: bool) -> Self {
        let typed = |retry| typed("roll", &what.rev, retry);
        Self::now("roll", yes, (typed(false), typed(true)))
    }
}

/// Stores the refusal of a commit with errors, so that `status` shows it as the worker's API does.
/// If not even the cluster's name is readable, there is nothing to store it for.
pub(super) async fn broken(
    session: &Session<'_>,
    prepared: &PreparedCommit,
    begun: Begun,
) -> anyhow::Result<Exit> {
    if let Some(cluster) = model::cluster_name(&prepared.snapshot) {
        let of = ReportSubject {
            cluster,
            commit: prepared.snapshot.commit.clone(),
            subject: prepared.snapshot.subject.clone(),
            bundle: None,
            reviewed: None,
            trigger: begun.command,
            started: begun.at,
        };
        let findings = prepared.findings.clone();
        let store = history::open(&session.state_dir()?)?;
        history::store_report(session, &store, of, Outcome::Refused { findings }).await;
    }
    let message = report::check::message(bundle_of(prepared), &prepared.findings);
    session.refused(prepared, &message.about("No node was touched."))
}

/// Takes the permit before it queries the nodes: otherwise another roll of this state directory
/// could end in between, and the plan would be stale.
pub(super) async fn carry_out(
    session: &Session<'_>,
    mut candidate: Candidate,
    begun: Begun,
    options: impl FnOnce(&Observed) -> PlanOptions,
) -> anyhow::Result<Exit> {
    let state = session.state_dir()?;
    let cluster = candidate.rendered.model.cluster.name.clone();
    let Some(permit) = RollPermit::try_acquire(&state, &cluster)? else {
        bail!("another windlass is rolling {cluster}; wait for it, or stop it");
    };
    let store = history::open(&state)?;
    let driver = driver(session, &candidate.nodes, &store)?;
    finish_unfinished(session, &driver, &store, &permit).await?;
    candidate.recall(&store).await?;
    let (mut options, mut given) = (Some(options), PlanOptions::default());
    let (mut kept, mut waited) = (Kept::default(), BTreeSet::new());
    loop {
        let examined = candidate.examine(session);
        let Some(examined) = session.cancel.run_until_cancelled(examined).await else {
            return match kept.has_changed() {
                true => rest_called_off(session, &begun, &kept),
                false => stopped(session),
            };
        };
        let Some(observed) = examined? else {
            if kept.has_changed() {
                return rest_refused(session, candidate.prepared.findings, &begun, &kept);
            }
            return broken(session, &candidate.prepared, begun).await;
        };
        given = options.take().map_or(given, |options| options(&observed));
        let mut plan = candidate.plan(&observed, &given);
        if std::mem::take(&mut candidate.skips_checks) {
            if !plan.turns.is_empty() || plan.findings.has_errors() {
                continue;
            }
            session.show(&candidate.prepared);
        }
        let bundle = Arc::clone(&candidate.rendered.bundle);
        zone_serials::add_known_serials(&mut plan, &bundle, &*driver.prober).await;
        if !begun.yes && !agreed(session, &candidate, (&plan, &observed), &begun).await {
            return match kept.has_changed() {
                true => rest_called_off(session, &begun, &kept),
                false => not_wanted(session),
            };
        }
        mark_rolled(session.repo(), &plan.commit);
        let plan = candidate.completed(session, plan, &observed, &driver.prober, &store);
        let plan = plan.await;
        let waiting = held_back(&plan, &observed);
        let of = (bundle, begun.clone(), session.rolled_before(&observed));
        let rolled = carry_out_plan(session, &driver, (&permit, &store), plan, of).await?;
        if let (true, Outcome::Refused { findings }) = (kept.has_changed(), &rolled.outcome) {
            return rest_refused(session, findings.clone(), &begun, &kept);
        }
        let now = candidate.keep(session, &rolled.outcome).await?;
        let is_free = !waiting.is_empty() && now.has_changed() && waited.insert(waiting);
        kept = now.after(kept).before(begun.left);
        if !is_free {
            let sites = candidate.sites(session, &rolled.prober, &rolled.outcome);
            return rolled.show(session, sites.await.as_ref(), &kept);
        }
    }
}

/// Ends a command that has changed nodes already, before the turns that waited for members.
fn rest_refused(
    session: &Session<'_>,
    findings: Findings,
    begun: &Begun,
    kept: &Kept,
) -> anyhow::Result<Exit> {
    let what = Text::from("The turns that waited for members were not rolled out");
    let message = refusal(what, &findings, &begun.retry);
    let outcome = Outcome::Refused { findings };
    session.output.result(&kept.result(&outcome), || {
        session.output.layout().message(&message) + &kept.text(session.output)
    })?;
    Ok(Exit::from(&outcome))
}

fn rest_called_off(session: &Session<'_>, begun: &Begun, kept: &Kept) -> anyhow::Result<Exit> {
    let why = match session.cancel.is_cancelled() {
        true => "it was stopped",
        false => "it was not confirmed",
    };
    let finding = Finding::error(CANCELLED, why).hint(format!("continue with `{}`", begun.again));
    rest_refused(session, [finding].into_iter().collect(), begun, kept)
}

/// The nodes that answer and are skipped all the same. Steps of members may free their turns.
fn held_back(plan: &Plan, observed: &Observed) -> Vec<NodeName> {
    let skipped = plan.skipped.iter().map(|own| own.node.clone());
    skipped
        .filter(|node| observed.state(node).is_some())
        .collect()
}

/// Shows the plan and asks, unless it would touch nothing.
async fn agreed(
    session: &Session<'_>,
    candidate: &Candidate,
    (plan, observed): (&Plan, &Observed),
    begun: &Begun,
) -> bool {
    // A member that leaves does so before its turn.
    let waits = !held_back(plan, observed).is_empty();
    let has_members = candidate.wanted().is_some();
    if plan.findings.has_errors() || (plan.turns.is_empty() && !(waits && has_members)) {
        return true;
    }
    let outlook = candidate.outlook(session, plan, observed);
    let layout = session.output.layout_of_errors();
    let text = outlook.text(plan, &begun.retry, None, &[], &layout);
    session.output.error(text.trim_end());
    session.agrees(question(plan)).await
}

/// "Roll 2345e6b out to 4 nodes?"
fn question(plan: &Plan) -> String {
    let commit = Text::commit(&plan.commit, "").plain();
    match plan.turns.len() {
        0 => format!("Continue with {commit}?"),
        1 => format!("Roll {commit} out to 1 node?"),
        count => format!("Roll {commit} out to {count} nodes?"),
    }
}

/// A roll that has ended and is stored, before a person sees how.
struct Rolled {
    outcome: Outcome,
    commit: String,
    subject: String,
    begun: Begun,
    nodes: usize,
    /// Whether all gates hold, and which were not probed.
    gates: Vec<Text>,
    prober: Arc<NetProber>,
}

async fn carry_out_plan(
    session: &Session<'_>,
    driver: &CliDriver,
    (permit, store): (&RollPermit, &Store),
    plan: Plan,
    (bundle, begun, last_commit): (Arc<Bundle>, Begun, Option<&str>),
) -> anyhow::Result<Rolled> {
    let output = session.output;
    let tell = |line: String| output.note(&report::escape::clean(&line));
    let delivery = sources::deliver(&*driver.nodes, &plan, &bundle, session.repo(), &tell);
    session.cancel.run_until_cancelled(Box::pin(delivery)).await;
    let progress = Arc::new(LiveProgress::new(session.output));
    let shown = Arc::clone(&progress);
    let (nodes, prober) = (Arc::clone(&driver.nodes), Arc::clone(&driver.prober));
    let driver = Driver {
        signals: driver.signals.clone(),
        ..Driver::new(nodes, prober, driver.journal.clone(), shown)
    };
    let of = ReportSubject::plan(&plan, begun.command, begun.at);
    let nodes = plan.turns.len() + plan.unchanged.len() + plan.skipped.len();
    let (commit, subject) = (plan.commit.clone(), plan.subject.clone());
    let count = count_gates(&plan);
    let not_probed: Vec<Text> = plan.not_probed().map(|it| Text::told(it).ended()).collect();
    let mut outcome = driver.drive(permit, plan, bundle, &holder()).await?;
    if outcome.quarantines()
        && last_commit.is_some()
        && let Ok(before) = session.snapshot(last_commit)
        && let Ok(now) = session.snapshot(Some(&commit))
    {
        blame_edited_lines(&mut outcome, &before, &now);
    }
    history::store_report(session, store, of, outcome.clone()).await;
    let is_out = matches!(outcome, Outcome::RolledOut { .. });
    let gates = describe_gates(count, progress.excused())
        .into_iter()
        .chain(not_probed);
    Ok(Rolled {
        outcome,
        commit,
        subject,
        begun,
        nodes,
        gates: gates.filter(|_| is_out).collect(),
        prober: driver.prober,
    })
}

impl Rolled {
    fn show(
        &self,
        session: &Session<'_>,
        sites: Option<&SiteHealth>,
        kept: &Kept,
    ) -> anyhow::Result<Exit> {
        let of = RollSubject {
            commit: &self.commit,
            subject: &self.subject,
            nodes: self.nodes,
            roll: Some(&self.begun.again),
            retry: &self.begun.retry,
            sites: sites.filter(|_| self.begun.left != Some(StepsLeft::BringServicesUp)),
        };
        session.output.result(&kept.result(&self.outcome), || {
            let mut message = if kept.has_changed() || kept.has_failed() {
                report::roll::message_after_steps(&self.outcome, &of)
            } else {
                report::roll::message(&self.outcome, &of)
            };
            // The count leaves out the gates of deferred actions.
            if !kept.has_failed() {
                message.about.extend(self.gates.clone());
            }
            session.output.layout().message(&message) + &kept.text(session.output)
        })?;
        Ok(match Exit::from(&self.outcome) {
            Exit::Done => kept.exit(),
            exit => exit,
        })
    }
}

/// The gates that could be probed: some need nodes that were left out.
fn count_gates(plan: &Plan) -> usize {
    let takes_part =
        |node: &NodeName| plan.turns.contains_key(node) || plan.unchanged.contains_key(node);
    let gates = plan.turns.values().flat_map(|turn| &turn.gates);
    let gates = gates.chain(plan.unchanged.values().flatten());
    gates
        .filter(|gate| gate.needs.iter().all(takes_part))
        .count()
}

/// `excused`: those that failed before the roll already.
fn describe_gates(all: usize, excused: usize) -> Option<Text> {
    match (all, excused) {
        (0, _) => None,
        (1, 0) => Some("Its gate passes.".into()),
        (1, _) => Some("Its gate was failing already, so it could not stop the roll.".into()),
        (all, 0) => Some(format!("All {all} gates pass.").into()),
        (all, failed) => {
            let words = format!(
                "{failed} of {all} gates were failing already, and could not stop the roll."
            );
            Some(words.into())
        }
    }
}
