//! Describes one host in the terms of sites, from what happens to requests for each of its paths,
//! from each network that the rules name, with and without TLS.

use std::collections::{BTreeMap, BTreeSet};

use ipnet::IpNet;

use super::guards::{PrefixRoutes, guard_lines};
use super::route::{PathRoute, Routes};
use super::router::{HostRouter, ProxyBind, RequestFate};
use super::sample::SimulatedRequest;

/// Paths times client networks.
const MAX_CASES: usize = 1000;
const DEFAULT_REDIRECT_CODE: u16 = 302;

#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct HostRoutes {
    pub(super) has_tls: bool,
    /// The status of the redirect from HTTP, if there is one.
    pub(super) to_https: Option<u16>,
    pub(super) routes: Routes,
    /// Further access rules of each route, as HAProxy lines.
    pub(super) guards: BTreeMap<String, Vec<String>>,
}

struct Observation {
    is_tls: bool,
    is_named: bool,
    routes: Routes,
    prefixes: PrefixRoutes,
}

pub(super) struct HostAnalysis<'a> {
    pub(super) router: HostRouter<'a>,
    pub(super) host: &'a str,
    /// What the sites will do differently.
    pub(super) differences: BTreeSet<String>,
}

impl<'a> HostAnalysis<'a> {
    /// `is_given`: the host comes from the command line, and not from a rule.
    pub(super) fn routes(
        &mut self,
        entries: &[ProxyBind<'a>],
        is_given: bool,
    ) -> Result<HostRoutes, String> {
        let seen = self.observe(entries)?;
        if !is_given && !seen.iter().any(|one| one.is_named) {
            return Err("no public frontend on port 80 or 443 names it".to_owned());
        }
        let (plain, secure) = (agreed(&seen, false)?, agreed(&seen, true)?);
        // A host that only the HTTP frontend routes does not belong to the default backend of HTTPS.
        let secure = secure.filter(|secure| {
            secure.is_named
                || !plain.is_some_and(|plain| {
                    plain.is_named
                        && plain.routes != secure.routes
                        && plain.routes.get("").is_some_and(PathRoute::is_served)
                })
        });
        let main = secure
            .or(plain)
            .ok_or("no frontend on port 80 or 443 serves it to an ordinary client")?;
        let mut to_https = None;
        if main.is_tls && plain.is_none_or(|plain| plain.routes != main.routes) {
            let mut is_same = plain.is_some();
            for (path, route) in plain.iter().flat_map(|plain| &plain.routes) {
                match route.fate {
                    RequestFate::ToHttps(code) => to_https = Some(code),
                    RequestFate::Backend(_) => is_same = false,
                    _ => is_same &= main.routes.get(path) == Some(route),
                }
            }
            if !is_same {
                self.differences
                    .insert("all plain HTTP is now redirected to HTTPS".to_owned());
            }
            to_https = to_https.or(Some(DEFAULT_REDIRECT_CODE));
        }
        let routes = self.distinct(&main.routes)?;
        Ok(HostRoutes {
            has_tls: main.is_tls,
            to_https,
            guards: guard_lines(&routes, &main.prefixes, &mut self.router.lost),
            routes,
        })
    }

    /// Repeats until the requests have met no further paths and networks.
    fn observe(&mut self, entries: &[ProxyBind<'a>]) -> Result<Vec<Observation>, String> {
        loop {
            let (paths, networks) = (self.router.paths.clone(), self.router.networks.len());
            if paths.len() * (networks + 1) > MAX_CASES {
                return Err(format!(
                    "its rules distinguish more than {MAX_CASES} combinations of path and client"
                ));
            }
            self.differences.clear();
            let mut seen = Vec::new();
            for &(section, bind) in entries {
                let is_http = self.router.index.proxies[section].section.is_http();
                let is_tls = bind.has("ssl") || bind.port() == Some(443) && !is_http;
                self.router.is_named = false;
                let (mut routes, mut prefixes) = (Routes::new(), PrefixRoutes::new());
                for named in &paths {
                    self.router.refused_by = None;
                    let mut route = self.route((section, bind), is_tls, &named.prefix)?;
                    let is_covered = named.site_path.is_some() && named.prefix.ends_with('/');
                    let rule = self.router.refused_by.filter(|_| !is_covered).cloned();
                    prefixes.insert(named.prefix.clone(), (route.clone(), rule));
                    if let Some(path) = &named.site_path {
                        if !is_covered {
                            route = self.route((section, bind), is_tls, &format!("{path}/"))?;
                        }
                        routes.insert(path.clone(), route);
                    }
                }
                seen.push(Observation {
                    is_tls,
                    is_named: self.router.is_named,
                    routes,
                    prefixes,
                });
            }
            if (paths.len(), networks) == (self.router.paths.len(), self.router.networks.len()) {
                return Ok(seen);
            }
        }
    }

    pub(super) fn route(
        &mut self,
        entry: ProxyBind<'a>,
        is_tls: bool,
        prefix: &str,
    ) -> Result<PathRoute, String> {
        let below = format!("{prefix}*");
        let mut request = SimulatedRequest {
            host: self.host,
            path: &below,
            stripped: 0,
            is_tls,
            port: entry.1.port(),
            client: None,
            has_password: false,
        };
        let public = self.request(entry, request);
        let public_took_default = self.router.took_default;
        let mut by_route: BTreeMap<PathRoute, Vec<IpNet>> = BTreeMap::new();
        for network in Vec::from_iter(self.router.networks.keys().copied()) {
            request.client = Some(network);
            by_route
                .entry(self.request(entry, request))
                .or_default()
                .push(network);
        }
        let excluded = by_route.remove(&public).unwrap_or_default();
        let Some((special, allow)) = by_route.pop_first() else {
            return Ok(public);
        };
        let is_private = public_took_default && special.is_served() && special.fate != public.fate;
        if (public.is_served() || matches!(public.fate, RequestFate::ToHttps(_))) && !is_private {
            let reason =
                "this ACCESS RULE is not enforced: a public site treats all client addresses alike";
            for network in allow.iter().chain(by_route.values().flatten()) {
                let rules = self.router.networks.get(network).into_iter().flatten();
                self.router
                    .lost
                    .extend(rules.map(|rule| rule.not_imported(reason)));
            }
            return Ok(public);
        }
        let has_holes = excluded
            .iter()
            .any(|hole| allow.iter().any(|network| network.contains(hole)));
        if has_holes || !by_route.is_empty() {
            return Err(
                "its rules for client addresses are more than one list of allowed networks"
                    .to_owned(),
            );
        }
        if public.is_served() {
            self.differences.insert(
                "clients outside `allow` now get 403 instead of the default backend".to_owned(),
            );
        }
        Ok(PathRoute { allow, ..special })
    }

    fn request(&mut self, entry: ProxyBind<'a>, mut request: SimulatedRequest<'_>) -> PathRoute {
        let mut fate = self.router.route(entry, &mut request);
        if fate == RequestFate::NeedsPassword {
            (request.has_password, request.stripped) = (true, 0);
            fate = self.router.route(entry, &mut request);
        }
        let stripped = match fate {
            RequestFate::Backend(_) => &request.path[..request.stripped],
            _ => "",
        };
        PathRoute {
            fate,
            logins: std::mem::take(&mut self.router.logins),
            stripped: stripped.to_owned(),
            allow: Vec::new(),
        }
    }

    /// The paths that need a site of their own.
    fn distinct(&mut self, all: &Routes) -> Result<Routes, String> {
        let mut routes = Routes::new();
        for (path, route) in all {
            let parent = routes
                .iter()
                .rfind(|(above, _)| path.starts_with(&format!("{above}/")))
                .map(|(_, parent)| parent.clone());
            let route = match (&route.fate, &parent) {
                _ if route.is_served() => route.clone(),
                // Without a site of its own, the path would reach its parent's application.
                (_, Some(parent)) => {
                    self.differences.insert(format!(
                        "{path} reached no server, and is closed with `allow: [127.0.0.1]`"
                    ));
                    let loopback = std::net::IpAddr::from([127_u8, 0, 0, 1]);
                    PathRoute {
                        allow: vec![loopback.into()],
                        ..parent.clone()
                    }
                }
                (RequestFate::Unsupported(reason), None) => return Err(reason.clone()),
                (_, None) => continue,
            };
            if parent.as_ref() != Some(&route) {
                routes.insert(path.clone(), route);
            }
        }
        if routes.is_empty() {
            return Err("no request of an ordinary client reaches a server".to_owned());
        }
        Ok(routes)
    }
}

/// What the frontends of one scheme do. Those that name the host take precedence.
fn agreed(seen: &[Observation], is_tls: bool) -> Result<Option<&Observation>, String> {
    let is_named = seen.iter().any(|one| one.is_tls == is_tls && one.is_named);
    let mut relevant = seen.iter().filter(|one| {
        one.is_tls == is_tls
            && one.is_named == is_named
            && one
                .routes
                .values()
                .any(|route| route.fate != RequestFate::Refused)
    });
    let first = relevant.next();
    if first.is_some_and(|first| relevant.any(|other| other.routes != first.routes)) {
        return Err("several frontends route it differently".to_owned());
    }
    Ok(first)
}
