//! Changes how a site reaches its application: hosts, HTTPS, port and health path.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, Result, bail, ensure};
use serde_json::Value;
use windlass_model::model::compose_syntax::is_password;
use windlass_model::model::{Defined, Model, Site};
use windlass_report::report::message::Text;

use super::renaming::{HostChange, PortChange, secured};
use crate::app::compose::file::{ComposeFile, list, prefer};
use super::draft::StackDraft;
use crate::setup::{placement, yaml_edit};
use crate::setup::placement::entries;
use crate::app::compose::ports;
use super::{site, stack_values};
use crate::checkout::Checkout;
use crate::setup::change::RepoChange;
use crate::setup::yaml_edit::scalar;

pub(crate) fn apply(
    session: &Checkout,
    draft: &mut StackDraft<'_>,
    change: &mut RepoChange,
    model: &Model,
    compose: &mut ComposeFile,
) -> Result<()> {
    let (args, stack) = (draft.args, placement::stack(model, &draft.name));
    if args.hosts.is_empty() && args.port.is_none() && args.health.is_none() && !args.password {
        return Ok(());
    }
    let mut sites = Vec::from_iter(model.sites.values());
    sites.retain(|it| site::leads_to(change, &it.file, &draft.name));
    let main = main_site(draft, stack, sites.clone())?;
    let mut followed = BTreeSet::new();
    if let Some(path) = &args.health {
        change.edit(&main.file, |text| with_health(text, path))?;
    }
    if let Some(port) = args.port
        && let Some(moved) = set_port(change, compose, (stack, main), port)?
    {
        followed = stack_values::rewrite(change, &draft.name, compose, |it| moved.applied(it))?;
        let words = "The site now leads to port {} of {}, on which the application must listen.";
        let names = [port.to_string(), moved.service.to_owned()];
        draft.notes.push(Text::fill(words, names));
    }
    let with_tls = require_tls(draft, change, model, &sites)?;
    let moved = set_hosts(draft, change, main, &sites)?;
    if moved.is_some() || !with_tls.is_empty() {
        let rule = |name: &str, text: &str| {
            let text = secured(text, &with_tls);
            let renamed = moved.as_ref().map(|moved| moved.applied(name, &text));
            renamed.unwrap_or(text)
        };
        followed.extend(follow_hosts(
            session,
            draft,
            change,
            (stack, compose),
            &rule,
        )?);
    }
    if !followed.is_empty() {
        let names = Text::list(followed, 20);
        draft
            .notes
            .push(Text::from("Changed to match: ").join(names).ended());
    }
    Ok(())
}

/// A password must travel encrypted. Returns the hosts that get HTTPS for it.
fn require_tls(
    draft: &mut StackDraft<'_>,
    change: &mut RepoChange,
    model: &Model,
    sites: &[&Defined<Site>],
) -> Result<Vec<String>> {
    let mut hosts = Vec::new();
    for site in sites {
        if !draft.args.password || !site.is_whole() || site.tls.is_some() {
            continue;
        }
        ensure!(model.cluster.acme.is_some(), "{}", site::PASSWORD_NEEDS_TLS);
        change.edit(&site.file, |text| yaml_edit::set(text, &["tls"], "true"))?;
        hosts.extend(site.hosts.iter().map(|host| host.as_str().to_owned()));
        let words = "{} now has HTTPS, which the password needs.";
        draft.notes.push(Text::fill(words, [&*site.file]));
    }
    Ok(hosts)
}

/// The service that publishes a site's port, and the container's port.
fn target<'s>(stack: &'s Value, site: &Site) -> Option<(&'s str, u16)> {
    let published = site.port?.get();
    entries(&stack["services"]).find_map(|(name, service)| {
        let mut ports = service["ports"].as_array()?.iter();
        let port = ports.find(|it| it["published"] == published && it["protocol"] == "tcp")?;
        Some((name, u16::try_from(port["target"].as_u64()?).ok()?))
    })
}

fn main_site<'m>(
    draft: &StackDraft<'_>,
    stack: &Value,
    mut sites: Vec<&'m Defined<Site>>,
) -> Result<&'m Defined<Site>> {
    let (name, service) = (&draft.name, draft.args.service.as_deref());
    let is_named = |site: &Site| target(stack, site).is_none_or(|(own, _)| Some(own) == service);
    if let Some(service) = service
        && (draft.args.port.is_some() || draft.args.health.is_some())
    {
        ensure!(
            sites.iter().any(|site| is_named(site)),
            "--port and --health are for a site, and none leads to {service}: omit --service, or name the service that answers visitors"
        );
    }
    prefer(&mut sites, |site| {
        target(stack, site).is_some_and(|(own, _)| Some(own) == service)
    });
    prefer(&mut sites, |site| {
        *site.file == format!("sites/{name}.yaml")
    });
    prefer(&mut sites, |site| site.is_whole());
    match sites[..] {
        [site] => Ok(site),
        [] => bail!("no site has `on: {{ stack: {name} }}`: see `windlass help sites`"),
        _ => bail!("several sites lead to {name}: give --service, or edit the site's file"),
    }
}

/// The statuses that the site accepts stay, and include 200.
fn with_health(text: &str, path: &str) -> Result<String> {
    let text = yaml_edit::set(text, &["health", "path"], &scalar(path))?;
    match yaml_edit::get(&text, &["health", "status"]) {
        Some(_) => yaml_edit::append(&text, &["health", "status"], "200"),
        None => Ok(text),
    }
}

/// Returns the change, unless the container keeps all its ports.
fn set_port<'s>(
    change: &mut RepoChange,
    compose: &mut ComposeFile,
    (stack, site): (&'s Value, &Defined<Site>),
    new: u16,
) -> Result<Option<PortChange<'s>>> {
    let published = site.port.context("the site has no port")?.get();
    let mut lead_to = |port: u16| {
        change.edit(&site.file, |text| {
            yaml_edit::set(text, &["port"], &port.to_string())
        })
    };
    // A service in the node's network publishes nothing.
    let Some((service, old)) = target(stack, site) else {
        return lead_to(new).map(|()| None);
    };
    if old == new {
        return Ok(None);
    }
    let mut written = ports::entries(compose);
    written.retain(|entry| entry.service == service && entry.is_tcp);
    let other = written.iter().find(|entry| entry.target == new);
    if let Some(port) = other.and_then(ports::WrittenPort::host) {
        return lead_to(port).map(|()| None);
    }
    let entry = written.iter().find(|it| it.host() == Some(published));
    let entry = entry.with_context(|| {
        let file = &compose.path;
        format!("{file} publishes port {published} as part of a range, or through another file: change it there")
    })?;
    compose.replace(vec![entry.retargeted(published, new)])?;
    Ok(Some(PortChange {
        stack,
        service,
        old,
        new,
    }))
}

/// Wildcards, which no option can give, and the hosts of the stack's other sites follow the main host.
fn set_hosts(
    draft: &mut StackDraft<'_>,
    change: &mut RepoChange,
    main: &Defined<Site>,
    sites: &[&Defined<Site>],
) -> Result<Option<HostChange>> {
    let new = Vec::from_iter(draft.args.hosts.iter().map(|it| it.as_str().to_owned()));
    let exact = main.hosts.iter().filter(|host| !host.is_wildcard());
    let old = Vec::from_iter(exact.map(|host| host.as_str().to_owned()));
    if new.is_empty() || new == old {
        return Ok(None);
    }
    let mut moved = HostChange::new(old, new);
    let mut lists = BTreeMap::new();
    for site in sites {
        let written = Vec::from_iter(site.hosts.iter().map(|it| it.as_str().to_owned()));
        let hosts = moved.of_site(&written, site.file == main.file);
        if hosts != written {
            lists.insert(&*site.file, list(hosts.iter().map(|host| scalar(host))));
        }
    }
    for (file, hosts) in lists {
        change.edit(file, |text| yaml_edit::set(text, &["hosts"], &hosts))?;
    }
    for host in &draft.args.hosts {
        let note = site::replace_greeting(change, &scalar(host.as_str()))?;
        draft.notes.extend(note);
    }
    Ok(Some(moved))
}

/// An encrypted value that changes becomes a new secret, because other stacks may use the old one.
fn follow_hosts(
    session: &Checkout,
    draft: &mut StackDraft<'_>,
    change: &mut RepoChange,
    (stack, compose): (&Value, &mut ComposeFile),
    rule: &dyn Fn(&str, &str) -> String,
) -> Result<BTreeSet<String>> {
    let (before, mut unread) = (change.clone(), BTreeSet::new());
    let followed = stack_values::rewrite(change, &draft.name, compose, |value| {
        let (name, text) = (value.name, value.text);
        if is_password(name, "text") {
            return text.to_owned();
        }
        let Some(old) = stack_values::revealed(session, &before, stack, text) else {
            unread.insert(name.to_owned());
            return text.to_owned();
        };
        match rule(name, &old) {
            new if old == text => new,
            new if new == old => text.to_owned(),
            new => draft.secrets.reference(name, &new.replace("$$", "$")),
        }
    })?;
    for name in &unread {
        let words = "{} is encrypted, and your keys cannot open it. If it names the former address, run `windlass app env {} --secret {}`.";
        draft
            .warnings
            .push(Text::fill(words, [name, &draft.name, name]));
    }
    Ok(followed)
}
