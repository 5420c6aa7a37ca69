//! Warns in a plan where a site needs a new port on which nothing listens. The roll would find that
//! out only at its gate's deadline.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::join_all;
use windlass_adapters::node::Nodes;
use windlass_adapters::ports::NodeReader as _;
use windlass_engine::effects::new_ports;
use windlass_engine::observed::Observed;
use windlass_model::codes::plan::NOT_LISTENING;
use windlass_model::collect::CollectMap as _;
use windlass_model::finding::{Finding, Findings};
use windlass_model::ids::NodeName;
use windlass_model::model::Model;
use windlass_report::report::node_list::node_list;
use windlass_service::pipeline::prepare::RenderedCommit;
use windlass_service::preview::outside::must_listen;

pub(super) async fn find(
    nodes: &Nodes,
    rolled: &Model,
    planned: &RenderedCommit,
    observed: &Observed,
) -> Findings {
    let mut needed = new_ports(rolled, &planned.model);
    for site in &mut needed {
        site.nodes
            .retain(|node| must_listen(&planned.bundle, observed, node, site.port));
    }
    let queried: BTreeSet<&NodeName> = needed.iter().flat_map(|site| &site.nodes).collect();
    let queries = queried
        .into_iter()
        .map(async |node| Some((node, nodes.listening(node).await.ok()?)));
    let listening: BTreeMap<_, _> = join_all(queries).await.into_iter().flatten().collect_map();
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
