//! `windlass node add`.

use std::collections::BTreeSet;

use anyhow::{Result, bail};
use windlass_model::ids::NodeName;
use windlass_model::model::Model;
use windlass_report::report::message::{Level, Message, Step, Text};

use super::options::{NodeAddition, WORKER_ROLE};
use crate::checkout::Checkout;
use crate::remote_worker::deploy_step;
use crate::setup::change::RepoChange;
use crate::setup::enrol::{NewMachine, NodeChoices};
use crate::setup::placement::keep_pinned;
use crate::setup::{dns_records, owner_keys, risks, suitability, yaml_edit};
use crate::{backup, drill};

/// The public SSH keys of the workers, as `worker install` records them.
const WORKER_KEYS: &str = "keys/worker.pub";
/// Roles that follow from the machine, or that one node has for the whole cluster.
const NOT_SUGGESTED: [&str; 16] = [
    "edge",
    "web",
    "wireguard",
    "tinc",
    "dns-failover",
    "dns-primary",
    "dns-secondary",
    "registry",
    "backup-store",
    "monitor",
    "interconnect",
    "vpn-server",
    "home-dns",
    "gre",
    "etcd",
    WORKER_ROLE,
];
const WITH_QUORUM: [&str; 6] = [
    "swarm",
    "galera",
    "postgresql",
    "consul",
    "gluster",
    "rabbitmq",
];

pub fn run(session: &Checkout, args: &NodeAddition) -> Result<()> {
    let mut change = RepoChange::open(session)?;
    let before = change.model()?;
    if let Some(name) = args
        .name
        .as_ref()
        .filter(|name| before.nodes.contains_key(*name))
    {
        bail!("there is already a node {name}");
    }
    let machine = NewMachine::inspect(session, &args.destination, &args.trust)?;
    let choices = NodeChoices {
        name: args.name.clone(),
        roles: args.roles.iter().map(ToString::to_string).collect(),
        addresses: args.addresses.clone(),
    };
    let mut node = machine.enrol(&mut change, &choices)?;
    let accepted = offer_roles(session, &mut change, &before, &node.name, args)?;
    node.notes.extend(accepted);
    node.notes.extend(keep_pinned(&mut change, &before)?);
    node.notes
        .extend(backup::first::bring(session, &mut change)?);
    node.notes.extend(risks::accept_keys_in_swarm(&mut change)?);
    change.make_secrets(session)?;
    change.verify(session)?;
    let after = change.model()?;
    if !args.no_commit {
        change.refuse_uncommitted()?;
    }
    let name = &node.name;
    let mut message = added(&machine, &after, name, args);
    message
        .steps
        .extend(machine.key_step(owner_keys::remembered_ssh_key(session.repo()).as_deref()));
    let keys = current_keys(&after, &change.text(WORKER_KEYS).unwrap_or_default());
    if !keys.is_empty() {
        machine.login.authorize_workers(&keys)?;
        message = message.about(format!(
            "The worker's SSH key now has root access to {name}."
        ));
    }
    let subject = format!("Add the node {name}");
    change.apply((!args.no_commit).then_some(subject.as_str()))?;

    show(
        session,
        message.step(deploy_step(session, args.no_commit)),
        &node.notes,
        (&before, &after),
    )
}

fn show(
    session: &Checkout,
    mut message: Message,
    notes: &[Text],
    (before, after): (&Model, &Model),
) -> Result<()> {
    let layout = session.console().layout();
    let (old, new) = (dns_records::needed(before), dns_records::needed(after));
    if old != new {
        let step = Step::new("After the roll, add the DNS records below and verify them:");
        message = message.step(step.command("windlass doctor --dns"));
    }
    let staying = || after.nodes.values().filter(|node| !node.is_leaving());
    if staying().count() >= 3 && staying().filter(|node| node.has_role(WORKER_ROLE)).count() < 3 {
        let step = Step::new("Then prepare the cluster for the loss of any node:");
        message = message.step(step.command("windlass failover enable"));
    }
    let notes = String::from_iter(notes.iter().map(|note| layout.paragraph(note)));
    let (records, risks) = (
        dns_records::changes(&layout, &old, &new),
        drill::single_points(session)?,
    );
    let details = format!("{notes}\n{records}\n{risks}");
    session
        .console()
        .text(&layout.with_details(&message, &details));
    Ok(())
}

/// Not the roles of a single machine behind the edge, such as the one that marks a Git server.
fn common_roles(model: &Model) -> BTreeSet<&str> {
    let edge = model.cluster.edge.role.as_str();
    let is_common = |role: &str| {
        let holders = Vec::from_iter(model.nodes.values().filter(|node| node.has_role(role)));
        holders.len() > 1 || holders.iter().any(|node| node.has_role(edge))
    };
    let nodes = model.nodes.values().filter(|node| !node.is_leaving());
    nodes
        .flat_map(|node| node.roles.iter().map(|role| role.as_str()))
        .filter(|role| !NOT_SUGGESTED.contains(role) && *role != edge)
        .filter(|role| WITH_QUORUM.contains(role) || is_common(role))
        .collect()
}

/// Gives the node the other nodes' roles if the owner agrees, and returns what to tell.
fn offer_roles(
    session: &Checkout,
    change: &mut RepoChange,
    before: &Model,
    name: &NodeName,
    args: &NodeAddition,
) -> Result<Option<Text>> {
    let roles = common_roles(before);
    let members = |role: &str| {
        before
            .nodes
            .values()
            .filter(|node| node.has_role(role))
            .count()
    };
    let makes_pair = WITH_QUORUM.iter().any(|role| members(role) == 1);
    let caution = if makes_pair {
        " Two members lose their quorum if one fails, so add a third node too."
    } else {
        ""
    };
    let listed = Text::list(&roles, usize::MAX).plain();
    let question = format!("Other nodes also run {listed}.{caution} Give {name} the same roles?");
    let console = session.console();
    let agrees = || args.roles.is_empty() && console.is_interactive() && console.confirm(&question);
    if roles.is_empty() || !(args.same_roles || agrees()) {
        return Ok(None);
    }
    for role in roles {
        let add = |text: &str| yaml_edit::append(text, &["roles"], &yaml_edit::scalar(role));
        change.edit(&format!("nodes/{name}.yaml"), add)?;
    }
    Ok(Some(Text::from(format!(
        "{name} also gets {listed}.{caution}"
    ))))
}

/// The result, with what to consider before the roll.
fn added(machine: &NewMachine, model: &Model, name: &NodeName, args: &NodeAddition) -> Message {
    let has_role = |role: &str| suitability::has_role(model, name, role);
    let mut suggested = common_roles(model);
    suggested.retain(|role| args.roles.is_empty() && !has_role(role));
    let mut message = Message::new(Level::Fine, format!("Added nodes/{name}.yaml."));
    let may_have = |role: &str| has_role(role) || suggested.contains(role);
    message
        .about
        .extend(machine.warnings(name.as_str(), may_have));
    if has_role(WORKER_ROLE) {
        message.steps.extend(machine.program_step());
    }
    if suggested.is_empty() {
        return message;
    }
    let advice = Text::told(&format!(
        ". If {name} should too, extend `roles` in its file, run `windlass secret make`, and commit."
    ));
    message.step(
        Text::from("Other nodes also run ")
            .join(Text::list(suggested, usize::MAX))
            .join(advice),
    )
}

/// Without the keys of former workers, which stay listed until `worker install` revokes them.
fn current_keys(model: &Model, listed: &str) -> String {
    let component = model.cluster.components.get(WORKER_ROLE);
    let machine = component.and_then(|component| component.vars.get("machine"));
    let is_worker = |name: &str| {
        model
            .nodes
            .get(name)
            .is_some_and(|node| node.has_role(WORKER_ROLE))
            || machine.is_some_and(|machine| machine["address"] == name)
    };
    let comment = format!(" {WORKER_ROLE}@");
    let current = listed.lines().filter(|line| {
        line.split_once(&comment)
            .is_none_or(|(_, name)| is_worker(name))
    });
    Vec::from_iter(current).join("\n")
}
