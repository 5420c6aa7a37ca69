//! Reads an application's files, and completes its description with what they tell.

mod addresses;
mod database;
mod declared;
mod doubts;
mod exported;
mod exposure;
pub(crate) mod frameworks;
mod further_sites;
mod given_secrets;
mod health;
mod left_behind;
mod lost_database;
mod migration;
pub(crate) mod missing;
mod mounts;
mod opened_databases;
mod project;
mod project_service;
mod proposed;
mod refusal;
mod services;
mod settings;
mod site_port;
mod storage;
pub(crate) mod values;
mod variables;

use std::collections::BTreeMap;

use anyhow::Result;

use super::description::AppDescription;
use super::source::dockerfile::BuildStage;
use super::source::given::AppSource;
use database::ProposedDatabase;
use frameworks::Topic;
use missing::MissingAnswer;
pub(super) use project::{AppProject, ProjectEnv};
use project_service::ProjectService;
pub(super) use proposed::{AppProposal, ClusterTraits};

/// Completes a new application. Returns its Compose file and env files, with the proposed edits.
pub(super) fn make(
    proposal: &mut AppProposal,
    source: &mut AppSource,
    cluster: &ClusterTraits,
) -> Result<AppProject> {
    let scheme = if cluster.has_tls { "https" } else { "http" };
    proposal.url = format!("{scheme}://{}", proposal.host());
    if proposal.app.site.hosts.is_empty() {
        proposal.missing.push(MissingAnswer::Host);
    }
    if source.is_tied {
        proposal
            .missing
            .push(MissingAnswer::File(source.candidates.clone()));
    }
    let servers = declared::add_servers(source, cluster, proposal)?;
    declared::add_arguments(source, proposal)?;
    let mut project = AppProject::open(source, proposal)?;
    proposal.file.clone_from(&project.shown);
    if project.compose.services().is_empty() {
        return Ok(project);
    }
    let application = services::choose(source, &mut project, proposal)?;
    declared::apply(source, &mut project, &application, proposal);
    given_secrets::trace(&project, &application.name, proposal);
    variables::complete(&mut project, &application, proposal)?;
    settings::pass_dotenv(&mut project, &application, proposal)?;
    let former = project.environment(&application.keys);
    database::connect_redis(&former, proposal);
    let server = database::propose(&project, &application, cluster, proposal)?;
    declared::name_servers(&servers, proposal);
    let has_sqlite = storage::propose(&project, &application, server, proposal);
    let is_empty = has_sqlite || server == ProposedDatabase::Empty;
    let release = source.declaration.release.as_ref();
    match release.filter(|_| proposal.app.migration.is_none()) {
        Some(release) => migration::take_declared(release, &application, proposal),
        None => migration::propose(&project, &application, is_empty, proposal),
    }
    if proposal.app.guesses {
        services::await_backends(&mut project, proposal)?;
        settings::propose(&project, &application, proposal);
        left_behind::warn_of_idle_queue(&project, &application, proposal);
        left_behind::warn_of_development_image(&application, proposal);
    }
    declared::warn_of_gaps(source, &project, &application, proposal);
    left_behind::report(source, &project, &application, proposal);
    let of_variables = doubts::warnings(&proposal.doubts, |name| proposal.target_for(name));
    proposal.warnings.extend(of_variables);
    let declared = source.declaration.health.as_ref();
    health::propose(declared, &project, &application, proposal);
    for fact in application.code.all(Topic::Warning) {
        proposal.warn(&format!("{{}} {}.", fact.value), [&fact.file]);
    }
    exposure::review(source, &project, &application, proposal);
    if proposal.missing.is_empty() {
        proposal.refusal.raise(source, &proposal.options.typed)?;
    }
    Ok(project)
}

/// Completes what the options add to `old`, from the sources of its stack and by the rules of `make`.
/// `former` has the addresses that new servers replace. Returns the image, if those sources are known.
pub(super) fn amend(
    proposal: &mut AppProposal,
    source: &AppSource,
    old: &AppDescription,
    former: &BTreeMap<String, String>,
) -> Result<Option<BuildStage>> {
    let (project, main) = (AppProject::open(source, proposal)?, old.main_service());
    let application = ProjectService::read(
        source,
        &project,
        main.to_owned(),
        project.compose.service(main)?,
    )?;
    // The stack's files have been read as they are, without samples.
    proposal.app.guesses = true;
    services::find_targets(&project, proposal);
    if old.redis.is_none() {
        database::connect_redis(former, proposal);
    }
    if old.database.is_none() && proposal.app.database.is_some() {
        database::describe(&project, &application, former, "--database", proposal);
        if old.migration.is_none() {
            migration::propose(&project, &application, true, proposal);
        }
    }
    storage::amend(&project, &application, old, proposal)?;
    Ok(application.is_built.then_some(application.stage))
}
