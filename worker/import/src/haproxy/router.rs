//! Follows simulated requests for one host through the rules, as HAProxy would. Translating rule by
//! rule would get their order, negations and shadowing wrong.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use ipnet::IpNet;

use super::acl::AclTest;
use super::endpoint::ProxyEndpoint;
use super::proxy::ProxySection;
use super::rule::{ProxyRule, RuleAction, RulePhase};
use super::sample::{NamedPath, SimulatedRequest};
use crate::notes::ImportNote;
use crate::sources::InputLine;

const MAX_HOPS: usize = 4;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum RequestFate {
    /// By its index among the sections.
    Backend(usize),
    Redirect {
        url: String,
        code: u16,
    },
    ToHttps(u16),
    Refused,
    NeedsPassword,
    Unsupported(String),
}

/// A `bind`, with the index of its section.
pub(super) type ProxyBind<'a> = (usize, &'a ProxyEndpoint);

pub(super) struct ProxyIndex<'a> {
    pub(super) proxies: &'a [ProxySection<'a>],
    pub(super) binds: Vec<ProxyBind<'a>>,
    backends: BTreeMap<&'a str, usize>,
}

impl<'a> ProxyIndex<'a> {
    pub(super) fn new(proxies: &'a [ProxySection<'a>]) -> Self {
        let (mut binds, mut backends) = (Vec::new(), BTreeMap::new());
        for (index, proxy) in proxies.iter().enumerate() {
            binds.extend(proxy.binds.iter().map(|bind| (index, bind)));
            if !proxy.section.header.begins("frontend") {
                backends.insert(proxy.section.name(), index);
            }
        }
        Self {
            proxies,
            binds,
            backends,
        }
    }
}

enum Decision {
    Final(RequestFate),
    Switch(usize),
    Continue,
}

pub(super) struct HostRouter<'a> {
    pub(super) index: &'a ProxyIndex<'a>,
    host: &'a str,
    /// By section and TLS: the rules that the host does not rule out.
    rules: BTreeMap<(usize, bool), Rc<[&'a ProxyRule]>>,
    /// What these rules distinguish.
    pub(super) paths: BTreeSet<NamedPath>,
    pub(super) networks: BTreeMap<IpNet, Vec<&'a InputLine>>,
    /// The rules about these networks that no site can express.
    pub(super) lost: BTreeSet<ImportNote>,
    /// The lines that took effect.
    pub(super) lines: BTreeSet<&'a InputLine>,
    /// Whether a request has passed a section that names the host.
    pub(super) is_named: bool,
    /// Whether the latest request fell through to `default_backend`.
    pub(super) took_default: bool,
    /// The latest rule that kept a request from its server.
    pub(super) refused_by: Option<&'a InputLine>,
    /// The sets of users whose password has made a difference.
    pub(super) logins: BTreeSet<String>,
}

impl<'a> HostRouter<'a> {
    pub(super) fn new(index: &'a ProxyIndex<'a>, host: &'a str) -> Self {
        Self {
            index,
            host,
            rules: BTreeMap::new(),
            paths: BTreeSet::from([whole_path("")]),
            networks: BTreeMap::new(),
            lost: BTreeSet::new(),
            lines: BTreeSet::new(),
            is_named: false,
            took_default: false,
            refused_by: None,
            logins: BTreeSet::new(),
        }
    }

    pub(super) fn route(
        &mut self,
        mut entry: ProxyBind<'a>,
        request: &mut SimulatedRequest<'_>,
    ) -> RequestFate {
        let index = self.index;
        let unsupported = |reason: &str| RequestFate::Unsupported(reason.to_owned());
        let mut is_encrypted = request.is_tls;
        for _ in 0..MAX_HOPS {
            let (frontend, bind) = entry;
            if bind.has_value("verify", "required") {
                return unsupported("its frontend requires client certificates");
            }
            self.lines.insert(&bind.at);
            is_encrypted &= !bind.has("ssl");
            let backend = match self.pass(frontend, request) {
                RequestFate::Backend(backend) => backend,
                other => return other,
            };
            let proxy = &index.proxies[backend];
            if let [server] = proxy.servers.as_slice()
                && let Some(next) = index
                    .binds
                    .iter()
                    .find(|(_, bind)| server.connects_to(bind))
            {
                self.lines.insert(&server.at);
                entry = *next;
            } else if is_encrypted {
                return unsupported(
                    "TLS is passed through, whereas a site terminates it; `scheme: https` would encrypt it again",
                );
            } else if proxy.servers.is_empty() {
                return unsupported("its backend has no `server` line");
            } else if proxy.section.setting("use-server").is_some() {
                return unsupported("its backend chooses with `use-server`");
            } else {
                return RequestFate::Backend(backend);
            }
        }
        unsupported("its backend loops back to HAProxy")
    }

    /// Through one frontend and its backend.
    fn pass(&mut self, frontend: usize, request: &mut SimulatedRequest<'_>) -> RequestFate {
        let index = self.index;
        let proxy = &index.proxies[frontend];
        self.took_default = false;
        let backend = match (
            self.decide(frontend, request, RulePhase::UseBackend),
            proxy.default_backend,
        ) {
            (Decision::Final(fate), _) => return fate,
            (Decision::Switch(backend), _) => backend,
            (Decision::Continue, Some(line)) => {
                self.took_default = true;
                self.lines.insert(&line.at);
                match index.backends.get(line.word(1)) {
                    Some(backend) => *backend,
                    None => return missing(line.word(1)),
                }
            }
            (Decision::Continue, None) if proxy.servers.is_empty() => return RequestFate::Refused,
            (Decision::Continue, None) => return RequestFate::Backend(frontend),
        };
        match self.decide(backend, request, RulePhase::Redirect) {
            Decision::Final(fate) => fate,
            _ => RequestFate::Backend(backend),
        }
    }

    fn decide(
        &mut self,
        section: usize,
        request: &mut SimulatedRequest<'_>,
        last: RulePhase,
    ) -> Decision {
        let mut accepted = None;
        let rules = self.rules_of(section, request);
        for &rule in rules.iter() {
            if rule.phase > last || accepted == Some(rule.phase) || !self.test(rule, request) {
                continue;
            }
            self.lines.insert(&rule.at);
            let supported = rule
                .condition
                .acls()
                .filter(|acl| !matches!(acl.test, AclTest::Unsupported { .. }));
            self.lines.extend(supported.map(|acl| &acl.at));
            let fate = match &rule.action {
                RuleAction::Accept => {
                    accepted = Some(rule.phase);
                    continue;
                }
                RuleAction::StripPrefix(prefix) => {
                    let rest = request.path[request.stripped..].strip_prefix(prefix.as_str());
                    if rest.is_some_and(|rest| rest.starts_with('/')) {
                        request.stripped += prefix.len();
                    }
                    continue;
                }
                RuleAction::Deny => RequestFate::Refused,
                RuleAction::AskPassword => RequestFate::NeedsPassword,
                RuleAction::Unsupported(reason) => RequestFate::Unsupported(reason.clone()),
                RuleAction::Redirect {
                    to,
                    keeps_path,
                    code,
                } => redirect(to.value(request), *keeps_path, *code, request),
                RuleAction::UseBackend(format) => {
                    match self.index.backends.get(format.value(request).as_str()) {
                        Some(backend) => {
                            // A backend without servers is a common way to refuse.
                            if self.index.proxies[*backend].servers.is_empty() {
                                self.refused_by = Some(&rule.at);
                            }
                            return Decision::Switch(*backend);
                        }
                        // A computed name that does not exist ends the search.
                        None if format.sample.is_some() => break,
                        None => missing(&format.before),
                    }
                }
            };
            self.refused_by = Some(&rule.at);
            return Decision::Final(fate);
        }
        Decision::Continue
    }

    /// Whether the rule applies. Records what else it would distinguish.
    fn test(&mut self, rule: &ProxyRule, request: &SimulatedRequest<'_>) -> bool {
        let applies = rule.condition.matches(request);
        let anonymous = SimulatedRequest {
            has_password: false,
            ..*request
        };
        if request.has_password && rule.condition.matches(&anonymous) != applies {
            for acl in rule.condition.acls() {
                if let AclTest::Password(users) = &acl.test {
                    self.logins.insert(users.clone());
                }
            }
        }
        // After `/app` was stripped, a rule about `/admin` is about the visitor's `/app/admin`.
        let stripped = &request.path[..request.stripped];
        if !stripped.is_empty() {
            let paths = named_paths(rule, self.host).into_iter();
            self.paths.extend(paths.map(|path| NamedPath {
                prefix: format!("{stripped}{}", path.prefix),
                site_path: path.site_path.map(|path| format!("{stripped}{path}")),
            }));
        }
        applies
    }

    fn rules_of(&mut self, section: usize, request: &SimulatedRequest<'_>) -> Rc<[&'a ProxyRule]> {
        let index = self.index;
        let proxy = &index.proxies[section];
        self.is_named |= proxy.hosts.contains_key(self.host);
        let key = (section, request.is_tls);
        if let Some(rules) = self.rules.get(&key) {
            return Rc::clone(rules);
        }
        self.lines.insert(&proxy.section.header.at);
        let rules: Rc<[&'a ProxyRule]> = proxy
            .rules
            .iter()
            .filter(|rule| rule.condition.concerns_host(request))
            .collect();
        for &rule in rules.iter() {
            for acl in rule.condition.acls() {
                if let AclTest::Source(networks) = &acl.test {
                    for network in networks {
                        self.networks.entry(*network).or_default().push(&rule.at);
                    }
                }
            }
            self.paths.extend(named_paths(rule, self.host));
        }
        self.rules.insert(key, Rc::clone(&rules));
        rules
    }
}

fn whole_path(path: &str) -> NamedPath {
    NamedPath {
        prefix: format!("{path}/"),
        site_path: Some(path.to_owned()),
    }
}

fn named_paths(rule: &ProxyRule, host: &str) -> Vec<NamedPath> {
    let mut paths = Vec::new();
    for acl in rule.condition.acls() {
        if let AclTest::Text(sample, _) = &acl.test {
            paths.extend(sample.paths_of(host));
        }
    }
    match &rule.action {
        RuleAction::UseBackend(to) | RuleAction::Redirect { to, .. } => {
            paths.extend(to.sample.iter().flat_map(|sample| sample.paths_of(host)));
        }
        RuleAction::StripPrefix(prefix) => paths.push(whole_path(prefix)),
        _ => {}
    }
    paths
}

fn missing(backend: &str) -> RequestFate {
    RequestFate::Unsupported(format!(
        "the backend `{backend}` is in none of the given files"
    ))
}

/// A site's redirect keeps the path if, and only if, its URL has none.
fn redirect(
    mut url: String,
    keeps_path: bool,
    code: u16,
    request: &SimulatedRequest<'_>,
) -> RequestFate {
    if url.starts_with('/') && !url.starts_with("//") {
        let scheme = if request.is_tls { "https" } else { "http" };
        url = format!("{scheme}://{}{url}", request.host);
    }
    let has_path = url.matches('/').count() > 2;
    if keeps_path && url.strip_prefix("https://") == Some(request.host) {
        RequestFate::ToHttps(code)
    } else if keeps_path && has_path || url.contains('*') {
        RequestFate::Unsupported("a site's redirect cannot build this URL".to_owned())
    } else {
        url.extend((!keeps_path && !has_path).then_some('/'));
        RequestFate::Redirect { url, code }
    }
}
