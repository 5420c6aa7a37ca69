//! A backend's servers and settings as keys of a site.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use windlass_model::model::Model;
use windlass_model::model::names::{Host, UrlPath};
use windlass_model::model::scalars::Seconds;

use super::config::CfgSection;
use super::endpoint::ProxyEndpoint;
use super::proxy::ProxySection;
use crate::draft::{DraftItem, scalar, sequence};

/// HAProxy's own check takes every 2xx and 3xx.
const HEALTHY: &str = "200, 204, 301, 302, 303, 307, 308";

/// The node that has this address or name, and the network of the address.
pub(super) fn node_at<'a>(model: &'a Model, host: &str) -> Option<(&'a str, &'a str)> {
    model
        .nodes
        .iter()
        .filter(|(_, node)| !node.is_retired())
        .find_map(|(name, node)| {
            let (network, _) = node
                .addresses
                .iter()
                .find(|(_, address)| host.parse() == Ok(address.value) || host == name.as_str())?;
            Some((name.as_str(), network.as_str()))
        })
}

/// Returns the keys, and the variables for `haproxy`.
pub(super) fn site_keys(
    proxy: &ProxySection<'_>,
    model: &Model,
    item: &mut DraftItem,
) -> Result<(String, Vec<String>), String> {
    let is_active = |server: &ProxyEndpoint| {
        !server.has("backup")
            && !server.has("disabled")
            && !server.has_value("weight", "0")
            && site_port(server).is_some()
            && server.host.parse::<Host>().is_ok()
    };
    let kind = |server: &ProxyEndpoint| {
        (
            site_port(server),
            server.has("ssl"),
            server.is_loopback(),
            node_at(model, &server.host).is_some(),
        )
    };
    let first = proxy
        .servers
        .iter()
        .find(|server| is_active(server))
        .ok_or("its backend has no active server with a fixed address and port")?;
    let mut hosts = BTreeSet::new();
    for server in &proxy.servers {
        if is_active(server) && kind(server) == kind(first) {
            hosts.insert(
                node_at(model, &server.host).map_or(server.host.as_str(), |(node, _)| node),
            );
            account_for(server, proxy.section, item);
        } else {
            let reason = "the servers of a site are all active, share one port, and are either all nodes or all not";
            item.notes.insert(server.at.not_imported(reason));
        }
    }
    let port = site_port(first).unwrap_or_default();
    let on = placement(first, &hosts, model, item);
    let mut keys = format!("on: {{ {on} }}\nport: {port}\n");
    if first.ports.is_empty() {
        item.notes.insert(first.at.review(format!(
            "HAProxy connected to the port that the client used; the site uses {port}"
        )));
    }
    keys += scheme(first, model, item);
    keys += &balancing(proxy.section, hosts.len(), item);
    keys += &health(proxy.section, item);
    keys.extend(timeout(proxy.section, item));
    let proxied = ["send-proxy", "send-proxy-v2"]
        .into_iter()
        .filter(|option| first.has(option));
    Ok((
        keys,
        proxied
            .take(1)
            .map(|option| format!("server: {option}"))
            .collect(),
    ))
}

fn scheme(server: &ProxyEndpoint, model: &Model, item: &mut DraftItem) -> &'static str {
    if !server.has("ssl") {
        return match server.has_value("proto", "h2") {
            true => "scheme: h2c\n",
            false => "",
        };
    }
    let is_public = !server.is_private() && node_at(model, &server.host).is_none();
    if is_public && server.has_value("verify", "none") {
        let reason = "HAProxy accepted any certificate; the site verifies a public server's, and needs `vars.haproxy.ca` for a self-signed one";
        item.notes.insert(server.at.review(reason));
    }
    "scheme: https\n"
}

fn site_port(server: &ProxyEndpoint) -> Option<u16> {
    match server.ports.as_str() {
        "" if server.has("ssl") => Some(443),
        "" => Some(80),
        _ => server.port(),
    }
}

/// Marks the line as imported, and lists the options that are not.
pub(super) fn account_for(server: &ProxyEndpoint, section: &CfgSection, item: &mut DraftItem) {
    item.lines.insert(server.at.clone());
    item.lines.extend(
        section
            .setting("default-server")
            .map(|line| line.at.clone()),
    );
    let mut lost = Vec::new();
    let mut options = server.options.iter().map(String::as_str).peekable();
    while let Some(option) = options.next() {
        match (option, options.peek().copied()) {
            ("check" | "ssl" | "no-ssl" | "check-ssl" | "send-proxy" | "send-proxy-v2", _) => {}
            ("inter" | "rise" | "fall" | "cookie" | "init-addr" | "id", _)
            | ("weight", Some("1"))
            | ("verify", Some("none"))
            | ("proto", Some("h2")) => {
                options.next();
            }
            _ => lost.push(option),
        }
    }
    if !lost.is_empty() {
        item.notes.insert(server.at.not_imported(format!(
            "the server is imported without `{}`",
            lost.join(" ")
        )));
    }
}

fn balancing(section: &CfgSection, servers: usize, item: &mut DraftItem) -> String {
    let cookie = section.setting("cookie");
    item.notes
        .extend(cookie.map(|line| line.at.review("`backend: sticky` uses a cookie of its own")));
    match section.setting("balance") {
        Some(line) if servers > 1 && line.word(1) != "roundrobin" => {
            item.notes.insert(line.at.not_imported(
                "a site balances by round robin, or by a cookie with `backend: sticky`",
            ));
        }
        line => item.lines.extend(line.map(|line| line.at.clone())),
    }
    match cookie {
        Some(_) => "backend: sticky\n".to_owned(),
        None if servers > 1 => "backend: balance\n".to_owned(),
        None => String::new(),
    }
}

fn health(section: &CfgSection, item: &mut DraftItem) -> String {
    let Some(option) = section.setting("option httpchk") else {
        // Windlass always checks over HTTP, where HAProxy at most connected.
        return format!("health: {{ status: [{HEALTHY}, 400, 401, 403, 404, 405] }}\n");
    };
    let mut keys = String::new();
    for line in section
        .setting("http-check send")
        .into_iter()
        .chain([option])
    {
        let words = line.words();
        let path = words.iter().find(|word| word.parse::<UrlPath>().is_ok());
        if let Some(path) = path.filter(|_| keys.is_empty()) {
            _ = write!(keys, "path: {}, ", scalar(path));
        }
        let is_plain = |word: &&str| {
            matches!(*word, "meth" | "uri" | "ver" | "GET" | "HTTP/1.1") || Some(word) == path
        };
        if !words[2..].iter().all(is_plain) {
            item.notes.insert(line.at.review(
                "the health check is now a GET with the site's first host, and no other headers",
            ));
        }
        item.lines.insert(line.at.clone());
    }
    let expected = section.setting("http-check expect status").filter(|line| {
        line.word(3)
            .split(',')
            .all(|status| status.parse::<u16>().is_ok())
    });
    item.lines.extend(expected.map(|line| line.at.clone()));
    let statuses = expected.map_or_else(
        || HEALTHY.to_owned(),
        |line| line.word(3).replace(',', ", "),
    );
    format!("health: {{ {keys}status: [{statuses}] }}\n")
}

fn timeout(section: &CfgSection, item: &mut DraftItem) -> Option<String> {
    let line = section.setting("timeout server")?;
    let digits = line.word(2).trim_end_matches(char::is_alphabetic);
    let unit = match &line.word(2)[digits.len()..] {
        "" | "ms" => 1,
        "s" => 1000,
        "m" => 60_000,
        "h" => 3_600_000,
        "d" => 86_400_000,
        _ => return None,
    };
    let milliseconds = digits
        .parse::<u32>()
        .ok()?
        .checked_mul(unit)
        .filter(|time| *time > 0)?;
    item.lines.insert(line.at.clone());
    Some(format!(
        "timeout: {}\n",
        Seconds::new(milliseconds.div_ceil(1000))
    ))
}

fn placement(
    first: &ProxyEndpoint,
    hosts: &BTreeSet<&str>,
    model: &Model,
    item: &mut DraftItem,
) -> String {
    if first.host == "127.0.0.1" && hosts.len() == 1 {
        item.notes.insert(
            first.at.review(
                "the application is assumed to run on every edge node; otherwise narrow `on`",
            ),
        );
        format!("role: {}", scalar(model.cluster.edge.role.as_str()))
    } else if node_at(model, &first.host).is_some() {
        item.notes.insert(first.at.review(
            "on a node, the application must listen on 127.0.0.1 and in the `internal` network",
        ));
        format!("nodes: {}", sequence(hosts))
    } else {
        format!("address: {}", sequence(hosts))
    }
}
