//! `windlass component add --on`: adds components with their roles and secrets, all or nothing.

use std::collections::BTreeSet;

use anyhow::{Context as _, Result, ensure};
use serde_json::Value;
use windlass_model::ids::NodeName;
use windlass_report::report::message::{Level, Message, Text};

use crate::backup;
use crate::checkout::Checkout;
use crate::remote_worker::deploy_step;
use crate::setup::change::RepoChange;
use crate::setup::placement::{add_components, keep_pinned};
use crate::setup::{risks, yaml_edit};

pub fn add_with_components(session: &Checkout, names: &[String], nodes: &[NodeName]) -> Result<()> {
    let mut change = RepoChange::open(session)?;
    let before = change.model()?;
    let mut notes = add_components(session, &mut change, names.to_vec())?;
    let roles = roles_for(&change, names)?;
    for name in nodes {
        let node = before
            .nodes
            .get(name)
            .with_context(|| format!("there is no node {name}"))?;
        ensure!(!node.is_leaving(), "{name} is leaving the cluster");
        for role in &roles {
            change.edit(&node.file, |text| yaml_edit::append(text, &["roles"], role))?;
        }
    }
    notes.extend(keep_pinned(&mut change, &before)?);
    notes.extend(backup::first::bring(session, &mut change)?);
    notes.extend(risks::accept_keys_in_swarm(&mut change)?);
    change.make_secrets(session)?;
    change.verify(session)?;
    let written = change.apply(None)?;
    let secrets = Vec::from_iter(written.iter().filter(|path| path.starts_with("secrets/")));
    if !secrets.is_empty() {
        notes.push(
            Text::from("Generated: ")
                .join(Text::list(secrets, 10))
                .ended(),
        );
    }
    let headline = Text::from("The roles of ")
        .join(Text::list(nodes.iter().map(NodeName::as_str), 10))
        .words(" include ")
        .join(Text::list(&roles, 10));
    let mut message = Message::new(Level::Fine, headline.ended());
    message.about = notes;
    message
        .steps
        .extend((!written.is_empty()).then(|| deploy_step(session, true)));
    session
        .console()
        .text(&session.console().layout().message(&message));
    Ok(())
}

/// A component with several roles takes that of its own name, or that of another named component.
fn roles_for(change: &RepoChange, names: &[String]) -> Result<BTreeSet<String>> {
    let (mut chosen, mut open) = (BTreeSet::new(), Vec::new());
    for name in names {
        let definition = change.text(&format!("components/{name}/component.yaml"))?;
        let placed = yaml_edit::get(&change.text("cluster.yaml")?, &["components", name, "on"]);
        let on = placed
            .or_else(|| yaml_edit::get(&definition, &["on"]))
            .unwrap_or_default();
        let roles = on["roles"]
            .as_array()
            .into_iter()
            .flatten()
            .chain([&on["role"]]);
        let roles = Vec::from_iter(roles.filter_map(Value::as_str).map(str::to_owned));
        ensure!(
            !roles.is_empty(),
            "no role selects the nodes of {name}: add it without --on"
        );
        chosen.extend(
            roles
                .iter()
                .find(|role| roles.len() == 1 || *role == name)
                .cloned(),
        );
        open.push((name, roles));
    }
    for (name, roles) in open {
        ensure!(
            roles.iter().any(|role| chosen.contains(role)),
            "{name} has several roles: add it without --on, and give each node one of {}",
            roles.join(", ")
        );
    }
    Ok(chosen)
}
