//! `windlass app set`: applies options of `app add` to an application that exists. Each part drops
//! the options that the stack already meets, and the rest goes through the code of `app add`.

mod address;
mod derived;
mod servers;
mod volumes;

use anyhow::{Result, ensure};
use windlass_model::finding::Findings;
use windlass_model::model::{self, Model};
use windlass_report::report::findings;
use windlass_report::report::message::{Level, Message, Step, Text};

use crate::app::compose::file::ComposeFile;
use super::delivery::AppEdit;
use crate::app::derive::draft::StackDraft;
use crate::app::options::AppAddition;
use crate::app::proposal::AppProposal;
use crate::app::compose::secrets::StackSecrets;
use super::warnings::is_new;
use crate::app::derive::{database, site, services};
use super::{env, summary};
use crate::setup::{placement, dns_records};
use crate::BuiltInFiles;
use crate::setup::change::RepoChange;

/// `takes_any_database`: the owner has named no kind, so the one that the stack has will do.
pub fn run(
    edit: &AppEdit<'_>,
    files: &BuiltInFiles,
    args: &AppAddition,
    takes_any_database: bool,
) -> Result<()> {
    let session = edit.session;
    let (mut change, stack) = edit.open()?;
    let (mut compose, before) = (stack.compose, change.model()?);
    let known = model::load(change.snapshot()).findings;
    if let Some(node) = &args.node {
        ensure!(before.nodes.contains_key(node), "there is no node {node}");
    }
    let mut proposal = proposal(edit, &change, &compose, args)?;
    servers::review(session, &change, &before, &mut proposal, takes_any_database)?;
    let review = volumes::review(session, &before, &mut compose, &mut proposal)?;
    replace_migration(&before, &mut compose, &mut proposal)?;

    let mut draft = StackDraft::new(&proposal, &change)?;
    draft.notes.extend(review.notes);
    draft.warnings.extend(review.warnings);
    servers::warn_of_other_databases(session, &mut draft, &before);
    address::apply(session, &mut draft, &mut change, &before, &mut compose)?;
    site::require_password(&mut draft, &mut change)?;
    servers::connect(&mut draft, &mut change, &before, &mut compose)?;
    wiring::extend(&mut draft, &mut compose)?;
    if proposal.args.database.is_some() {
        database::provide((session, files), &mut draft, &mut change, &before, &compose)?;
    }
    change.put(&compose.path, &compose.text);
    for (name, value) in &draft.secrets.values {
        change.put_secret(&before, name, value)?;
    }
    pin(&mut draft, &mut change, &before, &compose.path)?;
    change.make_secrets(session)?;
    change.verify(session)?;
    volumes::verify(&*change.model()?, &proposal, args)?;
    if review.has_moved {
        volumes::verify_move(&known, &model::load(change.snapshot()).findings)?;
    }
    deliver(edit, change, &draft, (&before, &known))
}

fn proposal(
    edit: &AppEdit<'_>,
    change: &RepoChange,
    compose: &ComposeFile,
    args: &AppAddition,
) -> Result<AppProposal> {
    let changes_services = args.database.is_some()
        || args.redis.is_some()
        || args.migrate.is_some()
        || !args.volumes.is_empty();
    let changes_site =
        !args.hosts.is_empty() || args.port.is_some() || args.health.is_some() || args.password;
    ensure!(
        changes_services || changes_site,
        "give an option, such as --host or --port: `windlass app set --help` lists them"
    );
    let service = args.service.as_deref();
    service.map(|name| compose.service(name)).transpose()?;
    let mut proposal = AppProposal::default();
    proposal.args.clone_from(args);
    proposal.secrets = StackSecrets::of(edit.name, change.snapshot());
    if changes_services {
        let services = compose.application(service)?.into_iter();
        proposal.application = services.map(|(name, _)| name).collect();
    }
    Ok(proposal)
}

/// A job that exists only gets the new command.
fn replace_migration(
    before: &Model,
    compose: &mut ComposeFile,
    proposal: &mut AppProposal,
) -> Result<()> {
    let job = &placement::stack(before, &proposal.secrets.stack)["services"]["migrate"];
    let Some(line) = proposal.args.migrate.take_if(|_| !job.is_null()) else {
        return Ok(());
    };
    ensure!(
        job["kind"] == "job",
        "the service migrate in {} is no job: change its command there",
        compose.path
    );
    compose.set("migrate", "command", &wiring::command(&line))
}

/// New volumes join the stack's other data, unless the owner has chosen a node.
fn pin(
    draft: &mut StackDraft<'_>,
    change: &mut RepoChange,
    before: &Model,
    file: &str,
) -> Result<()> {
    if change.model().is_ok() {
        return Ok(());
    }
    let services = placement::entries(&placement::stack(before, &draft.name)["services"]);
    let mut pinned = services.filter(|(_, service)| service["nodes"][1].is_null());
    let present = pinned.find_map(|(_, service)| service["nodes"][0].as_str()?.parse().ok());
    let node = draft.args.node.clone().or(present);
    let notes = placement::pin_new(change, file, node.as_ref())?;
    draft.notes.extend(notes);
    Ok(())
}

fn deliver(
    edit: &AppEdit<'_>,
    change: RepoChange,
    draft: &StackDraft<'_>,
    (before, known): (&Model, &Findings),
) -> Result<()> {
    let (console, after) = (edit.session.console(), change.model()?);
    let (layout, snapshot) = (console.layout(), change.snapshot());
    let loaded = model::load(snapshot).findings.into_iter();
    let mut caused: Findings = loaded.filter(|it| is_new(it, known)).collect();
    caused.extend(model::stack_changes(before, &after, snapshot, &|_| false));
    let mut warnings = findings::text(&caused, snapshot, edit.session.style());
    warnings.extend(
        draft
            .warnings
            .iter()
            .map(|it| layout.beside("warning: ", it)),
    );

    let mut paths = change.paths();
    paths.retain(|path| !path.starts_with("components/") && !path.starts_with("secrets/"));
    let headline = Text::from("Changed ").join(Text::list(paths, 6));
    let mut message = Message::new(Level::Fine, headline.ended());
    let mut notes = draft.notes.clone();
    notes.extend(env::encrypted(&draft.secrets));
    let [old, new] = [before, &*after].map(|model| placement::stack(model, edit.name));
    notes.extend(summary::interruptions(new, |service| {
        old["replacement"][service] == "beside" && new["services"][service]["kind"] == "published"
    }));
    let [old, new] = [before, &*after].map(dns_records::needed);
    let records = dns_records::changes(&layout, &old, &new);
    if !records.is_empty() {
        let step = Step::new("Set the DNS records below, and verify them:");
        message = message.step(step.command("windlass doctor --dns"));
    }
    if !warnings.is_empty() {
        console.error(&warnings);
    }
    let subject = format!("Change the settings of {}", edit.name);
    edit.deliver(change, &subject, message)?;
    let notes = String::from_iter(notes.iter().map(|note| layout.paragraph(note)));
    for details in [notes, records].iter().filter(|text| !text.is_empty()) {
        console.text(&format!("\n{details}"));
    }
    Ok(())
}
