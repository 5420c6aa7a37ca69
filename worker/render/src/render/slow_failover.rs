//! Finds values that work today, and make the later loss of a node last far longer. No probe can
//! show that. The limits are far above the defaults, and apply to older copies of components too.

use std::collections::BTreeSet;

use serde_json::Value;
use windlass_model::codes::components::SLOW_FAILOVER;
use windlass_model::finding::{Finding, Findings, Location};
use windlass_model::model::scalars::Seconds;
use windlass_model::model::{Model, Placement, derive, without_accepted};

use super::inputs::Inputs;
use super::values::lines_of;
use super::vars::{place_of_var, var};
use crate::component::variables::milliseconds;

const LONGEST_TTL: Seconds = Seconds::new(4 * 3600);
const SHORTEST_EXPIRY: Seconds = Seconds::new(24 * 3600);
const STAYS_IN_DNS: &str = "keeps sending clients to a lost node";
const STAYS_IN_USE: &str = "delays or prevents the failover between instances";

/// Component, variable, the setting within it (empty: the variable itself), limit in seconds, harm.
const LIMITS: [(&str, &str, &str, u32, &str); 8] = [
    ("haproxy", "check_interval", "", 20, STAYS_IN_USE),
    ("haproxy", "standby_interval", "", 60, STAYS_IN_USE),
    ("consul-dns", "ttl", "", 300, STAYS_IN_DNS),
    ("dns-failover", "ttl", "", 300, STAYS_IN_DNS),
    ("home-dns", "ttl", "", LONGEST_TTL.get(), STAYS_IN_DNS),
    (
        "gluster",
        "ping_timeout",
        "",
        60,
        "blocks the volume that long when a node is lost",
    ),
    (
        "galera",
        "settings",
        "evs.suspect_timeout",
        60,
        "blocks writes that long when a member is lost",
    ),
    (
        "openvpn",
        "options",
        "ping-restart",
        300,
        "keeps a dead tunnel that long",
    ),
];

/// The messages leave the values out, so that a step towards the limit is no new warning.
pub(super) fn slow_failover(inputs: &Inputs<'_>) -> Findings {
    let mut findings = Findings::default();
    if inputs.model.nodes.len() > 1 {
        findings.extend(variables(inputs));
        findings.extend(long_ttls(inputs.model));
        findings.extend(short_expiries(inputs.model));
        findings.extend(sites(inputs.model));
        findings.extend(proxy_template(inputs));
    }
    without_accepted(findings, inputs.snapshot)
}

fn warning(message: String, remedy: &str, at: Location) -> Finding {
    let hint = format!("{remedy}, or keep it with the comment `# accept: {SLOW_FAILOVER}`");
    Finding::warning(SLOW_FAILOVER, message).at(at).hint(hint)
}

fn variables(inputs: &Inputs<'_>) -> Vec<Finding> {
    let mut found = Vec::new();
    for (component, key, setting, limit, harm) in LIMITS {
        let Some(folder) = inputs.components.get(component) else {
            continue;
        };
        for (_, node) in folder.members(inputs.model) {
            let text = var(inputs.model, folder, node, key)
                .map(Value::to_string)
                .unwrap_or_default();
            let rest = text.rsplit_once(setting).filter(|_| !setting.is_empty());
            let text = rest
                .map(|(_, rest)| rest)
                .or_else(|| setting.is_empty().then_some(text.as_str()));
            let word =
                text.and_then(|text| text.split(['"', ' ', '=', ';']).find(|it| !it.is_empty()));
            // An old copy of haproxy passes a number on, which HAProxy reads as milliseconds.
            let length = word.and_then(if component == "haproxy" {
                proxy_time
            } else {
                milliseconds
            });
            if length > Some(i128::from(limit) * 1000) {
                let name = if setting.is_empty() { key } else { setting };
                let message = format!(
                    "{component}'s `{name}` above {} {harm}",
                    Seconds::new(limit)
                );
                let at = place_of_var(inputs.snapshot, folder, node, key);
                found.push(warning(message, "lower it", at));
            }
        }
    }
    found
}

/// The TTLs of records that spread clients over several edges, or give a site's host an edge.
fn long_ttls(model: &Model) -> Vec<Finding> {
    let is_long = |ttl: Option<&Seconds>| ttl > Some(&LONGEST_TTL);
    let has_long = model
        .sites
        .values()
        .any(|site| is_long(site.dns.ttl.as_deref()))
        || model.zones.values().any(|zone| {
            zone.ttl.value > LONGEST_TTL || zone.records.iter().any(|it| is_long(it.ttl.as_deref()))
        });
    if !has_long
        || model
            .nodes_of(&Placement::Role(model.cluster.edge.role.clone()))
            .len()
            < 2
    {
        return Vec::new();
    }
    let edges = Vec::from_iter(
        derive::edge_addresses(model)
            .iter()
            .map(ToString::to_string),
    );
    let hosts = BTreeSet::from_iter(
        model
            .sites
            .values()
            .flat_map(|site| site.held())
            .map(|it| it.as_str()),
    );
    let mut places = BTreeSet::new();
    for (name, sets) in derive::zones(model) {
        let Some(zone) = model.zones.get(name) else {
            continue;
        };
        for set in sets.iter().filter(|set| set.ttl > LONGEST_TTL) {
            let is_site = hosts.contains(format!("{}.{name}", set.name).trim_start_matches("@."));
            let count = set.values.iter().filter(|it| edges.contains(it)).count();
            if count > 1 || count == 1 && is_site {
                let site = model
                    .sites
                    .values()
                    .find(|site| *site.file == *set.from.file);
                let record = zone
                    .records
                    .iter()
                    .find(|it| zone.place(&it.name) == set.from);
                let of_site = site.and_then(|site| Some(site.place(&site.dns.ttl?)));
                let ttl = record.and_then(|record| record.ttl).unwrap_or(zone.ttl);
                places.insert(of_site.unwrap_or_else(|| zone.place(&ttl)));
            }
        }
    }
    let message = format!(
        "a TTL above {LONGEST_TTL} {STAYS_IN_DNS}, long after you have removed its records"
    );
    let places = places.into_iter();
    places
        .map(|at| warning(message.clone(), "write `ttl: 1h`", at))
        .collect()
}

fn short_expiries(model: &Model) -> impl Iterator<Item = Finding> {
    let zones = model.zones.iter().filter(|(_, zone)| {
        zone.expire.is_written()
            && zone.expire.value < SHORTEST_EXPIRY
            && !model.nodes_of(&zone.secondaries).is_empty()
    });
    zones.map(|(name, zone)| {
        let message = format!("with `expire` below {SHORTEST_EXPIRY}, all name servers drop {name} soon after its primary is lost");
        warning(message, "write `expire: 14d`", zone.place(&zone.expire))
    })
}

fn sites(model: &Model) -> Vec<Finding> {
    let mut found = Vec::new();
    for site in model.sites.values() {
        let mut settings = Vec::new();
        if let Some(status) = site
            .health
            .status
            .iter()
            .find(|it| matches!(it.value, 500 | 502..=504))
        {
            settings.push((format!("a healthy status of {status}"), site.place(status)));
        }
        for (key, prefix) in [("backend", ""), ("server", "server ")] {
            if let Some(value) = site.vars.get("haproxy").and_then(|vars| vars.get(key)) {
                let lines = lines_of(value).unwrap_or_default();
                let slow = lines
                    .iter()
                    .filter_map(|line| slow_setting(&format!("{prefix}{line}")));
                settings.extend(slow.map(|setting| (setting, site.place(value))));
            }
        }
        settings.retain(|_| model.instances(site).len() + site.addresses().len() > 1);
        for (setting, at) in settings {
            found.push(warning(
                format!("{setting} {STAYS_IN_USE}"),
                "remove it",
                at,
            ));
        }
    }
    found
}

fn proxy_template(inputs: &Inputs<'_>) -> Vec<Finding> {
    const FILE: &str = "components/haproxy/haproxy.cfg.tera";
    let text = String::from_utf8_lossy(inputs.snapshot.file(FILE).unwrap_or_default());
    // Single servers, such as the ACME client, may rightly be unchecked.
    let lines = (1..)
        .zip(text.lines())
        .filter(|(_, line)| !line.contains("no-check"));
    let found = lines.filter_map(|(number, line)| {
        let message = format!("{} {STAYS_IN_USE}", slow_setting(line)?);
        Some(warning(
            message,
            "restore the starter's value",
            Location::new(FILE, number, 1),
        ))
    });
    found.collect()
}

/// Names the setting in a line of haproxy.cfg that delays or prevents a failover.
fn slow_setting(line: &str) -> Option<String> {
    let words = Vec::from_iter(line.split('#').next()?.split_whitespace());
    let is_long = |time: &str| proxy_time(time) > Some(20_000);
    match words.as_slice() {
        ["timeout", name @ ("connect" | "check"), time] if is_long(time) => {
            Some(format!("`timeout {name}` above 20s"))
        }
        ["retries", "0"]
        | ["retry-on", "none"]
        | ["option", "persist"]
        | ["no", "option", "redispatch" | "httpchk"]
        | ["option", "redispatch", "0"] => Some(format!("`{}`", words.join(" "))),
        ["server", ..] if words.contains(&"no-check") => Some("`no-check`".to_owned()),
        ["server" | "default-server", options @ ..] => slow_checks(options),
        _ => None,
    }
}

/// A server changes its state after a number of checks, so their product counts.
fn slow_checks(options: &[&str]) -> Option<String> {
    let value = |name: &str| proxy_time(options.windows(2).rfind(|pair| pair[0] == name)?[1]);
    let pairs = [
        ("inter", "fall", 2),
        ("fastinter", "fall", 2),
        ("downinter", "rise", 1),
    ];
    pairs.into_iter().find_map(|(interval, count, default)| {
        let each = value(interval).or_else(|| value("inter")).unwrap_or(2000);
        let delay = each.saturating_mul(value(count).unwrap_or(default));
        (delay > 45_000).then(|| format!("`{interval}` times `{count}` above 45s"))
    })
}

/// In milliseconds, which is also HAProxy's unit for a plain number.
fn proxy_time(text: &str) -> Option<i128> {
    text.parse().ok().or_else(|| milliseconds(text))
}
