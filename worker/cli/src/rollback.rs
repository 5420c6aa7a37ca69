//! `windlass rollback`: restores the release before the latest turn, node by node in reverse order.
//! It needs no journal of its own: the nodes report which turns are still in place, so that a
//! second run after a crash continues with the rest.

use std::collections::BTreeSet;

use anyhow::bail;
use jiff::Timestamp;
use windlass_adapters::node::Nodes;
use windlass_adapters::ports::Fence;
use windlass_adapters::store::latest_roll::ROLLBACK;
use windlass_engine::observed::{Observed, TurnRecord};
use windlass_engine::outcome::Outcome;
use windlass_engine::plan::{TakingBack, taken_back_by_majority};
use windlass_model::fence::next_generation;
use windlass_model::finding::Findings;
use windlass_model::ids::{ClusterName, NodeName};
use windlass_model::model::Model;
use windlass_operations::console::Console as _;
use windlass_report::report::rollback::TakenCommit;
use windlass_service::roll::RollPermit;
use windlass_service::roll::take_back::{self, TakeBack};

use super::history::{self, ReportSubject};
use super::session::Session;
use super::taken_commit::BeforeRollback;
use super::{Exit, roll_driver, stop};

/// One node's turn that is to be taken back.
type Turn = (NodeName, TurnRecord);

pub(super) async fn run(
    session: &Session<'_>,
    wanted: &[String],
    yes: bool,
) -> anyhow::Result<Exit> {
    let started = Timestamp::now();
    let Some(model) = session.model()? else {
        return Ok(Exit::Findings);
    };
    let (order, wanted) = reversed(&model, wanted)?;
    let cluster = model.cluster.name.clone();
    let state = session.state_dir()?;
    let Some(permit) = RollPermit::try_acquire(&state, &cluster)? else {
        bail!("another windlass is rolling {cluster}; wait for it, or stop it");
    };
    let nodes = session.nodes(&model)?;
    let store = history::open(&state)?;
    let driver = roll_driver::driver(session, &nodes, &store)?;
    roll_driver::finish_unfinished(session, &driver, &store, &permit).await?;
    let observing = session.observe(&nodes, &model);
    let Some(observed) = session.cancel.run_until_cancelled(observing).await else {
        return roll_driver::stopped(session);
    };
    let latest = store.reports(Some(&cluster), 1).await?.pop();
    let seen = BeforeRollback {
        observed: &observed,
        latest: latest.as_ref(),
    };
    let taking = choose_turns(session, &observed, &order, &wanted);
    let taken = match &taking {
        Ok(taking) => seen.taken(session, &nodes, taking).await,
        Err(_) => seen.refused(session, &order, &wanted),
    };
    let outcome = match taking {
        Err(findings) => Outcome::Refused { findings },
        Ok(taking) => {
            if !taking.turns.is_empty() && !agreed(session, &taken, &taking.turns, yes).await {
                return roll_driver::not_wanted(session);
            }
            let fence = Fence {
                cluster: cluster.clone(),
                number: next_generation(observed.highest_fence()),
                holder: roll_driver::holder(),
            };
            let back = TakeBack {
                nodes: &*nodes,
                fence,
                members: take_back::members(&observed, &wanted),
                done: taking.back,
                stuck: Vec::new(),
            };
            take_turns_back(session, back, &taking.turns).await
        }
    };
    if !seen.knows(&taken, &outcome) {
        let of = subject(cluster, started, &taken);
        // Before it is printed, so that `status` agrees.
        history::store_report(session, &store, of, outcome.clone()).await;
    }
    show(session, &taken, &outcome)
}

fn choose_turns(
    session: &Session<'_>,
    observed: &Observed,
    order: &[NodeName],
    wanted: &BTreeSet<NodeName>,
) -> Result<TakingBack, Findings> {
    let head = session.snapshot(Some("HEAD")).map(|it| it.commit.clone());
    let taking = taken_back_by_majority(observed, order, wanted, &head.unwrap_or_default())?;
    for node in order
        .iter()
        .filter(|node| wanted.is_empty() && observed.state(node).is_none())
    {
        session.output.error(&format!(
            "warning: {node} is unreachable and keeps its release, so revert the commit too"
        ));
    }
    Ok(taking)
}

fn subject(cluster: ClusterName, started: Timestamp, taken: &TakenCommit) -> ReportSubject {
    let (commit, subject) = taken.commit.clone().unwrap_or_default();
    ReportSubject {
        cluster,
        commit,
        subject,
        bundle: None,
        reviewed: None,
        trigger: ROLLBACK,
        started,
    }
}

async fn agreed(session: &Session<'_>, taken: &TakenCommit, turns: &[Turn], yes: bool) -> bool {
    let nodes: Vec<&NodeName> = turns.iter().map(|(node, _)| node).collect();
    let effect = taken.effect(&nodes).plain();
    if yes {
        session.output.note(&effect);
        return true;
    }
    // Who is asked must know what about.
    session.output.error(&effect);
    session.agrees(taken.question().plain()).await
}

fn show(session: &Session<'_>, taken: &TakenCommit, outcome: &Outcome) -> anyhow::Result<Exit> {
    let message = taken.message(outcome);
    session
        .output
        .result(outcome, || session.output.layout().message(&message))?;
    Ok(Exit::from(outcome))
}

/// All nodes in reverse order, and the requested ones. An unknown name is an error.
fn reversed(
    model: &Model,
    wanted: &[String],
) -> anyhow::Result<(Vec<NodeName>, BTreeSet<NodeName>)> {
    let mut order: Vec<NodeName> = model.in_order().map(|(name, _)| name.clone()).collect();
    order.reverse();
    let mut known = BTreeSet::new();
    for name in wanted {
        let Some(node) = order.iter().find(|node| node.as_str() == name) else {
            bail!("no node is named {name:?}");
        };
        known.insert(node.clone());
    }
    Ok((order, known))
}

/// Waits until the node has gone back. If the operator stops the command meanwhile, it prints at
/// once that no other node follows.
async fn wait_for_node<T>(
    session: &Session<'_>,
    node: &NodeName,
    back: impl Future<Output = T>,
) -> T {
    let mut back = std::pin::pin!(back);
    tokio::select! {
        done = &mut back => return done,
        () = session.cancel.cancelled() => {}
    }
    session.output.error(&format!(
        "Stopping: {node} still rolls back, then no other node does. {}",
        stop::AGAIN
    ));
    back.await
}

/// Takes the turns back one after the other.
async fn take_turns_back(
    session: &Session<'_>,
    mut back: TakeBack<'_, Nodes>,
    turns: &[Turn],
) -> Outcome {
    for (node, turn) in turns {
        if session.cancel.is_cancelled() {
            back.leave(node);
        } else if wait_for_node(session, node, back.turn(node, turn)).await {
            session.output.note(&format!("{node} rolled back"));
        }
    }
    back.outcome().await
}
