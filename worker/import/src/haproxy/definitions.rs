//! Writes sites, their certificates, and forwards.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use windlass_model::model::http_routing::{Routing, reach};
use windlass_model::model::names::{DomainName, HostName, is_under};
use windlass_model::model::record_set::RecordSet;
use windlass_model::model::{Model, derive};

use super::backend::{account_for, node_at, site_keys};
use super::endpoint::ProxyEndpoint;
use super::host::{HostAnalysis, HostRoutes};
use super::proxy::ProxySection;
use super::rewrite::strip_line;
use super::route::PathRoute;
use super::router::{HostRouter, ProxyIndex, RequestFate};
use super::rule::RulePhase;
use crate::draft::{DraftItem, scalar, sequence};

/// Leaves room for a number, and for the suffix of a secret.
const MAX_NAME_CHARS: usize = 45;

pub(super) struct DefinitionWriter<'a> {
    model: &'a Model,
    index: &'a ProxyIndex<'a>,
    taken: BTreeSet<String>,
    records: BTreeMap<&'a DomainName, Vec<RecordSet>>,
}

impl<'a> DefinitionWriter<'a> {
    pub(super) fn new(model: &'a Model, index: &'a ProxyIndex<'a>) -> Self {
        let names = model
            .sites
            .keys()
            .chain(model.forwards.keys())
            .chain(model.certificates.keys());
        Self {
            model,
            index,
            records: derive::zones(model),
            taken: names.map(ToString::to_string).collect(),
        }
    }

    fn free_name(&mut self, wanted: &str) -> String {
        let wanted = wanted.to_ascii_lowercase().replace('*', "any");
        let parts: Vec<&str> = wanted
            .split(|c: char| !c.is_ascii_alphanumeric())
            .filter(|part| !part.is_empty())
            .collect();
        let stem: String = parts.join("-").chars().take(MAX_NAME_CHARS).collect();
        let stem = stem.trim_end_matches('-');
        let (mut name, mut number) = (stem.to_owned(), 1);
        while !self.taken.insert(name.clone()) {
            number += 1;
            name = format!("{stem}-{number}");
        }
        name
    }

    /// One site for each path of the item's hosts.
    pub(super) fn sites(
        &mut self,
        routes: &HostRoutes,
        item: &mut DraftItem,
    ) -> Result<(), String> {
        for (number, (path, route)) in routes.routes.iter().enumerate() {
            let name = self.free_name(&format!("{}{path}", item.hosts[0]));
            let is_holder = number == 0;
            let mut text = format!("hosts: {}\n", sequence(&item.hosts));
            if !path.is_empty() {
                _ = writeln!(text, "path: {}", scalar(path));
            }
            let (mut vars, code) = match &route.fate {
                RequestFate::Backend(backend) => {
                    let (keys, vars) = site_keys(&self.index.proxies[*backend], self.model, item)?;
                    text += &keys;
                    if is_holder && routes.has_tls && routes.to_https.is_none() {
                        text.push_str("redirect: false\n");
                    }
                    (vars, routes.to_https.filter(|_| is_holder))
                }
                RequestFate::Redirect { url, code } => {
                    _ = writeln!(text, "redirect: {}", scalar(url));
                    (Vec::new(), Some(*code))
                }
                _ => continue,
            };
            if is_holder {
                text += &self.holder_keys(&name, routes.has_tls, item);
            }
            text += &allow(route);
            if !route.logins.is_empty() {
                let secret = format!("users_{}", name.replace('-', "_"));
                _ = writeln!(text, "auth: {{ users: {secret} }}");
                let reason = format!(
                    "passwords are not copied: store `name:password` lines with `windlass secret set {secret}`"
                );
                item.notes.insert(item.origins[0].review(reason));
            }
            vars.extend(
                code.filter(|code| *code != 302)
                    .map(|code| format!("redirect_code: {code}")),
            );
            let mut lines = routes.guards.get(path).cloned().unwrap_or_default();
            match route.stripped.as_str() {
                "" => {}
                prefix if prefix == path => text.push_str("strip_path: true\n"),
                prefix => lines.push(strip_line(prefix)),
            }
            if !lines.is_empty() {
                vars.push(format!("backend: {}", sequence(lines)));
            }
            if !vars.is_empty() {
                _ = writeln!(text, "vars: {{ haproxy: {{ {} }} }}", vars.join(", "));
            }
            item.texts.push((format!("sites/{name}.yaml"), text));
        }
        Ok(())
    }

    /// What only one site of a host states.
    fn holder_keys(&self, name: &str, has_tls: bool, item: &mut DraftItem) -> String {
        let mut keys = String::new();
        let has_wildcard = item.hosts.iter().any(|host| host.starts_with('*'));
        let can_order = self
            .model
            .cluster
            .acme
            .as_ref()
            .is_some_and(|acme| !has_wildcard || acme.dns.is_some());
        if has_tls && can_order && !item.hosts.iter().any(|host| self.resolves_elsewhere(host)) {
            keys.push_str("tls: true\n");
            item.notes.insert(item.origins[0].review(
                "the certificate is not copied: HTTPS starts once the worker has ordered one, or after `windlass cert import`",
            ));
        } else if has_tls {
            _ = writeln!(keys, "tls: {{ certificate: {} }}", scalar(name));
            item.texts.push((
                format!("certificates/{name}.yaml"),
                format!("names: {}\n", sequence(&item.hosts)),
            ));
            item.notes.insert(item.origins[0].review(
                "the certificate is not copied: provide its PEM file, see `windlass help certificates`",
            ));
        }
        let zones = &self.model.zones;
        if !item
            .hosts
            .iter()
            .any(|host| zones.keys().any(|zone| is_under(host, zone.as_str())))
        {
            keys.push_str("dns: { manage: false }\n");
        }
        keys
    }

    /// An imported zone may still point to the old server, where no order could be validated.
    fn resolves_elsewhere(&self, host: &str) -> bool {
        match host
            .parse::<HostName>()
            .map(|host| reach(self.model, &self.records, &host))
        {
            Ok(Routing::Ways(ways)) => ways.iter().any(|way| way.node.is_none()),
            _ => false,
        }
    }

    /// A section in TCP mode.
    pub(super) fn forward(&mut self, section: usize) -> Result<DraftItem, String> {
        let index = self.index;
        let proxy = &index.proxies[section];
        require_plain_listener(proxy)?;
        let mut analysis = HostAnalysis {
            router: HostRouter::new(index, ""),
            host: "",
            differences: BTreeSet::new(),
        };
        // The first pass may reach a backend that names further networks.
        analysis.route((section, &proxy.binds[0]), false, "")?;
        let route = analysis.route((section, &proxy.binds[0]), false, "")?;
        let RequestFate::Backend(backend) = route.fate else {
            return Err("no connection of an ordinary client reaches a server".to_owned());
        };
        let backend = &index.proxies[backend];
        let server = match backend.servers.as_slice() {
            [server]
                if !server.has("ssl")
                    && !server.has("disabled")
                    && !backend.section.is_http()
                    && (server.ports.is_empty() || server.port().is_some()) =>
            {
                server
            }
            _ => {
                return Err(
                    "a forward has exactly one server, which it reaches over plain TCP".to_owned(),
                );
            }
        };
        let at = &proxy.section.header.at;
        let mut item = DraftItem {
            origins: vec![at.clone()],
            ..DraftItem::default()
        };
        item.lines
            .extend(analysis.router.lines.into_iter().cloned());
        item.lines
            .extend(proxy.binds.iter().map(|bind| bind.at.clone()));
        item.notes.extend(
            analysis
                .differences
                .into_iter()
                .map(|reason| at.review(reason)),
        );
        item.notes.extend(analysis.router.lost);
        account_for(server, backend.section, &mut item);
        let listen: BTreeSet<&String> = proxy.binds.iter().map(|bind| &bind.ports).collect();
        let (listen, role) = (
            sequence(listen),
            scalar(self.model.cluster.edge.role.as_str()),
        );
        let to = target(server, self.model);
        let text =
            format!("listen: {listen}\non: {{ role: {role} }}\nto: {{ {to} }}\n") + &allow(&route);
        let name = self.free_name(proxy.section.name());
        item.texts.push((format!("forwards/{name}.yaml"), text));
        Ok(item)
    }
}

fn target(server: &ProxyEndpoint, model: &Model) -> String {
    let mut keys = match node_at(model, &server.host) {
        Some((node, network)) => format!("node: {}, network: {}", scalar(node), scalar(network)),
        None => format!("address: {}", scalar(&server.host)),
    };
    keys.extend(server.port().map(|port| format!(", port: {port}")));
    if server.has("send-proxy-v2") {
        keys.push_str(", proxy_protocol: v2");
    } else if server.has("send-proxy") {
        keys.push_str(", proxy_protocol: v1");
    }
    keys
}

fn allow(route: &PathRoute) -> String {
    if route.allow.is_empty() {
        return String::new();
    }
    format!("allow: {}\n", sequence(&route.allow))
}

fn require_plain_listener(proxy: &ProxySection<'_>) -> Result<(), String> {
    if proxy
        .binds
        .iter()
        .any(|bind| !bind.is_wildcard() || bind.has("ssl") || bind.has("accept-proxy"))
    {
        return Err(
            "a forward listens on all addresses, without TLS or the PROXY protocol".to_owned(),
        );
    }
    if proxy
        .rules
        .iter()
        .any(|rule| rule.phase == RulePhase::UseBackend && rule.condition.acls().next().is_some())
    {
        return Err("a forward cannot choose among backends".to_owned());
    }
    Ok(())
}
