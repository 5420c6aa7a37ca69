//! Which HTTP-01 requests the edge passes to the worker, and checks that they get there. An edge
//! without the worker's address answers them with 404, which would show only when an order fails.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde_json::Value as Json;
use tera::Value;
use windlass_model::codes::components as codes;
use windlass_model::collect::CollectMap as _;
use windlass_model::finding::{Finding, Location};
use windlass_model::model::names::CertName;
use windlass_model::model::{Certificate, Defined, Model};
use windlass_model::yaml::At;

use super::inputs::Inputs;
use super::values::{Named, object, texts};
use super::vars::var;

/// The variable of the edge's component that holds the worker's address for HTTP-01 requests.
const ANSWERS: &str = "acme_server";

const CHALLENGE_PATH: &str = "/.well-known/acme-challenge";

/// The names that the worker proves over HTTP, each with its certificate.
pub fn proven_over_http(
    model: &Model,
) -> impl Iterator<Item = (&Defined<Certificate>, &At<CertName>)> {
    let certificates = model.certificates.values();
    certificates
        .filter(|it| it.acme.is_some() && !model.by_dns(it))
        .flat_map(|it| it.names.iter().map(move |name| (it, name)))
}

/// The template value `challenges`.
pub(super) fn challenges(model: &Model) -> Arc<Named> {
    let mut files = BTreeSet::from([Arc::clone(&model.cluster.file)]);
    let mut names = BTreeSet::new();
    for (certificate, name) in proven_over_http(model) {
        files.insert(Arc::clone(&certificate.file));
        names.insert(name.as_str());
    }
    let value = object([
        ("by_worker", Value::from(model.cluster.acme.is_some())),
        ("names", texts(names)),
    ]);
    Named::new(Value::from(value), Vec::from_iter(files))
}

/// A warning for each path of a site whose requests all go to the worker.
pub(super) fn unreachable_paths(model: &Model) -> Vec<Finding> {
    let proven: BTreeMap<&str, &Defined<Certificate>> = proven_over_http(model)
        .map(|(certificate, name)| (name.as_str(), certificate))
        .collect_map();
    let is_challenge = |path: &str| {
        let rest = path.strip_prefix(CHALLENGE_PATH);
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    };
    let findings = model.sites.values().filter_map(|site| {
        let path = site.paths().find(|path| is_challenge(path.as_str()))?;
        let mut hosts = site.hosts.iter();
        let (host, certificate) = hosts.find_map(|host| proven.get_key_value(host.as_str()))?;
        let message = format!(
            "no request for {host} reaches this path: the worker orders that name's certificate, and gets its challenges"
        );
        let hint = "let the worker use DNS-01 (`challenge: dns`), or let the application use a name without `tls`";
        let finding = Finding::warning(codes::UNREACHABLE_PATH, message).at(site.place(path));
        Some(finding.related(certificate.whole(), "it is ordered here").hint(hint))
    });
    findings.collect()
}

/// An error where a certificate needs HTTP-01 and an edge node has the variable empty.
pub(super) fn unanswered(inputs: &Inputs<'_>) -> Option<Finding> {
    let model = inputs.model;
    let mut asked = proven_over_http(model);
    let (certificate, name) = asked.next()?;
    let (component, nodes) = silent(inputs)?;
    let more = match asked.count() {
        0 => "cannot pass ACME validation".to_owned(),
        1 => "and one more name cannot pass ACME validation".to_owned(),
        more => format!("and {more} more names cannot pass ACME validation"),
    };
    let message = format!(
        "{name} {more}: `{ANSWERS}` of the component `{component}` is empty, so \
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
            value.is_none_or(is_unset) && node.has_role(edge) && folder.is_on(model, name, node)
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
