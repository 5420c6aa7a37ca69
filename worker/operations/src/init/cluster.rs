//! `windlass init --domain … --node …`: a committed repository for real machines, ready to roll.

use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use ipnet::IpNet;
use windlass_model::ids::ClusterName;
use windlass_model::model::Model;
use windlass_model::model::names::HostName;
use windlass_report::report::message::{Level, Message, Step, Text};
use windlass_report::report::terminal::Layout;

use super::options::InitOptions;
use super::{definitions, starter};
use crate::checkout::Checkout;
use crate::setup::change::RepoChange;
use crate::setup::dns_records::{self, OwnerRecords};
use crate::setup::enrol::{EnrolledNode, NewMachine, NodeChoices};
use crate::setup::{owner_keys, suitability};
use crate::shell_word::quoted;

pub(super) const CLUSTER: &str = "cluster.yaml";
pub(super) const ACME_PORT: u16 = 8402;

pub(super) fn run(
    session: &Checkout,
    dir: &Path,
    domain: &HostName,
    args: &InitOptions,
) -> Result<()> {
    let mut change = RepoChange::create(session, dir);
    let name = cluster_name(domain, args)?;
    let inspect = |to| NewMachine::inspect(session, to, &args.trust);
    let machines: Vec<NewMachine> = args.nodes.iter().map(inspect).collect::<Result<_>>()?;
    let (first, further) = machines.split_first().context("give a --node")?;
    let mesh = (!args.no_mesh).then(|| free_range(&machines)).transpose()?;
    let age_key = owner_keys::age_key(session.age_identities())?;
    let recipient = owner_keys::recipient(&age_key)?;
    let (kind, pin) = if args.copy_components {
        (starter::StarterKind::RealNodes, String::new())
    } else {
        (
            starter::StarterKind::Pinned,
            starter::pin(session.built_in(), session.console())?,
        )
    };
    starter::put(&mut change, session.built_in(), kind)?;
    change.put(
        CLUSTER,
        definitions::cluster(&name, domain, mesh, &recipient, &pin),
    );
    let mut nodes = vec![enrol_first(session, &mut change, first, domain, args)?];
    for machine in further {
        nodes.push(machine.enrol(&mut change, &NodeChoices::default())?);
    }
    let mut notes = Vec::from_iter(nodes.iter().flat_map(|node| node.notes.clone()));
    notes.push(updates_note(further.is_empty(), args.no_https));
    change.make_secrets(session)?;
    change.verify(session)?;
    let model = change.model()?;
    let records = dns_records::needed(&model);
    change.apply(Some(&format!("Start the cluster {name}")))?;

    let headline = format!("Created the cluster {name}. No machine has changed yet.");
    let backup = Text::fill(
        "Back up {}, which decrypts its secrets.",
        [age_key.display().to_string()],
    );
    let mut message = Message::new(Level::Fine, headline).about(backup);
    message.about.extend(warnings(&model, &machines, &nodes));
    // Before the step that changes DNS. Without HTTPS a worker is optional.
    match first.program_step() {
        Some(step) if args.no_https => notes.push(step.text),
        step => message.steps.extend(step),
    }
    message.steps.extend(share_key(dir, &machines)?);
    message.steps.extend(next_steps(dir, args));
    let layout = Layout {
        given: "",
        ..session.console().layout()
    };
    let notes: String = notes.iter().map(|note| layout.paragraph(note)).collect();
    let table = dns_records::changes(&layout, &OwnerRecords::new(), &records);
    session
        .console()
        .text(&layout.with_details(&message, &format!("{notes}\n{table}")));
    Ok(())
}

/// The first node gets the worker next.
fn warnings(model: &Model, machines: &[NewMachine], nodes: &[EnrolledNode]) -> Vec<Text> {
    let mut warnings = Vec::new();
    for (index, (machine, node)) in machines.iter().zip(nodes).enumerate() {
        let has_role = |role: &str| {
            (index == 0 && role == "windlass-worker")
                || suitability::has_role(model, &node.name, role)
        };
        warnings.extend(machine.warnings(node.name.as_str(), has_role));
    }
    warnings
}

/// Describes the defaults of the component `upgrades`. Only a worker keeps its schedule.
fn updates_note(is_single_node: bool, is_worker_optional: bool) -> Text {
    let reboots = if is_single_node {
        "A single node may then reboot, and its sites are down until it is back."
    } else {
        "The nodes may then reboot, one at a time."
    };
    let without_worker = if is_worker_optional {
        " Until you run `windlass worker install`, only `windlass run upgrades now` installs updates."
    } else {
        ""
    };
    Text::told(&format!(
        "The worker installs security updates on Sundays at 04:00, in the node's time zone. \
         {reboots}{without_worker} To change that, see `windlass help node-upgrades`."
    ))
}

/// Commands offer either one key to all nodes, or those of the SSH agent. Remembers that one key,
/// or returns the steps that fill the agent.
pub(super) fn share_key(dir: &Path, machines: &[NewMachine]) -> Result<Vec<Step>> {
    let mut keys = machines
        .iter()
        .map(|machine| machine.login.identity.as_deref());
    let first = keys.next().flatten();
    let shared = first.filter(|_| keys.all(|key| key == first));
    if let Some(key) = shared {
        owner_keys::remember_ssh_key(dir, key)?;
    }
    Ok(machines
        .iter()
        .filter_map(|machine| machine.key_step(shared))
        .collect())
}

/// Returns whether the owner has named one.
pub(super) fn copy_acme_root(
    session: &Checkout,
    change: &mut RepoChange,
    args: &InitOptions,
) -> Result<bool> {
    let Some(file) = session.ca_file().filter(|_| args.acme_directory.is_some()) else {
        return Ok(false);
    };
    let shown = file.display();
    let pem = fs::read_to_string(file).with_context(|| format!("cannot read {shown}"))?;
    ensure!(
        !pem.contains("PRIVATE KEY"),
        "{shown} has a private key, which must not be committed"
    );
    change.put(definitions::ACME_ROOT, pem);
    Ok(true)
}

pub(super) fn cluster_name(domain: &HostName, args: &InitOptions) -> Result<ClusterName> {
    let label = domain.as_str().split('.').next().unwrap_or_default();
    match &args.name {
        Some(name) => Ok(name.clone()),
        None => label.parse().context("give the cluster a --name"),
    }
}

/// The first node has every role, and is where the worker is expected.
fn enrol_first(
    session: &Checkout,
    change: &mut RepoChange,
    machine: &NewMachine,
    domain: &HostName,
    args: &InitOptions,
) -> Result<EnrolledNode> {
    let mut roles = vec!["edge", "web"];
    roles.extend(args.has_zone.then_some("dns-primary"));
    roles.extend((!args.no_mesh).then_some("wireguard"));
    let choices = NodeChoices {
        name: None,
        roles: roles.into_iter().map(str::to_owned).collect(),
        addresses: args.addresses.clone(),
    };
    let mut node = machine.enrol(change, &choices)?;
    change.put("sites/www.yaml", definitions::site(domain, !args.no_https));
    if args.has_zone {
        let zone = definitions::zone(domain, &node.name, args.email.as_deref());
        change.put(&format!("zones/{domain}.yaml"), zone);
    }
    if args.no_https {
        return Ok(node);
    }
    let has_root = copy_acme_root(session, change, args)?;
    let worker = node
        .internal
        .context("give the machine's --public-address")?;
    let acme = definitions::acme(args, has_root, SocketAddr::new(worker, ACME_PORT))?;
    change.edit(CLUSTER, |text| Ok(format!("{text}{acme}")))?;
    let authority = args.acme_directory.as_deref().unwrap_or("Let's Encrypt");
    node.notes.push(Text::fill(
        "The worker will order certificates from {}, and accept its terms for you.",
        [authority],
    ));
    Ok(node)
}

/// A range for the mesh that none of the machines has a route to.
fn free_range(machines: &[NewMachine]) -> Result<IpNet> {
    let routes: Vec<&IpNet> = machines
        .iter()
        .flat_map(|machine| &machine.inspection.routes)
        .collect();
    [(10, 83), (172, 29)]
        .into_iter()
        .flat_map(|(a, b)| (0..=u8::MAX).map(move |c| Ipv4Addr::new(a, b, c, 0)))
        .filter_map(|start| IpNet::new(start.into(), 24).ok())
        .find(|range| {
            !routes
                .iter()
                .any(|route| route.contains(range) || range.contains(*route))
        })
        .context("the machines' routes leave no range for a mesh: give --no-mesh")
}

fn next_steps(dir: &Path, args: &InitOptions) -> Vec<Step> {
    let mut steps = Vec::new();
    if dir != Path::new(".") {
        let command = format!("cd {}", quoted(&dir.display().to_string()));
        steps.push(Step::new("Go there:").command(command));
    }
    let dns = |text: &str| Step::new(text).command("windlass doctor --dns");
    if !args.has_zone {
        steps.push(dns("Set the DNS records below, and verify them:"));
    }
    if args.no_https {
        steps.push(Step::new("Roll it out:").command("windlass roll"));
    } else {
        steps.push(Step::new("Install the worker:").command("windlass worker install"));
        let notified = Step::new("Nobody is notified of an outage until you add a target:");
        steps.push(notified.command("windlass notify add ntfy"));
        steps.push(Step::new("Roll it out:").command("git push"));
    }
    if args.has_zone {
        steps.push(Step::new(
            "Copy the domain's other records, such as MX, to zones/ and roll them out.",
        ));
        steps.push(dns("Set the records below at your registrar:"));
    }
    steps
}
