//! `windlass rollback`: restores the release before the latest turn, node by node in reverse order.
//! It needs no journal of its own: the nodes report which turns are still in place, so that a
//! second run after a crash continues with the rest.

use std::collections::BTreeSet;

use anyhow::bail;
use jiff::Timestamp;
use windlass_core::fence::next_generation;
use windlass_core::ids::{ClusterName, NodeName};
use windlass_core::members::AnswerWord;
use windlass_core::model::Model;
use windlass_core::observed::Attempt;
use windlass_core::outcome::{KEPT_FOR_MEMBERS, Outcome, StuckNode};
use windlass_core::plan::{TakingBack, taken_back};
use windlass_core::report::rollback::TakenCommit;
use windlass_core::report::status::BY_A_PERSON;

use super::history::{self, ReportSubject};
use super::session::Checkout;
use super::taken_commit::BeforeRollback;
use super::{Exit, roll, stop};
use crate::node::Nodes;
use crate::ports::{Fence, NodeError, NodeWriter as _};
use crate::roll::RollPermit;
use crate::roll::observe;

/// One node's turn that is to be taken back.
type Turn = (NodeName, Attempt);

pub(super) async fn run(
    session: &Checkout<'_>,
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
        bail!("another windlass rolls {cluster} right now; wait for it, or stop it");
    };
    let nodes = session.nodes(&model)?;
    let store = history::open(&state)?;
    let driver = roll::driver(session, &nodes, &store)?;
    roll::finish_unfinished(session, &driver, &store, &permit).await?;
    let observing = session.observe(&nodes, &model);
    let Some(observed) = session.cancel.run_until_cancelled(observing).await else {
        return roll::stopped(session);
    };
    let latest = store.reports(Some(&cluster), 1).await?.pop();
    let seen = BeforeRollback {
        observed: &observed,
        latest: latest.as_ref(),
    };
    let taking = taken_back(&observed, &order, &wanted);
    let taken = match &taking {
        Ok(taking) => seen.taken(session, &nodes, taking).await,
        Err(_) => seen.refused(session, &order, &wanted),
    };
    let outcome = match taking {
        Err(findings) => Outcome::Refused { findings },
        Ok(taking) => {
            if !taking.turns.is_empty() && !agreed(session, &taken, &taking.turns, yes).await {
                return roll::not_wanted(session);
            }
            let fence = Fence {
                cluster: cluster.clone(),
                number: next_generation(observed.highest_fence()),
                holder: roll::holder(),
            };
            // Who names the nodes has decided.
            let is_member = |node: &&NodeName| {
                let held = observed.state(node).and_then(|own| own.current.as_ref());
                let mut held = held.iter().flat_map(|own| &own.components);
                wanted.is_empty() && held.any(|own| own.members.is_some())
            };
            let members: Vec<NodeName> = order.iter().filter(is_member).cloned().collect();
            take_back(session, (&nodes, &members), &fence, taking).await
        }
    };
    if !seen.knows(&taken, &outcome) {
        let of = subject(cluster, started, &taken);
        // Before it is printed, so that `status` agrees.
        history::store_report(session, &store, of, outcome.clone()).await;
    }
    show(session, &taken, &outcome)
}

fn subject(cluster: ClusterName, started: Timestamp, taken: &TakenCommit) -> ReportSubject {
    let (commit, subject) = taken.commit.clone().unwrap_or_default();
    ReportSubject {
        cluster,
        commit,
        subject,
        bundle: None,
        reviewed: None,
        trigger: "rollback",
        started,
    }
}

async fn agreed(session: &Checkout<'_>, taken: &TakenCommit, turns: &[Turn], yes: bool) -> bool {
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

fn show(session: &Checkout<'_>, taken: &TakenCommit, outcome: &Outcome) -> anyhow::Result<Exit> {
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

/// The error, with the last line of the node's log if it sent one.
fn reason(error: &NodeError) -> String {
    match error {
        NodeError::Failed { log, .. } => log
            .last()
            .map_or_else(|| error.to_string(), |last| format!("{error}: {last}")),
        _ => error.to_string(),
    }
}

/// Waits until the node has gone back. If the operator stops the command meanwhile, it prints at
/// once that no other node follows.
async fn wait_for_node<T>(
    session: &Checkout<'_>,
    node: &NodeName,
    back: impl Future<Output = T>,
) -> T {
    let mut back = std::pin::pin!(back);
    tokio::select! {
        done = &mut back => return done,
        () = session.cancel.cancelled() => {}
    }
    session.output.error(&format!(
        "Stopping: {node} still goes back, then no other node does. {}",
        stop::AGAIN
    ));
    back.await
}

/// A member that is not in, of a system in which this node is. `among`: the nodes to ask.
async fn absent_fellow(nodes: &Nodes, among: &[NodeName], node: &NodeName) -> Option<NodeName> {
    let observed = observe::glance(nodes, among).await;
    let says_in = |node: &NodeName, name| {
        let reply = observed.state(node)?.components.get(name)?.reply.as_ref()?;
        Some(reply.said.as_deref().is_ok_and(AnswerWord::is_in))
    };
    let names = observed.state(node)?.components.keys();
    let mut systems = names.filter(|name| says_in(node, *name) == Some(true));
    let absent = systems.find_map(|name| {
        among
            .iter()
            .find(|other| says_in(other, name) == Some(false))
    });
    absent.cloned()
}

/// Takes the turns back one after the other. A node that fails does not keep the next ones from going
/// back, unless it is a member that does not come in.
async fn take_back(
    session: &Checkout<'_>,
    (nodes, members): (&Nodes, &[NodeName]),
    fence: &Fence,
    taking: TakingBack,
) -> Outcome {
    let (mut done, mut stuck) = (taking.back, Vec::new());
    for (node, attempt) in &taking.turns {
        let mut mend = format!("run `windlass rollback {node}` again");
        let why = if session.cancel.is_cancelled() {
            "it was stopped before this turn was taken back".to_owned()
        } else if let Some(other) = absent_fellow(nodes, members, node).await {
            mend = format!("bring {other} in, or take the risk with `windlass rollback {node}`");
            format!("{KEPT_FOR_MEMBERS} ({other})")
        } else {
            mend = format!("put that right on {node}, then {mend}");
            let back = nodes.rollback(fence, &attempt.token, node, BY_A_PERSON);
            match wait_for_node(session, node, back).await {
                Ok(()) => {
                    session.output.note(&format!("{node} went back"));
                    done.push(node.clone());
                    continue;
                }
                Err(error) => reason(&error),
            }
        };
        stuck.push(StuckNode {
            node: node.clone(),
            why,
            mend,
        });
    }
    if stuck.is_empty() {
        return Outcome::TakenBack { nodes: done };
    }
    Outcome::Stuck {
        nodes: stuck,
        failure: None,
    }
}
