//! `windlass backup enable`. It only adds, so it can be repeated, and never takes a store away.

use anyhow::{Result, ensure};
use windlass_model::ids::NodeName;
use windlass_model::model::Model;
use windlass_model::secrets::SecretText;
use windlass_model::snapshot::Snapshot;
use windlass_report::report::message::{Level, Message, Step, Text};

use super::kit_record::KitState;
use super::layout::{BACKUPS, BackupLayout, OFFSITE, STORE};
use super::{coverage, kit, offsite, offsite_trial, store};
use crate::checkout::Checkout;
use crate::remote_worker::deploy_step;
use crate::setup::change::RepoChange;
use crate::setup::placement::add_components;
use crate::setup::risks;

pub struct BackupSetup {
    pub store: Option<NodeName>,
    /// A restic repository.
    pub offsite: Option<String>,
    /// restic's environment, as lines of `NAME=VALUE`.
    pub credentials: Option<SecretText>,
    pub no_commit: bool,
    /// Whether an S3 repository is taken untried.
    pub no_check: bool,
}

pub fn run(session: &Checkout, args: &BackupSetup) -> Result<()> {
    let mut change = RepoChange::open(session)?;
    change.text("cluster.yaml")?;
    let model = change.model()?;
    let before = BackupLayout::of(&model, change.snapshot());
    let mut components = vec![BACKUPS.to_owned(), STORE.to_owned()];
    components.extend(args.offsite.as_ref().map(|_| OFFSITE.to_owned()));
    let mut notes = add_components(session, &mut change, components)?;
    store::choose(session, &mut change, &model, &before, args.store.as_ref())?;
    match before.stores.is_empty() {
        true => notes.extend(store::begin(&mut change)?),
        false => store::end_waiting(&mut change)?,
    }
    if let Some(name) = &args.store {
        store::dedicate(&mut change, &model, &before, name)?;
    }
    notes.extend(risks::accept_keys_in_swarm(&mut change)?);
    set_offsite(session, &mut change, &before, args)?;
    // This completes a manual set-up. A missing password of a repository in use must not be replaced.
    change.make_secrets_and(session, |name| {
        name.starts_with("backups.") || (name == offsite::PASSWORD && before.offsite.is_none())
    })?;
    change.verify(session)?;
    let after = BackupLayout::of(&*change.model()?, change.snapshot());
    ensure!(
        args.offsite.is_none() || after.offsite == args.offsite,
        "the store's own `vars` name another repository: change it there"
    );
    notes.extend(remarks(&before, &after));
    if !args.no_check && (args.offsite.is_some() || args.credentials.is_some()) {
        let login = args.credentials.as_ref();
        notes.extend(offsite_trial::run(session, &change, &after, login)?);
    }
    notes.extend(coverage::gap_line(&after));
    notes.push(match after.offsite {
        Some(_) => kit::what_to_keep(session, &change, &after)?,
        None => Text::from(coverage::NOTHING_OFFSITE),
    });
    let sources = kit::sources(change.snapshot(), &*change.model()?, &after);
    let needs_kit =
        sources.is_some_and(|it| matches!(it.state(), KitState::Missing | KitState::Outdated(_)));
    if !args.no_commit {
        change.refuse_uncommitted()?;
        change.refuse_uncommitted_in(&["components/backups", "components/backup-store"])?;
    }
    let written = change.apply((!args.no_commit).then_some("Enable backups"))?;
    let mut message = summary(&after, !written.is_empty());
    if needs_kit {
        let step = Step::new("Write the recovery kit:");
        message = message.step(step.command("windlass backup kit ~/recovery-kit.env"));
    }
    if !written.is_empty() {
        message = message
            .step(deploy_step(session, args.no_commit))
            .step(Step::new("Take the first backup:").command("windlass backup now"));
    }
    let layout = session.console().layout();
    let notes: String = notes.iter().map(|note| layout.paragraph(note)).collect();
    let text = layout.with_details(&message, &notes);
    session.console().text(&text);
    Ok(())
}

fn set_offsite(
    session: &Checkout,
    change: &mut RepoChange,
    before: &BackupLayout,
    args: &BackupSetup,
) -> Result<()> {
    let is_moving =
        before.offsite.is_some() && args.offsite.is_some() && before.offsite != args.offsite;
    if let Some(repository) = &args.offsite {
        offsite::set_repository(change, repository)?;
        ensure!(
            !is_moving
                || args.credentials.is_some()
                || offsite::credentials_secret(change)?.is_none(),
            "the stored credentials may still name the former repository: give --credentials again, or remove `credentials` from cluster.yaml"
        );
    }
    if let Some(credentials) = &args.credentials {
        let has_repository = args.offsite.is_some() || before.offsite.is_some();
        ensure!(has_repository, "--credentials needs --offsite");
        offsite::set_credentials(session, change, credentials)?;
    }
    Ok(())
}

pub(crate) fn has_data(model: &Model, snapshot: &Snapshot) -> bool {
    !BackupLayout::of(model, snapshot).data.is_empty()
}

fn remarks(before: &BackupLayout, after: &BackupLayout) -> Vec<Text> {
    let mut remarks = Vec::new();
    if let Some(earlier) = before.stores.first()
        && after.stores != before.stores
    {
        let words = "{} remains a store, because it has the earlier snapshots.";
        remarks.push(Text::fill(words, [earlier.as_str()]));
    }
    if let Some(repository) = &after.offsite {
        remarks.push(Text::fill("The off-site copy goes to {}.", [repository]));
    }
    remarks
}

fn summary(layout: &BackupLayout, has_changed: bool) -> Message {
    let stores = Text::list(layout.stores.iter().map(NodeName::as_str), usize::MAX);
    if !has_changed {
        let headline = Text::from("Backups to ").join(stores);
        return Message::new(Level::Fine, headline.words(" are enabled already."));
    }
    let headline = Text::from("Enabled backups to ").join(stores);
    Message::new(Level::Fine, headline.words(". No machine has changed yet."))
}
