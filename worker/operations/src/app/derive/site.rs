//! The sites of an application.

use anyhow::{Result, ensure};
use windlass_adapters::secrets::generate;
use windlass_model::model::Model;
use windlass_report::report::message::Text;

use crate::app::compose::file::list;
use super::draft::StackDraft;
use crate::app::proposal::FurtherSite;
use crate::setup::change::RepoChange;
use crate::setup::yaml_edit;
use crate::setup::yaml_edit::scalar;

pub(crate) const PASSWORD_NEEDS_TLS: &str = "--password needs HTTPS, and cluster.yaml has no `acme` for certificates: see `windlass help certificates`";
const GREETING: &str = "sites/www.yaml";

pub(crate) fn write(
    draft: &mut StackDraft<'_>,
    change: &mut RepoChange,
    model: &Model,
    port: u16,
) -> Result<()> {
    ensure!(
        !draft.args.password || model.cluster.acme.is_some(),
        "{PASSWORD_NEEDS_TLS}"
    );
    let hosts = || draft.args.hosts.iter().map(|host| scalar(host.as_str()));
    let mut text = format!(
        "# `windlass help keys-site` explains every key.\nhosts: {}\non: {{ stack: {} }}\nport: {port}\n",
        list(hosts()),
        scalar(&draft.name)
    );
    if let Some(path) = &draft.args.health {
        let statuses = match draft.proposal.healthy_statuses {
            [] => String::new(),
            several => format!(", status: {several:?}"),
        };
        text += &format!("health: {{ path: {}{statuses} }}\n", scalar(path));
    }
    if model.cluster.acme.is_some() {
        text += "tls: true\n";
    }
    for host in Vec::from_iter(hosts()) {
        draft.notes.extend(replace_greeting(change, &host)?);
    }
    let file = format!("sites/{}.yaml", draft.name);
    ensure!(
        !change.has(&file),
        "there is already a site {}: give another --name",
        draft.name
    );
    change.put(&file, text);
    Ok(())
}

pub(crate) fn write_further(
    draft: &StackDraft<'_>,
    change: &mut RepoChange,
    model: &Model,
    site: &FurtherSite,
    port: u16,
) -> Result<()> {
    let hosts = draft
        .args
        .hosts
        .iter()
        .map(|host| scalar(&format!("{}{host}", site.subdomain)));
    let hosts = list(hosts.take(if site.subdomain.is_empty() {
        usize::MAX
    } else {
        1
    }));
    let mut text = format!(
        "hosts: {hosts}\non: {{ stack: {} }}\nport: {port}\n",
        scalar(&draft.name)
    );
    if let Some(path) = &site.path {
        text += &format!("path: {path}\n");
    } else {
        text += "health: { status: [200, 302, 307, 401, 404] }   # an API may have no first page\n";
        text.extend(model.cluster.acme.as_ref().map(|_| "tls: true\n"));
    }
    let file = format!(
        "sites/{}-{}.yaml",
        draft.name,
        site.target.0.to_ascii_lowercase().replace(['_', '.'], "-")
    );
    ensure!(
        !change.has(&file),
        "there is already {file}: give another --name"
    );
    change.put(&file, text);
    Ok(())
}

/// Gives the stack's sites that have no `auth` one login, with a generated password.
pub(crate) fn require_password(draft: &mut StackDraft<'_>, change: &mut RepoChange) -> Result<()> {
    let mut open = change.below("sites");
    open.retain(|file| {
        leads_to(change, file, &draft.name)
            && yaml_edit::get(&change.text(file).unwrap_or_default(), &["auth"]).is_none()
    });
    if !draft.args.password || open.is_empty() {
        return Ok(());
    }
    let login = format!("{}:{}", draft.name, generate::password()?.reveal());
    let secret = draft.secrets.store("users", &login);
    for file in &open {
        let auth = format!("{{ users: {secret} }}");
        change.edit(file, |text| yaml_edit::set(text, &["auth"], &auth))?;
    }
    let words = "Visitors need a user name and a password. To read or change them, run `windlass secret edit {}`.";
    draft.notes.push(Text::fill(words, [secret]));
    Ok(())
}

/// `init` puts a placeholder on the cluster's domain. Any other site keeps its hosts.
pub(crate) fn replace_greeting(change: &mut RepoChange, host: &str) -> Result<Option<Text>> {
    let text = change.text(GREETING).unwrap_or_default();
    let site = yaml_edit::get(&text, &[]).unwrap_or_default();
    let is_greeting = site["on"]["role"] == "web"
        && site["port"] == 8081
        && change.has("components/hello/component.yaml");
    let hosts = site["hosts"].as_array().map_or(&[][..], Vec::as_slice);
    if !is_greeting || !hosts.iter().any(|other| other == host) {
        return Ok(None);
    }
    if hosts.len() == 1 {
        change.delete(GREETING);
    } else {
        change.edit(GREETING, |text| {
            yaml_edit::remove_item(text, &["hosts"], host)
        })?;
    }
    Ok(Some(Text::fill("{} no longer shows the greeting.", [host])))
}

/// Whether the site or forward in this file has the stack as its target.
pub(crate) fn leads_to(change: &RepoChange, file: &str, stack: &str) -> bool {
    let keys = yaml_edit::get(&change.text(file).unwrap_or_default(), &[]).unwrap_or_default();
    keys["on"]["stack"] == stack || keys["to"]["stack"] == stack
}
