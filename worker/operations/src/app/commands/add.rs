//! `windlass app add`. Everything stays in memory until the whole repository renders.

use std::path::Path;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use windlass_model::codes::definitions::STACK_VARIABLE;
use windlass_model::finding::{Findings, Severity};
use windlass_model::model;
use windlass_report::report::findings;
use windlass_report::report::message::Text;

use super::{own_checkout, summary};
use crate::app::compose::file::{dependencies, items};
use crate::app::compose::secrets::StackSecrets;
use crate::app::derive::{self, Difference, StackDraft};
use crate::app::description::AppDescription;
use crate::app::import::twin::{like, withhold};
use crate::app::import::{self, ImportedStack, follow, sharing};
use crate::app::options::AddOptions;
use crate::app::proposal::{self, AppProposal, ClusterTraits, missing};
use crate::app::source::copy::FolderCopy;
use crate::app::source::given::{self, AppRecipe, AppSource};
use crate::app::source::stored;
use crate::checkout::Checkout;
use crate::setup::change::RepoChange;
use crate::setup::{placement, source_branch};
use crate::{backup, remote_worker};

/// An application that is not committed yet.
pub(crate) struct Addition<'a> {
    pub(crate) draft: StackDraft<'a>,
    pub(crate) proposal: AppProposal,
    copy: FolderCopy,
    /// What `check` will warn of.
    findings: String,
}

pub fn run(session: &Checkout, options: &AddOptions) -> Result<()> {
    let scratch = tempfile::tempdir()?;
    let hidden = format!("{}/", scratch.path().canonicalize()?.display());
    let planned = plan(session, options.clone(), scratch.path());
    planned
        .and_then(commit)
        .map_err(|error| match format!("{error:#}") {
            text if text.contains(&hidden) => anyhow!(text.replace(&hidden, "")),
            _ => error,
        })
}

/// Reads the application, until the owner has answered what its files leave open.
pub(crate) fn plan<'a>(
    session: &'a Checkout,
    mut options: AddOptions,
    scratch: &Path,
) -> Result<Addition<'a>> {
    let change = RepoChange::open(session)?;
    change.text("cluster.yaml")?;
    let model = change.model()?;
    placement::require_node(&model, options.settings.node.as_ref())?;
    if let Some(original) = &options.like {
        let (mut draft, proposal) = like::import(session, change, original.as_str(), &options)?;
        if options.stops_workers {
            stop_workers(&mut draft, &proposal.app)?;
        }
        return complete(draft, FolderCopy::default(), None, proposal);
    }
    let (path, remote) = given::fetch(
        &follow::source(&options.source)?,
        session.built_in(),
        scratch,
    )?;
    let cluster = ClusterTraits {
        has_tls: model.cluster.acme.is_some(),
        has_private_network: placement::private_network(&change, &model, "postgresql")?.is_some(),
    };
    loop {
        let mut source = match &path {
            Some(path) => AppSource::at(path, remote.clone(), &options)?,
            None => AppSource::of_image(&options.source.location),
        };
        let name = options.name.as_ref().or(source.name.as_ref());
        let name = &name.context("give the application a --name")?.to_string();
        ensure!(
            change.below(&format!("stacks/{name}")).is_empty(),
            "stacks/{name} already exists: give another --name, or release a new version with `windlass app release {name}`"
        );
        let mut app = AppDescription::empty(name, &model).with(&options.settings)?;
        app.guesses = options.guesses;
        let mut proposal =
            AppProposal::new(&options, app, StackSecrets::of(name, change.snapshot()));
        let project = proposal::make(&mut proposal, &mut source, &cluster)?;
        if proposal.missing.is_empty() {
            let imported = import::run(session, &source, &proposal, project)?;
            return derive_all(imported, &source, proposal);
        }
        missing::resolve(&proposal.missing, session.console(), &mut options)?;
    }
}

fn derive_all<'a>(
    ImportedStack { mut draft, copy }: ImportedStack<'a>,
    source: &AppSource,
    mut proposal: AppProposal,
) -> Result<Addition<'a>> {
    // The import has written the variables, because they may belong into the owner's env files.
    let imported = AppDescription {
        variables: proposal.app.variables.clone(),
        ..AppDescription::default()
    };
    let difference = Difference {
        old: &imported,
        new: &proposal.app,
        existing: None,
    };
    derive::apply(&mut draft, &difference)?;
    let (mut may_have_keys, had_database) = (false, proposal.app.database.is_some());
    if !proposal.options.shares_storage {
        let notes = draft.notes.len();
        sharing::separate(&mut draft)?;
        may_have_keys =
            withhold::from_same_sources(&mut draft, &mut proposal.app, &proposal.options)?;
        if draft.notes.len() > notes {
            draft.notes.push(
                "To share everything with the other stack instead, give --share-storage.".into(),
            );
        }
    }
    if !had_database && proposal.app.database.is_some() {
        // The row names the outside database.
        proposal.rows.retain(|[subject, ..]| subject != "database");
    }
    if proposal.options.stops_workers || may_have_keys {
        stop_workers(&mut draft, &proposal.app)?;
    }
    let file = match &source.recipe {
        AppRecipe::Compose(file) => Some(file.as_path()),
        _ => None,
    };
    complete(draft, copy, file, proposal)
}

/// Places the new data, and checks the result. `file` is the owner's Compose file.
fn complete<'a>(
    mut draft: StackDraft<'a>,
    copy: FolderCopy,
    file: Option<&Path>,
    proposal: AppProposal,
) -> Result<Addition<'a>> {
    let known = model::load(&*draft.session.snapshot(None)?).findings;
    sharing::note_earlier_data(&mut draft)?;
    draft.notes.extend(copy.notes());
    let difference = Difference {
        old: &AppDescription::default(),
        new: &proposal.app,
        existing: None,
    };
    derive::place(&mut draft, &difference)?;
    let backups = backup::first::bring(draft.session, &mut draft.change)?;
    draft.notes.extend(backups);
    let findings = findings(&draft, &known, file, &proposal)?;
    draft.change.make_secrets(draft.session)?;
    Ok(Addition {
        draft,
        proposal,
        copy,
        findings,
    })
}

/// Workers and cron jobs would repeat production's work while a move is rehearsed.
fn stop_workers(draft: &mut StackDraft<'_>, app: &AppDescription) -> Result<()> {
    let services = draft.compose.services();
    let awaited = services.iter().flat_map(|(_, keys)| dependencies(keys));
    let awaited = Vec::from_iter(awaited.map(|(name, _)| name));
    let mut stopped = app.services.clone();
    stopped.retain(|name| {
        let is_published = draft
            .compose
            .service(name)
            .is_ok_and(|keys| !items(&keys, "ports").is_empty());
        !is_published && !awaited.contains(&name.as_str())
    });
    for name in &stopped {
        draft.compose.set(name, "x-stopped", "true")?;
    }
    draft.notes.push(match stopped.is_empty() {
        true => "There is no background worker or cron job to stop.".into(),
        false => Text::fill(
            "Stopped until you run `windlass app start {}`: ",
            [&app.name],
        )
        .join(Text::list(stopped, 20))
        .ended(),
    });
    draft.save()
}

fn commit(addition: Addition<'_>) -> Result<()> {
    let Addition {
        draft,
        proposal,
        copy,
        findings,
    } = addition;
    let (session, options) = (draft.session, &proposal.options);
    draft.change.verify(session)?;
    let after = draft.change.model()?;
    if !options.no_commit {
        draft.change.refuse_uncommitted()?;
    }
    let subject = format!("Add the application {}", draft.name());
    draft
        .change
        .clone()
        .apply((!options.no_commit).then_some(subject.as_str()))?;
    stored::retain(session.repo(), copy.pins.values())?;
    let push_sources =
        source_branch::install_hook(session.repo(), remote_worker::remote(session.repo()))?;
    if !findings.is_empty() {
        session.console().error(&findings);
    }
    summary::report(&draft, &proposal, &after, push_sources);
    // With this, `windlass status --wait` finds the cluster from the checkout that was added.
    let given = Path::new(&options.source.location).canonicalize().ok();
    let root = given
        .filter(|_| options.source.follow.is_some())
        .and_then(|path| own_checkout::application_root(&path, Some(session.repo())));
    // The application is committed by now, and a read-only checkout only needs -C.
    drop(root.map(|root| own_checkout::remember_cluster(session, &root)));
    Ok(())
}

/// What `check` will report about the stack, and what it adds to the `known` findings elsewhere.
/// Errors end the command.
fn findings(
    draft: &StackDraft<'_>,
    known: &Findings,
    file: Option<&Path>,
    proposal: &AppProposal,
) -> Result<String> {
    let (folder, change) = (format!("stacks/{}", draft.name()), &draft.change);
    let all = model::load(change.snapshot()).findings.into_iter();
    let caused = all.filter(|finding| {
        let mut places = finding.at.iter();
        places.any(|at| Path::new(&at.file).starts_with(&folder)) || summary::is_new(finding, known)
    });
    let (mut errors, mut warnings): (Vec<_>, Vec<_>) =
        caused.partition(|finding| finding.severity == Severity::Error);
    if let (Some(file), false) = (file, errors.is_empty()) {
        for error in &mut errors {
            let edited = error.at.as_ref().and_then(|at| change.text(&at.file).ok());
            summary::relocate(error, &folder, &edited.unwrap_or_default(), file);
        }
        let mut text = summary::listed("error", &errors);
        if errors.iter().any(|error| error.code == STACK_VARIABLE) {
            text += "You can also set variables with --env, --secret or --generate.";
        }
        bail!(
            "the application cannot run as it is, so nothing was changed\n{}",
            text.trim_end()
        );
    }
    let of_dockerfiles = &proposal.findings;
    warnings.retain(|finding| {
        of_dockerfiles
            .iter()
            .all(|it| it.message != finding.message)
    });
    let warnings = Findings::from_iter(warnings);
    let text = findings::text(&warnings, change.snapshot(), draft.session.style());
    Ok(text + &summary::listed("warning", of_dockerfiles))
}
