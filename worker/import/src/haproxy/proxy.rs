//! A `frontend`, `backend` or `listen` section, with a note for each directive that has no counterpart.

use std::collections::BTreeMap;

use windlass_model::collect::CollectMap as _;

use super::acl::{Acl, NamedAcls};
use super::config::{CfgLine, CfgSection};
use super::endpoint::ProxyEndpoint;
use super::pattern::{MatchMethod, RuleContext};
use super::rule::{ProxyRule, RuleAction};
use super::sample::SampleFormat;
use crate::draft::ImportDraft;
use crate::sources::{ImportSources, InputLine};

/// Read when a site or a forward is written.
const CARRIED: &str = "bind,server,default-server,default_backend,balance,cookie,timeout server,option httpchk,http-check";
const REPLACED: &str = "mode,log,log-format,timeout,retries,maxconn,description,errorfile,errorfiles,\
    option httplog,option tcplog,option dontlognull,option forwardfor,option redispatch,option http-server-close,\
    option http-keep-alive,option httpclose,option log-health-checks,tcp-request inspect-delay,\
    http-request set-header X-Forwarded-Proto,http-request add-header X-Forwarded-Proto,\
    http-request set-header X-Forwarded-For %[src],http-request set-header X-Real-IP %[src]";

pub(super) struct ProxySection<'a> {
    pub(super) section: &'a CfgSection,
    pub(super) binds: Vec<ProxyEndpoint>,
    pub(super) servers: Vec<ProxyEndpoint>,
    pub(super) default_backend: Option<&'a CfgLine>,
    /// In the order of evaluation.
    pub(super) rules: Vec<ProxyRule>,
    /// Those that its rules name.
    pub(super) hosts: BTreeMap<String, InputLine>,
}

impl<'a> ProxySection<'a> {
    pub(super) fn parse(
        section: &'a CfgSection,
        all: &[CfgSection],
        sources: &mut ImportSources,
        draft: &mut ImportDraft,
    ) -> Self {
        let mut context = RuleContext {
            sources,
            hosts: BTreeMap::new(),
            notes: Vec::new(),
            variables: variables(section),
        };
        let mut acls = NamedAcls::new();
        for line in section.with_defaults() {
            if let ["acl", name, test @ ..] = line.words().as_slice() {
                acls.entry((*name).to_owned()).or_default().push(Acl::parse(
                    test,
                    &line.at,
                    &mut context,
                ));
            }
        }
        let mut rules = Vec::new();
        for line in section.with_defaults().filter(|line| !line.begins("acl")) {
            let is_among = |list: &str| list.split(',').any(|keywords| line.begins(keywords));
            match ProxyRule::parse(line, &acls, &mut context) {
                Some(rule) => rules.push(rule),
                None if is_among(CARRIED) => {}
                None if is_among(REPLACED) => context.notes.push(line.at.replaced()),
                None => context.notes.push(line.at.not_imported(why_lost(line))),
            }
        }
        rules.sort_by_key(|rule| rule.phase);
        for rule in &rules {
            if let RuleAction::UseBackend(format) = &rule.action {
                add_backend_hosts(format, all, &mut context);
            }
        }
        draft.notes.extend(context.notes);
        Self {
            section,
            binds: ProxyEndpoint::binds(section),
            servers: ProxyEndpoint::servers(section),
            default_backend: section.setting("default_backend"),
            rules,
            hosts: context.hosts,
        }
    }
}

fn is_rewrite(line: &CfgLine) -> bool {
    matches!(line.word(0), "reqrep" | "reqirep")
        || matches!(
            line.word(1),
            "replace-path" | "replace-pathq" | "replace-uri" | "set-path" | "set-pathq" | "set-uri"
        )
}

fn why_lost(line: &CfgLine) -> String {
    let keyword = match line.word(0) {
        "http-request" | "http-response" => line.word(1),
        keyword => keyword,
    };
    let reason = match keyword {
        "reqdeny" | "reqideny" | "reqtarpit" | "reqitarpit" | "rspdeny" | "rspideny" | "deny" => {
            "this ACCESS RULE is not enforced"
        }
        _ if is_rewrite(line) => {
            "a site's only rewrite is `strip_path: true`, which removes its own path"
        }
        _ if keyword.starts_with("lua.") => "if this script is an ACCESS RULE, it is not enforced",
        _ => "a site has no key for this",
    };
    format!("{reason}; if you need the line, add it under `vars.haproxy`: `windlass help sites`")
}

/// Those that are set once, without a condition, and not from a rewritten path.
fn variables(section: &CfgSection) -> BTreeMap<String, String> {
    let mut variables: BTreeMap<&str, Option<&str>> = BTreeMap::new();
    let mut is_rewritten = false;
    for line in section.with_defaults() {
        is_rewritten |= is_rewrite(line);
        let name = line
            .word(1)
            .strip_prefix("set-var(")
            .and_then(|rest| rest.strip_suffix(')'));
        if let Some(name) = name {
            let is_of_path = ["path", "url", "base"]
                .iter()
                .any(|fetch| line.word(2).starts_with(fetch));
            let has_changed = variables.contains_key(name) || is_rewritten && is_of_path;
            let is_constant = line.word(3).is_empty() && !has_changed;
            variables.insert(name, is_constant.then(|| line.word(2)));
        }
    }
    variables
        .into_iter()
        .filter_map(|(name, value)| Some((name.to_owned(), value?.to_owned())))
        .collect_map()
}

/// With `use_backend be_%[req.hdr(host)]`, the backends name the hosts.
fn add_backend_hosts(format: &SampleFormat, all: &[CfgSection], context: &mut RuleContext<'_>) {
    if format
        .sample
        .as_ref()
        .is_none_or(|sample| sample.is_mapped())
    {
        return;
    }
    for section in all
        .iter()
        .filter(|section| section.header.begins("backend"))
    {
        let host = section
            .name()
            .strip_prefix(&format.before)
            .and_then(|rest| rest.strip_suffix(&format.after));
        if let Some(host) = host.filter(|host| host.contains('.')) {
            context.add_host(host, MatchMethod::Exact, &section.header.at);
        }
    }
}
