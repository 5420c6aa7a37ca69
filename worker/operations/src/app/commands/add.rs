//! `windlass app add`. Everything stays in memory until the whole repository renders.

use std::fmt::Write as _;
use std::path::Path;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use windlass_model::codes::definitions::STACK_VARIABLE;
use windlass_model::finding::{Findings, Severity};
use windlass_model::model::{self, Model};
use windlass_report::report::findings;
use windlass_report::report::message::Text;

use crate::app::compose::file::{ComposeFile, list, literal, map};
use crate::app::source::copy::SourceStorage;
use crate::app::source::{dockerfile, given, paths, provenance, stored};
use crate::app::source::dockerfile::BuildStage;
use crate::app::derive::draft::StackDraft;
use crate::app::source::folder::{is_credential, read_text};
use crate::app::names::{folder_of, is_yaml, label, relative};
use crate::app::options::AppAddition;
use crate::app::proposal;
use crate::app::proposal::{AppProject, AppProposal, ClusterTraits, missing};
use crate::app::compose::secrets::StackSecrets;
use crate::app::source::given::{AppRecipe, AppSource};
use super::warnings::is_new;
use crate::app::derive::{database, site, uploads, services};
use super::{env, summary};
use crate::app::import::{compose, sharing};
use crate::setup::{placement, source_branch, yaml_edit};
use crate::app::compose::ports;
use crate::{BuiltInFiles, remote_worker};
use crate::checkout::Checkout;
use crate::setup::change::RepoChange;
use crate::setup::yaml_edit::scalar;

pub fn run(session: &Checkout, files: &BuiltInFiles, args: &AppAddition) -> Result<()> {
    let change = RepoChange::open(session)?;
    change.text("cluster.yaml")?;
    let before = change.model()?;
    if let Some(node) = &args.node {
        ensure!(before.nodes.contains_key(node), "there is no node {node}");
    }
    let scratch = tempfile::tempdir()?;
    let hidden = format!("{}/", scratch.path().canonicalize()?.display());
    propose(session, files, &change, args.clone(), scratch.path())
        .and_then(|(source, proposal, project)| {
            add(session, files, change, (&source, &proposal, project))
        })
        .map_err(|error| match format!("{error:#}") {
            text if text.contains(&hidden) => anyhow!(text.replace(&hidden, "")),
            _ => error,
        })
}

/// Reads the application, until the owner has answered what its files leave open.
fn propose(
    session: &Checkout,
    files: &BuiltInFiles,
    change: &RepoChange,
    mut args: AppAddition,
    scratch: &Path,
) -> Result<(AppSource, AppProposal, AppProject)> {
    let ((path, remote), model) = (
        source::fetch(&super::follow::source(&args)?, files, scratch)?,
        change.model()?,
    );
    let cluster = ClusterTraits {
        has_tls: model.cluster.acme.is_some(),
        has_private_network: placement::private_network(change, &model, "postgresql")?.is_some(),
    };
    loop {
        let source = match &path {
            Some(path) => AppSource::at(path, remote.clone(), &args)?,
            None => AppSource::of_image(&args.source),
        };
        let name = args.name.as_ref().or(source.name.as_ref());
        let name = name.context("give the application a --name")?;
        ensure!(
            change.below(&format!("stacks/{name}")).is_empty(),
            "stacks/{name} already exists: give another --name, or release a new version with `windlass app release {name}`"
        );
        let secrets = StackSecrets::of(name.as_str(), change.snapshot());
        let (proposal, project) = proposal::make(&source, &args, secrets, &cluster)?;
        if proposal.missing.is_empty() {
            return Ok((source, proposal, project));
        }
        missing::resolve(&proposal.missing, session.console(), &mut args)?;
    }
}

fn add(
    session: &Checkout,
    files: &BuiltInFiles,
    mut change: RepoChange,
    (source, proposal, project): (&AppSource, &AppProposal, AppProject),
) -> Result<()> {
    let (args, before) = (&proposal.args, change.model()?);
    let known = model::load(change.snapshot()).findings;
    let mut draft = StackDraft::new(proposal, &change)?;
    let mut with_stacks = RepoChange::open(session)?;
    placement::add_components(session, files, &mut with_stacks, database::components(None))?;
    draft.copy.storage = SourceStorage::of(session.repo(), &with_stacks);
    draft.copy.exclude(session.repo());
    draft.copy.root.clone_from(&source.root);
    let mut compose = compose_file(&mut draft, source, project)?;
    record_source(session, &draft, source, &mut compose)?;
    provenance::record_release(&mut compose, &draft.copy)?;
    if let AppRecipe::Compose(file) = &source.recipe {
        provenance::record_compose(&mut compose, &source.root, &source.shown(file))?;
    }
    wiring::connect(&draft, &mut compose)?;
    let port = ports::publish(&proposal.site, &mut draft.notes, &mut compose, &before)?;
    site::write(&mut draft, &mut change, &before, port)?;
    for further in &proposal.further_sites {
        let port = ports::publish(&further.target, &mut draft.notes, &mut compose, &before)?;
        site::write_further(&draft, &mut change, &before, further, port)?;
    }
    super::follow::record(session, &mut draft, source, &mut compose)?;
    write_registry(&mut draft, &mut change, &before, &compose)?;

    database::provide((session, files), &mut draft, &mut change, &before, &compose)?;
    site::require_password(&mut draft, &mut change)?;
    write_stack(session, &mut draft, &mut change, &before, &mut compose)?;
    let warnings = warnings(session, &change, &known, &draft, source)?;
    change.make_secrets(session)?;
    change.verify(session)?;
    let after = change.model()?;
    if !args.no_commit {
        change.refuse_uncommitted()?;
    }
    let subject = format!("Add the application {}", draft.name);
    change.apply((!args.no_commit).then_some(subject.as_str()))?;
    stored::retain(session.repo(), draft.copy.pins.values())?;
    let push_sources =
        source_branch::install_hook(session.repo(), remote_worker::remote(session.repo()))?;
    if !warnings.is_empty() {
        session.console().error(&warnings);
    }
    summary::report(session, &draft, &before, &after, push_sources);
    super::follow::remember_cluster(session, args);
    Ok(())
}

fn compose_file(
    draft: &mut StackDraft<'_>,
    source: &AppSource,
    project: AppProject,
) -> Result<ComposeFile> {
    if let [_, others @ ..] = &source.candidates[..]
        && !others.is_empty()
    {
        let unused = Vec::from_iter(others.iter().filter(|file| {
            is_yaml(file)
                || !matches!(source.recipe, AppRecipe::Compose(_))
                || draft.proposal.arguments.is_none()
        }));
        let note = Text::from("Not used, unless --file names one: ")
            .join(Text::list(&unused, 4))
            .ended();
        draft.notes.extend((!unused.is_empty()).then_some(note));
    }
    match &source.recipe {
        AppRecipe::Compose(file) => {
            refuse_unmarked_env_file(draft, folder_of(file))?;
            for path in paths::used(&project.compose, folder_of(file)) {
                source.refuse_outside(&path.from)?;
            }
            let mut compose = import::compose(draft, file, project)?;
            wiring::extend(draft, &mut compose)?;
            Ok(compose)
        }
        AppRecipe::Dockerfile { context, file } => {
            let origin = build(draft, source, context, file)?;
            wiring::generate(
                draft,
                &origin,
                &dockerfile::read(&read_text(&context.join(file))?, None),
            )
        }
        AppRecipe::Image(image) => {
            draft.build_arguments("")?;
            wiring::generate(
                draft,
                &format!("image: {}", scalar(image)),
                &BuildStage::default(),
            )
        }
    }
}

/// Takes a Dockerfile's sources, and returns its `build`.
fn build(draft: &mut StackDraft<'_>, source: &AppSource, dir: &Path, file: &str) -> Result<String> {
    let is_fetched =
        !draft.git_secrets.is_empty() || matches!(draft.copy.storage, SourceStorage::Unsupported);
    let context = if let Some(mut remote) = source.remote.clone().filter(|_| is_fetched) {
        remote.folder = relative(dir, &source.root);
        draft.notes.push(Text::fill(
            "The builder fetches the commit {} from {}.",
            [&format!("{:.7}", remote.revision), &remote.url],
        ));
        remote.to_string()
    } else {
        refuse_unmarked_env_file(draft, dir)?;
        paths::exclude_beside(dir, &mut draft.copy);
        draft.copy.add_context(dir, file, "app")?;
        draft
            .copy
            .pins
            .values()
            .next()
            .map_or_else(|| "./app".to_owned(), ToString::to_string)
    };
    if dir.join(".env").is_file() && draft.args.env_file.is_none() {
        draft.notes.push(Text::from(
            "The folder's .env was not read, because --env-file does not name it.",
        ));
    }
    let (context, arguments) = (scalar(&literal(&context)), draft.build_arguments("")?);
    let mut keys = String::new();
    if file != "Dockerfile" {
        write!(keys, "\n    dockerfile: {}", scalar(&literal(file)))?;
    }
    if !arguments.is_empty() {
        write!(
            keys,
            "\n    args: {}",
            map(arguments
                .iter()
                .map(|(name, value)| (name.as_str(), scalar(value))))
        )?;
    }
    if !draft.git_secrets.is_empty() {
        write!(
            keys,
            "\n    secrets: {}",
            list(draft.git_secrets.iter().map(|(id, _)| scalar(id)))
        )?;
    }
    Ok(if keys.is_empty() {
        format!("build: {context}")
    } else {
        format!("build:\n    context: {context}{keys}")
    })
}

/// Notes the application's repository, from which `app release` takes later commits.
fn record_source(
    session: &Checkout,
    draft: &StackDraft<'_>,
    source: &AppSource,
    compose: &mut ComposeFile,
) -> Result<()> {
    if !draft.copy.is_from_git {
        return Ok(());
    }
    let repository = match &source.remote {
        Some(remote) => remote.url.clone(),
        None => relative(&source.root, &session.repo().canonicalize()?),
    };
    let mut keys = vec![("repository", repository)];
    if let AppRecipe::Compose(file) = &source.recipe {
        keys.push(("file", source.shown(file)));
    }
    let value = map(keys
        .iter()
        .map(|(key, text)| (*key, scalar(&literal(text)))));
    compose.edit(|text| yaml_edit::set(text, &["x-source"], &value))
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
    if address.contains(".dkr.ecr.") {
        draft.warnings.push(Text::from(
            "Amazon ECR's passwords expire after twelve hours. After that, no node can pull the image and the worker cannot follow it, until you set the secret again.",
        ));
    }
    let secret = draft.secrets.store("registry", password.reveal());
    let (address, user) = (scalar(&address), scalar(user));
    change.put(
        &file,
        format!("address: {address}\nuser: {user}\npassword: {secret}\n"),
    );
    Ok(())
}

fn write_stack(
    session: &Checkout,
    draft: &mut StackDraft<'_>,
    change: &mut RepoChange,
    model: &Model,
    compose: &mut ComposeFile,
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
    sharing::separate(session, draft, change, compose)?;
    change.put(&file, &compose.text);
    if let Some(loaded) = model::load_partly(change.snapshot()) {
        sharing::note_earlier_data(session, draft, &loaded);
        wiring::start_first(draft, compose, placement::stack(&loaded, &draft.name))?;
        uploads::share(draft, compose, &loaded)?;
        change.put(&file, &compose.text);
    }
    draft.notes.extend(env::encrypted(&draft.secrets));
    draft.notes.extend(draft.copy.notes());
    draft
        .notes
        .extend(placement::pin_new(change, &file, draft.args.node.as_ref())?);
    Ok(())
}

/// What `check` will report about the stack, and what it adds to the `known` findings elsewhere.
/// Errors end the command.
fn warnings(
    session: &Checkout,
    change: &RepoChange,
    known: &Findings,
    draft: &StackDraft<'_>,
    source: &AppSource,
) -> Result<String> {
    let folder = format!("stacks/{}", draft.name);
    let all = model::load(change.snapshot()).findings.into_iter();
    let caused = all.filter(|finding| {
        let mut places = finding.at.iter();
        places.any(|at| Path::new(&at.file).starts_with(&folder)) || is_new(finding, known)
    });
    let (mut errors, mut warnings): (Vec<_>, Vec<_>) =
        caused.partition(|finding| finding.severity == Severity::Error);
    if let (AppRecipe::Compose(file), false) = (&source.recipe, errors.is_empty()) {
        for error in &mut errors {
            let edited = error.at.as_ref().and_then(|at| change.text(&at.file).ok());
            summary::relocate(error, &folder, &edited.unwrap_or_default(), file);
        }
        let lacks_variable = errors.iter().any(|error| error.code == STACK_VARIABLE);
        let advice = if lacks_variable {
            "You can also set variables with --env, --secret or --generate."
        } else {
            ""
        };
        let text = summary::listed("error", &errors) + advice;
        bail!(
            "the application cannot run as it is, so nothing was changed\n{}",
            text.trim_end()
        );
    }
    let of_dockerfiles = &draft.proposal.findings;
    warnings.retain(|finding| {
        of_dockerfiles
            .iter()
            .all(|other| other.message != finding.message)
    });
    let text = findings::text(
        &Findings::from_iter(warnings),
        change.snapshot(),
        session.style(),
    );
    Ok(text + &summary::listed("warning", of_dockerfiles))
}
