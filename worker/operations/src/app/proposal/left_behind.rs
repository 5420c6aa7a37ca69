//! Tells the owner what the old platform did for the application, and the stack will not do.

use windlass_report::report::message::Text;

use super::frameworks::{Topic, code};
use super::project_service::ProjectService;
use super::{AppProject, AppProposal};
use crate::app::options::AppDatabase;
use crate::app::platform::{self, export, unread};
use crate::app::source::folder::listed;
use crate::app::source::given::AppSource;
use crate::app::words::{find, is_match};

const PACKAGE_LISTS: &str =
    r"\A(Gemfile|package\.json|composer\.json|requirements(/\w+)?\.txt|pyproject\.toml|Pipfile)\z";
const JOB_LIBRARY: &str = r#"(?i)^\W*(?:gem ["'])?(bull|bullmq|celery|delayed_job\w*|django-q2?|django-rq|dramatiq|good_job|huey|laravel/horizon|pg-boss|resque|rq|sidekiq|solid_queue)(?:[^\w-]|$)"#;
/// Heroku's databases need TLS, so its guides tell applications to insist on it.
const DATABASE_TLS: &str = r#"(ssl_require *= *True|sslmode\W+require|rejectUnauthorized|django_(?:on_)?heroku\.settings\(locals\(\)\))"#;

const OLD_HOST_ONLY: &str =
    r"(?i)(?:hosts?|origins)\b[^*\n]*\n?[^*\n]*?([\w.-]*\.(?:herokuapp\.com|fly\.dev))\b";

pub(super) fn report(
    source: &AppSource,
    project: &AppProject,
    application: &ProjectService,
    proposal: &mut AppProposal,
) {
    for ((reason, file), names) in &source.declaration.omitted {
        match reason.explained(file, names) {
            Some(warning) => proposal.warnings.push(warning),
            None => proposal.row("left out", Text::list(names, 12).plain(), file),
        }
    }
    if source.home.as_os_str().is_empty() {
        return;
    }
    name_unread_files(source, project, proposal);
    if source.declaration.files.is_empty() && source.written.is_none() {
        return;
    }
    let facts = &application.code;
    let mut reads = facts
        .reads
        .iter()
        .filter(|(name, _)| export::marks_platform(name));
    if let Some((name, file)) = reads.find(|(name, _)| !project.given.contains_key(*name)) {
        let words = "{} reads {}, which only the old platform sets, so it may take the cluster for a laptop. If it does, run `windlass app env {} {}=1`.";
        let target = proposal.target.clone();
        proposal.warn(words, [file, name, &target, name]);
    }
    if let Some(setting) = find(DATABASE_TLS, &facts.settings)
        .filter(|_| proposal.app.database_kind() == Some(AppDatabase::Postgres))
    {
        let words = "The application's settings have {}. If that demands TLS from its database, switch it off, because the container db offers none.";
        proposal.warn(words, [setting]);
    }
    if let Some(host) =
        find(OLD_HOST_ONLY, &facts.settings).filter(|_| !facts.settings.contains(proposal.host()))
    {
        let words = "The application's settings name {}, and not {}. Add it there, or visitors may be refused.";
        let site = proposal.host().to_owned();
        proposal.warn(words, [host, site]);
    }
    let has_static_root = is_match(r"^\s*STATIC_ROOT", &facts.settings);
    if source.written.is_some()
        && has_static_root
        && !is_match("(?i)whitenoise|heroku|storages", &facts.settings)
    {
        let words = "Nothing serves Django's static files. Add WhiteNoise to {}.";
        proposal.warn(words, ["MIDDLEWARE"]);
    }
}

fn name_unread_files(source: &AppSource, project: &AppProject, proposal: &mut AppProposal) {
    let files = listed(&source.home).unwrap_or_default();
    for file in unread::among(&source.home, &files) {
        let mut warning = Text::fill("{} is for another platform, and is not read.", [&file.path]);
        if !file.processes.is_empty() {
            let names = Text::list(&file.processes, 12);
            warning = warning.words(" These will not run: ").join(names).ended();
        }
        proposal.warnings.push(warning);
    }
    let mut unused = platform::read(&source.home)
        .map(|it| it.files)
        .unwrap_or_default();
    unused.retain(|file| !source.declaration.files.contains(file));
    if !unused.is_empty() {
        let words = "What {} declares is not taken over, because the stack is made of {}.";
        proposal.warn(words, [&unused.join(" and "), &project.shown]);
    }
}

/// A queue that nobody works on shows no error.
pub(super) fn warn_of_idle_queue(
    project: &AppProject,
    application: &ProjectService,
    proposal: &mut AppProposal,
) {
    let is_in_server = project.given.contains_key("SOLID_QUEUE_IN_PUMA");
    if project.is_compose || proposal.app.services.len() > 1 || is_in_server {
        return;
    }
    let started = application.command(project) + &application.entrypoint(project);
    let lists = application
        .files
        .iter()
        .filter(|file| is_match(PACKAGE_LISTS, file));
    let mut found = lists
        .filter_map(|file| Some((file, find(JOB_LIBRARY, &code(&application.dir.join(file)))?)));
    if let Some((file, library)) = found.find(|(_, library)| !started.contains(library)) {
        let words = "{} has {}, but no process is declared that runs its jobs. If it needs one, see `windlass help background-jobs`.";
        proposal.warn(words, [file, &library]);
    }
}

/// Buildpacks put a framework into production mode, so a laptop's Dockerfile often does not.
pub(super) fn warn_of_development_image(application: &ProjectService, proposal: &mut AppProposal) {
    let sets_mode = application
        .code
        .all(Topic::Variable)
        .any(|it| it.value.contains("RAILS_ENV"));
    let has_assets = application
        .files
        .iter()
        .any(|it| it.starts_with("app/assets/"));
    if sets_mode && has_assets && application.is_built && !application.recipe.contains("precompile")
    {
        let words = "{} compiles no assets, which Rails needs in production. With `--file Gemfile`, a Dockerfile is written instead.";
        proposal.warn(words, [&application.dockerfile]);
    }
}
