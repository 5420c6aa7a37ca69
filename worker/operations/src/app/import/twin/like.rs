//! `windlass app add --like`: makes a new stack of another one's files, so that the owner's edits come along.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, Result, ensure};
use windlass_model::model::compose_syntax::variables_in;
use windlass_model::model::stack::{ServiceKind, Stack};
use windlass_report::report::message::Text;

use super::withhold::{self, Inheritance};
use super::{secret_names, sites};
use crate::app::compose::secrets::StackSecrets;
use crate::app::compose::stack_files::ReleasedStack;
use crate::app::compose::variables;
use crate::app::derive::{self, Difference, StackDraft, stack_values};
use crate::app::description::AppDescription;
use crate::app::import::state::StackImport;
use crate::app::import::{follow, sharing};
use crate::app::options::{AddOptions, AppSettings};
use crate::app::proposal::AppProposal;
use crate::checkout::Checkout;
use crate::setup::change::RepoChange;
use crate::setup::yaml_edit;

/// The draft's new data still needs a place.
pub(crate) fn import<'a>(
    session: &'a Checkout,
    change: RepoChange,
    original: &str,
    options: &AddOptions,
) -> Result<(StackDraft<'a>, AppProposal)> {
    let (model, settings) = (change.model()?, &options.settings);
    let theirs = model.stack(original);
    let theirs =
        theirs.with_context(|| format!("there is no application {original} in stacks/"))?;
    let name = options.name.as_ref().context("give the copy a --name")?;
    ensure!(!settings.hosts.is_empty(), "give the copy a --host");
    let mut draft = copy_files(session, change, original, name.as_str())?;
    let (old, mut app) = describe(&draft, theirs, settings)?;
    let mut proposal = AppProposal::new(options, app.clone(), draft.secrets.clone());
    let StackImport {
        variables: given,
        secrets,
        notes,
        ..
    } = StackImport::new(&proposal)?;
    (draft.secrets, draft.notes) = (secrets, notes);
    // A given secret may equal the original's, and must not be replaced with it.
    let stored = draft.secrets.values.keys().cloned();
    draft.secrets.existing.extend(stored);
    let copied = secret_names::rename(&mut draft, theirs)?;
    let mut moved = sites::host_change(&model, original, old.site.file.as_deref(), &app.site.hosts);
    sites::copy(&mut draft, theirs, &app.site, &mut moved)?;
    sites::follow_hosts(&mut draft, &moved, &BTreeSet::new())?;
    sharing::separate(&mut draft)?;
    let stack = withhold::loaded(&mut draft)?;
    let inheritance = Inheritance {
        originals: vec![original.to_owned()],
        settings: withhold::own_settings(&draft, &stack),
        secrets: copied.all,
        is_uncertain: !copied.unread.is_empty(),
        unread: copied.unread,
        given: given.keys().cloned().collect(),
    };
    withhold::apply(&mut draft, &stack, &mut app, &inheritance)?;

    set_given(&mut draft, &app, &given)?;
    secret_names::drop_unused(&mut draft, &inheritance.secrets);
    follow::of_copy(&mut draft, options)?;
    require_password(&mut draft, &stack, &app)?;
    sites::warn_of_hosts(&mut draft, &moved);
    require_own_secrets(&withhold::loaded(&mut draft)?, theirs, &given)?;
    note_forwards(&mut draft, original);
    (proposal.rows, proposal.file, proposal.app) = (rows(theirs, &old), original.to_owned(), app);
    Ok((draft, proposal))
}

/// The original, and the copy with the options' hosts.
fn describe(
    draft: &StackDraft<'_>,
    original: &Stack,
    settings: &AppSettings,
) -> Result<(AppDescription, AppDescription)> {
    let model = &draft.before;
    let mut old = AppDescription::empty(&original.name, model);
    old.read_site(model, original, settings)?;
    // Among several images, the site's is the application.
    let of_site = Some(old.site.service.clone()).filter(|it| !it.is_empty());
    let of_site = of_site.filter(|_| draft.compose.application(None).is_err());
    let service = settings.service.clone().or(of_site);
    old.read_services(model, original, &draft.compose, service.as_deref())?;
    let same = AppDescription {
        services: old.services.clone(),
        site: old.site.clone(),
        ..AppDescription::empty(draft.name(), model)
    };
    let mut new = same.with(settings)?;
    let mut guarded = model.sites.values().filter(|site| site.auth.is_some());
    new.site.has_password =
        settings.password || guarded.any(|site| site.stack() == Some(original.name.as_str()));
    Ok((old, new))
}

/// The options' variables replace those of any service, and the application gets them all.
fn set_given(
    draft: &mut StackDraft<'_>,
    app: &AppDescription,
    given: &BTreeMap<String, String>,
) -> Result<()> {
    stack_values::rewrite(draft, |it| given.get(it.name).cloned())?;
    let values = given
        .iter()
        .map(|(name, value)| (name.as_str(), Some(value.as_str())));
    variables::assign(&mut draft.compose, &app.services, &values.collect())
}

fn note_forwards(draft: &mut StackDraft<'_>, original: &str) {
    for file in draft.change.below("forwards") {
        if derive::leads_to(&draft.change, &file, original) {
            let words = "{} was not copied, because its port is taken.";
            draft.notes.push(Text::fill(words, [file]));
        }
    }
}

fn copy_files<'a>(
    session: &'a Checkout,
    mut change: RepoChange,
    original: &str,
    name: &str,
) -> Result<StackDraft<'a>> {
    let (before, from, to) = (
        change.model()?,
        format!("stacks/{original}"),
        format!("stacks/{name}"),
    );
    ensure!(
        change.below(&to).is_empty(),
        "{to} already exists: give another --name"
    );
    for path in change.below(&from) {
        let bytes = change.snapshot().file(&path).map(<[u8]>::to_vec);
        let bytes =
            bytes.with_context(|| format!("{path} is no ordinary file, and cannot be copied"))?;
        change.put(&path.replacen(&from, &to, 1), bytes);
    }
    let mut compose = ReleasedStack::open(&change, name)?.compose;
    compose.edit(|text| yaml_edit::remove_key(text, &[], "x-stopped"))?;
    Ok(StackDraft {
        session,
        before,
        secrets: StackSecrets::of(name, change.snapshot()),
        change,
        file: compose.path.clone(),
        compose,
        notes: Vec::new(),
        warnings: Vec::new(),
    })
}

fn require_password(draft: &mut StackDraft<'_>, stack: &Stack, app: &AppDescription) -> Result<()> {
    let old = AppDescription::empty(&app.name, &draft.before);
    let mut new = old.clone();
    new.site.has_password = app.site.has_password;
    let difference = Difference {
        old: &old,
        new: &new,
        existing: Some(stack),
    };
    derive::apply(draft, &difference)
}

/// The last line of defence, for a reference in a file that is not edited. `given` has the options' values.
fn require_own_secrets(
    ours: &Stack,
    theirs: &Stack,
    given: &BTreeMap<String, String>,
) -> Result<()> {
    let texts = ours.services.values().flat_map(|service| service.texts());
    let secrets = texts.flat_map(|text| text.references());
    for secret in secrets.filter(|it| !ours.private.contains_key(*it)) {
        ensure!(
            !theirs.secrets.contains(secret)
                || given
                    .values()
                    .flat_map(|it| variables_in(it))
                    .any(|it| it == secret),
            "the copy would get the secret {secret} of {}: name it in the Compose file or in an env file",
            theirs.name
        );
    }
    Ok(())
}

fn rows(original: &Stack, app: &AppDescription) -> Vec<[String; 3]> {
    let row =
        |subject: &str, value: &str| [subject, value, original.name.as_str()].map(str::to_owned);
    let mut rows = Vec::from_iter(original.services.iter().map(
        |(name, service)| match service.kind {
            ServiceKind::Job => row("job", name),
            ServiceKind::Scheduled => row("cron job", name),
            ServiceKind::Published | ServiceKind::Internal => row("service", name),
        },
    ));
    rows.extend(
        app.site
            .health
            .iter()
            .map(|it| row("health check", &it.path)),
    );
    rows
}
