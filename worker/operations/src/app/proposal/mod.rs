//! Reads an application's files, and completes the options of `app add` with what they tell.

mod addresses;
mod database;
mod doubts;
pub(crate) mod frameworks;
mod further_sites;
mod given_secrets;
mod health;
mod migration;
pub(crate) mod missing;
mod mounts;
mod project;
mod project_service;
mod proposed;
mod services;
mod settings;
mod site_port;
mod storage;
mod values;
mod variables;

use anyhow::Result;

use super::options::AppAddition;
use super::compose::secrets::StackSecrets;
use super::source::given::AppSource;
use database::ProposedDatabase;
use frameworks::Topic;
use missing::MissingAnswer;
pub(crate) use project::{AppProject, ProjectEnv};
pub(crate) use proposed::{AppProposal, ClusterTraits, FurtherSite};

/// Also returns the application's Compose file and env files, with the proposed edits.
pub(crate) fn make(
    source: &AppSource,
    args: &AppAddition,
    secrets: StackSecrets,
    cluster: &ClusterTraits,
) -> Result<(AppProposal, AppProject)> {
    let mut proposal = AppProposal {
        args: args.clone(),
        secrets,
        ..AppProposal::default()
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
    let mut project = AppProject::open(source, &mut proposal)?;
    proposal.file.clone_from(&project.shown);
    if project.compose.services().is_empty() {
        return Ok((proposal, project));
    }
    let application = services::choose(source, &mut project, &mut proposal)?;
    given_secrets::trace(&project, &application.name, &mut proposal);
    variables::complete(&mut project, &application, &mut proposal)?;
    settings::pass_dotenv(&mut project, &application, &mut proposal)?;
    let server = database::propose(&project, &application, cluster, &mut proposal);
    let has_sqlite = storage::propose(&project, &application, server, &mut proposal);
    let is_empty = has_sqlite || server == ProposedDatabase::Empty;
    migration::propose(&project, &application, is_empty, &mut proposal);
    if proposal.args.guesses {
        services::await_backends(&mut project, &proposal)?;
        settings::propose(&project, &application, &mut proposal);
    }
    let of_variables = doubts::warnings(&proposal.doubts, &proposal.target);
    proposal.warnings.extend(of_variables);
    health::propose(&project, &application, &mut proposal);
    for fact in application.code.all(Topic::Warning) {
        proposal.warn(&format!("{{}} {}.", fact.value), [&fact.file]);
    }
    Ok((proposal, project))
}
