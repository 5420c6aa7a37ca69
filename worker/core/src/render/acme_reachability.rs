//! Checks that the edge nodes know where to pass HTTP-01 requests. An edge without the worker's
//! address answers them with 404, which would otherwise show only when an order fails.

use serde_json::Value as Json;

use super::inputs::Inputs;
use super::vars::var;
use crate::codes::components as codes;
use crate::finding::{Finding, Location};
use crate::model::names::CertName;
use crate::model::{Certificate, Defined};
use crate::yaml::At;

/// The variable of the edge's component that holds the worker's address for HTTP-01 requests.
const ANSWERS: &str = "acme_server";

/// An error where a certificate needs HTTP-01 and an edge node has the variable empty.
pub(super) fn unanswered(inputs: &Inputs<'_>) -> Option<Finding> {
    let model = inputs.model;
    let mut asked = model
        .certificates
        .values()
        .filter(|own| own.acme.is_some() && !model.by_dns(own))
        .flat_map(|own| own.names.iter().map(move |name| (own, name)));
    let (certificate, name) = asked.next()?;
    let (component, nodes) = silent(inputs)?;
    let more = match asked.count() {
        0 => "is ours".to_owned(),
        1 => "and one more name are ours".to_owned(),
        more => format!("and {more} more names are ours"),
    };
    let message = format!(
        "no authority can be shown that {name} {more}: `{ANSWERS}` of the component `{component}` is empty, so \
         HTTP-01 requests are answered with 404 by {}",
        nodes.join(", ")
    );
    let hint = format!(
        "set in cluster.yaml the address at which the nodes reach the worker (`acme.listen` in worker.yaml): \
         `components: {{ {component}: {{ vars: {{ {ANSWERS}: \"ADDRESS:PORT\" }} }} }}`; or use DNS-01: `challenge: dns` and \
         `dns: {{}}` below `acme`"
    );
    let finding = Finding::error(codes::UNANSWERED, message);
    Some(finding.at(place(inputs, certificate, name)).hint(hint))
}

/// The component, and the edge nodes on which its variable is empty.
fn silent<'a>(inputs: &Inputs<'a>) -> Option<(&'a str, Vec<&'a str>)> {
    let model = inputs.model;
    inputs.components.iter().find_map(|folder| {
        if !folder.definition.vars.contains_key(ANSWERS) {
            return None;
        }
        let edge = model.cluster.edge.role.as_str();
        let own = model.in_order().filter(|(name, node)| {
            let value = var(model, folder, node, ANSWERS);
            value.is_none_or(is_unset) && node.has_role(edge) && folder.is_on(name, node)
        });
        let nodes: Vec<&str> = own.map(|(name, _)| name.as_str()).collect();
        (!nodes.is_empty()).then(|| (folder.name().as_str(), nodes))
    })
}

/// Null, an empty text, or a list of nothing else.
fn is_unset(value: &Json) -> bool {
    match value {
        Json::Array(all) => all.iter().all(is_unset),
        value => value.is_null() || value == "",
    }
}

/// Where the site has the name; else the certificate's file.
fn place(inputs: &Inputs<'_>, certificate: &Defined<Certificate>, name: &At<CertName>) -> Location {
    let at = inputs.model.sites.values().find_map(|site| {
        let own = site.held().find(|own| name.covers(own))?;
        Some(site.place(own))
    });
    at.unwrap_or_else(|| certificate.place(name))
}
