//! Gives a copy the original's sites under its own hosts, and lets its values follow.

use std::collections::BTreeSet;

use anyhow::{Context as _, Result, ensure};
use windlass_model::encrypted_secrets::path_of;
use windlass_model::model::stack::Stack;
use windlass_model::model::{Defined, Model, Site};
use windlass_model::secrets::SecretText;
use windlass_report::report::message::Text;

use super::{secret_names, settings};
use crate::app::compose::file::list;
use crate::app::derive::renaming::HostChange;
use crate::app::derive::site::{PASSWORD_NEEDS_TLS, replace_greeting};
use crate::app::derive::{StackDraft, ports, stack_values};
use crate::app::description::AppSite;
use crate::app::names::file_name;
use crate::setup::yaml_edit::{self, scalar};

/// The keys that tie a site to the original's hosts, visitors or present state.
const NOT_COPIED: [&str; 4] = ["redirect_from", "auth", "closed", "bypass"];

fn sites_of<'m>(model: &'m Model, stack: &str) -> Vec<&'m Defined<Site>> {
    let sites = model.sites.values();
    sites.filter(|site| site.stack() == Some(stack)).collect()
}

/// The main site's hosts become `new`, and the other sites' hosts move below the first of them.
pub(super) fn host_change(
    model: &Model,
    stack: &str,
    main: Option<&str>,
    new: &[String],
) -> HostChange {
    let (mut sites, usual) = (sites_of(model, stack), format!("sites/{stack}.yaml"));
    sites.sort_by_key(|site| *site.file != *main.unwrap_or(&usual));
    let exact = sites.iter().take(1).flat_map(|site| site.names());
    let exact = exact.filter(|host| !host.is_wildcard());
    let all = sites.iter().flat_map(|site| &site.hosts);
    HostChange::of_copy(
        exact.map(|host| host.as_str().to_owned()).collect(),
        new.to_vec(),
        all.map(|host| host.as_str()),
    )
}

/// `site` describes the copy's main site, and names the original's file.
pub(super) fn copy(
    draft: &mut StackDraft<'_>,
    original: &Stack,
    site: &AppSite,
    moved: &mut HostChange,
) -> Result<()> {
    let (before, name) = (draft.before.clone(), draft.name().to_owned());
    replace_greeting(draft, &site.hosts)?;
    for old in sites_of(&before, &original.name) {
        let is_main = site.file.as_deref() == Some(&*old.file);
        let hosts = Vec::from_iter(old.hosts.iter().map(|it| it.as_str().to_owned()));
        let hosts = list(moved.of_site(&hosts, is_main).iter().map(|it| scalar(it)));
        let published = old.port.map_or(0, |port| port.get());
        let target = original.services.iter().find_map(|(service, keys)| {
            let mut all = keys.ports.iter();
            let port = all.find(|it| it.published == published && it.protocol == "tcp")?;
            Some((service, port.target))
        });
        let (service, target) = target.with_context(|| {
            format!(
                "{} leads to a port in the node's own network, which two stacks cannot share",
                &*old.file
            )
        })?;
        let port = ports::publish(draft, service, target)?;
        let mut text = draft.change.text(&old.file)?;
        for key in NOT_COPIED {
            text = yaml_edit::remove_key(&text, &[], key)?;
        }
        text = yaml_edit::set(&text, &["hosts"], &hosts)?;
        text = yaml_edit::set(&text, &["on", "stack"], &scalar(&name))?;
        text = yaml_edit::set(&text, &["port"], &port.to_string())?;
        let has_acme = before.cluster.acme.is_some();
        let needs_tls = site.has_password && old.is_whole();
        ensure!(
            has_acme || old.tls.is_some() || !needs_tls,
            PASSWORD_NEEDS_TLS
        );
        // The original's own certificate is for other hosts.
        if has_acme && (needs_tls || old.tls.is_some()) {
            text = yaml_edit::set(&text, &["tls"], "true")?;
        }
        let own = file_name(std::path::Path::new(&*old.file));
        let own = own
            .strip_prefix(&format!("{}-", original.name))
            .unwrap_or(own);
        let file = match is_main {
            true => format!("sites/{name}.yaml"),
            false => format!("sites/{name}-{own}"),
        };
        ensure!(
            !draft.change.has(&file),
            "there is already {file}: give another --name"
        );
        draft.change.put(&file, text);
    }
    Ok(())
}

/// Renames the hosts in the draft's values and new secrets, except in the `typed` variables.
pub(super) fn follow_hosts(
    draft: &mut StackDraft<'_>,
    moved: &HostChange,
    typed: &BTreeSet<String>,
) -> Result<()> {
    let renamed = |name: &str, text: &str| {
        // A list also gets a new form, which alone is no reason to change it.
        let is_concerned = !typed.contains(name) && moved.applied("", text) != text;
        Some(moved.applied(name, text)).filter(|new| is_concerned && new != text)
    };
    let mut changed = stack_values::rewrite(draft, |it| renamed(it.name, it.text))?;
    let model = draft.load()?;
    let stack = model.as_ref().and_then(|it| it.stack(draft.name()));
    for setting in stack.iter().flat_map(|it| settings::of_stack(it, |_| None)) {
        for secret in &setting.secrets {
            let old = draft.secrets.values.get(secret);
            if let Some(new) = old.and_then(|it| renamed(&setting.name, it.reveal())) {
                draft.change.delete(&path_of(secret));
                draft
                    .secrets
                    .values
                    .insert(secret.clone(), SecretText::new(&new));
                changed.insert(setting.name.clone());
            }
        }
    }
    if !changed.is_empty() {
        let note = Text::from("These have the copy's host instead of the original's: ");
        draft.notes.push(note.join(Text::list(changed, 20)).ended());
    }
    Ok(())
}

/// Warns of the places that `follow_hosts` cannot edit, such as a Dockerfile or a mounted file.
pub(super) fn warn_of_hosts(draft: &mut StackDraft<'_>, moved: &HostChange) {
    let mut files = secret_names::texts(draft);
    files.retain(|(_, text)| moved.applied("", text) != *text);
    if !files.is_empty() {
        let files = Text::list(files.iter().map(|(path, _)| path), 5);
        draft.warnings.push(
            Text::from("The original's host is still in ")
                .join(files)
                .ended(),
        );
    }
}
