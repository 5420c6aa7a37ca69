//! Turns the host rules of an haproxy.cfg into sites, and its plain TCP sections into forwards.

mod acl;
mod backend;
mod config;
mod definitions;
mod endpoint;
mod guards;
mod host;
mod pattern;
mod proxy;
mod rewrite;
mod route;
mod router;
mod rule;
mod sample;

use std::collections::{BTreeMap, BTreeSet};

use windlass_model::model::Model;
use windlass_model::model::names::CertName;

use super::draft::{DraftItem, ImportDraft};
use super::sources::{ImportError, ImportSources, InputLine};
use definitions::DefinitionWriter;
use host::{HostAnalysis, HostRoutes};
use proxy::ProxySection;
use router::{HostRouter, ProxyBind, ProxyIndex};

const MAX_HOSTS: usize = 1000;

/// `paths`: the files of one configuration, in HAProxy's order. `extra_hosts`: those that no rule spells out.
pub fn import_haproxy(
    sources: &mut ImportSources,
    paths: &[String],
    extra_hosts: &[CertName],
    model: &Model,
) -> Result<ImportDraft, ImportError> {
    let files = paths
        .iter()
        .map(|path| sources.read(path, None))
        .collect::<Result<Vec<_>, _>>()?;
    let sections = config::sections(&files)?;
    let mut draft = ImportDraft::default();
    let mut proxies = Vec::new();
    for section in &sections {
        let lines = std::iter::once(&section.header).chain(&section.lines);
        match section.header.word(0) {
            "global" => draft.notes.extend(lines.map(|line| line.at.replaced())),
            "defaults" => draft
                .lines
                .extend(lines.skip(1).map(|line| line.at.clone())),
            _ => draft.lines.extend(lines.map(|line| line.at.clone())),
        }
        if section.is_proxy() {
            proxies.push(ProxySection::parse(section, &sections, sources, &mut draft));
        }
    }
    let index = ProxyIndex::new(&proxies);
    let entries = web_entries(&index, &mut draft);
    let mut hosts = named_hosts(&proxies, extra_hosts)?;
    for site in model.sites.values() {
        for (host, at) in site
            .names()
            .filter_map(|name| hosts.remove_entry(name.as_str()))
        {
            draft
                .notes
                .insert(at.not_imported(format!("{host} is already in {}", site.file)));
        }
    }
    let mut writer = DefinitionWriter::new(model, &index);
    add_sites(&hosts, &entries, &index, &mut writer, &mut draft);
    for (section, proxy) in proxies.iter().enumerate() {
        if proxy.binds.is_empty()
            || proxy.section.is_http()
            || entries.iter().any(|entry| entry.0 == section)
        {
            continue;
        }
        match writer.forward(section) {
            Ok(item) => draft.items.push(item),
            Err(reason) => {
                _ = draft
                    .notes
                    .insert(proxy.section.header.at.not_imported(reason))
            }
        }
    }
    Ok(draft)
}

/// Where visitors arrive. Other ports are often internal, and count only if there is no 80 or 443.
fn web_entries<'a>(index: &ProxyIndex<'a>, draft: &mut ImportDraft) -> Vec<ProxyBind<'a>> {
    let is_standard =
        |entry: &ProxyBind<'_>| matches!(entry.1.port(), Some(80 | 443)) && !entry.1.is_local();
    let mut entries = index.binds.clone();
    if entries.iter().any(is_standard) {
        entries.retain(is_standard);
    } else {
        entries.retain(|(section, _)| {
            let proxy = &index.proxies[*section];
            let is_routing = !proxy.hosts.is_empty()
                || proxy.default_backend.is_some()
                || !proxy.servers.is_empty();
            let only_redirects =
                proxy.section.setting("stats").is_none() && !proxy.rules.is_empty();
            proxy.section.is_http() && (is_routing || only_redirects)
        });
    }
    // Beside a public frontend, one with only private addresses is internal.
    let public: BTreeSet<usize> = entries
        .iter()
        .filter(|(_, bind)| !bind.is_private())
        .map(|(section, _)| *section)
        .collect();
    entries.retain(|(section, _)| public.is_empty() || public.contains(section));
    for entry in &entries {
        let (proxy, bind) = (&index.proxies[entry.0], entry.1);
        if !is_standard(entry) || !bind.is_wildcard() {
            draft.notes.insert(bind.at.not_imported("sites are PUBLIC on ports 80 and 443 of every edge node; restrict them with `allow`"));
        }
        for option in ["accept-proxy", "interface", "verify", "crt-list"]
            .into_iter()
            .filter(|option| bind.has(option))
        {
            draft.notes.insert(bind.at.not_imported(format!(
                "the option `{option}` is lost, with any restriction of clients"
            )));
        }
        let fallback = proxy
            .default_backend
            .or_else(|| proxy.servers.first().map(|_| &proxy.section.header));
        draft.notes.extend(fallback.map(|line| {
            line.at.not_imported(
                "there is no default site: name the hosts that end up here with `--host`",
            )
        }));
    }
    entries
}

/// Hosts of one domain that behave alike share their sites, and so their certificate.
fn add_sites(
    hosts: &BTreeMap<String, InputLine>,
    entries: &[ProxyBind<'_>],
    index: &ProxyIndex<'_>,
    writer: &mut DefinitionWriter<'_>,
    draft: &mut ImportDraft,
) {
    let mut groups: BTreeMap<(Vec<&str>, HostRoutes), DraftItem> = BTreeMap::new();
    let mut failed = Vec::new();
    let mut hosts = Vec::from_iter(hosts);
    hosts.sort_by_key(|&(host, at)| (host.starts_with('*'), at));
    for (host, at) in hosts {
        let mut analysis = HostAnalysis {
            router: HostRouter::new(index, host),
            host,
            differences: BTreeSet::new(),
        };
        match analysis.routes(entries, at.number == 0) {
            Ok(routes) => {
                if !routes.routes.contains_key("") && !host.starts_with('*') {
                    failed.push(host.clone());
                }
                let domain = host.rsplit('.').take(2).collect();
                let item = groups.entry((domain, routes)).or_default();
                item.notes.extend(analysis.router.lost);
                item.hosts.push(host.clone());
                item.origins.push(at.clone());
                item.lines
                    .extend(analysis.router.lines.into_iter().cloned());
                item.notes.extend(
                    analysis
                        .differences
                        .into_iter()
                        .map(|reason| at.review(reason)),
                );
            }
            Err(reason) => {
                draft
                    .notes
                    .insert(at.not_imported(format!("{host}: {reason}")));
                failed.push(host.clone());
            }
        }
    }
    for ((_, routes), mut item) in groups {
        match writer.sites(&routes, &mut item) {
            Ok(()) => draft.items.push(item),
            Err(reason) => {
                for (host, at) in item.hosts.into_iter().zip(item.origins) {
                    draft
                        .notes
                        .insert(at.not_imported(format!("{host}: {reason}")));
                    failed.push(host);
                }
            }
        }
    }
    draft.leave_out_wildcards(failed);
}

/// Each with the first line that names it.
fn named_hosts(
    proxies: &[ProxySection<'_>],
    extra_hosts: &[CertName],
) -> Result<BTreeMap<String, InputLine>, ImportError> {
    let mut hosts: BTreeMap<String, InputLine> = BTreeMap::new();
    for proxy in proxies.iter().rev() {
        hosts.extend(proxy.hosts.clone());
    }
    for host in extra_hosts {
        let at = InputLine::new(&format!("--host {host}").into(), 0, "");
        hosts.entry(host.to_string()).or_insert(at);
    }
    if hosts.len() > MAX_HOSTS {
        return Err(ImportError(format!(
            "the rules name {} hosts, and one import takes at most {MAX_HOSTS}",
            hosts.len()
        )));
    }
    Ok(hosts)
}
