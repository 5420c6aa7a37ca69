//! `windlass app maintenance`: closes an application's sites to all but its owner, or opens them.

use anyhow::{Result, ensure};
use windlass_adapters::secrets::generate;
use windlass_model::ids::Digest;
use windlass_model::model::{self, Model, Site};
use windlass_report::report::message::{Level, Message, Text};

use super::delivery::AppEdit;
use crate::setup::change::RepoChange;
use crate::setup::yaml_edit::{self, scalar};

/// The query parameter that the component haproxy turns into a cookie.
const PARAMETER: &str = "windlass-bypass";

pub fn run(edit: &AppEdit<'_>, is_on: bool) -> Result<()> {
    let revert = edit.revert()?;
    let (mut change, _) = edit.open_after(revert.as_ref())?;
    let token = is_on.then(generate::password).transpose()?;
    let links = plan(&mut change, edit.name, token.as_ref().map(|it| it.reveal()))?;
    change.verify(edit.session)?;
    let (headline, subject) = match is_on {
        true => ("The sites of {} are to be closed for maintenance.", "Close"),
        false => ("The sites of {} are to be open again.", "Open"),
    };
    let message = Message::new(Level::Fine, Text::fill(headline, [edit.name]));
    let subject = format!("{subject} the sites of {}", edit.name);
    let delivered = edit.deliver_after(revert, change, &subject, message);
    // Also if only the push has failed: the token is stored nowhere.
    if !links.is_empty() {
        let text = format!(
            "\nOnce this is deployed, these links open the sites in your browser. They are shown only now:\n  {}\n",
            links.join("\n  ")
        );
        edit.session.console().text(&text);
    }
    delivered
}

/// Closes the sites for all who lack the token, or without one opens them. Returns the owner's links.
pub(crate) fn plan(
    change: &mut RepoChange,
    stack: &str,
    token: Option<&str>,
) -> Result<Vec<String>> {
    let model = change.model()?;
    let sites = model.sites.values();
    let mut sites = Vec::from_iter(sites.filter(|it| it.stack() == Some(stack)));
    ensure!(
        !sites.is_empty(),
        "{stack} has no site: `windlass app stop {stack}` stops its services"
    );
    // A site that the owner has closed manually must not open with the others.
    sites.retain(|site| !site.closed.value || site.bypass.is_some());
    ensure!(
        !sites.is_empty(),
        "the sites of {stack} were closed manually: remove `closed` from their files first"
    );
    for site in &sites {
        change.edit(&site.file, |text| match token {
            Some(token) => {
                let digest = scalar(&Digest::of(token.as_bytes()).to_string());
                yaml_edit::set(
                    &yaml_edit::set(text, &["closed"], "true")?,
                    &["bypass"],
                    &digest,
                )
            }
            None => {
                yaml_edit::remove_key(&yaml_edit::remove_key(text, &[], "closed")?, &[], "bypass")
            }
        })?;
    }
    let links = sites.iter().filter_map(|site| link(&model, site, token?));
    Ok(links.collect())
}

fn link(model: &Model, site: &model::Defined<Site>, token: &str) -> Option<String> {
    let host = site.main_host().or_else(|| site.hosts.first())?;
    let scheme = match model.holder(site, host).tls {
        Some(_) => "https",
        None => "http",
    };
    let path = site.paths().next().map_or("/", |path| path.as_str());
    let host = host.as_str();
    Some(format!("{scheme}://{host}{path}?{PARAMETER}={token}"))
}
