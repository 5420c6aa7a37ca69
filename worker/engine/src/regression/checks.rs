//! Chooses what each node checks itself with checks.sh: its units, its limits, what its proxy does
//! with ordinary requests, and the health check's `watch` entries.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr};

use serde::{Deserialize, Serialize};
use windlass_model::gate::Probe;
use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::model::SitesByHost;
use windlass_model::release::ReleaseMeta;
use windlass_model::shell::shell_quote;

use super::challenges;
use super::commit::Commit;
use super::intent::{Intents, NodeIntent};
use crate::plan::var_lists::texts;

const MOST_ROUTES: usize = 64;
const MOST_RULE_PATHS: usize = 4;
/// Edited sites come first. One other shows what a rule does to all.
const MOST_VISITED: usize = 8;

/// Calls of the functions of checks.sh.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct NodeChecks {
    own_turn: Vec<String>,
    /// They may depend on any node, and so rightly fail while the nodes differ.
    last_turn: Vec<String>,
}

impl NodeChecks {
    pub(super) fn script(&self, is_own_turn: bool, is_last_turn: bool) -> Option<String> {
        let own = self.own_turn.iter().filter(|_| is_own_turn);
        let calls = own.chain(self.last_turn.iter().filter(|_| is_last_turn));
        let calls = Vec::from_iter(calls.map(String::as_str)).join(" &\n");
        let functions = include_str!("checks.sh");
        (!calls.is_empty()).then(|| format!("{functions}{calls} &\nwait\necho end\n"))
    }
}

pub(super) fn all(commit: &Commit<'_>, intents: &Intents) -> BTreeMap<NodeName, NodeChecks> {
    let changed = BTreeSet::from_iter(commit.changes().map(|change| &change.component));
    let requests = ProxyRequests::new(commit);
    let mut all = BTreeMap::new();
    for (node, intent) in intents {
        let Some(release) = commit.bundle.releases.get(node) else {
            continue;
        };
        let mut checks = NodeChecks {
            own_turn: Vec::new(),
            last_turn: watches(commit, &release.meta, &changed),
        };
        if let Some(turn) = commit.plan.turns.get(node) {
            checks.own_turn = units(commit, &release.meta);
            checks.own_turn.push("limits".to_owned());
            let mut changes = turn.changes.iter();
            // A renewed certificate changes no rule.
            if changes.any(|change| !change.secret && commit.is_proxy(&change.component)) {
                checks.own_turn.extend(requests.calls(intent));
            }
        }
        all.insert(node.clone(), checks);
    }
    all
}

fn call<'a>(function: &str, arguments: impl IntoIterator<Item = &'a str>) -> String {
    let words = Vec::from_iter(arguments.into_iter().map(shell_quote));
    format!("{function} {}", words.join(" "))
}

/// Membership checks start, stop and heal these between rolls.
fn is_clustered(commit: &Commit<'_>, name: &ComponentName) -> bool {
    let folder = commit.components.get(name.as_str());
    folder.is_some_and(|folder| folder.definition.members.is_some())
}

/// A component with gates decides itself whether a new unit must run.
fn units(commit: &Commit<'_>, release: &ReleaseMeta) -> Vec<String> {
    let mut by_verdict = BTreeMap::<&str, Vec<&str>>::new();
    for component in &release.components {
        let name = &component.name;
        if !component.units.is_empty() && !is_clustered(commit, name) {
            let has_gate = release.gates.iter().any(|gate| gate.component == *name);
            let verdict = if has_gate { "failed" } else { "wrong" };
            let arguments = by_verdict.entry(verdict).or_insert_with(|| vec![verdict]);
            arguments.extend(component.units.iter().map(String::as_str));
        }
    }
    Vec::from_iter(by_verdict.into_values().map(|words| call("units", words)))
}

/// Those of the components that change, or come after one that does.
fn watches(
    commit: &Commit<'_>,
    release: &ReleaseMeta,
    changed: &BTreeSet<&ComponentName>,
) -> Vec<String> {
    let is_affected = |name: &ComponentName| {
        let folder = commit.components.get(name.as_str());
        let mut earlier = folder.iter().flat_map(|folder| &folder.definition.after);
        changed.contains(name) || earlier.any(|other| changed.contains(&other.value))
    };
    // Applications may restart together with their database or with Docker.
    let restarts_members = changed.iter().any(|name| is_clustered(commit, name));
    // One application's failed job must not roll back the release of another.
    let edited = commit.edited_files();
    let is_bystander = |application: &str| {
        let folder = format!("stacks/{application}/");
        let mut files = edited.iter();
        files.all(|file| file.starts_with("stacks/") && !file.starts_with(&folder))
    };
    let entries = release
        .components
        .iter()
        .filter(|component| is_affected(&component.name) && !is_clustered(commit, &component.name))
        .flat_map(|component| &component.watch);
    let calls = entries.filter_map(|entry| {
        let Probe::Command { run, .. } = &entry.probe else {
            return None;
        };
        let watch = &entry.watch;
        // A value, such as the age of the last backup, follows a change only later.
        let is_exempt = watch.quiet
            || watch.value.is_some()
            || watch.application.is_some() && restarts_members
            || watch.application.as_deref().is_some_and(is_bystander)
            || entry.needs.iter().any(|node| commit.plan.skips(node));
        // The label becomes an entry of `policy.accept`, which is plain YAML.
        let label = entry.subject(&release.node).replace([':', '#'], "");
        (!is_exempt).then(|| call("watch_entry", [label.as_str(), run.as_str()]))
    });
    calls.collect()
}

#[derive(Default)]
struct ProxyRequests {
    /// The kind of regression, the site that must get the request, and its URL.
    routes: Vec<[String; 3]>,
    visited: Vec<String>,
}

impl ProxyRequests {
    fn new(commit: &Commit<'_>) -> Self {
        let (model, edited) = (commit.model, commit.edited_files());
        let (by_host, rule_paths) = (SitesByHost::new(model), rule_paths(commit, &edited));
        let mut requests = Self::default();
        for host in challenges::proven_hosts(commit) {
            let route = ["acme-blocked", "-", &challenges::url(&host)].map(str::to_owned);
            requests.routes.push(route);
        }
        let mut sites = Vec::from_iter(model.sites.values());
        sites.retain(|site| site.redirect.url().is_none() && !site.is_closed());
        sites.sort_by_key(|site| !edited.contains(&*site.file));
        // A rule in a template may single out any site.
        let edits_template = edited.iter().any(|file| file.starts_with("components/"));
        let mut has_unedited = false;
        for site in sites.into_iter().take(MOST_ROUTES) {
            let is_edited = edited.contains(&*site.file);
            let start = format!("{}/", site.paths().next().map_or("", |path| path.as_str()));
            for (index, host) in site.hosts.iter().enumerate() {
                let is_secure = commit.is_secure(site, host);
                let (scheme, host) = (if is_secure { "https" } else { "http" }, host.example());
                let foreign = rule_paths.iter().filter(|_| !is_edited && !has_unedited);
                for path in foreign.chain([&start]) {
                    let url = format!("{scheme}://{host}{path}");
                    let owner = by_host.site_at(&host, path);
                    let route =
                        owner.map(|(name, _)| ["site-replaced".into(), name.to_string(), url]);
                    requests.routes.extend(route);
                }
                if index == 0 && !site.is_guarded() && !has_unedited {
                    requests.visited.push(format!("{scheme}://{host}{start}"));
                    has_unedited = !is_edited && !edits_template;
                }
            }
        }
        requests.routes.truncate(MOST_ROUTES);
        requests.visited.truncate(MOST_VISITED);
        requests
    }

    fn calls(&self, intent: &NodeIntent) -> Vec<String> {
        let mut held = intent.addresses.iter().map(|address| address.held);
        let edge = held.find(IpAddr::is_ipv4);
        let edge = edge
            .unwrap_or_else(|| Ipv4Addr::LOCALHOST.into())
            .to_string();
        let routes = [&edge].into_iter().chain(self.routes.iter().flatten());
        self.visited
            .iter()
            .map(|url| call("clients", [edge.as_str(), url.as_str()]))
            .chain([call("routes", routes.map(String::as_str))])
            .collect()
    }
}

/// The paths in the proxy lines of edited sites. A rule that forgets its host takes them from the
/// other sites too.
fn rule_paths(commit: &Commit<'_>, edited: &BTreeSet<&str>) -> Vec<String> {
    let sites = commit.model.sites.values();
    let lines = sites
        .filter(|site| edited.contains(&*site.file))
        .flat_map(|site| site.vars.values())
        .filter_map(|vars| vars.get("frontend"))
        .flat_map(|lines| texts(Some(&lines.value)));
    let text = Vec::from_iter(lines).join(" ");
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "/._-".contains(c);
    text.split_whitespace()
        .filter(|word| word.starts_with('/') && word.chars().all(is_plain))
        .take(MOST_RULE_PATHS)
        .map(str::to_owned)
        .collect()
}
