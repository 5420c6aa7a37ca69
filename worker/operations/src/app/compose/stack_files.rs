//! The Compose file and `.env` of a stack in the cluster's repository.

use anyhow::{Context as _, Result};
use windlass_model::model::compose_syntax::{COMPOSE_FILES, expanded, variables_in};
use windlass_model::yaml::Written;

use super::env_file::EnvFile;
use super::file::{ComposeFile, literal};
use crate::setup::change::RepoChange;

pub(crate) struct ReleasedStack {
    pub(crate) folder: String,
    pub(crate) compose: ComposeFile,
    pub(crate) dotenv: EnvFile,
    /// Whether the released commit has another Compose file, or other declarations, than the stack took over.
    pub(crate) needs_sync: bool,
}

impl ReleasedStack {
    pub(crate) fn open(change: &RepoChange, name: &str) -> Result<Self> {
        let folder = format!("stacks/{name}");
        let mut files = COMPOSE_FILES.iter().map(|file| format!("{folder}/{file}"));
        let file = files.find(|file| change.has(file));
        let file = file.with_context(|| format!("there is no application {name} in stacks/"))?;
        let mut compose = ComposeFile::parse(&file, change.text(&file)?)?;
        let path = format!("{folder}/.env");
        let dotenv = EnvFile::parse(&path, &change.text(&path).unwrap_or_default())?;
        compose.variables = dotenv.values();
        Ok(Self {
            folder,
            compose,
            dotenv,
            needs_sync: false,
        })
    }

    /// Sets a variable of `.env`.
    pub(crate) fn set_variable(&mut self, change: &mut RepoChange, name: &str, value: &str) {
        self.dotenv.set(name, value);
        change.put(&format!("{}/.env", self.folder), self.dotenv.text());
    }

    /// The assignment in `.env` that turns a value such as `shop:${TAG}` into `new`.
    pub(crate) fn through_variable(&self, node: &Written, new: &str) -> Option<(String, String)> {
        let (text, mut variables) = (node.text()?, self.compose.variables.clone());
        let variable = variables_in(text).last()?.to_owned();
        variables.insert(variable.clone(), "\0".to_owned());
        let pattern = expanded(text, &variables)?;
        let (before, after) = pattern.split_once('\0')?;
        let value = new.strip_prefix(before)?.strip_suffix(after)?;
        Some((variable, literal(value)))
    }
}
