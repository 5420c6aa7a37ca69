//! What a pull request changes for the outside, and whether something listens already where its new
//! sites need it. Only nodes that the branch defines are asked, and only for a list of ports.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::{Instant, timeout_at};
use windlass_adapters::ports::NodeReader;
use windlass_engine::effects::{self, PublicChange, SitePort};
use windlass_engine::observed::Observed;
use windlass_model::ids::NodeName;
use windlass_model::model::Model;
use windlass_model::model::ports::Protocol;
use windlass_model::release::Bundle;

/// As JSON. Further changes are left out, so that a pull request cannot fill the database.
const MOST_BYTES: usize = 1 << 20;

/// How long the nodes have to list their ports. The plan is made meanwhile.
const LONGEST_ANSWER: Duration = Duration::from_secs(1);

/// What the outside sees otherwise once `result` is rolled out. The ports of a base that does not
/// render are unknown, so none is called new then.
pub(crate) fn changes(
    base: (&Model, Option<&Bundle>),
    result: (&Model, &Bundle),
    shown: Vec<PublicChange>,
) -> Vec<PublicChange> {
    let mut changes = effects::between_commits((base.0, base.1.unwrap_or(result.1)), result);
    changes.extend(shown);
    let mut room = MOST_BYTES;
    changes.retain(|change| {
        let size = serde_json::to_vec(change).map_or(usize::MAX, |json| json.len());
        let rest = room.checked_sub(size);
        room = rest.unwrap_or(room);
        rest.is_some()
    });
    changes
}

/// The ports that new sites need, and the nodes' pending answers.
pub(super) struct PendingPorts {
    needed: Vec<SitePort>,
    /// Dropping them cancels the questions.
    answers: JoinSet<Option<(NodeName, BTreeSet<u16>)>>,
    until: Instant,
}

impl PendingPorts {
    /// Asks nobody: what a stranger's pull request learns could be used to scan the nodes.
    pub(super) fn none() -> Self {
        Self {
            needed: Vec::new(),
            answers: JoinSet::new(),
            until: Instant::now() + LONGEST_ANSWER,
        }
    }

    /// Asks the nodes on which a new site's application must listen, if they have answered before.
    /// What a component of the same roll listens on is not asked for, because the roll starts it.
    pub(super) fn ask<N: NodeReader + 'static>(
        readers: &Arc<N>,
        old: &Model,
        (model, bundle): (&Model, &Bundle),
        observed: &Observed,
    ) -> Self {
        let mut pending = Self::none();
        pending.needed = effects::new_ports(old, model);
        for SitePort { port, nodes, .. } in &mut pending.needed {
            nodes.retain(|node| must_listen(bundle, observed, node, *port));
        }
        let asked: BTreeSet<&NodeName> = pending.needed.iter().flat_map(|it| &it.nodes).collect();
        for name in asked {
            let (reader, name) = (Arc::clone(readers), name.clone());
            pending.answers.spawn(async move {
                let ports = reader.listening(&name).await.ok()?;
                Some((name, ports))
            });
        }
        pending
    }

    /// The new sites whose port nothing listens on, with the nodes that said so.
    pub(super) async fn silent(mut self) -> Vec<SitePort> {
        let mut listening = BTreeMap::new();
        while let Ok(Some(answer)) = timeout_at(self.until, self.answers.join_next()).await {
            listening.extend(answer.ok().flatten());
        }
        for SitePort { port, nodes, .. } in &mut self.needed {
            let is_silent = |ports: &BTreeSet<u16>| !ports.contains(&*port);
            nodes.retain(|node| listening.get(node).is_some_and(is_silent));
        }
        self.needed.retain(|it| !it.nodes.is_empty());
        self.needed
    }
}

/// Whether the node has responded, and nothing in its turn looks as if it started the application.
pub fn must_listen(bundle: &Bundle, observed: &Observed, node: &NodeName, port: u16) -> bool {
    let (Some(state), Some(release)) = (observed.state(node), bundle.releases.get(node)) else {
        return false;
    };
    let number = port.to_string();
    let may_start = release.meta.files.iter().any(|(path, file)| {
        let held = state.current.as_ref().and_then(|held| held.files.get(path));
        // A component that offers ports has said where it listens.
        if held.is_some_and(|held| held.digest == file.digest)
            || bundle
                .ports
                .iter()
                .any(|offer| offer.component == file.component)
        {
            return false;
        }
        let content = release
            .contents
            .get(path)
            .map_or(&[][..], |bytes| &bytes[..]);
        let names_port = content
            .split(|byte| !byte.is_ascii_alphanumeric())
            .any(|word| word == number.as_bytes());
        match file.inputs.iter().any(|input| input.starts_with("sites/")) {
            // The files of proxies and firewalls name the port too, but exist already.
            true => names_port && held.is_none(),
            false => names_port || (held.is_none() && path.as_str().ends_with(".service")),
        }
    });
    !may_start && !starts(bundle, node, port)
}

/// Whether a component of the bundle listens there.
fn starts(bundle: &Bundle, node: &NodeName, port: u16) -> bool {
    bundle.ports.iter().any(|offered| {
        offered.listens
            && offered.node == *node
            && offered.protocol == Protocol::Tcp
            && (offered.first..=offered.last).contains(&port)
    })
}

#[cfg(test)]
mod tests {
    use windlass_model::finding::Location;
    use windlass_model::release::{Audience, OfferedPort};

    use super::*;

    #[test]
    fn what_a_component_of_the_roll_listens_on_is_started_by_it() {
        let [here, there] = ["vps1", "vps2"].map(|node| node.parse::<NodeName>().unwrap());
        let offered = |protocol, first, last| OfferedPort {
            node: here.clone(),
            component: "app".parse().unwrap(),
            protocol,
            first,
            last,
            on: None,
            to: Audience::Everyone,
            listens: true,
            at: Location::file("components/app/component.yaml"),
        };
        let mut bundle = Bundle::new("commit".to_owned(), BTreeMap::new());
        bundle.ports = vec![
            offered(Protocol::Tcp, 8082, 8084),
            offered(Protocol::Udp, 9000, 9000),
        ];
        let found = [8081, 8082, 8084, 8085, 9000].map(|port| starts(&bundle, &here, port));
        assert_eq!(found, [false, true, true, false, false]);
        assert!(!starts(&bundle, &there, 8082));
    }
}
