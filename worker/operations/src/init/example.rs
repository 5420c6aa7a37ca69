//! `windlass init --example …`: a committed repository with its own secrets. The domain and the
//! machines are made up unless the owner gives them.

use std::path::Path;

use anyhow::{Context as _, Result};
use windlass_model::model::names::HostName;
use windlass_report::report::message::{Level, Message, Step, Text};
use windlass_report::report::terminal::Layout;

use super::cluster::{self, CLUSTER};
use super::options::InitOptions;
use super::{definitions, machines, starter};
use crate::checkout::Checkout;
use crate::setup::change::RepoChange;
use crate::setup::enrol::NewMachine;
use crate::setup::owner_keys;
use crate::setup::yaml_edit::{self, scalar};
use crate::shell_word::quoted;

const MADE_UP_DOMAIN: &str = "example.org";

pub(super) fn run(session: &Checkout, name: &str, args: &InitOptions) -> Result<()> {
    machines::check_count(args.nodes.len())?;
    let mut change = RepoChange::create(session, &args.dir);
    let built_in = session.built_in();
    starter::put(&mut change, built_in, starter::StarterKind::Example(name))?;
    let example = built_in.catalog.get_dir(format!("examples/{name}"));
    let domain = args
        .domain
        .as_ref()
        .map_or(MADE_UP_DOMAIN, HostName::as_str);
    for (path, content) in starter::below(example.context("no such example")?)? {
        let text = String::from_utf8(content)?.replace(MADE_UP_DOMAIN, domain);
        change.put(&path.replace(MADE_UP_DOMAIN, domain), text);
    }
    let mut given = Vec::new();
    if let Some(domain) = &args.domain {
        let cluster = cluster::cluster_name(domain, args)?;
        set(&mut change, CLUSTER, &["name"], &scalar(cluster.as_str()))?;
        enter_authority(session, &mut change, domain, args)?;
        for destination in &args.nodes {
            let machine = NewMachine::inspect(session, destination, &args.trust)?;
            machine.refuse_other_cluster(cluster.as_str())?;
            given.push(machine);
        }
    }
    let notes = machines::enter(&mut change, &given, &args.addresses)?;
    let age_key = owner_keys::age_key(session.age_identities())?;
    let recipient = owner_keys::recipient(&age_key)?;
    change.edit(CLUSTER, |text| {
        Ok(format!(
            "{text}\nsecrets:\n  recipients:\n    - {recipient}\n"
        ))
    })?;
    change.make_secrets(session)?;
    if args.domain.is_some() {
        change.verify(session)?;
    }
    change.apply(Some(&format!("Start from the example {name}")))?;

    let mut message = Message::new(Level::Fine, headline(name, args)).about(Text::fill(
        "Back up {}, which decrypts its secrets.",
        [age_key.display().to_string()],
    ));
    let worker = given.get(machines::NODES.len() - 1);
    message
        .steps
        .extend(worker.and_then(NewMachine::program_step));
    message.steps.extend(cluster::share_key(&args.dir, &given)?);
    message.steps.extend(next_steps(&args.dir));
    let layout = Layout {
        // The steps are typed in the new folder.
        given: "",
        ..session.console().layout()
    };
    let notes: String = notes.iter().map(|note| layout.paragraph(note)).collect();
    session
        .console()
        .text(&layout.with_details(&message, &notes));
    Ok(())
}

fn set(change: &mut RepoChange, file: &str, key: &[&str], value: &str) -> Result<()> {
    change.edit(file, |text| yaml_edit::set(text, key, value))
}

fn enter_authority(
    session: &Checkout,
    change: &mut RepoChange,
    domain: &HostName,
    args: &InitOptions,
) -> Result<()> {
    if let Some(email) = args.email.as_deref().map(scalar) {
        set(change, CLUSTER, &["acme", "contact"], &format!("[{email}]"))?;
        set(
            change,
            &format!("zones/{domain}.yaml"),
            &["contact"],
            &email,
        )?;
    }
    let Some(directory) = &args.acme_directory else {
        return Ok(());
    };
    let mut keys = format!("name: ca, directory: {}", scalar(directory));
    if cluster::copy_acme_root(session, change, args)? {
        keys.extend([", root: ", definitions::ACME_ROOT]);
    }
    set(
        change,
        CLUSTER,
        &["acme", "authorities"],
        &format!("[{{ {keys} }}]"),
    )
}

fn headline(name: &str, args: &InitOptions) -> String {
    let state = match args.nodes.len() {
        0 => "Its addresses and host keys are made up",
        count if count < machines::NODES.len() => "The machines at home are made up",
        _ => "No machine has changed yet",
    };
    format!("Created the example {name}. {state}.")
}

fn next_steps(dir: &Path) -> Vec<Step> {
    let mut steps = Vec::new();
    if dir != Path::new(".") {
        let command = format!("cd {}", quoted(&dir.display().to_string()));
        steps.push(Step::new("Go there:").command(command));
    }
    steps.push(Step::new("Follow the remaining steps:").command("windlass help whole-stack"));
    steps.push(Step::new("Check every file:").command("windlass check"));
    steps
}
