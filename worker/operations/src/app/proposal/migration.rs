//! Finds what creates the application's tables.

use std::path::Path;

use serde_json::Value;

use super::frameworks::{CodeFact, Topic, code};
use super::project_service::ProjectService;
use super::{AppProject, AppProposal, settings};
use crate::app::compose::file::{dependencies, flow};
use crate::app::compose::secrets::shown;
use crate::app::names::relative;
use crate::app::platform::Declared;
use crate::app::source::folder::read_text;
use crate::app::words::{find, find_all, has_word, is_match};
use crate::shell_word::quoted;

const MIGRATES: &str = r"migrate\b|migration:run|db:prepare|db push|(alembic\b.*|db) upgrade";
const HARMFUL: &str = r"(?i)([\w:./-]*(?:\b(?:seeds?|drop|reset|fresh|refresh|truncate|rollback|undo|loaddata|fixtures)\b|db:setup|schema:load|migrate dev|db push|accept-data-loss)[\w:.-]*)";
/// The same in a script's file, where a word such as `rollback` alone means little.
const HARMFUL_CODE: &str = r"(?i)(drop (?:table|database|schema)|force: *true|truncate |loaddata|--seed|migrate:fresh|db:(?:reset|schema:load|seed|setup))";
const OWN: &str = "the application's own";
/// The group is the folder, or the only file.
const MIGRATION_FILE: &str =
    r"(?i)\A((?:[\w.-]+/)*?(?:(?:migrations?|migrate|alembic|drizzle)/|schema\.(?:sql|prisma)\z))";

/// `is_empty`: the application gets a database without tables.
pub(super) fn propose(
    project: &AppProject,
    application: &ProjectService,
    is_empty: bool,
    proposal: &mut AppProposal,
) {
    if let Some(line) = proposal.options.settings.migrate.clone() {
        let value = if line.contains('=') || shown("", &line) != line {
            "as given"
        } else {
            &line
        };
        return proposal.row("migration", value, "--migrate");
    }
    if is_run_by_project(project, application, proposal) {
        let start = application.command(project) + "\n" + &application.entrypoint(project);
        warn_of_harm(&start, &project.shown, application, proposal);
        return proposal.row("migration", OWN, &project.shown);
    }
    let (code, target) = (&application.code, proposal.target.clone());
    let is_needed = is_empty && application.is_built && proposal.app.guesses;
    let known = code
        .all(Topic::Migration)
        .chain(code.all(Topic::SourceMigration));
    let (harmless, harmful): (Vec<_>, Vec<_>) = known
        .filter(|_| is_needed)
        .partition(|fact| harm_in(&fact.value, application).is_none());
    let known = harmless.first().copied();
    if let Some(fact) = known.filter(|fact| can_run(project, application, fact)) {
        let line = command(project, application, fact);
        proposal.row("migration", described(&line, application), &fact.file);
        proposal.app.migration = Some(line);
        return;
    }
    if let Some(fact) = code.first(Topic::OwnMigration) {
        return proposal.row("migration", OWN, &fact.file);
    }
    proposal.not_found("migration", "--migrate COMMAND");
    if let Some(fact) = known {
        let words = "The new database has no tables, and the image may be unable to run their migration. If it can, run `windlass app set {} --migrate {}`.";
        proposal.warn(
            words,
            [target, quoted(&command(project, application, fact))],
        );
    } else if let Some(fact) = harmful.first() {
        let words = "The new database has no tables. {} was not chosen, because it can load or delete data. Run `windlass app set {} --migrate COMMAND` with one that only migrates.";
        proposal.warn(words, [described(&fact.value, application), target]);
    } else if is_needed
        && !project.compose.text.contains("docker-entrypoint-initdb.d")
        && let Some(folder) = migration_files(application)
    {
        let words = "The new database has no tables, and nothing was found that runs {}. Unless the application does so at its start, run `windlass app set {} --migrate COMMAND`.";
        proposal.warn(words, [folder, target]);
    }
}

pub(super) fn take_declared(
    release: &Declared<String>,
    application: &ProjectService,
    proposal: &mut AppProposal,
) {
    proposal.row(
        "migration",
        described(&release.value, application),
        release.file,
    );
    warn_of_harm(&release.value, release.file, application, proposal);
    // Dokku keeps what its `predeploy` writes as part of the image.
    let step = find(
        "(collectstatic|assets:precompile|run build)",
        &release.value,
    );
    if let Some(step) = step.filter(|it| !application.recipe.contains(it)) {
        let words = "{} runs {} before a release, but no other container gets those files. Run it in the Dockerfile.";
        proposal.warn(words, [release.file, &step]);
    }
    proposal.app.migration = Some(release.value.clone());
}

fn warn_of_harm(line: &str, file: &str, application: &ProjectService, proposal: &mut AppProposal) {
    if let Some(step) = harm_in(line, application) {
        let words = "{} runs {}, which can load sample data into the new database, or delete data. Check it before you push.";
        proposal.warn(words, [file, &step]);
    }
}

/// The step of the line that does more than migrate.
fn harm_in(line: &str, application: &ProjectService) -> Option<String> {
    let all = [vec![line.to_owned()], scripts_run_by(line, application)]
        .concat()
        .join("\n");
    let seeds = application
        .dir
        .join(&application.code.root)
        .join("db/seeds.rb");
    let loads_seeds = all.contains("db:prepare") && !code(&seeds).trim().is_empty();
    find(HARMFUL, &all)
        .or_else(|| {
            find(
                HARMFUL_CODE,
                &application.with_scripts(all.replace('\n', " ")),
            )
        })
        .or_else(|| loads_seeds.then(|| "db:prepare with db/seeds.rb".to_owned()))
}

/// The line for the table, with what its scripts really run.
pub(super) fn described(line: &str, application: &ProjectService) -> String {
    let scripts = scripts_run_by(line, application).join("; ");
    match scripts.is_empty() {
        true => shown("", line),
        false => format!("{} ({})", shown("", line), shown("", &scripts)),
    }
}

/// The scripts of package.json that the line starts, also through hooks and other scripts.
fn scripts_run_by(line: &str, application: &ProjectService) -> Vec<String> {
    let package = read_text(
        &application
            .dir
            .join(&application.code.root)
            .join("package.json"),
    );
    let package: Value = serde_json::from_str(&package.unwrap_or_default()).unwrap_or_default();
    let (mut all, mut open) = (Vec::new(), vec![line.to_owned()]);
    while let Some(line) = open.pop() {
        for name in find_all(r"\b(?:npm|pnpm|yarn) (?:run )?([\w:.-]+)", &line, "$1") {
            for hook in ["pre", "", "post"] {
                let script = package["scripts"][format!("{hook}{name}")]
                    .as_str()
                    .map(str::to_owned);
                if let Some(script) = script.filter(|it| !all.contains(it)) {
                    open.push(script.clone());
                    all.push(script);
                }
            }
        }
    }
    all
}

fn can_run(project: &AppProject, application: &ProjectService, fact: &CodeFact) -> bool {
    let is_copied = |path: &str| {
        let mut sources = application
            .stage
            .placed
            .iter()
            .filter_map(|it| it.0.as_ref());
        sources.any(|source| Path::new(path).starts_with(source))
    };
    let has_files = fact.topic == Topic::Migration
        || application.stage.context_at.is_some()
        || is_copied(&fact.file) && migration_files(application).is_some_and(|it| is_copied(&it));
    has_files
        && takes_command(&application.entrypoint(project))
        && project.compose.service("migrate").is_err()
}

pub(super) fn migration_files(application: &ProjectService) -> Option<String> {
    let files = application.files.iter();
    let found = files.filter_map(|file| find(MIGRATION_FILE, file));
    found
        .filter(|folder| !has_word("docs modules test tests vendor", folder))
        .min_by_key(String::len)
}

fn takes_command(entrypoint: &str) -> bool {
    entrypoint.is_empty()
        || is_match(r"\$\{?[@*]", entrypoint)
        || has_word("tini dumb", entrypoint) && entrypoint.ends_with("--")
        || entrypoint == "docker-php-entrypoint"
}

/// Whether the application's start or another service already migrates.
fn is_run_by_project(
    project: &AppProject,
    application: &ProjectService,
    proposal: &AppProposal,
) -> bool {
    let entrypoint = application.entrypoint(project);
    // An indented line may depend on a condition.
    let is_certain = |line: &str| !(takes_command(&entrypoint) && line.starts_with([' ', '\t']));
    let mut lines = entrypoint.lines();
    let at_start = lines.any(|line| is_match(MIGRATES, line) && is_certain(line))
        || is_match(MIGRATES, &application.command(project));
    let has_job = project
        .compose
        .services()
        .iter()
        .any(|(name, keys)| name.starts_with("migrat") || is_match(MIGRATES, &flow(keys)));
    let awaits_own_job = dependencies(&application.keys).iter().any(|(name, how)| {
        how.contains("completed_successfully") && proposal.app.services.iter().any(|it| it == name)
    });
    let has_switch = settings::received(project, application)
        .iter()
        .any(|(name, value)| {
            is_match(r"(RUN|AUTO)\w*MIGRAT", name) && has_word("1 on true yes", value)
        });
    at_start || has_job || awaits_own_job || has_switch
}

fn command(project: &AppProject, application: &ProjectService, fact: &CodeFact) -> String {
    let workdir = application.stage.workdir.as_deref();
    let workdir = workdir.unwrap_or_else(|| Path::new("/"));
    let root = application
        .home()
        .filter(|home| !relative(home, workdir).is_empty())
        .map(|home| home.join("").display().to_string());
    let started = application.command(project);
    let runner = find(r"\A((?:uv|poetry|pipenv) run )", &started).unwrap_or_default();
    let line = runner
        + &fact
            .value
            .replace("{root}", root.as_deref().unwrap_or_default());
    match root {
        Some(root) if fact.topic == Topic::SourceMigration => {
            format!("cd {} && {line}", quoted(&root))
        }
        _ => line,
    }
}
