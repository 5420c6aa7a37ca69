//! Reads the secrets of a checkout, and encrypts them to all recipients that `cluster.yaml` names.

use std::io::Write as _;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context as _, bail};
use windlass_adapters::secrets::{age, generate};
use windlass_model::encrypted_secrets::{self, EncryptedSecret, public_path_of};
use windlass_model::model::{Cluster, Recipient};
use windlass_model::secrets::SecretText;
use windlass_model::snapshot::Snapshot;
use windlass_model::yaml;
use windlass_operations::backup::kit;
use windlass_operations::console::Console as _;
use windlass_render::component::{self, secret_entry::SecretEntry};
use windlass_report::report::findings;
use windlass_report::report::message::{Level, Message, Step, Text};

use crate::session::Session;
use crate::stack_warnings;

/// The secrets of a checkout, and their recipients.
pub(super) struct CheckoutSecrets<'a> {
    pub(super) session: &'a Session<'a>,
    pub(super) snapshot: Arc<Snapshot>,
    pub(super) recipients: Vec<Recipient>,
}

impl<'a> CheckoutSecrets<'a> {
    /// For one secret. A name that no secret can have is an error.
    pub(super) fn open(session: &'a Session<'_>, name: &str) -> anyhow::Result<Self> {
        if !encrypted_secrets::is_stored_name(name) {
            bail!(
                "{name:?} is not a valid name for a secret: letters, digits and `_`, no digit first"
            );
        }
        Self::all(session)
    }

    /// Parses `cluster.yaml` alone, because a repository with unencrypted secrets has errors
    /// elsewhere and is corrected from here.
    pub(super) fn all(session: &'a Session<'_>) -> anyhow::Result<Self> {
        const FILE: &str = "cluster.yaml";
        let snapshot = session.snapshot(None)?;
        let bytes = snapshot
            .file(FILE)
            .context("there is no cluster.yaml here: go to the cluster repository, or give -C")?;
        let cluster = yaml::parse::<Cluster>(FILE, bytes).map_err(|wrong| {
            let text = findings::text(&wrong, &snapshot, findings::Style::Plain);
            anyhow::anyhow!("{FILE} cannot be read\n{}", text.trim_end())
        })?;
        let recipients: Vec<Recipient> = cluster
            .secrets
            .iter()
            .flat_map(|secrets| &secrets.recipients)
            .map(|recipient| recipient.value.clone())
            .collect();
        if recipients.is_empty() {
            let steps = session.output.layout().steps(&first_recipient(), true);
            bail!(
                "cluster.yaml lists no recipients for secrets\n\n{}",
                steps.trim_end()
            );
        }
        Ok(Self {
            session,
            snapshot,
            recipients,
        })
    }

    /// Writes one secret, with its public half if it has one, and says what is left to do.
    pub(super) fn set(&self, name: &str, secret: SecretText) -> anyhow::Result<()> {
        let half = self.public_half(name, &secret)?;
        self.write(&[(name, secret)])?;
        let path = encrypted_secrets::path_of(name);
        let commit = match half {
            Some(half) => {
                self.write_halves(&[(name, half)])?;
                Text::fill("Commit {} and {}.", [path, public_path_of(name)])
            }
            None => Text::fill("Commit {}.", [path]),
        };
        let recipients = counted(self.recipients.len(), "recipient");
        let headline = format!("{name} is encrypted for {recipients}.");
        let message = Message::new(Level::Fine, headline).about(commit);
        let output = self.session.output;
        output.text(&output.layout().message(&message));
        self.warn_of_databases(name);
        kit::warn_if_outdated(self.session, name)
    }

    /// After a secret was written. No database can have one that did not exist before.
    pub(super) fn warn_of_databases(&self, name: &str) {
        if self.find(name).is_none() {
            return;
        }
        for warning in stack_warnings::of_secret(&self.snapshot, name) {
            let text = findings::one(&warning, &self.snapshot, self.session.style());
            self.session.output.error(text.trim_end());
        }
    }

    /// If a component declares the secret as a key that has one.
    fn public_half(&self, name: &str, secret: &SecretText) -> anyhow::Result<Option<String>> {
        let (components, _) = component::load(&self.snapshot);
        let entries = components.iter().flat_map(|own| &own.definition.secrets);
        let entries = entries.filter(|entry| entry.is_stored_as(name));
        let Some(kind) = entries.filter_map(SecretEntry::pair).next() else {
            return Ok(None);
        };
        generate::public_half(kind, secret)
            .with_context(|| format!("this is not the kind of key that {name} is declared as"))
    }

    pub(super) fn find(&self, name: &str) -> Option<EncryptedSecret<'_>> {
        encrypted_secrets::all(&self.snapshot).find(|encrypted| encrypted.name == name)
    }

    pub(super) fn read(&self, encrypted: &EncryptedSecret<'_>) -> anyhow::Result<SecretText> {
        let identities = self.session.age_identities();
        if identities.is_empty() {
            bail!(
                "to read {} give --age-identity FILE (or WINDLASS_AGE_IDENTITY)",
                encrypted.path
            );
        }
        age::open(encrypted.armored, identities)
            .with_context(|| format!("{} cannot be decrypted", encrypted.path))
    }

    /// Encrypts all secrets before it writes the first one, and replaces each file as a whole.
    pub(super) fn write(&self, secrets: &[(&str, SecretText)]) -> anyhow::Result<()> {
        let recipients: Vec<&Recipient> = self.recipients.iter().collect();
        let mut written = Vec::new();
        for (name, secret) in secrets {
            written.push((
                encrypted_secrets::path_of(name),
                age::seal(secret, &recipients)?,
            ));
        }
        self.put(encrypted_secrets::FOLDER, &written)
    }

    pub(super) fn write_halves(&self, halves: &[(&str, String)]) -> anyhow::Result<()> {
        let halves = halves.iter();
        let files = halves.map(|(name, half)| (public_path_of(name), format!("{half}\n").into()));
        self.put(encrypted_secrets::PUBLIC_FOLDER, &Vec::from_iter(files))
    }

    fn put(&self, folder: &str, files: &[(String, Vec<u8>)]) -> anyhow::Result<()> {
        let root = self.session.repo();
        let folder = root.join(folder);
        for (path, bytes) in files {
            let path = root.join(path);
            std::fs::create_dir_all(&folder)
                .and_then(|()| replace(&path, &folder, bytes))
                .with_context(|| format!("cannot write {}", path.display()))?;
        }
        Ok(())
    }
}

/// What to do where nobody can read secrets yet.
fn first_recipient() -> [Step; 2] {
    [
        Step::new("Create a key where windlass finds it:")
            .command("mkdir -p ~/.config/windlass && age-keygen -o ~/.config/windlass/age.key"),
        Step::new("Add the public keys, yours and the worker's, to cluster.yaml:")
            .command("secrets: { recipients: [age1…] }"),
    ]
}

fn replace(path: &Path, folder: &Path, bytes: &[u8]) -> std::io::Result<()> {
    let mut file = tempfile::NamedTempFile::new_in(folder)?;
    file.write_all(bytes)?;
    // The content is encrypted or public, so the file is as readable as every other one of a checkout.
    let mode = std::os::unix::fs::PermissionsExt::from_mode(0o644);
    file.as_file().set_permissions(mode)?;
    file.as_file().sync_all()?;
    file.persist(path)?;
    Ok(())
}

/// `1 secret`, `2 secrets`.
pub(super) fn counted(number: usize, what: &str) -> String {
    let end = if number == 1 { "" } else { "s" };
    format!("{number} {what}{end}")
}
