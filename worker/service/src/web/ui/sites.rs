//! The view "Sites": whether each answers, where its names lead, its certificate, where it runs; and
//! the ports in use.

use std::collections::{BTreeMap, BTreeSet};

use axum::response::Response;
use serde_json::{Value, json};
use windlass_model::collect::CollectMap as _;
use windlass_model::model::names::Label;
use windlass_model::model::{Model, Site, zone_of};
use windlass_model::release::Audience;
use windlass_report::report::escape::clean;
use windlass_report::report::message::Text;
use windlass_report::report::node_list::node_list;

use super::certificates;
use super::html::escaped;
use super::layout::Template;
use super::top::Top;
use super::view::{MOST_ROWS, PageView};
use crate::certificates::CertificateView;
use crate::overview::headline::StateMark;
use crate::roll::cluster_observation::ObservedNodes;
use crate::roll::observation_details::SiteLookup;

static SITES: Template = Template::new(include_str!("sites.html"));

/// Of a site's names; the rest is counted.
const MOST_NAMES: usize = 3;

type Healths<'a> = BTreeMap<&'a Label, (StateMark, String)>;

pub(super) async fn show(view: PageView) -> Response {
    let main = match view.known().nodes() {
        Some(observation) => main(&view, observation),
        None => Top::plain(StateMark::Wait, &"No site was rolled out yet".into()).render(),
    };
    view.respond("sites", &"Sites".into(), main)
}

fn main(view: &PageView, observation: &ObservedNodes) -> anyhow::Result<String> {
    let (model, healths) = (&*observation.model, healths(view));
    let certificates = view
        .known()
        .certificates
        .iter()
        .flat_map(|own| &own.certificates);
    let certificates = certificates.flat_map(|own| own.sites.iter().map(move |site| (site, own)));
    let certificates: BTreeMap<&Label, &CertificateView> = certificates.collect_map();
    let not_asked = (StateMark::Wait, "unknown".to_owned());
    let health = |name: &Label| healths.get(name).unwrap_or(&not_asked);
    let mut sites: Vec<_> = model.sites.iter().collect();
    sites.sort_by_key(|(name, _)| {
        let is_ending = certificates
            .get(name)
            .is_some_and(|own| !own.findings.is_empty());
        let is_astray = view
            .known()
            .observation
            .dns
            .get(*name)
            .and_then(astray)
            .is_some();
        (health(name).0.min(StateMark::Wait), !is_astray, !is_ending)
    });
    let found = sites.into_iter().filter(|(name, site)| {
        view.search.finds(|| {
            let hosts: Vec<_> = site.names().map(|own| own.as_str()).collect();
            let nodes: Vec<_> = model
                .instances(site)
                .iter()
                .map(|own| own.as_str())
                .collect();
            format!(
                "{name} {} {} {}",
                hosts.join(" "),
                nodes.join(" "),
                port(site)
            )
        })
    });
    let rows = view.search.rows(found, |(name, site)| {
        let (mark, words) = health(name);
        let certificate = certificates
            .get(name)
            .map(|own| certificates::left(view, own));
        json!({
            "name": names(site),
            "mark": mark.class(),
            "health": words,
            "dns": dns(view, model, name, site),
            "certificate": certificate.map(|(mark, words)| json!({ "mark": mark, "left": words })),
            "on": runs_on(model, site),
            "port": port(site),
        })
    });
    SITES.render(&json!({
        "top_html": top(view, observation, &healths).render()?,
        "rows": rows,
        "ports": ports(view, model),
    }))
}

/// What is wrong with it in public DNS.
fn astray(dns: &SiteLookup) -> Option<String> {
    match dns {
        SiteLookup::Nowhere(host) => Some(format!("{host} has no address")),
        SiteLookup::Elsewhere(host, address) => Some(format!("{host} resolves to {address}")),
        SiteLookup::Here => None,
    }
}

/// Without an answer of public DNS, what the definitions say.
fn dns(view: &PageView, model: &Model, name: &Label, site: &Site) -> Value {
    let zone = site.main_host().and_then(|host| zone_of(model, host));
    let (mark, words) = match (view.known().observation.dns.get(name).map(astray), zone) {
        (Some(Some(words)), _) => (StateMark::Warn.class(), words),
        (Some(None), _) => ("", "resolves here".to_owned()),
        (None, Some((zone, _))) => ("", format!("in {zone}")),
        (None, None) => ("", "external DNS".to_owned()),
    };
    json!({ "mark": mark, "words": words })
}

fn top(view: &PageView, observation: &ObservedNodes, healths: &Healths<'_>) -> Top {
    let mut open = view.overview.alerts.firing();
    let mut top = match open.find(|alert| alert.key.kind.is_about_sites()) {
        Some(alert) => Top::of_alert(view, alert),
        None => {
            let worst = healths.values().map(|(mark, _)| *mark).min();
            let headline =
                observation.facts.sites.sentence().unwrap_or_else(|| {
                    match observation.model.sites.is_empty() {
                        true => "The cluster has no sites".into(),
                        false => "No site was checked".into(),
                    }
                });
            Top::plain(worst.unwrap_or(StateMark::Wait), &headline)
        }
    };
    let unwell = healths.values().filter(|(mark, _)| *mark < StateMark::Wait);
    let dns = &view.known().observation.dns;
    let astray: Vec<String> = dns.values().filter_map(astray).collect();
    let sites = observation.model.sites.len();
    top.shape = format!("{sites} {} {} {}", unwell.count(), dns.len(), astray.len());
    if !astray.is_empty() {
        let astray = Text::list(astray, MOST_NAMES).plain();
        top.add(&format!("<b>In public DNS {}.</b>", escaped(&astray)));
    }
    top.add(&format!(
        "Last checked: {}, at each name server and each edge.",
        view.moment(observation.at)
    ));
    top
}

fn healths(view: &PageView) -> Healths<'_> {
    let known = view.known();
    let fresh = known
        .observation
        .health
        .iter()
        .filter(|health| !health.is_stale(&known.now));
    let sites = fresh
        .flat_map(|health| &health.facts.sites)
        .filter_map(|status| {
            let (state, reason) = (status.word(), status.reason().plain());
            let words = if reason.is_empty() {
                state.to_owned()
            } else {
                format!("{state}: {reason}")
            };
            Some((
                status.site.as_ref()?,
                (StateMark::of_health(status.state), words),
            ))
        });
    sites.collect_map()
}

fn names(site: &Site) -> String {
    let path = site.paths().next().map_or("", |own| own.as_str());
    let names = site
        .hosts
        .iter()
        .map(|host| format!("{}{path}", host.as_str()));
    Text::list(names, MOST_NAMES).plain()
}

fn runs_on(model: &Model, site: &Site) -> String {
    match (site.redirect.url(), site.addresses()) {
        (Some(url), _) => clean(&format!("redirects to {url}")),
        (None, []) => node_list(model.instances(site)),
        (None, hosts) => Text::list(hosts.iter().map(|own| own.to_string()), MOST_NAMES).plain(),
    }
}

fn port(site: &Site) -> String {
    site.port
        .as_ref()
        .map(|own| own.to_string())
        .unwrap_or_default()
}

/// Those of components and forwards; the applications' stand with their sites.
fn ports(view: &PageView, model: &Model) -> Vec<Value> {
    let of_sites: BTreeSet<u16> = model
        .sites
        .values()
        .flat_map(|own| &own.port)
        .map(|own| own.value.into())
        .collect();
    let mut all: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for own in view.known().observation.ports.iter() {
        if own.listens || !of_sites.contains(&own.first) {
            let to = match (&own.to, own.on.as_deref()) {
                (_, Some("local")) => "its own machine".to_owned(),
                (Audience::Everyone, None) => "everyone".to_owned(),
                (Audience::Everyone, Some(network)) => format!("the network {network}"),
                (Audience::Nodes(nodes), _) if nodes.is_empty() => "no other node".to_owned(),
                (Audience::Nodes(nodes), _) => node_list(nodes),
            };
            let key = (
                own.first,
                own.last,
                own.protocol.as_str(),
                &own.component,
                to,
            );
            all.entry(key).or_default().insert(&own.node);
        }
    }
    let rows = all
        .into_iter()
        .take(MOST_ROWS)
        .map(|((first, last, protocol, by, to), nodes)| {
            let port = match first == last {
                true => format!("{first}/{protocol}"),
                false => format!("{first}-{last}/{protocol}"),
            };
            json!({ "port": port, "by": by, "on": node_list(nodes), "to": clean(&to) })
        });
    rows.collect()
}
