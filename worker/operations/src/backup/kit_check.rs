//! `windlass backup kit --check`: goes the way back as far as it can without machines, with nothing
//! but the kit and the age key.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};
use jiff::Timestamp;
use windlass_adapters::git::checkout;
use windlass_adapters::secrets::age;
use windlass_model::encrypted_secrets::{self, path_of};
use windlass_model::pin::CLUSTER;
use windlass_model::secrets::SecretText;
use windlass_model::snapshot::Snapshot;
use windlass_report::health::rounded_duration;
use windlass_report::report::message::{Level, Message, Text};

use super::layout::BackupLayout;
use super::offsite::{PASSWORD, is_path};
use super::offsite_copy::{CopiedData, NoRestic, OffsiteCopy};
use super::{kit, kit_record};
use crate::Exit;
use crate::checkout::Checkout;
use crate::remote_worker::deploy_step;
use crate::setup::change::RepoChange;
use crate::setup::{git, owner_keys};

#[derive(Debug, thiserror::Error)]
#[error(
    "the kit opens a copy, but this checkout's cluster has another address, login or password: write a new kit with `windlass backup kit FILE`"
)]
struct OutdatedKit;

struct KitCheck<'a> {
    session: &'a Checkout,
    /// With the address at which this computer reaches the copy.
    copy: OffsiteCopy,
    /// As the kit's file has it.
    kit: OffsiteCopy,
    /// Only the key that the owner keeps.
    identity: [PathBuf; 1],
}

/// `address` replaces that of the kit.
pub fn run(session: &Checkout, kit: &SecretText, address: Option<&str>) -> Result<Exit> {
    let check = KitCheck {
        session,
        kit: OffsiteCopy::of_kit(kit)?,
        copy: OffsiteCopy::of_kit(kit)?.at(address),
        identity: [owner_keys::existing_age_key(session.age_identities())?],
    };
    let (console, layout) = (session.console(), session.console().layout());
    let (message, table) = match check.prove() {
        Ok(proven) => proven,
        // This computer lacks a program, which says nothing about the files.
        Err(error)
            if error.is::<NoRestic>()
                || matches!(error.downcast_ref(), Some(age::AgeError::Missing)) =>
        {
            return Err(error);
        }
        Err(error) => {
            let message = Message::new(Level::Trouble, "The recovery kit has failed its test.");
            console.text(&layout.message(&message.about(Text::sentence(&format!("{error:#}")))));
            return Ok(Exit::Findings);
        }
    };
    console.text(&layout.with_details(&message, &table));
    Ok(Exit::Done)
}

impl KitCheck<'_> {
    /// Returns the result, and the table of the data sets.
    fn prove(&self) -> Result<(Message, String)> {
        let console = self.session.console();
        let data = self.copy.data(console)?;
        let newest = data
            .iter()
            .filter(|it| !it.is_git())
            .map(|it| it.time)
            .max();
        ensure!(
            !data.is_empty(),
            "the off-site repository has no copy yet: run `windlass backup now`"
        );
        let in_checkout = self.session.repo().join(CLUSTER).exists();
        let (secrets, origin) = if data.iter().any(CopiedData::is_git) {
            (self.copied_definitions()?, "the copy's")
        } else {
            ensure!(
                in_checkout,
                "the copy has no Git repository, as with a forge: run this in a clone"
            );
            (
                Snapshot::clone(&*self.session.snapshot(Some("HEAD"))?),
                "this clone's",
            )
        };
        let count = self.decrypt_all(&secrets)?;
        let headline = Text::fill(
            &format!(
                "The kit opens the off-site copy, and {{}} decrypts {origin} {count} secrets."
            ),
            [self.identity[0].to_string_lossy()],
        );
        let mut message = Message::new(Level::Fine, headline).about(match newest {
            Some(time) => format!("Its newest data is {} old.", age(time)),
            None => "It has no data besides the Git repository.".to_owned(),
        });
        message = match in_checkout.then(|| self.record()) {
            None => message.about(
                "To record the test for `windlass status`, run it in the cluster's checkout.",
            ),
            Some(Ok(true)) => message.step(deploy_step(self.session, false)),
            Some(Ok(false)) => message,
            Some(Err(error)) if error.is::<OutdatedKit>() => return Err(error),
            Some(Err(error)) => message.about(Text::sentence(&format!(
                "The test is not recorded: {error:#}"
            ))),
        };
        let rows = Vec::from_iter(data.iter().map(row));
        let table = console.layout().table(["DATA", "BACKED UP", "AGE"], &rows);
        Ok((message, table))
    }

    fn copied_definitions(&self) -> Result<Snapshot> {
        let scratch = tempfile::tempdir()?;
        let bare = self.copy.download(self.session.console(), scratch.path())?;
        // Backups have no settings, so any would be an intruder's.
        drop(std::fs::remove_file(bare.join("config")));
        let from = bare.display().to_string();
        git::elsewhere(
            scratch.path(),
            &["clone", "--quiet", "--no-local", &from, "clone"],
        )
        .context("cannot read the copy of the Git repository")?;
        let clone = scratch.path().join("clone");
        Ok(checkout::snapshot_rev(&cluster_folder(&clone)?, "HEAD")?)
    }

    /// Returns their number.
    fn decrypt_all(&self, snapshot: &Snapshot) -> Result<usize> {
        let key = self.identity[0].display();
        for secret in encrypted_secrets::all(snapshot) {
            let value = age::open(secret.armored, &self.identity).with_context(|| {
                format!("the age key {key} does not decrypt {}. If the key is new, run `windlass backup now`; otherwise keep the current key instead", secret.path)
            })?;
            ensure!(
                secret.name != PASSWORD || self.kit.has_password(&value),
                "the kit opens the copy, but the secret {PASSWORD} has another password, which a rebuilt store would use: run `windlass backup now`, and write a new kit"
            );
        }
        ensure!(
            snapshot.file(&path_of(PASSWORD)).is_some(),
            "there is no secret {PASSWORD} in that repository"
        );
        Ok(encrypted_secrets::all(snapshot).count())
    }

    /// Fails if the cluster has moved on from this kit. Returns whether it has committed.
    fn record(&self) -> Result<bool> {
        let mut change = RepoChange::open(self.session)?;
        let model = change.model()?;
        let layout = BackupLayout::of(&model, change.snapshot());
        let sources = kit::sources(change.snapshot(), &model, &layout)
            .context("this checkout's cluster has no off-site copy")?;
        let current = kit::text(&self.identity, &change, sources.address)?;
        ensure!(OffsiteCopy::of_kit(&current)? == self.kit, OutdatedKit);
        ensure!(
            self.copy == self.kit || is_path(sources.address),
            "--offsite has replaced the kit's own address"
        );
        let recipient = owner_keys::recipient_among(&self.identity[0], &sources.recipients)?;
        let record = sources.tested(&Timestamp::now().strftime("%F").to_string(), &recipient);
        change.put(kit_record::FILE, record);
        Ok(!change
            .apply(Some("Record the test of the recovery kit"))?
            .is_empty())
    }
}

fn age(time: Timestamp) -> String {
    rounded_duration(Timestamp::now().duration_since(time).as_secs_f64().max(0.0))
}

fn row(data: &CopiedData) -> [String; 3] {
    let time = data.time.strftime("%F %T UTC").to_string();
    [data.name.clone(), time, age(data.time)]
}

/// The definitions may be in a subfolder. The one nearest to the top counts.
fn cluster_folder(clone: &Path) -> Result<PathBuf> {
    let files = git::elsewhere(clone, &["ls-files", "-z", CLUSTER, &format!("*/{CLUSTER}")])?;
    let files = files.split('\0').filter(|file| !file.is_empty());
    let nearest = files.min_by_key(|file| file.matches('/').count());
    let file = nearest.with_context(|| format!("the copy's repository has no {CLUSTER}"))?;
    Ok(clone.join(file.trim_end_matches(CLUSTER)))
}
