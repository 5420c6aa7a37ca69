//! Creates an application's sites, and gives them a password.

use anyhow::{Result, ensure};
use windlass_adapters::secrets::generate;
use windlass_report::report::message::Text;

use super::draft::{Difference, StackDraft};
use super::ports;
use crate::app::compose::file::list;
use crate::app::description::{AppDescription, FurtherSite, HealthPath};
use crate::setup::change::RepoChange;
use crate::setup::yaml_edit::{self, scalar};

pub(crate) const PASSWORD_NEEDS_TLS: &str = "--password needs HTTPS, and cluster.yaml has no `acme` for certificates: see `windlass help certificates`";
const GREETING: &str = "sites/www.yaml";

pub(super) fn create(draft: &mut StackDraft<'_>, app: &AppDescription) -> Result<()> {
    let (site, has_tls) = (&app.site, draft.before.cluster.acme.is_some());
    ensure!(has_tls || !site.has_password, "{PASSWORD_NEEDS_TLS}");
    let port = ports::publish(draft, &site.service, site.port)?;
    let mut text = format!(
        "# `windlass help keys-site` explains every key.\nhosts: {}\non: {{ stack: {} }}\nport: {port}\n",
        list(site.hosts.iter().map(|host| scalar(host))),
        scalar(&app.name)
    );
    if let Some(health) = &site.health {
        let statuses = match health.is_lenient {
            true => format!(", status: {:?}", HealthPath::LENIENT_STATUSES),
            false => String::new(),
        };
        text += &format!("health: {{ path: {}{statuses} }}\n", scalar(&health.path));
    }
    text.extend(has_tls.then_some("tls: true\n"));
    replace_greeting(draft, &site.hosts)?;
    let file = format!("sites/{}.yaml", app.name);
    ensure!(
        !draft.change.has(&file),
        "there is already a site {}: give another --name",
        app.name
    );
    draft.change.put(&file, text);
    app.further_sites
        .iter()
        .try_for_each(|site| create_further(draft, app, site))
}

fn create_further(
    draft: &mut StackDraft<'_>,
    app: &AppDescription,
    site: &FurtherSite,
) -> Result<()> {
    let port = ports::publish(draft, &site.service, site.port)?;
    let hosts = app
        .site
        .hosts
        .iter()
        .map(|host| scalar(&format!("{}{host}", site.subdomain)));
    let count = if site.subdomain.is_empty() {
        usize::MAX
    } else {
        1
    };
    let (hosts, stack) = (list(hosts.take(count)), scalar(&app.name));
    let mut text = format!("hosts: {hosts}\non: {{ stack: {stack} }}\nport: {port}\n");
    if let Some(path) = &site.path {
        text += &format!("path: {path}\n");
    } else {
        text += "health: { status: [200, 302, 307, 401, 404] }   # an API may have no first page\n";
        text.extend(draft.before.cluster.acme.as_ref().map(|_| "tls: true\n"));
    }
    let service = site.service.to_ascii_lowercase().replace(['_', '.'], "-");
    let file = format!("sites/{}-{service}.yaml", app.name);
    ensure!(
        !draft.change.has(&file),
        "there is already {file}: give another --name"
    );
    draft.change.put(&file, text);
    Ok(())
}

/// Gives the stack's sites that have no `auth` one login, with a generated password.
pub(super) fn require_password(
    draft: &mut StackDraft<'_>,
    difference: &Difference<'_>,
) -> Result<()> {
    let (Difference { old, new, .. }, change) = (difference, &mut draft.change);
    let mut open = change.below("sites");
    open.retain(|file| {
        new.site.has_password != old.site.has_password
            && leads_to(change, file, &new.name)
            && yaml_edit::get(&change.text(file).unwrap_or_default(), &["auth"]).is_none()
    });
    if open.is_empty() {
        return Ok(());
    }
    let login = format!("{}:{}", new.name, generate::password()?.reveal());
    let secret = draft.secrets.store("users", &login);
    for file in &open {
        let auth = format!("{{ users: {secret} }}");
        change.edit(file, |text| yaml_edit::set(text, &["auth"], &auth))?;
    }
    let words = "Visitors need a user name and a password. To read or change them, run `windlass secret edit {}`.";
    draft.notes.push(Text::fill(words, [secret]));
    Ok(())
}

/// `init` puts a placeholder on the cluster's domain, which gives way. Any other site keeps its hosts.
pub(crate) fn replace_greeting(draft: &mut StackDraft<'_>, hosts: &[String]) -> Result<()> {
    let change = &mut draft.change;
    for host in hosts {
        let text = change.text(GREETING).unwrap_or_default();
        let site = yaml_edit::get(&text, &[]).unwrap_or_default();
        let is_greeting = site["on"]["role"] == "web"
            && site["port"] == 8081
            && change.has("components/hello/component.yaml");
        let own = site["hosts"].as_array().map_or(&[][..], Vec::as_slice);
        if !is_greeting || !own.iter().any(|other| other == host) {
            continue;
        }
        if own.len() == 1 {
            change.delete(GREETING);
        } else {
            change.edit(GREETING, |text| {
                yaml_edit::remove_item(text, &["hosts"], &scalar(host))
            })?;
        }
        draft
            .notes
            .push(Text::fill("{} no longer shows the greeting.", [host]));
    }
    Ok(())
}

/// Whether the site or forward in this file has the stack as its target.
pub(crate) fn leads_to(change: &RepoChange, file: &str, stack: &str) -> bool {
    let keys = yaml_edit::get(&change.text(file).unwrap_or_default(), &[]).unwrap_or_default();
    keys["on"]["stack"] == stack || keys["to"]["stack"] == stack
}
