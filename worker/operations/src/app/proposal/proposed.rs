//! What is proposed for an application.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use windlass_model::finding::Finding;
use windlass_report::report::message::Text;

use super::doubts::VariableDoubt;
use super::missing::MissingAnswer;
use crate::app::options::AppAddition;
use crate::app::compose::secrets::StackSecrets;

pub(crate) struct FurtherSite {
    /// The service and the container's port.
    pub(crate) target: (String, u16),
    /// What precedes the main site's host, such as `api.`.
    pub(crate) subdomain: String,
    pub(crate) path: Option<String>,
}

/// What a proposal must know about the cluster.
pub(crate) struct ClusterTraits {
    pub(crate) has_tls: bool,
    pub(crate) has_private_network: bool,
}

#[derive(Default)]
pub(crate) struct AppProposal {
    /// The owner's options, and the guesses that an option could have given.
    pub(crate) args: AppAddition,
    pub(crate) secrets: StackSecrets,
    /// The service and the container's port.
    pub(crate) site: (String, u16),
    pub(crate) further_sites: Vec<FurtherSite>,
    /// The services that run the application's image, the main one first.
    pub(crate) application: Vec<String>,
    /// Empty for 200 alone.
    pub(crate) healthy_statuses: &'static [u16],
    /// Further variables for the application, in Compose's syntax.
    pub(crate) settings: BTreeMap<String, String>,
    /// The variables and literal values that `--generate` and `--secret` replace in every service.
    pub(crate) replaced: BTreeSet<(String, String)>,
    /// Those of them that have the value of another service's variable, each with that one's name.
    pub(crate) same_key: BTreeMap<String, String>,
    /// The settings that describe the database, with `{name}`, `{password}` and `{url}` in their values.
    pub(crate) database_settings: BTreeMap<String, String>,
    pub(crate) database_scheme: Option<String>,
    pub(crate) further_databases: Vec<String>,
    pub(crate) is_database_guessed: bool,
    /// The container's folders that get a volume by an option or a guess, each with its row's value and source.
    pub(crate) kept_folders: BTreeMap<String, (String, String)>,
    /// The container's folders with uploads, and those with database files.
    pub(crate) uploads: Vec<PathBuf>,
    pub(crate) database_folders: Vec<PathBuf>,
    /// The Dockerfile's `ARG`s. `None` if the image is pulled.
    pub(crate) arguments: Option<BTreeSet<String>>,
    /// The Compose file, Dockerfile or image.
    pub(crate) file: String,
    /// The table that the owner reads: subject, value and source.
    pub(crate) rows: Vec<[String; 3]>,
    pub(crate) warnings: Vec<Text>,
    pub(crate) findings: Vec<Finding>,
    pub(crate) missing: Vec<MissingAnswer>,
    pub(super) doubts: BTreeMap<VariableDoubt, BTreeSet<String>>,
    /// What `app env` and `app set` need to find the application: its name, and perhaps its service.
    pub(super) target: String,
    /// The site's address, without a slash at its end.
    pub(super) url: String,
}

impl AppProposal {
    /// Stands in for the host while that is missing.
    pub(super) fn host(&self) -> &str {
        self.args
            .hosts
            .first()
            .map_or("example.org", |host| host.as_str())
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
