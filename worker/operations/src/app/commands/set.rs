//! `windlass app set`: applies options of `app add` to an application that exists.

use anyhow::{Result, ensure};
use windlass_model::finding::Findings;
use windlass_model::model;
use windlass_model::model::stack::{Replacement, ServiceKind, Stack};
use windlass_report::report::findings;
use windlass_report::report::message::{Level, Message, Text};

use super::delivery::{AppEdit, existing};
use super::former_servers::{self, NewDatabase};
use super::summary;
use crate::app::derive::{self, Difference, StackDraft};
use crate::app::description::AppDescription;
use crate::app::options::{AddOptions, AppSettings, DatabaseOption};
use crate::app::proposal::{self, AppProposal};
use crate::app::source::given::AppSource;
use crate::backup;
use crate::setup::placement;

pub fn run(edit: &AppEdit<'_>, settings: &AppSettings) -> Result<()> {
    let draft = edit.draft()?;
    let known = model::load(draft.change.snapshot()).findings;
    let draft = plan(draft, settings, &known)?;
    draft.change.verify(edit.session)?;
    deliver(edit, draft, &known)
}

/// `known` are the findings before the command.
pub(crate) fn plan<'a>(
    mut draft: StackDraft<'a>,
    settings: &AppSettings,
    known: &Findings,
) -> Result<StackDraft<'a>> {
    ensure!(
        settings.database != Some(DatabaseOption::None),
        "`app set` removes no database: see `windlass help databases`"
    );
    ensure!(
        settings.concerns_services() || settings.concerns_site(),
        "give an option, such as --host or --port: `windlass app set --help` lists them"
    );
    let (model, service) = (draft.before.clone(), settings.service.as_deref());
    let stack = existing(&model, draft.name())?;
    placement::require_node(&model, settings.node.as_ref())?;
    service
        .map(|name| draft.compose.service(name))
        .transpose()?;
    let mut old = AppDescription::empty(&stack.name, &model);
    if settings.concerns_site() {
        old.read_site(&model, stack, settings)?;
    }
    let new = if settings.concerns_services() {
        old.read_services(&model, stack, &draft.compose, service)?;
        propose(&mut draft, stack, &old, settings)?
    } else {
        old.with(settings)?
    };
    let difference = Difference {
        old: &old,
        new: &new,
        existing: Some(stack),
    };
    derive::apply(&mut draft, &difference)?;
    derive::place(&mut draft, &difference)?;
    let backups = backup::first::bring(draft.session, &mut draft.change)?;
    draft.notes.extend(backups);
    draft.change.make_secrets(draft.session)?;
    derive::verify_volumes(&draft, &difference, known)?;
    Ok(draft)
}

/// Completes the options from the application's sources, as `app add` would have.
fn propose(
    draft: &mut StackDraft<'_>,
    stack: &Stack,
    old: &AppDescription,
    settings: &AppSettings,
) -> Result<AppDescription> {
    let former = former_servers::replaced_addresses(draft, stack, old, settings)?;
    let options = AddOptions {
        settings: former_servers::with_former_engine(settings, &former),
        ..AddOptions::default()
    };
    let mut proposal = AppProposal::new(
        &options,
        old.with(&options.settings)?,
        draft.secrets.clone(),
    );
    let scratch = tempfile::tempdir()?;
    let source = AppSource::of_stack(
        draft.session.repo(),
        stack,
        old.main_service(),
        scratch.path(),
    )?;
    let image = proposal::amend(&mut proposal, &source, old, &former)?;
    let mut new = proposal.app;
    draft.warnings.extend(proposal.warnings);
    if old.database.is_none() && new.database.is_some() {
        let image = image.as_ref();
        NewDatabase {
            stack,
            old,
            settings,
            image,
        }
        .review(draft, &mut new);
    }
    Ok(new)
}

fn deliver(edit: &AppEdit<'_>, draft: StackDraft<'_>, known: &Findings) -> Result<()> {
    let (console, before, after) = (edit.session.console(), &draft.before, draft.change.model()?);
    let (layout, snapshot) = (console.layout(), draft.change.snapshot());
    let loaded = model::load(snapshot).findings.into_iter();
    let mut caused: Findings = loaded.filter(|it| summary::is_new(it, known)).collect();
    caused.extend(model::stack_changes(before, &after, snapshot, &|_| false));
    let mut warnings = findings::text(&caused, snapshot, edit.session.style());
    warnings.extend(
        draft
            .warnings
            .iter()
            .map(|it| layout.beside("warning: ", it)),
    );

    let mut paths = draft.change.paths();
    paths.retain(|path| !path.starts_with("components/") && !path.starts_with("secrets/"));
    let headline = Text::from("Changed ").join(Text::list(paths, 6));
    let mut message = Message::new(Level::Fine, headline.ended());
    let mut notes = draft.all_notes();
    if let Some((old, new)) = before.stack(edit.name).zip(after.stack(edit.name)) {
        notes.extend(summary::interruptions(new, |service| {
            old.replacement.get(service.name.as_str()) == Some(&Replacement::Beside)
                && service.kind == ServiceKind::Published
        }));
    }
    let records = summary::dns_changes(&layout, before, &after, &mut message);
    if !warnings.is_empty() {
        console.error(&warnings);
    }
    let subject = format!("Change the settings of {}", edit.name);
    edit.name_recipient(&mut message);
    edit.deliver(draft.change, &subject, message)?;
    let notes = String::from_iter(notes.iter().map(|note| layout.paragraph(note)));
    for details in [notes, records].iter().filter(|text| !text.is_empty()) {
        console.text(&format!("\n{details}"));
    }
    Ok(())
}
