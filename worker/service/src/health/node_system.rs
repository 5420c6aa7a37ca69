//! Asks each node once in a boot which system it runs, and since when.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use jiff::{SignedDuration, Timestamp};
use windlass_adapters::node::Nodes;
use windlass_adapters::ports::NodeWriter as _;
use windlass_engine::observed::{Found, NodeState, Observed};
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::NodeName;
use windlass_model::release::{Command, Question, Questions};

use crate::roll::observation_details::NodeSystem;

/// Prints the whole seconds since the boot, and the system's name.
const SYSTEM: &str =
    r#"cut -d . -f 1 /proc/uptime; . /etc/os-release; echo "${PRETTY_NAME:-Linux}""#;
const SECONDS: u32 = 10;
/// Characters of a name; the rest is cut.
const LONGEST: usize = 100;

/// Of a node that is away, the last that was known.
pub(crate) async fn of_all(
    nodes: &Nodes,
    observed: &Observed,
    known: &BTreeMap<NodeName, NodeSystem>,
) -> BTreeMap<NodeName, NodeSystem> {
    let all = observed.nodes.keys().map(|node| async move {
        let known = known.get(node).cloned();
        let system = match observed.state(node) {
            Some(state)
                if known
                    .as_ref()
                    .is_none_or(|own| own.boot_id != state.boot_id) =>
            {
                ask(nodes, node, state).await
            }
            _ => known,
        };
        Some((node.clone(), system?))
    });
    join_all(all).await.into_iter().flatten().collect_map()
}

async fn ask(nodes: &Nodes, node: &NodeName, state: &NodeState) -> Option<NodeSystem> {
    let command = Command {
        component: state.current.as_ref()?.components.first()?.name.clone(),
        label: "system and boot".to_owned(),
        run: SYSTEM.into(),
        timeout: SECONDS,
    };
    let questions = Questions {
        files: BTreeMap::new(),
        commands: vec![Question {
            command,
            scripts: BTreeMap::new(),
            given: String::new(),
            when: Vec::new(),
        }],
    };
    let Ok(Found::Answers { said, .. }) = nodes.inspect(node, &questions).await else {
        return None;
    };
    let (_, said) = said.first().filter(|(exit, _)| *exit == Some(0))?;
    let (seconds, name) = said.trim_end().split_once('\n')?;
    let up = SignedDuration::from_secs(seconds.parse::<u32>().ok()?.into());
    Some(NodeSystem {
        boot_id: state.boot_id.clone(),
        name: name.chars().take(LONGEST).collect(),
        booted: Timestamp::now().checked_sub(up).ok()?,
    })
}
