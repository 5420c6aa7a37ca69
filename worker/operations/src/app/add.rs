//! `windlass app add`. Everything stays in memory until the whole repository renders.

use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use windlass_model::codes::definitions::STACK_VARIABLE;
use windlass_model::finding::{Findings, Severity};
use windlass_model::model::{self, Model};
use windlass_report::report::findings;
use windlass_report::report::message::{Level, Message, Step, Text};

use super::compose_file::{ComposeFile, list, literal};
use super::draft::StackDraft;
use super::folder::{is_credential, read_text};
use super::image::{self, BuildStage};
use super::options::{AppAddition, AppDatabase};
use super::source::{AppSource, file_name, folder_of, label};
use super::{import, paths, placement, ports, site, wiring};
use crate::BuiltInFiles;
use crate::checkout::Checkout;
use crate::setup::change::{RepoChange, roll_step};
use crate::setup::yaml_edit::{self, scalar};
use crate::setup::{dns_records, git};

pub fn run(session: &Checkout, files: &BuiltInFiles, args: &AppAddition) -> Result<()> {
    let mut change = RepoChange::open(session)?;
    change.text("cluster.yaml")?;
    let before = change.model()?;
    if let Some(node) = &args.node {
        ensure!(before.nodes.contains_key(node), "there is no node {node}");
    }
    let scratch = tempfile::tempdir()?;
    let source = AppSource::find(&args.source, files, scratch.path())?;
    let name = args.name.clone().or_else(|| source.name());
    let name = name.context("give the application a --name")?;
    let folder = format!("stacks/{name}");
    ensure!(
        change.below(&folder).is_empty(),
        "{folder} already exists: give another --name, or release a new version with `windlass app release {name}`"
    );
    let mut draft = StackDraft::new(name.as_str(), args, &change)?;
    draft.copy.exclude(session.repo());
    let mut compose = compose_file(&mut draft, source)?;
    if let Some(service) = &args.service {
        compose.service(service)?;
    }
    wiring::connect(&mut draft, &mut compose)?;
    let port = ports::publish(&mut draft, &mut compose, &before)?;
    site::write(&mut draft, &mut change, &before, port)?;
    write_registry(&mut draft, &mut change, &before, &compose)?;

    let server = write_database(&draft, &mut change, &compose);
    let added = placement::add_components(session, files, &mut change, components(server))?;
    draft.notes.extend(added);
    for role in [Some("swarm"), server].into_iter().flatten() {
        let given = placement::give_role(&mut change, &before, role, args.node.as_ref())?;
        draft.notes.extend(given);
    }
    write_stack(&mut draft, &mut change, &before, &compose)?;
    let warnings = warnings(session, &change, &folder)?;
    change.make_secrets(session)?;
    change.verify(session)?;
    let after = change.model()?;
    if !args.no_commit {
        change.refuse_uncommitted()?;
    }
    let subject = format!("Add the application {name}");
    change.apply((!args.no_commit).then_some(subject.as_str()))?;
    if !warnings.is_empty() {
        session.console().error(&warnings);
    }
    report(session, &draft, &before, &after);
    Ok(())
}

/// For a stack whose database is on the nodes with the role `server`.
fn components(server: Option<&str>) -> Vec<String> {
    let names: &[&str] = match server {
        None => &["stacks"],
        Some("postgresql") => &["stacks", "postgresql-databases"],
        Some(_) => &["stacks", "galera", "databases"],
    };
    names.iter().map(|&name| name.to_owned()).collect()
}

fn compose_file(draft: &mut StackDraft<'_>, source: AppSource) -> Result<ComposeFile> {
    match source {
        AppSource::Compose(file) => {
            refuse_unmarked_env_file(draft, folder_of(&file))?;
            let mut compose = import::compose(draft, &file)?;
            wiring::extend(draft, &mut compose)?;
            Ok(compose)
        }
        AppSource::Dockerfile(file) => {
            let (dir, name) = (folder_of(&file), file_name(&file));
            refuse_unmarked_env_file(draft, dir)?;
            paths::exclude_beside(dir, &mut draft.copy);
            draft.copy.add_context(dir, name, "app")?;
            if dir.join(".env").is_file() && draft.args.env_file.is_none() {
                draft.notes.push(Text::from(
                    "The folder's .env was not read, because --env-file does not name it.",
                ));
            }
            let origin = match name {
                "Dockerfile" => "build: ./app".to_owned(),
                _ => format!(
                    "build: {{ context: ./app, dockerfile: {} }}",
                    scalar(&literal(name))
                ),
            };
            wiring::generate(draft, &origin, image::declared(&read_text(&file)?, None))
        }
        AppSource::Git(mut context) => {
            let dockerfile = context.fetch()?.with_context(|| {
                format!("{context} has no Dockerfile: name its folder as URL#BRANCH:FOLDER, or clone it and give its Compose file")
            })?;
            let mut origin = format!(
                "build:\n    context: {}",
                scalar(&literal(&context.to_string()))
            );
            if !draft.git_secrets.is_empty() {
                origin += "\n    secrets: ";
                origin += &list(draft.git_secrets.iter().map(|(id, _)| scalar(id)));
            }
            wiring::generate(draft, &origin, image::declared(&dockerfile, None))
        }
        AppSource::Image(image) => {
            draft
                .notes
                .push(Text::fill("The nodes will pull the image {}.", [&image]));
            wiring::generate(
                draft,
                &format!("image: {}", scalar(&image)),
                BuildStage::default(),
            )
        }
    }
}

/// `app release` copies the folder again, and then knows such a file only by its name.
fn refuse_unmarked_env_file(draft: &StackDraft<'_>, dir: &Path) -> Result<()> {
    if let Some(file) = &draft.args.env_file
        && let Ok(within) = file.canonicalize()?.strip_prefix(dir.canonicalize()?)
    {
        ensure!(
            is_credential(within, &[]),
            "a later release would copy {} with the sources: end its name with .env, or move it elsewhere",
            file.display()
        );
    }
    Ok(())
}

/// Returns the role of the server that has the stack's `x-database`.
fn write_database(
    draft: &StackDraft<'_>,
    change: &mut RepoChange,
    compose: &ComposeFile,
) -> Option<&'static str> {
    let name = compose.field(&compose.tree, "x-database");
    let name = name.as_deref().and_then(label)?;
    let file = format!("databases/{name}.yaml");
    let secret = match draft.args.database {
        Some(_) => draft.secrets.name_for("db"),
        None => format!("{name}_db").replace('-', "_"),
    };
    if !change.has(&file) {
        let engine = match draft.args.database {
            Some(AppDatabase::PostgresCluster) => "engine: postgresql\n",
            _ => "",
        };
        change.put(
            &file,
            format!("{engine}password: {secret}   # the name of a secret\n"),
        );
    }
    let engine = yaml_edit::get(&change.text(&file).ok()?, &["engine"]);
    let is_postgresql = engine.is_some_and(|engine| engine == "postgresql");
    Some(if is_postgresql {
        "postgresql"
    } else {
        "galera"
    })
}

fn write_registry(
    draft: &mut StackDraft<'_>,
    change: &mut RepoChange,
    model: &Model,
    compose: &ComposeFile,
) -> Result<()> {
    let Some((user, password)) = &draft.args.registry_login else {
        return Ok(());
    };
    let address = wiring::registry(draft, compose)?;
    let file = format!(
        "registries/{}.yaml",
        label(&address).map_or_else(|| draft.name.clone(), |name| name.to_string())
    );
    let mut logins = model.definitions.get("registries").into_iter().flatten();
    ensure!(
        !change.has(&file) && !logins.any(|(_, login)| login["address"] == address),
        "registries/ already has a login for {address}: omit --registry-user"
    );
    let secret = draft.secrets.store("registry", password.reveal());
    let (address, user) = (scalar(&address), scalar(user));
    change.put(
        &file,
        format!("address: {address}\nuser: {user}\npassword: {secret}\n"),
    );
    Ok(())
}

fn write_stack(
    draft: &mut StackDraft<'_>,
    change: &mut RepoChange,
    model: &Model,
    compose: &ComposeFile,
) -> Result<()> {
    let folder = format!("stacks/{}", draft.name);
    for (path, bytes) in &draft.copy.files {
        change.put(&format!("{folder}/{path}"), bytes);
    }
    let file = format!("{folder}/compose.yaml");
    change.put(&file, &compose.text);
    for (name, value) in &draft.secrets.values {
        change.put_secret(model, name, value)?;
    }
    if !draft.secrets.values.is_empty() {
        let names = Text::list(draft.secrets.values.keys(), 20);
        draft
            .notes
            .push(Text::from("Encrypted in secrets/: ").join(names).ended());
    }
    draft.notes.extend(draft.copy.notes());
    draft
        .notes
        .extend(placement::pin_new(change, &file, draft.args.node.as_ref())?);
    Ok(())
}

/// What `check` will report about the stack. Errors end the command.
fn warnings(session: &Checkout, change: &RepoChange, folder: &str) -> Result<String> {
    let all = model::load(change.snapshot()).findings;
    if all
        .iter()
        .any(|finding| finding.code == STACK_VARIABLE && finding.severity == Severity::Error)
    {
        change
            .model()
            .context("set variables with --env, --secret or --generate")?;
    }
    let of_stack = all.into_iter().filter(|finding| {
        finding
            .at
            .as_ref()
            .is_some_and(|at| Path::new(&at.file).starts_with(folder))
    });
    Ok(findings::text(
        &Findings::from_iter(of_stack),
        change.snapshot(),
        session.style(),
    ))
}

fn report(session: &Checkout, draft: &StackDraft<'_>, before: &Model, after: &Model) {
    let (layout, has_tls) = (session.console().layout(), after.cluster.acme.is_some());
    let scheme = if has_tls { "https" } else { "http" };
    let urls = draft
        .args
        .hosts
        .iter()
        .map(|host| format!("{scheme}://{host}"));
    let headline =
        Text::fill("Added {} for ", [format!("stacks/{}", draft.name)]).join(Text::list(urls, 3));
    let mut message = Message::new(Level::Fine, headline.words(". No machine has changed yet."));
    let records = dns_records::changes(
        &layout,
        &dns_records::needed(before),
        &dns_records::needed(after),
    );
    if !records.is_empty() {
        let step = Step::new("Set the DNS records below, and verify them:");
        message = message.step(step.command("windlass doctor --dns"));
    }
    if has_tls && git::run(session.repo(), &["remote"]).is_ok_and(|remotes| remotes.is_empty()) {
        message = message.step(Step::new("Install the worker:").command("windlass worker install"));
    }
    message = message.step(roll_step(draft.args.no_commit));
    let notes: String = draft
        .notes
        .iter()
        .map(|note| layout.paragraph(note))
        .collect();
    session
        .console()
        .text(&layout.with_details(&message, &format!("{notes}\n{records}")));
}
