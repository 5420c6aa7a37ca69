//! The site of a new application.

use anyhow::{Result, ensure};
use windlass_model::model::Model;
use windlass_report::report::message::Text;

use super::compose_file::list;
use super::draft::StackDraft;
use crate::setup::change::RepoChange;
use crate::setup::yaml_edit::{self, scalar};

const GREETING: &str = "sites/www.yaml";

pub(super) fn write(
    draft: &mut StackDraft<'_>,
    change: &mut RepoChange,
    model: &Model,
    port: u16,
) -> Result<()> {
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

/// `init` puts a placeholder on the cluster's domain. Any other site keeps its hosts.
fn replace_greeting(change: &mut RepoChange, host: &str) -> Result<Option<Text>> {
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
