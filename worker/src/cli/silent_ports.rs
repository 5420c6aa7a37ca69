//! Warns in a plan where a site needs a new port on which nothing listens. The roll would find that
//! out only at its gate's deadline.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::join_all;
use windlass_core::codes::plan::NOT_LISTENING;
use windlass_core::effects::new_ports;
use windlass_core::finding::{Finding, Findings};
use windlass_core::ids::NodeName;
use windlass_core::model::Model;
use windlass_core::observed::Observed;
use windlass_core::report::node_list::node_list;

use crate::node::Nodes;
use crate::pipeline::prepare::RenderedCommit;
use crate::ports::NodeReader as _;
use crate::preview::outside::starts;

pub(super) async fn find(
    nodes: &Nodes,
    rolled: &Model,
    planned: &RenderedCommit,
    observed: &Observed,
) -> Findings {
    let mut needed = new_ports(rolled, &planned.model);
    for site in &mut needed {
        site.nodes.retain(|node| {
            observed.state(node).is_some() && !starts(&planned.bundle, node, site.port)
        });
    }
    let queried: BTreeSet<&NodeName> = needed.iter().flat_map(|site| &site.nodes).collect();
    let queries = queried
        .into_iter()
        .map(async |node| Some((node, nodes.listening(node).await.ok()?)));
    let listening: BTreeMap<_, _> = join_all(queries).await.into_iter().flatten().collect();
    let mut findings = Findings::default();
    for site in &needed {
        let is_silent = |node: &&NodeName| {
            listening
                .get(node)
                .is_some_and(|ports| !ports.contains(&site.port))
        };
        let silent: Vec<&NodeName> = site.nodes.iter().filter(is_silent).collect();
        if !silent.is_empty() {
            let message = format!(
                "nothing listens on port {} of {}",
                site.port,
                node_list(silent)
            );
            let hint = format!(
                "unless this roll starts the application, start it first or correct the port of the site {}",
                site.site
            );
            findings.push(Finding::warning(NOT_LISTENING, message).hint(hint));
        }
    }
    findings
}
