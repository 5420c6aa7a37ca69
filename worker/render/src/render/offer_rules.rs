//! Rules between what components offer and the definitions: a member needs the mesh that it
//! replicates in, and a port without authentication must not be published to everyone.

use tera::Value;
use tera::value::Key;
use windlass_model::codes::components as codes;
use windlass_model::finding::Finding;
use windlass_model::ids::NodeName;
use windlass_model::model::names::Host;
use windlass_model::model::{Model, Node, Placement, Site};
use windlass_model::release::OfferedPort;

use super::inputs::Inputs;

/// Entries have `network`.
pub(super) const MESHES: &str = "meshes";
/// Entries have `port`, and perhaps `public_paths`.
pub(super) const UNAUTHENTICATED: &str = "unauthenticated";

/// A value of an offer's entry as text, since a template gives a port as one too.
pub(super) fn field(entry: &Value, key: &'static str) -> Option<String> {
    Some(entry.as_map()?.get(&Key::Str(key))?.to_string())
}

fn is_on(entry: &Value, node: &NodeName) -> bool {
    field(entry, "node").as_deref() == Some(node.as_str())
}

pub(super) fn members_outside_mesh(
    inputs: &Inputs<'_>,
    ports: &[OfferedPort],
    meshes: &[Value],
) -> Vec<Finding> {
    let finding = |port: &OfferedPort| {
        let folder = inputs.components.get(port.component.as_str())?;
        folder.definition.members.as_ref()?;
        let network = port.on.as_ref()?;
        let mut carriers = meshes
            .iter()
            .filter(|entry| field(entry, "network").as_ref() == Some(network));
        let carrier = field(carriers.clone().next()?, "component")?;
        if carriers.any(|entry| is_on(entry, &port.node)) {
            return None;
        }
        let (name, node) = (&port.node, inputs.model.nodes.get(&port.node)?);
        let message = format!(
            "{name} is a member of {} in the network `{network}`, but lacks {carrier}, which provides that network",
            port.component
        );
        let hint = format!(
            "give {name} the component {carrier} too; to take it out of the mesh, remove it from {} first",
            port.component
        );
        let place = node.roles.first().map(|role| node.place(role));
        Some(
            Finding::error(codes::OUTSIDE_MESH, message)
                .at(place.unwrap_or_else(|| node.whole()))
                .hint(hint),
        )
    };
    ports.iter().filter_map(finding).collect()
}

pub(super) fn published_without_authentication(
    inputs: &Inputs<'_>,
    offers: &[Value],
) -> Vec<Finding> {
    let model = inputs.model;
    let offered: Vec<(u16, &Value)> = offers
        .iter()
        .filter_map(|entry| Some((field(entry, "port")?.parse().ok()?, entry)))
        .collect();
    let finding = |nodes: &[&NodeName], ports: std::ops::RangeInclusive<u16>| {
        let (port, entry) = offered.iter().find(|(port, entry)| {
            ports.contains(port) && nodes.iter().any(|node| is_on(entry, node))
        })?;
        let component = field(entry, "component")?;
        let message = format!(
            "port {port} of {component} has no authentication, and this would open it to everyone"
        );
        Some(Finding::error(codes::UNAUTHENTICATED, message))
    };
    let edges = model.nodes_of(&Placement::Role(model.cluster.edge.role.clone()));
    let sites = model.sites.values().filter_map(|site| {
        let port = site.port.as_ref().filter(|_| !site.is_guarded())?;
        let (_, entry) = offered.iter().find(|(offered, _)| *offered == port.get())?;
        let public = field(entry, "public_paths").unwrap_or_default();
        let public: Vec<&str> = public.split_whitespace().collect();
        if stays_within(site, &public) {
            return None;
        }
        let mut nodes = model.instances(site);
        for host in site.addresses() {
            nodes.extend(nodes_at(model, host, &edges));
        }
        let finding = finding(&nodes, port.get()..=port.get())?;
        let mut hint = "add `allow: [ADDRESS]` or `auth: { users: SECRET }` to the site".to_owned();
        if !public.is_empty() {
            hint += &format!(", or publish only `path: [{}]`", public.join(", "));
        }
        Some(finding.at(site.place(port)).hint(hint))
    });
    let open = model.forwards.values().filter(|it| it.allow.is_none());
    let forwards = open.filter_map(|forward| {
        let nodes = match (&forward.to.node, &forward.to.address) {
            (Some(node), _) => vec![&node.value],
            (None, host) => nodes_at(model, host.as_ref()?, &model.nodes_of(&forward.placement())),
        };
        let finding = forward.listen.iter().find_map(|listen| {
            let target = forward.to.port.map(|port| port.get()..=port.get());
            finding(&nodes, target.unwrap_or(listen.first..=listen.last))
        })?;
        let hint = "add `allow: [ADDRESS]` to the forward";
        Some(finding.at(forward.place(&forward.to)).hint(hint))
    });
    sites.chain(forwards).collect()
}

/// Whether the application gets only requests for these paths and those below them.
fn stays_within(site: &Site, public: &[&str]) -> bool {
    let is_public = |path: &str| {
        let mut rests = public
            .iter()
            .filter_map(|prefix| path.strip_prefix(*prefix));
        rests.any(|rest| rest.is_empty() || rest.starts_with('/'))
    };
    !site.is_whole() && !site.strip_path.value && site.paths().all(|path| is_public(path.as_str()))
}

/// The nodes that are reached when those of `from` connect to the host.
fn nodes_at<'a>(model: &'a Model, host: &Host, from: &[&'a NodeName]) -> Vec<&'a NodeName> {
    let address = host.ip().map(|ip| ip.to_canonical());
    if address.is_some_and(|ip| ip.is_loopback() || ip.is_unspecified()) {
        return from.to_vec();
    }
    let has_it = |node: &Node| node.addresses.values().any(|it| Some(it.value) == address);
    let nodes = model.nodes.iter().filter(|(_, node)| has_it(node));
    nodes.map(|(name, _)| name).collect()
}
