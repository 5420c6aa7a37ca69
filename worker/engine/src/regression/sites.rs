//! Compares what visitors get from each edge: sites, pages that are none, and forwards.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use windlass_model::ids::NodeName;
use windlass_model::model::definitions::Client;
use windlass_model::model::names::HostPattern;
use windlass_model::model::ports::Protocol;
use windlass_model::model::regressions::RegressionKind as Kind;
use windlass_model::model::{Defined, Site};

use super::commit::Commit;
use super::difference::Regression;
use super::expectation::ExpectedBehaviour;
use super::intent::{Intents, NodeAddress};
use super::query::{Behaviour, PageAnswer, PageClient, ProbeAnswer, ProbeQuery, ProbeRequest};
use crate::plan::site_rules::expects_login;

/// Those of edited sites come first.
const MOST_HOSTS: usize = 64;
/// So many are also visited slowly, and at an edge's second address.
const MOST_THOROUGH: usize = 8;
/// Each request from a node starts a process there.
const MOST_FROM_NODES: usize = 1;
const UNKNOWN_HOST: &str = "http://windlass.invalid";
const STATUS_PAGES: [&str; 3] = ["/stats", "/haproxy?stats", "/metrics"];

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) enum SiteRule {
    Served(WantedPage),
    /// It was not found, and no definition asks for it.
    Absent,
    Forwarded,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct WantedPage {
    /// The application's, which tells sites with the same content from those that got mixed up.
    port: Option<u16>,
    /// The site's, for one that is given the port of another.
    #[serde(default)]
    file: String,
    is_guarded: bool,
    #[serde(default)]
    expects_login: bool,
    /// Whoever was refused still has to be.
    keeps_guard: bool,
    redirects: bool,
    is_edited: bool,
}

/// What shows that an edge answers in the place of an application.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct SiteExpectations {
    pub(super) all: Vec<ExpectedBehaviour<SiteRule>>,
    /// Fingerprints of the proxy's own files, and of the texts quoted in them.
    proxy_pages: BTreeSet<String>,
    /// The roll changes no application.
    changes_only_proxy: bool,
}

/// An edge's public address.
struct Entrance<'a> {
    node: &'a NodeName,
    address: &'a NodeAddress,
    is_first: bool,
}

impl Entrance<'_> {
    fn page(&self, url: &str, client: PageClient, rule: SiteRule) -> ExpectedBehaviour<SiteRule> {
        let port = if url.starts_with("https:") { 443 } else { 80 };
        let url = url.to_owned();
        self.expect(port, ProbeRequest::Page { url, client }, rule)
    }

    fn expect(
        &self,
        port: u16,
        request: ProbeRequest,
        rule: SiteRule,
    ) -> ExpectedBehaviour<SiteRule> {
        ExpectedBehaviour {
            query: ProbeQuery {
                from: None,
                node: self.node.clone(),
                to: SocketAddr::new(self.address.dialled, port),
                request,
            },
            rule,
            needs: Vec::new(),
            affected_by: Vec::new(),
        }
    }
}

fn entrances<'a>(intents: &'a Intents, nodes: &[&NodeName]) -> Vec<Entrance<'a>> {
    let mut all = Vec::new();
    for (node, intent) in intents.iter().filter(|(node, _)| nodes.contains(node)) {
        let public = intent
            .addresses
            .iter()
            .filter(|it| it.is_public && it.is_for_worker);
        all.extend(public.enumerate().map(|(index, address)| Entrance {
            node,
            address,
            is_first: index == 0,
        }));
    }
    all
}

/// One host of a site.
struct Visit<'a> {
    site: &'a Defined<Site>,
    rank: usize,
    url: String,
    wanted: WantedPage,
    /// The same without TLS, where that must redirect.
    plain_url: Option<String>,
}

impl<'a> Visit<'a> {
    fn new(
        commit: &Commit<'_>,
        edited: &BTreeSet<&str>,
        site: &'a Defined<Site>,
        host: &HostPattern,
        rank: usize,
    ) -> Self {
        let holder = commit.model.holder(site, host);
        let is_secure = commit.is_secure(site, host);
        let path = site.paths().next().map_or("", |path| path.as_str());
        let url = |scheme: &str| format!("{scheme}://{}{path}/", host.example());
        let is_edited = edited.contains(&*site.file);
        let is_alias = site.redirected().iter().any(|it| it.value == *host);
        let keeps_allow = site.allow.as_ref().is_some_and(|clients| {
            let has_network = clients
                .iter()
                .any(|it| matches!(it.value, Client::Network(_)));
            !(is_edited || has_network && edited.contains("cluster.yaml"))
        });
        Self {
            site,
            rank,
            url: url(if is_secure { "https" } else { "http" }),
            plain_url: (is_secure && holder.redirect.to_https()).then(|| url("http")),
            wanted: WantedPage {
                port: site.port.map(|port| port.get()),
                file: site.file.to_string(),
                is_guarded: site.is_guarded(),
                expects_login: expects_login(site),
                keeps_guard: !is_alias && (site.auth.is_some() || keeps_allow),
                redirects: is_alias || site.redirect.url().is_some(),
                is_edited,
            },
        }
    }

    fn at(
        &self,
        entrance: &Entrance<'_>,
        changes_only_proxy: bool,
    ) -> Vec<ExpectedBehaviour<SiteRule>> {
        let page = |client| entrance.page(&self.url, client, SiteRule::Served(self.wanted.clone()));
        let is_thorough = self.rank < MOST_THOROUGH;
        let mut all = Vec::new();
        if entrance.is_first || is_thorough {
            all.push(page(PageClient::Plain));
        }
        // A machine that is no node gets no other request than the health check sends.
        if !self.site.addresses().is_empty() {
            return all;
        }
        if let Some(peer) = entrance
            .address
            .peers
            .first()
            .filter(|_| self.rank < MOST_FROM_NODES)
        {
            let mut from_peer = page(PageClient::Plain);
            from_peer.query.from = Some(peer.clone());
            all.push(from_peer);
        }
        if !entrance.is_first {
            return all;
        }
        all.extend(is_thorough.then(|| page(PageClient::Slow)));
        all.extend((self.rank == 0).then(|| page(PageClient::Parallel)));
        let mut allowed = self.site.allow.iter().flat_map(|clients| clients.iter());
        all.extend(allowed.find_map(|client| match &client.value {
            Client::Addresses(network) => Some(page(PageClient::Claiming(network.addr()))),
            Client::Network(_) => None,
        }));
        all.extend(self.plain_url.iter().map(|url| {
            let wanted = WantedPage {
                redirects: true,
                keeps_guard: false,
                ..self.wanted.clone()
            };
            entrance.page(url, PageClient::Plain, SiteRule::Served(wanted))
        }));
        let has_new_lines = self.wanted.is_edited && !self.site.vars.is_empty();
        if changes_only_proxy
            && (has_new_lines && is_thorough || !self.wanted.is_edited && self.rank == 0)
        {
            let urls = STATUS_PAGES.map(|path| format!("{}{path}", self.url.trim_end_matches('/')));
            all.extend(urls.map(|url| entrance.page(&url, PageClient::Plain, SiteRule::Absent)));
        }
        all
    }
}

impl SiteExpectations {
    pub(super) fn new(commit: &Commit<'_>, intents: &Intents, tunnel_turns: &[NodeName]) -> Self {
        let model = commit.model;
        let role = model.cluster.edge.role.as_str();
        let edges = model.nodes.iter().filter(|(_, node)| node.has_role(role));
        let edges = Vec::from_iter(edges.map(|(name, _)| name));
        let entrances = entrances(intents, &edges);
        let changes_only_proxy = commit.changes().all(|it| commit.is_proxy(&it.component));
        let edited = commit.edited_files();
        let mut sites = Vec::from_iter(model.sites.values());
        sites.retain(|site| !site.is_closed());
        sites.sort_by_key(|site| (!site.addresses().is_empty(), !edited.contains(&*site.file)));
        let hosts = sites
            .into_iter()
            .flat_map(|site| site.names().map(move |host| (site, host)));
        let mut all = forwards(commit, intents, tunnel_turns);
        for (rank, (site, host)) in hosts.take(MOST_HOSTS).enumerate() {
            let visit = Visit::new(commit, &edited, site, host, rank);
            let instances = model.instances(site);
            let may_move = !changes_only_proxy || visit.wanted.is_edited;
            let behind = instances
                .iter()
                .copied()
                .filter(|node| !edges.contains(node));
            let behind = Vec::from_iter(behind.cloned());
            for entrance in &entrances {
                let mut needs = vec![entrance.node.clone()];
                if may_move && !instances.contains(&entrance.node) {
                    needs.extend(instances.iter().copied().chain(tunnel_turns).cloned());
                }
                all.extend(
                    visit
                        .at(entrance, changes_only_proxy)
                        .into_iter()
                        .map(|it| ExpectedBehaviour {
                            needs: needs.clone(),
                            affected_by: behind.clone(),
                            ..it
                        }),
                );
            }
        }
        for entrance in entrances.iter().filter(|entrance| entrance.is_first) {
            let urls = STATUS_PAGES
                .iter()
                .chain(&["/"])
                .map(|path| format!("{UNKNOWN_HOST}{path}"));
            all.extend(urls.map(|url| entrance.page(&url, PageClient::Plain, SiteRule::Absent)));
        }
        Self {
            all,
            proxy_pages: proxy_pages(commit),
            changes_only_proxy,
        }
    }

    pub(super) fn judge(
        &self,
        ExpectedBehaviour { query, rule, .. }: &ExpectedBehaviour<SiteRule>,
        before: &Behaviour,
        now: &ProbeAnswer,
    ) -> Option<Regression> {
        let ProbeRequest::Page { url, client } = &query.request else {
            let port = query.to.port().to_string();
            let what = format!("the service behind port {port} no longer responds");
            return (*now != ProbeAnswer::Granted)
                .then(|| Regression::of(query, Kind::ForwardSilent, &port, &what));
        };
        let was = page_of(before, query)?;
        let (kind, what) = match (rule, now) {
            (SiteRule::Absent, ProbeAnswer::Page(now)) if now.status == 200 => {
                (Kind::SiteExposed, "is now served".to_owned())
            }
            (SiteRule::Served(_), ProbeAnswer::Failed(why)) => {
                (Kind::SiteBroken, format!("now fails: {why}"))
            }
            (SiteRule::Served(wanted), ProbeAnswer::Page(now)) => {
                match self.status_change(url, wanted, was, now) {
                    Some(kind) => {
                        let to = now.location.as_ref().map(|to| format!(" to {to}"));
                        (
                            kind,
                            format!("now answers {}{}", now.status, to.unwrap_or_default()),
                        )
                    }
                    None => (
                        Kind::SiteReplaced,
                        self.replacement(query, wanted, before, now)?.to_owned(),
                    ),
                }
            }
            _ => return None,
        };
        let (kind, whom) = match (client, kind) {
            (PageClient::Plain, _) => (kind, ""),
            (PageClient::Slow, Kind::SiteBroken) => (Kind::SlowClient, " to a slow client"),
            (PageClient::Parallel, Kind::SiteBroken) => {
                (Kind::ParallelClient, " to a client with six connections")
            }
            (PageClient::Claiming(_), Kind::SiteExposed) => (kind, " to a forged X-Forwarded-For"),
            _ => return None,
        };
        let what = format!("{url} answered {}{whom} and {what}", was.status);
        Some(Regression::of(query, kind, url, &what))
    }

    fn status_change(
        &self,
        url: &str,
        wanted: &WantedPage,
        was: &PageAnswer,
        now: &PageAnswer,
    ) -> Option<Kind> {
        let is_untouched = self.changes_only_proxy && !wanted.is_edited;
        let loops = |page: &PageAnswer| {
            page.location
                .as_deref()
                .is_some_and(|to| to == url || to == "/" && url.matches('/').count() == 3)
        };
        let is_broken = match (was.status, now.status) {
            // A rate limit may be meant for just such a burst as these probes.
            (_, 429) => false,
            (401 | 403, 200..=399) if wanted.keeps_guard => return Some(Kind::SiteExposed),
            (300..=399, 200..300) if wanted.redirects => return Some(Kind::SiteExposed),
            (_, 401 | 403) if wanted.is_guarded => false,
            (_, 401) if wanted.expects_login => false,
            (_, 408 | 500..) | (200..300, 400..) => true,
            // A redirect to https that the commit removes may have hidden an error.
            (300..=399, 400..) => wanted.redirects || is_untouched && url.starts_with("https:"),
            (_, 300..=399) if loops(now) => !loops(was),
            (200..300, 300..=399) => is_untouched && !wanted.redirects,
            _ => false,
        };
        is_broken.then_some(Kind::SiteBroken)
    }

    /// Content changes all the time, so only a page that is known to be another one counts.
    fn replacement(
        &self,
        query: &ProbeQuery,
        wanted: &WantedPage,
        before: &Behaviour,
        now: &PageAnswer,
    ) -> Option<&'static str> {
        let was = page_of(before, query)?;
        if was.status >= 400 || now.status >= 300 || was.fingerprint == now.fingerprint {
            return None;
        }
        let is_proxys = |page: &PageAnswer| {
            page.fingerprint
                .as_ref()
                .is_some_and(|it| self.proxy_pages.contains(it))
        };
        let lost_date = self.changes_only_proxy && was.has_date && !now.has_date;
        if is_proxys(now) && !is_proxys(was) || lost_date {
            return Some("now shows a page of the proxy instead of the application");
        }
        let same_content = self.all.iter().filter_map(|other| {
            let SiteRule::Served(site) = &other.rule else {
                return None;
            };
            let content = page_of(before, &other.query)?.fingerprint.as_ref()?;
            (Some(content) == now.fingerprint.as_ref()).then_some((site.port, &site.file))
        });
        let sites = BTreeSet::from_iter(same_content);
        // A new version of an application may well look like its staging site.
        let may_be_rerouted = self.changes_only_proxy || wanted.is_edited;
        (may_be_rerouted && !sites.is_empty() && !sites.contains(&(wanted.port, &wanted.file)))
            .then_some("now shows another site")
    }
}

fn page_of<'a>(behaviour: &'a Behaviour, query: &ProbeQuery) -> Option<&'a PageAnswer> {
    match behaviour.answers.get(query)? {
        ProbeAnswer::Page(page) => Some(page),
        _ => None,
    }
}

impl SiteRule {
    pub(super) fn can_worsen(&self, query: &ProbeQuery, before: &Behaviour) -> bool {
        let status = page_of(before, query).map(|page| page.status);
        match self {
            Self::Served(_) => matches!(status, Some(200..=399 | 401 | 403)),
            // The edge also answers so for a site that is still to come.
            Self::Absent => status == Some(404) && Self::is_known_host(query, before),
            Self::Forwarded => before.answers.get(query) == Some(&ProbeAnswer::Granted),
        }
    }

    fn is_known_host(query: &ProbeQuery, before: &Behaviour) -> bool {
        let ProbeRequest::Page { url, .. } = &query.request else {
            return false;
        };
        url.starts_with(UNKNOWN_HOST)
            || before.beside(query).any(|(other, answer)| {
                matches!((&other.request, answer), (ProbeRequest::Page { url: root, .. }, ProbeAnswer::Page(page))
                    if page.status < 400 && url.starts_with(root))
            })
    }
}

/// Only those that are open to everyone and lead to a node.
fn forwards(
    commit: &Commit<'_>,
    intents: &Intents,
    tunnel_turns: &[NodeName],
) -> Vec<ExpectedBehaviour<SiteRule>> {
    let mut all = Vec::new();
    for forward in commit
        .model
        .forwards
        .values()
        .filter(|it| it.allow.is_none() && !it.is_stopped)
    {
        let ports = forward
            .listen
            .iter()
            .find(|it| it.protocol == Protocol::Tcp);
        let (Some(target), Some(ports)) = (forward.to.node.as_deref(), ports) else {
            continue;
        };
        let port = forward.to.port.map_or(ports.first, |port| port.get());
        if intents
            .get(target)
            .is_none_or(|it| it.spared.iter().any(|ports| ports.contains(&port)))
        {
            continue;
        }
        let entrances = entrances(intents, &commit.model.nodes_of(&forward.placement()));
        all.extend(entrances.iter().filter(|it| it.is_first).map(|entrance| {
            ExpectedBehaviour {
                needs: tunnel_turns
                    .iter()
                    .chain([target, entrance.node])
                    .cloned()
                    .collect(),
                ..entrance.expect(ports.first, ProbeRequest::Greeting, SiteRule::Forwarded)
            }
        }));
    }
    all
}

fn proxy_pages(commit: &Commit<'_>) -> BTreeSet<String> {
    let (mut pages, mut seen) = (BTreeSet::new(), BTreeSet::new());
    for release in commit.bundle.releases.values() {
        let files = release.meta.files.iter();
        let contents = files
            .filter(|(_, file)| {
                !file.secret && commit.is_proxy(&file.component) && seen.insert(file.digest)
            })
            .filter_map(|(path, _)| release.contents.get(path));
        for content in contents {
            let text = String::from_utf8_lossy(content);
            let quoted = text
                .lines()
                .flat_map(|line| line.split('"').skip(1).step_by(2));
            let texts = BTreeSet::from_iter(quoted)
                .into_iter()
                .map(|it| it.replace("\\n", "\n"));
            pages.extend(texts.filter_map(|text| PageAnswer::fingerprint(text.as_bytes())));
            pages.extend(PageAnswer::fingerprint(content));
        }
    }
    pages
}
