//! Makes a stack of what the owner brings: a Compose file, a Dockerfile or an image. The stack has
//! the application's services, sources and variables, and `derive` adds the rest.

mod compose;
pub(super) mod follow;
mod generated;
pub(super) mod sharing;
mod state;
pub(super) mod twin;

use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use windlass_model::model::compose_syntax::ImageName;
use windlass_report::report::message::Text;

use super::compose::file::{ComposeFile, literal, map};
use super::derive::StackDraft;
use super::names::{is_yaml, label, relative};
use super::proposal::{AppProject, AppProposal};
use super::source::copy::{FolderCopy, SourceStorage};
use super::source::given::{AppRecipe, AppSource};
use super::source::provenance;
use crate::checkout::Checkout;
use crate::setup::change::RepoChange;
use crate::setup::yaml_edit::{self, scalar};
use state::StackImport;

pub(super) struct ImportedStack<'a> {
    pub(super) draft: StackDraft<'a>,
    pub(super) copy: FolderCopy,
}

pub(super) fn run<'a>(
    session: &'a Checkout,
    source: &AppSource,
    proposal: &AppProposal,
    project: AppProject,
) -> Result<ImportedStack<'a>> {
    let (mut import, mut change) = (StackImport::new(proposal)?, RepoChange::open(session)?);
    let before = change.model()?;
    import.copy.storage = SourceStorage::Stored(session.repo().to_owned());
    import.copy.exclude(session.repo());
    import.copy.root.clone_from(&source.root);
    import.copy.confined_to = source.remote.as_ref().map(|_| source.root.clone());
    import.notes.extend(unused_files(source, proposal));
    let mut compose = match &source.recipe {
        AppRecipe::Compose(file) => compose::import(&mut import, source, file, project)?,
        AppRecipe::Dockerfile { context, file } => {
            generated::built(&mut import, source, context, file)?
        }
        AppRecipe::Image(image) => generated::pulled(&mut import, source, image)?,
    };
    record_source(session.repo(), &import.copy, source, &mut compose)?;
    follow::record(session, &mut import, source, &mut compose)?;
    for (id, secret) in &import.git_secrets {
        let stored = format!("{{ external: true, name: {secret} }}");
        compose.edit(|text| yaml_edit::set(text, &["secrets", id], &stored))?;
    }
    write_registry(&mut import, &mut change, &compose)?;
    let folder = format!("stacks/{}", proposal.app.name);
    for (path, bytes) in &import.copy.files {
        change.put(&format!("{folder}/{path}"), bytes);
    }
    let draft = StackDraft {
        session,
        before,
        change,
        file: format!("{folder}/compose.yaml"),
        compose,
        secrets: import.secrets,
        notes: import.notes,
        warnings: import.warnings,
    };
    Ok(ImportedStack {
        draft,
        copy: import.copy,
    })
}

fn unused_files(source: &AppSource, proposal: &AppProposal) -> Option<Text> {
    let builds_dockerfiles =
        matches!(source.recipe, AppRecipe::Compose(_)) && proposal.arguments.is_some();
    let others = source.candidates.iter().skip(1);
    let unused = Vec::from_iter(others.filter(|file| is_yaml(file) || !builds_dockerfiles));
    let note = Text::from("Not used, unless --file names one: ").join(Text::list(&unused, 4));
    (!unused.is_empty()).then(|| note.ended())
}

/// Notes the application's repository and commit, from which `app release` and `app sync` go on.
fn record_source(
    cluster: &Path,
    copy: &FolderCopy,
    source: &AppSource,
    compose: &mut ComposeFile,
) -> Result<()> {
    let file = match &source.recipe {
        AppRecipe::Compose(file) => Some(source.shown(file)),
        _ => None,
    };
    if copy.is_from_git {
        let repository = match &source.remote {
            Some(remote) => remote.url.clone(),
            None => relative(&source.root, &cluster.canonicalize()?),
        };
        let keys = [("repository", Some(&repository)), ("file", file.as_ref())].into_iter();
        let value = map(keys.filter_map(|(key, text)| Some((key, scalar(&literal(text?))))));
        compose.edit(|text| yaml_edit::set(text, &["x-source"], &value))?;
    }
    provenance::record_release(compose, copy)?;
    let is_declared = source.written.is_some() || !source.declaration.files.is_empty();
    if let AppRecipe::Dockerfile { context, .. } = &source.recipe
        && is_declared
        && copy.is_from_git
    {
        provenance::record_declarations(compose, &source.root, context)?;
    }
    file.map_or(Ok(()), |file| {
        provenance::record_compose(compose, &source.root, &file)
    })
}

fn write_registry(
    import: &mut StackImport<'_>,
    change: &mut RepoChange,
    compose: &ComposeFile,
) -> Result<()> {
    let Some((user, password)) = &import.options.source.registry_login else {
        return Ok(());
    };
    let services = import.application(compose)?;
    let image = services
        .iter()
        .find_map(|(_, service)| compose.field(service, "image"));
    let image = image.context("--registry-user needs an image, but the application is built")?;
    let address = ImageName::parse(&image).registry;
    let name = label(address).map_or_else(|| import.proposal.app.name.clone(), |it| it.to_string());
    let (file, model) = (format!("registries/{name}.yaml"), change.model()?);
    let mut logins = model.definitions.get("registries").into_iter().flatten();
    ensure!(
        !change.has(&file) && !logins.any(|(_, login)| login["address"] == address),
        "registries/ already has a login for {address}: omit --registry-user"
    );
    if address.contains(".dkr.ecr.") {
        import.warnings.push(Text::from(
            "Amazon ECR's passwords expire after twelve hours. After that, no node can pull the image and the worker cannot follow it, until you set the secret again.",
        ));
    }
    let secret = import.secrets.store("registry", password.reveal());
    let (address, user) = (scalar(address), scalar(user));
    change.put(
        &file,
        format!("address: {address}\nuser: {user}\npassword: {secret}\n"),
    );
    Ok(())
}
