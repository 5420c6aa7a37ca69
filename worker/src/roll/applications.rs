//! Queries the nodes for the version and health of their applications.

use futures_util::future::join_all;
use windlass_core::ids::NodeName;
use windlass_core::members::Machines;
use windlass_core::observed::{NodeState, Observed};
use windlass_core::release::ApplicationProbe;
use windlass_core::report::applications::{ApplicationState, ApplicationTable};

use crate::ports::NodeWriter;

/// On one node; leaves sessions free for other calls.
const AT_ONCE: usize = 3;

/// `earlier` keeps the row of an application whose nodes have all become unreachable.
pub(crate) async fn query<N: NodeWriter>(
    nodes: &N,
    machines: &Machines,
    observed: &Observed,
    earlier: &ApplicationTable,
) -> ApplicationTable {
    let is_ours = |state: &&NodeState| state.cluster.iter().all(|it| machines.cluster.contains(it));
    let (mut queries, mut unreachable) = (Vec::new(), Vec::new());
    for node in observed.nodes.keys() {
        match observed.state(node).filter(is_ours) {
            Some(state) => queries.push(of_node(nodes, node, state)),
            None => unreachable.push(node),
        }
    }
    let mut table = ApplicationTable::default();
    for (name, node, state) in join_all(queries).await.into_iter().flatten() {
        table.add(name, node, state);
    }
    table.add_unreachable(&unreachable, earlier);
    table
}

async fn of_node<'a, N: NodeWriter>(
    nodes: &N,
    node: &'a NodeName,
    state: &'a NodeState,
) -> Vec<(&'a str, &'a NodeName, ApplicationState)> {
    let mut probes = Vec::new();
    for component in state.current.iter().flat_map(|release| &release.components) {
        probes.extend(component.watch.iter().filter_map(ApplicationProbe::of));
    }
    let mut found = Vec::new();
    // In a turn the files are newer than the confirmed release's commands.
    if !state.is_changing() {
        for some in probes.chunks(AT_ONCE) {
            let runs = Vec::from_iter(some.iter().map(|it| nodes.run(node, it.run, it.timeout)));
            let answers = join_all(runs).await;
            found.extend(answers.iter().map(|answer| match answer {
                Ok((exit, output)) => ApplicationState::of_probe(*exit, output),
                Err(_) => ApplicationState::UNKNOWN,
            }));
            if answers.iter().all(Result::is_err) {
                break;
            }
        }
    }
    found.resize(probes.len(), ApplicationState::UNKNOWN);
    let cells = probes.iter().zip(found);
    cells
        .map(|(probe, state)| (probe.name, node, state))
        .collect()
}
