//! Reads an application's files, and completes the options of `app add` with what they tell.

pub(super) mod frameworks;
mod further_sites;
mod health;
pub(super) mod missing;
mod project;
mod service_view;
mod services;
mod settings;
mod site_port;
mod storage;
mod values;
mod variables;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use anyhow::Result;
use windlass_model::finding::Finding;
use windlass_report::report::message::Text;

use super::options::AppAddition;
use super::sealing::StackSecrets;
use super::source::AppSource;
use frameworks::Topic;
pub(super) use further_sites::FurtherSite;
use missing::MissingAnswer;
pub(super) use project::Project;

/// What a proposal must know about the cluster.
pub(super) struct ClusterTraits {
    pub(super) has_tls: bool,
    pub(super) has_private_network: bool,
}

#[derive(Default)]
pub(super) struct Proposal {
    /// The owner's options, and the guesses that an option could have given.
    pub(super) args: AppAddition,
    pub(super) secrets: StackSecrets,
    /// The service and the container's port.
    pub(super) site: (String, u16),
    pub(super) further_sites: Vec<FurtherSite>,
    /// The services that run the application's image, the main one first.
    pub(super) application: Vec<String>,
    /// Empty for 200 alone.
    pub(super) healthy_statuses: &'static [u16],
    /// Further variables for the application, in Compose's syntax.
    pub(super) settings: BTreeMap<String, String>,
    /// Those that describe the database, with `{name}`, `{password}` and `{url}` in their values.
    pub(super) database_settings: BTreeMap<String, String>,
    pub(super) database_scheme: Option<String>,
    pub(super) further_databases: Vec<String>,
    /// The container's folders with uploads, and those with database files.
    pub(super) uploads: Vec<PathBuf>,
    pub(super) database_folders: Vec<PathBuf>,
    /// The Dockerfile's `ARG`s. `None` if the image is pulled.
    pub(super) arguments: Option<BTreeSet<String>>,
    /// The table that the owner reads: subject, value and source.
    pub(super) rows: Vec<[String; 3]>,
    pub(super) warnings: Vec<Text>,
    pub(super) findings: Vec<Finding>,
    pub(super) missing: Vec<MissingAnswer>,
    /// The site's address, without a slash at its end.
    url: String,
}

/// Also returns the application's Compose file and env files, with the proposed edits.
pub(super) fn make(
    source: &AppSource,
    args: &AppAddition,
    secrets: StackSecrets,
    cluster: &ClusterTraits,
) -> Result<(Proposal, Project)> {
    let mut proposal = Proposal {
        args: args.clone(),
        secrets,
        ..Proposal::default()
    };
    let scheme = if cluster.has_tls { "https" } else { "http" };
    proposal.url = format!("{scheme}://{}", proposal.host());
    if args.hosts.is_empty() {
        proposal.missing.push(MissingAnswer::Host);
    }
    if source.is_tied {
        proposal
            .missing
            .push(MissingAnswer::File(source.candidates.clone()));
    }
    let mut project = Project::open(source, &mut proposal)?;
    if project.compose.services().is_empty() {
        return Ok((proposal, project));
    }
    let application = services::choose(source, &mut project, &mut proposal)?;
    variables::complete(&mut project, &application, &mut proposal)?;
    settings::pass_dotenv(&mut project, &application, &mut proposal)?;
    if proposal.args.guesses {
        services::await_backends(&mut project, &proposal)?;
        storage::propose(&project, &application, cluster, &mut proposal);
        settings::propose(&project, &application, &mut proposal);
    }
    health::propose(&project, &application, &mut proposal);
    for fact in application.code.all(Topic::Warning) {
        proposal.warn(&format!("{{}} {}.", fact.value), [&fact.file]);
    }
    Ok((proposal, project))
}

impl Proposal {
    /// Stands in for the host while that is missing.
    fn host(&self) -> &str {
        self.args
            .hosts
            .first()
            .map_or("example.org", |host| host.as_str())
    }

    fn row(&mut self, subject: &str, value: impl Into<String>, source: &str) {
        let row = [subject.to_owned(), value.into(), source.to_owned()];
        if !self.rows.iter().any(|other| other[..2] == row[..2]) {
            self.rows.push(row);
        }
    }

    fn warn<N: AsRef<str>>(&mut self, words: &str, names: impl IntoIterator<Item = N>) {
        let warning = Text::fill(words, names);
        if !self.warnings.contains(&warning) {
            self.warnings.push(warning);
        }
    }
}
