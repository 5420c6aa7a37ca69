//! `windlass node add`.

use anyhow::{Result, bail};
use windlass_core::report::message::{Level, Message, Step};

use super::args::{NodeAddArgs, roll_step};
use crate::cli::session::Checkout;
use crate::cli::setup::change::RepoChange;
use crate::cli::setup::dns_records;
use crate::cli::setup::enrol::{NewMachine, NodeChoices};

/// The public SSH keys of the workers, as `worker install` records them.
const WORKER_KEYS: &str = "keys/worker.pub";

pub(super) fn run(session: &Checkout<'_>, args: &NodeAddArgs) -> Result<()> {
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
    let node = machine.enrol(&mut change, &choices)?;
    change.make_secrets(session)?;
    change.verify(session)?;
    let after = change.model()?;
    if !args.no_commit {
        change.refuse_uncommitted()?;
    }
    let name = &node.name;
    let mut message = Message::new(Level::Fine, format!("Added nodes/{name}.yaml."));
    message
        .steps
        .extend(machine.key_step(session.ssh_identity()));
    if change.has(WORKER_KEYS) {
        machine.login.authorize(&change.text(WORKER_KEYS)?)?;
        message = message.about(format!(
            "The worker's SSH key now has root access to {name}."
        ));
    }
    let subject = format!("Add the node {name}");
    change.apply((!args.no_commit).then_some(subject.as_str()))?;

    let layout = session.output.layout();
    let (old, new) = (dns_records::needed(&before), dns_records::needed(&after));
    message = message.step(roll_step(args.no_commit));
    if old != new {
        let step = Step::new("After the roll, add the DNS records below and verify them:");
        message = message.step(step.command("windlass doctor --dns"));
    }
    let notes: String = node
        .notes
        .iter()
        .map(|note| layout.paragraph(note))
        .collect();
    let details = format!("{notes}\n{}", dns_records::changes(&layout, &old, &new));
    session
        .output
        .text(&layout.with_details(&message, &details));
    Ok(())
}
