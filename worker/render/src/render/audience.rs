//! Who may connect to the ports that a component offers.

use std::collections::BTreeSet;

use tera::Value;
use windlass_model::codes::{Code, definitions as codes};
use windlass_model::finding::Finding;
use windlass_model::ids::NodeName;
use windlass_model::model::Model;
use windlass_model::model::selector::Selector;
use windlass_model::release::Audience;
use windlass_model::yaml::{At, did_you_mean};

use super::context::NodeScope;
use super::values::{text, texts};
use crate::component::Folder;
use crate::component::offers::PortEntry;

/// The audience, and the same for templates.
pub(super) fn audience(
    model: &Model,
    folder: &Folder,
    entry: &PortEntry,
    nodes: &[NodeScope<'_>],
) -> Result<(Audience, Value), Finding> {
    let selector = match &entry.to {
        None => folder.selector(model).clone(),
        Some(to) => match to.selector() {
            None => return Ok((Audience::Everyone, text("everyone"))),
            Some(selector) => known(folder, selector, nodes)?,
        },
    };
    let own = nodes.iter();
    let own = own.filter(|own| selector.covers(own.name, own.node));
    let names: Vec<NodeName> = own.map(|own| own.name.clone()).collect();
    let value = texts(&names);
    Ok((Audience::Nodes(names), value))
}

/// Refuses roles that no node has, and nodes that do not exist: nobody could connect.
fn known(
    folder: &Folder,
    selector: Selector,
    nodes: &[NodeScope<'_>],
) -> Result<Selector, Finding> {
    let roles = || nodes.iter().flat_map(|own| &own.node.roles);
    let roles = || roles().map(|role| role.as_str()).collect();
    let check_role = |at| check(folder, codes::UNKNOWN_ROLE, "role", at, roles());
    match &selector {
        Selector::All => {}
        Selector::Role(role) => check_role(as_text(role, role.as_str()))?,
        Selector::Roles(all) => {
            for role in all {
                check_role(as_text(role, role.as_str()))?;
            }
        }
        Selector::Nodes(all) => {
            for node in all {
                let names = nodes.iter().map(|own| own.name.as_str()).collect();
                let at = as_text(node, node.as_str());
                check(folder, codes::UNKNOWN_NODE, "node", at, names)?;
            }
        }
    }
    Ok(selector)
}

fn as_text<'a, T>(at: &At<T>, value: &'a str) -> At<&'a str> {
    At {
        value,
        line: at.line,
        column: at.column,
    }
}

fn check(
    folder: &Folder,
    code: Code,
    what: &str,
    at: At<&str>,
    known: BTreeSet<&str>,
) -> Result<(), Finding> {
    if known.contains(at.value) {
        return Ok(());
    }
    let known: Vec<&str> = known.into_iter().collect();
    let finding = Finding::error(code, format!("there is no {what} `{at}`"));
    Err(finding
        .at(folder.place(&at))
        .hint(did_you_mean(at.value, &known)))
}
