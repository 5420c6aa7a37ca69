//! Changes how a site reaches its application: hosts, HTTPS, port and health path.

use std::collections::BTreeSet;

use anyhow::{Context as _, Result, ensure};
use windlass_model::model::compose_syntax::is_password;
use windlass_model::model::stack::Stack;
use windlass_model::model::{Defined, Site};
use windlass_report::report::message::Text;

use super::draft::{Difference, StackDraft};
use super::renaming::{HostChange, PortChange, secured};
use super::{site, stack_values};
use crate::app::compose::file::list;
use crate::app::compose::ports::{self, WrittenPort};
use crate::app::description::{AppSite, HealthPath};
use crate::setup::yaml_edit::{self, scalar};

/// `file` defines the site.
pub(super) fn derive(
    draft: &mut StackDraft<'_>,
    difference: &Difference<'_>,
    file: &str,
) -> Result<()> {
    let (old, new, before) = (
        &difference.old.site,
        &difference.new.site,
        draft.before.clone(),
    );
    let mut sites = Vec::from_iter(before.sites.values());
    sites.retain(|site| site.stack() == Some(draft.name()));
    let main = sites.iter().find(|site| *site.file == *file);
    let (main, stack) = main
        .zip(difference.existing)
        .context("the site has no stack")?;
    let mut followed = BTreeSet::new();
    if let Some(health) = new.health.as_ref().filter(|_| old.health != new.health) {
        draft
            .change
            .edit(file, |text| with_health(text, old, health))?;
    }
    if old.port != new.port && set_port(draft, main, old, new.port)? {
        let moved = PortChange {
            stack,
            service: &old.service,
            old: old.port,
            new: new.port,
        };
        followed = stack_values::rewrite(draft, |value| Some(moved.applied(value)))?;
        let words = "The site now leads to port {} of {}, on which the application must listen.";
        draft
            .notes
            .push(Text::fill(words, [&new.port.to_string(), &old.service]));
    }
    let with_tls = match old.has_password == new.has_password {
        true => Vec::new(),
        false => require_tls(draft, &sites)?,
    };
    let mut moved =
        (old.hosts != new.hosts).then(|| HostChange::new(old.hosts.clone(), new.hosts.clone()));
    if let Some(moved) = &mut moved {
        set_hosts(draft, moved, &sites, file)?;
        site::replace_greeting(draft, &new.hosts)?;
    }
    if moved.is_some() || !with_tls.is_empty() {
        let rule = |name: &str, text: &str| {
            let text = secured(text, &with_tls);
            let renamed = moved.as_ref().map(|moved| moved.applied(name, &text));
            renamed.unwrap_or(text)
        };
        followed.extend(follow_hosts(draft, stack, &rule)?);
    }
    if !followed.is_empty() {
        let note = Text::from("Changed to match: ").join(Text::list(followed, 20));
        draft.notes.push(note.ended());
    }
    Ok(())
}

/// A password must travel encrypted. Returns the hosts that get HTTPS for it.
fn require_tls(draft: &mut StackDraft<'_>, sites: &[&Defined<Site>]) -> Result<Vec<String>> {
    let mut hosts = Vec::new();
    for site in sites.iter().filter(|it| it.is_whole() && it.tls.is_none()) {
        ensure!(
            draft.before.cluster.acme.is_some(),
            site::PASSWORD_NEEDS_TLS
        );
        draft
            .change
            .edit(&site.file, |text| yaml_edit::set(text, &["tls"], "true"))?;
        hosts.extend(site.hosts.iter().map(|host| host.as_str().to_owned()));
        let words = "{} now has HTTPS, which the password needs.";
        draft.notes.push(Text::fill(words, [&*site.file]));
    }
    Ok(hosts)
}

/// The statuses of a guessed path end with it. Those that the owner has listed stay, and include 200.
fn with_health(text: &str, old: &AppSite, new: &HealthPath) -> Result<String> {
    let text = yaml_edit::set(text, &["health", "path"], &scalar(&new.path))?;
    if old.health.as_ref().is_some_and(|it| it.is_lenient) {
        return yaml_edit::remove_key(&text, &["health"], "status");
    }
    match yaml_edit::get(&text, &["health", "status"]) {
        Some(_) => yaml_edit::append(&text, &["health", "status"], "200"),
        None => Ok(text),
    }
}

/// Returns whether the new port replaces one of the container's.
fn set_port(
    draft: &mut StackDraft<'_>,
    site: &Defined<Site>,
    old: &AppSite,
    new: u16,
) -> Result<bool> {
    let published = site.port.context("the site has no port")?.get();
    let mut written = ports::entries(&draft.compose);
    written.retain(|entry| entry.service == old.service && entry.is_tcp);
    let other = written.iter().find(|entry| entry.target == new);
    // A service in the node's network publishes nothing.
    let direct = old.service.is_empty().then_some(new);
    if let Some(port) = direct.or_else(|| other.and_then(WrittenPort::host)) {
        let edit = |text: &str| yaml_edit::set(text, &["port"], &port.to_string());
        return draft.change.edit(&site.file, edit).map(|()| false);
    }
    let entry = written.iter().find(|it| it.host() == Some(published));
    let entry = entry.with_context(|| {
        let file = &draft.file;
        format!("{file} publishes port {published} as part of a range, or through another file: change it there")
    })?;
    draft
        .compose
        .replace(vec![entry.retargeted(published, new)])?;
    Ok(true)
}

/// Wildcards, which no option can give, and the hosts of the stack's other sites follow the main host.
fn set_hosts(
    draft: &mut StackDraft<'_>,
    moved: &mut HostChange,
    sites: &[&Defined<Site>],
    main: &str,
) -> Result<()> {
    for site in sites {
        let written = Vec::from_iter(site.hosts.iter().map(|it| it.as_str().to_owned()));
        let hosts = moved.of_site(&written, *site.file == *main);
        if hosts != written {
            let hosts = list(hosts.iter().map(|host| scalar(host)));
            draft
                .change
                .edit(&site.file, |text| yaml_edit::set(text, &["hosts"], &hosts))?;
        }
    }
    Ok(())
}

/// An encrypted value that changes becomes a new secret, because other stacks may use the old one.
fn follow_hosts(
    draft: &mut StackDraft<'_>,
    stack: &Stack,
    rule: &dyn Fn(&str, &str) -> String,
) -> Result<BTreeSet<String>> {
    let (session, before) = (draft.session, draft.change.clone());
    let (mut secrets, mut unread) = (draft.secrets.clone(), BTreeSet::new());
    let followed = stack_values::rewrite(draft, |value| {
        let (name, text) = (value.name, value.text);
        if is_password(name, "text") {
            return None;
        }
        let Some(old) = stack_values::revealed(session, &before, stack, text) else {
            unread.insert(name.to_owned());
            return None;
        };
        match rule(name, &old) {
            new if old == text => Some(new),
            new if new == old => None,
            new => Some(secrets.reference(name, &new.replace("$$", "$"))),
        }
    })?;
    draft.secrets = secrets;
    for name in &unread {
        let words = "{} is encrypted, and your keys cannot open it. If it names the former address, run `windlass app env {} --secret {}`.";
        draft
            .warnings
            .push(Text::fill(words, [name, &stack.name, name]));
    }
    Ok(followed)
}
