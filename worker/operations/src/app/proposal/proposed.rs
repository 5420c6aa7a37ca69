//! What is proposed for an application.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use windlass_model::finding::Finding;
use windlass_report::report::message::Text;

use super::doubts::VariableDoubt;
use super::missing::MissingAnswer;
use super::refusal::Refusal;
use crate::app::compose::env_file::EnvFile;
use crate::app::compose::file::literal;
use crate::app::compose::secrets::StackSecrets;
use crate::app::description::AppDescription;
use crate::app::options::AddOptions;
use crate::app::source::paths;

/// What a proposal must know about the cluster.
pub(crate) struct ClusterTraits {
    pub(crate) has_tls: bool,
    pub(crate) has_private_network: bool,
}

#[derive(Default)]
pub(crate) struct AppProposal {
    pub(crate) options: AddOptions,
    /// What the options say, and what is guessed beyond them.
    pub(crate) app: AppDescription,
    pub(crate) secrets: StackSecrets,
    /// The variables and literal values that `--generate` and `--secret` replace in every service.
    pub(crate) replaced: BTreeSet<(String, String)>,
    /// The variables among them that have the value of another service's variable, each with that one's name.
    pub(crate) same_key: BTreeMap<String, String>,
    /// The value and source in the table, for each folder that an option or a guess gives a volume.
    pub(crate) volume_rows: BTreeMap<String, [String; 2]>,
    /// The Dockerfile's `ARG`s. `None` if the image is pulled.
    pub(crate) arguments: Option<BTreeSet<String>>,
    /// The build arguments of fly.toml.
    pub(crate) declared_arguments: BTreeMap<String, String>,
    /// The variables of `--env-file`, if a platform has exported it.
    pub(super) exported: Option<BTreeMap<String, String>>,
    /// The file that declares the database, unless an option gives it.
    pub(super) database_source: Option<&'static str>,
    /// The Compose file, Dockerfile or image.
    pub(crate) file: String,
    /// The table that the owner reads: subject, value and source.
    pub(crate) rows: Vec<[String; 3]>,
    pub(crate) warnings: Vec<Text>,
    pub(crate) findings: Vec<Finding>,
    pub(crate) missing: Vec<MissingAnswer>,
    pub(super) refusal: Refusal,
    pub(super) doubts: BTreeMap<VariableDoubt, BTreeSet<String>>,
    /// What `app env` and `app set` need to find the application: its name, and perhaps its service.
    pub(super) target: String,
    /// The same for each variable that only other services get.
    pub(super) other_targets: BTreeMap<String, String>,
    /// The site's address, without a slash at its end.
    pub(super) url: String,
}

impl AppProposal {
    pub(crate) fn new(options: &AddOptions, app: AppDescription, secrets: StackSecrets) -> Self {
        Self {
            options: options.clone(),
            app,
            secrets,
            ..Self::default()
        }
    }

    /// The file of `--env-file`. It is empty without the option.
    pub(crate) fn env_file(&self) -> Result<EnvFile> {
        let mut file = EnvFile::default();
        match (&self.exported, &self.options.env_file) {
            (Some(values), _) => {
                for (name, value) in values.iter().rev() {
                    file.set(name, &literal(value));
                }
            }
            (None, Some(path)) => file = paths::read_env(path)?,
            (None, None) => {}
        }
        Ok(file)
    }

    /// The main host, or an example while that is missing.
    pub(super) fn host(&self) -> &str {
        self.app
            .site
            .hosts
            .first()
            .map_or("example.org", String::as_str)
    }

    /// What `app env` needs to find the services that get this variable.
    pub(super) fn target_for(&self, variable: &str) -> String {
        self.other_targets
            .get(variable)
            .unwrap_or(&self.target)
            .clone()
    }

    pub(super) fn row(&mut self, subject: &str, value: impl Into<String>, source: &str) {
        let row = [subject.to_owned(), value.into(), source.to_owned()];
        if !self.rows.iter().any(|other| other[..2] == row[..2]) {
            self.rows.push(row);
        }
    }

    /// Whether the text names the site's domain, such as `example.org` for `shop.example.org`.
    pub(super) fn is_in_domain(&self, text: &str) -> bool {
        let host = self.host();
        let start = host.rmatch_indices('.').nth(1).map_or(0, |(at, _)| at + 1);
        text.contains(&host[start..])
    }

    pub(super) fn not_found(&mut self, subject: &str, option: &str) {
        self.row(subject, "none found", &format!("set with {option}"));
    }

    pub(super) fn doubt(&mut self, doubt: VariableDoubt, name: &str) {
        let names = self.doubts.entry(doubt).or_default();
        names.insert(name.to_owned());
    }

    pub(super) fn warn<N: AsRef<str>>(&mut self, words: &str, names: impl IntoIterator<Item = N>) {
        let warning = Text::fill(words, names);
        if !self.warnings.contains(&warning) {
            self.warnings.push(warning);
        }
    }
}
