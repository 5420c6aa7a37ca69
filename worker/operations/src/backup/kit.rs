//! The recovery kit: what opens the off-site copy once the cluster and its repository are gone.

use std::fs::{self, File};
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf, absolute};

use anyhow::{Context as _, Result, bail, ensure};
use windlass_adapters::s3::S3Bucket;
use windlass_adapters::secrets::age;
use windlass_model::encrypted_secrets::path_of;
use windlass_model::model::Model;
use windlass_model::pin::CLUSTER;
use windlass_model::secrets::SecretText;
use windlass_model::snapshot::{Snapshot, decode};
use windlass_report::report::message::{Level, Message, Step, Text};

use super::kit_record::{self, KitSources, KitState};
use super::layout::{BACKUPS, BackupLayout};
use super::offsite::{self, PASSWORD};
use super::offsite_copy::{OffsiteCopy, WrongPassword};
use crate::checkout::Checkout;
use crate::component_need::ComponentNeed;
use crate::examples;
use crate::remote_worker::{self, deploy_step};
use crate::setup::change::RepoChange;
use crate::shell_word::quoted;

/// The part of the component that backs up the worker's Git repository.
const GIT_BACKUP: &str = "windlass_backups/git_repository.py";

/// `windlass backup kit`.
pub fn run(session: &Checkout, file: &Path) -> Result<()> {
    let mut change = RepoChange::open(session)?;
    let model = change.model()?;
    let layout = BackupLayout::of(&model, change.snapshot());
    let sources = sources(change.snapshot(), &model, &layout).context(
        "there is no off-site copy yet: run `windlass backup enable --offsite REPOSITORY`",
    )?;
    let advice = what_to_keep(session, &change, &layout)?;
    let kit = text(session.age_identities(), &change, sources.address)?;
    let cannot_write = || format!("cannot write {}", file.display());
    let is_written = is_written(session, file, &kit).with_context(cannot_write)?;
    let is_open = opens_copy(session, &kit, sources.address)?;
    if !is_written {
        write(file, &kit).with_context(cannot_write)?;
    }
    if sources.state() != KitState::Tested {
        let record = sources.written();
        change.put(kit_record::FILE, record);
    }
    let committed = change.apply(Some("Record the recovery kit"))?;
    let words = "Wrote the recovery kit to {}. It is not encrypted.";
    let mut message =
        Message::new(Level::Fine, Text::fill(words, [file.to_string_lossy()])).about(advice);
    if !is_open {
        message = message.about("This computer has not opened the copy with it, so keep any earlier kit until the test below has passed.");
    }
    if !committed.is_empty() {
        message = message.step(deploy_step(session, false));
    }
    let test = Step::new("After `windlass backup now`, test the files that you keep:");
    let command = format!(
        "windlass backup kit --check {}",
        quoted(&file.to_string_lossy())
    );
    let (console, message) = (session.console(), message.step(test.command(command)));
    console.text(&console.layout().message(&message));
    Ok(())
}

/// `None` without an off-site copy.
pub(super) fn sources<'a>(
    snapshot: &'a Snapshot,
    model: &Model,
    layout: &'a BackupLayout,
) -> Option<KitSources<'a>> {
    let cluster = String::from_utf8_lossy(snapshot.file(CLUSTER)?);
    let recipients = model.cluster.secrets.iter().flat_map(|it| &it.recipients);
    Some(KitSources {
        snapshot,
        address: layout.offsite.as_deref()?,
        login: offsite::credentials_in(&cluster),
        password: PASSWORD,
        recipients: recipients.map(|it| it.value.to_string()).collect(),
    })
}

/// Fails only if the repository refuses the password. It may not exist yet, or be out of this
/// computer's reach.
fn opens_copy(session: &Checkout, kit: &SecretText, address: &str) -> Result<bool> {
    let bucket = address
        .strip_prefix("s3:")
        .and_then(|it| S3Bucket::parse(it).ok());
    if bucket.is_some_and(|it| examples::is_example_host(it.host())) {
        return Ok(false);
    }
    match OffsiteCopy::of_kit(kit)?.contact(session.console()) {
        Err(error) if error.is::<WrongPassword>() => bail!(
            "the password in Git does not open the off-site copy, so no kit was written. Keep the earlier kit. The store adds a new password in its next roll: see `windlass status`"
        ),
        opened => Ok(opened.is_ok()),
    }
}

/// After a secret in the working tree has got a new value.
pub fn warn_if_outdated(session: &Checkout, secret: &str) -> Result<()> {
    if !session.repo().join(kit_record::FILE).exists() {
        return Ok(());
    }
    let cluster = fs::read_to_string(session.repo().join(CLUSTER))?;
    if secret == PASSWORD || offsite::credentials_in(&cluster).as_deref() == Some(secret) {
        session.console().error(
            "Your recovery kit is outdated now. Once this is rolled out, run `windlass backup kit FILE`.",
        );
    }
    Ok(())
}

/// restic's environment. The credentials come last, because they may have the address with its login.
pub(crate) fn text(
    identities: &[PathBuf],
    change: &RepoChange,
    address: &str,
) -> Result<SecretText> {
    let open = |name: &str| {
        let path = path_of(name);
        let sealed = change.snapshot().file(&path);
        let sealed = sealed.with_context(|| format!("there is no {path}"))?;
        age::open(sealed, identities)
            .with_context(|| format!("cannot decrypt {path} (give --age-identity FILE)"))
    };
    let login = offsite::credentials_secret(change)?.map(|name| open(&name));
    let login = login.transpose()?;
    let login = login.as_ref().map_or("", SecretText::reveal);
    Ok(SecretText::new(&format!(
        "# The recovery kit of the Windlass cluster {}. With it and your age key, run:\n\
         # windlass -C NEW_FOLDER rebuild --kit THIS_FILE\n\
         RESTIC_REPOSITORY='{address}'\nRESTIC_PASSWORD='{}'\n{}\n",
        change.model()?.cluster.name,
        open(PASSWORD)?.reveal().trim(),
        decode(login.as_bytes()),
    )))
}

/// Fails for any other file, because an earlier kit may still be the one that works.
fn is_written(session: &Checkout, file: &Path, kit: &SecretText) -> Result<bool> {
    let file = absolute(file)?;
    let folder = file.parent().unwrap_or(&file).canonicalize()?;
    ensure!(
        !folder.starts_with(session.repo().canonicalize()?),
        "it holds a password, so choose a place outside the repository"
    );
    if fs::read_to_string(&file).is_ok_and(|written| written == kit.reveal()) {
        return Ok(true);
    }
    ensure!(
        !file.exists(),
        "it exists: choose another name, and delete any earlier kit once the new one has passed its test"
    );
    Ok(false)
}

fn write(file: &Path, kit: &SecretText) -> Result<()> {
    let mut options = File::options();
    let mut written = options
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(file)?;
    written.write_all(kit.reveal().as_bytes())?;
    Ok(written.sync_all()?)
}

pub(super) fn what_to_keep(
    session: &Checkout,
    change: &RepoChange,
    layout: &BackupLayout,
) -> Result<Text> {
    let model = change.model()?;
    let key = match session.age_identities().first() {
        Some(file) => Text::fill("your age key {}", [file.to_string_lossy()]),
        None => Text::from("your age key"),
    };
    let mut sources = layout.sources.iter().filter_map(|it| model.nodes.get(it));
    let is_copied = remote_worker::holds_repository(session.repo())
        && sources.any(|node| node.has_role(remote_worker::ROLE));
    let repository = if is_copied {
        ComponentNeed::File(GIT_BACKUP).require(change.snapshot(), BACKUPS)?;
        "The copy includes this Git repository."
    } else {
        "Also keep this Git repository elsewhere, because the copy lacks it."
    };
    Ok(Text::from(
        "Keep two files outside the cluster and this computer, as in a password manager: ",
    )
    .join(key)
    .words(", and the recovery kit with the off-site address, password and login. ")
    .words(repository))
}
