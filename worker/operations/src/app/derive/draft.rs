//! A stack that a command is editing, and the difference that it is edited by.

use std::sync::Arc;

use anyhow::Result;
use windlass_model::encrypted_secrets::path_of;
use windlass_model::model::stack::Stack;
use windlass_model::model::{self, Model};
use windlass_report::report::message::Text;

use crate::app::compose::file::ComposeFile;
use crate::app::compose::secrets::StackSecrets;
use crate::app::description::AppDescription;
use crate::checkout::Checkout;
use crate::setup::change::RepoChange;
use crate::setup::yaml_edit;

pub(crate) struct Difference<'a> {
    pub(crate) old: &'a AppDescription,
    pub(crate) new: &'a AppDescription,
    /// The stack that `old` was read from, which may have data on the nodes.
    pub(crate) existing: Option<&'a Stack>,
}

impl Difference<'_> {
    pub(super) fn is_addition(&self) -> bool {
        self.existing.is_none()
    }

    pub(crate) fn adds_database(&self) -> bool {
        self.old.database.is_none() && self.new.database.is_some()
    }
}

pub(crate) struct StackDraft<'a> {
    pub(crate) session: &'a Checkout,
    /// The cluster before the command.
    pub(crate) before: Arc<Model>,
    pub(crate) change: RepoChange,
    /// The Compose file's path in the repository.
    pub(crate) file: String,
    pub(crate) compose: ComposeFile,
    pub(crate) secrets: StackSecrets,
    pub(crate) notes: Vec<Text>,
    pub(crate) warnings: Vec<Text>,
}

impl StackDraft<'_> {
    pub(crate) fn name(&self) -> &str {
        &self.secrets.stack
    }

    /// Puts the Compose file and the new secrets into the change.
    pub(crate) fn save(&mut self) -> Result<()> {
        for secret in &self.secrets.generated {
            let declare = |text: &str| yaml_edit::append(text, &["x-secrets"], secret);
            self.compose.edit(declare)?;
        }
        self.change.put(&self.file, &self.compose.text);
        for (name, value) in &self.secrets.values {
            if !self.change.has(&path_of(name)) {
                self.change.put_secret(&self.before, name, value)?;
            }
        }
        Ok(())
    }

    /// Saves the draft, and loads it despite the errors that later steps will correct.
    pub(crate) fn load(&mut self) -> Result<Option<Model>> {
        self.save()?;
        Ok(model::load_partly(self.change.snapshot()))
    }

    /// The notes, and one that names the new secrets.
    pub(crate) fn all_notes(&self) -> Vec<Text> {
        let mut notes = self.notes.clone();
        if !self.secrets.values.is_empty() {
            let names = Text::list(self.secrets.values.keys(), 20);
            notes.push(Text::from("Encrypted in secrets/: ").join(names).ended());
        }
        notes
    }
}
