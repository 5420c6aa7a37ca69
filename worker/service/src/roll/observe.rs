//! Reads the state of all nodes in parallel.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use futures_util::stream::{FuturesUnordered, StreamExt as _};
use tokio::task::JoinSet;
use tokio::time::timeout;
use windlass_adapters::ports::{NodeError, NodeReader, NodeWriter};
use windlass_engine::observed::{
    Found, NodeObservation, NodeState, Observed, StateReply, UnusableRelease,
};
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::model::Model;
use windlass_model::release::{Bundle, Questions};

/// How long the other nodes may take once one has answered, so that a dead node delays nothing.
const GRACE: Duration = Duration::from_secs(2);
const STATES_AT_ONCE: usize = 3;

pub async fn all<N: NodeReader + 'static>(
    nodes: &Arc<N>,
    names: impl IntoIterator<Item = NodeName>,
) -> Observed {
    let mut tasks = JoinSet::new();
    for name in names {
        tasks.spawn(one(Arc::clone(nodes), name));
    }
    Observed {
        nodes: tasks.join_all().await.into_iter().collect_map(),
        ..Observed::default()
    }
}

/// Asks the nodes on which this bundle installs something new what they already have and run.
pub async fn inspect<N: NodeWriter + 'static>(
    nodes: &Arc<N>,
    bundle: &Bundle,
    observed: &mut Observed,
) {
    let mut tasks = JoinSet::new();
    for (name, release) in &bundle.releases {
        let Some(NodeObservation::State(state)) = observed.nodes.get(name) else {
            continue;
        };
        let questions = Questions::changed(&release.meta, state.current.as_ref());
        if questions.is_empty() {
            continue;
        }
        let (nodes, name) = (Arc::clone(nodes), name.clone());
        tasks.spawn(async move {
            let found = nodes.inspect(&name, &questions).await;
            let found = found.unwrap_or_else(|error| Found::Nothing(error.to_string()));
            (name, found)
        });
    }
    observed.found = tasks.join_all().await.into_iter().collect_map();
    member_states(&**nodes, observed, true, &[]).await;
}

/// The fence of the roll that brought each node its release. Only components with `once` need it.
/// A node whose release an older agent confirmed has none.
pub async fn release_fences<N: NodeWriter>(
    nodes: &N,
    observed: &Observed,
) -> BTreeMap<NodeName, u64> {
    const SCRIPT: &str = r#"cat "${WINDLASS_ROOT:-/var/lib/windlass}/current/fence""#;
    let asked = observed.nodes.keys().map(async |node| {
        let components = &observed.state(node)?.current.as_ref()?.components;
        let mut actions = components.iter().flat_map(|component| &component.apply);
        actions.find(|action| action.once)?;
        let (_, output) = nodes.run(node, SCRIPT, 10).await.ok()?;
        Some((node.clone(), output.trim().parse().ok()?))
    });
    join_all(asked).await.into_iter().flatten().collect_map()
}

/// As `all` and `members`, without the drift.
pub async fn glance<N: NodeWriter>(nodes: &N, names: &[NodeName]) -> Observed {
    let mut observed = releases(nodes, names).await;
    members(nodes, &mut observed).await;
    observed
}

/// As `all`, without the drift.
pub async fn releases<N: NodeWriter>(nodes: &N, names: &[NodeName]) -> Observed {
    let one = async |name: &NodeName| (name.clone(), seen(nodes.glance(name).await));
    Observed {
        nodes: join_all(names.iter().map(one))
            .await
            .into_iter()
            .collect_map(),
        ..Observed::default()
    }
}

/// As `releases`, without waiting for a node that is down. `all` keeps the answers if the caller gives up.
pub async fn first_answers(nodes: &impl NodeWriter, model: &Model, all: &mut Observed) {
    let mut queries = FuturesUnordered::new();
    for name in model.nodes.keys() {
        queries.push(releases(nodes, std::slice::from_ref(name)));
    }
    loop {
        let answer = match all.states().count() {
            0 => queries.next().await,
            _ => timeout(GRACE, queries.next()).await.unwrap_or_default(),
        };
        match answer {
            Some(answer) => all.nodes.extend(answer.nodes),
            None => return,
        }
    }
}

/// The nodes that have deferred the actions of a component which their rollback had to undo.
pub(super) async fn deferred_rollbacks<N: NodeWriter>(
    nodes: &N,
    names: &[NodeName],
    was_undone: impl Fn(&NodeName, &ComponentName) -> bool,
) -> Vec<NodeName> {
    let observed = releases(nodes, names).await;
    let has_deferred = |node: &&NodeName| {
        let state = observed.state(node);
        state.is_some_and(|it| it.deferred_components().any(|name| was_undone(node, name)))
    };
    names.iter().filter(has_deferred).cloned().collect()
}

/// Asks `members.state` of each component that has it, in the words of the node's confirmed release.
pub async fn members<N: NodeWriter>(nodes: &N, observed: &mut Observed) {
    members_except(nodes, observed, &[]).await;
}

pub(crate) async fn members_except<N: NodeWriter>(
    nodes: &N,
    observed: &mut Observed,
    skipped: &[ComponentName],
) {
    member_states(nodes, observed, false, skipped).await;
}

async fn member_states<N: NodeWriter>(
    nodes: &N,
    observed: &mut Observed,
    is_for_plan: bool,
    skipped: &[ComponentName],
) {
    let asked = observed.nodes.iter_mut().map(async |(node, seen)| {
        let NodeObservation::State(state) = seen else {
            return;
        };
        let state: &mut NodeState = state;
        let is_asked = !state.is_changing();
        let held = state.current.iter().flat_map(|own| &own.components);
        let held: Vec<_> = held
            .filter(|own| is_asked && own.members.is_some() && !skipped.contains(&own.name))
            .collect();
        // Each further query at once costs an SSH session, which pays only while a plan or steps wait.
        let is_awaited = is_for_plan || state.components.values().any(|own| !own.due.is_empty());
        let mut replies = Vec::new();
        for some in held.chunks(if is_awaited { STATES_AT_ONCE } else { 1 }) {
            let mut queries = Vec::new();
            for component in some {
                queries.push(nodes.member_state(node, component));
            }
            replies.extend(join_all(queries).await);
        }
        for (component, reply) in held.into_iter().zip(replies) {
            let own = state.components.entry(component.name.clone());
            own.or_default().reply = Some(reply.unwrap_or_else(|error| StateReply {
                said: Err(error.to_string()),
                runs: false,
                by_hand: false,
                busy: matches!(error, NodeError::Refused { .. }),
                awaits_turn: false,
            }));
        }
    });
    join_all(asked).await;
}

pub async fn one<N: NodeReader>(nodes: Arc<N>, name: NodeName) -> (NodeName, NodeObservation) {
    let observation = seen(nodes.status(&name).await);
    (name, observation)
}

/// Whatever acts on a node decides from this, so nothing acts on a release that it would misread.
fn seen(answer: Result<NodeState, NodeError>) -> NodeObservation {
    match answer {
        Ok(state) => match UnusableRelease::of(&state) {
            Some(unusable) => NodeObservation::Refused(unusable.to_string()),
            None => NodeObservation::State(Box::new(state)),
        },
        Err(NodeError::Unreachable { why, .. }) => NodeObservation::Unreachable(why),
        Err(error) => NodeObservation::Refused(error.to_string()),
    }
}
