//! Proposes the variables that the application reads, but that nothing gives it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::Result;
use windlass_model::model::compose_syntax::is_password;
use windlass_report::report::message::Text;

use super::frameworks::{CodeFacts, Topic};
use super::project::sample_of;
use super::project_service::ProjectService;
use super::variables::{ValueOrigin, ValueReview};
use super::{AppProject, AppProposal, values};
use crate::app::compose_file::literal;
use crate::app::folder::{docker_ignore, read_text};
use crate::app::names::file_name;
use crate::app::paths;
use crate::app::words::{find, find_all, has_word, is_match};

/// The variables that the application gets from the project's files, its image and the options.
pub(super) fn received(
    project: &AppProject,
    application: &ProjectService,
) -> BTreeMap<String, String> {
    let stage = &application.stage;
    let mut all = stage.variables.clone();
    // An image's secret is a stand-in for its build.
    all.retain(|name, value| {
        stage.environment.contains(name) && !is_password(name, value) && !value.contains('$')
    });
    all.extend(
        project
            .compose
            .service(&application.name)
            .iter()
            .flat_map(|keys| project.environment(keys)),
    );
    all.extend(project.given.clone());
    all
}

/// Whether the files name a server on a developer's own computer.
pub(super) fn is_local_server(project: &AppProject, name: &str, value: &str) -> bool {
    let is_server = is_match(r"^(DATABASE|DB|MYSQL|POSTGRES|REDIS)_(HOST|URL)$", name);
    is_server
        && !project.given.contains_key(name)
        && is_match(r"(^|[/@])(localhost|127\.0\.0\.1)\b", value)
}

/// The variables that the code reads or the samples list, each with its file.
pub(super) fn read(project: &AppProject, application: &ProjectService) -> BTreeMap<String, String> {
    let mut texts = Vec::from_iter(project.env_files.values().map(|env| {
        (
            env.file.text(),
            env.shown.clone(),
            r"^# ?([A-Z][A-Z0-9_]+)=",
        )
    }));
    if let Some(sample) =
        sample_of(&application.dir.join(".env")).filter(|_| !application.files.is_empty())
    {
        texts.push((
            read_text(&sample).unwrap_or_default(),
            file_name(&sample).to_owned(),
            r"^(?:export )?([A-Z][A-Z0-9_]+)=",
        ));
    }
    let mut all = BTreeMap::new();
    for (text, file, pattern) in texts {
        all.extend(
            find_all(pattern, &text, "$1")
                .into_iter()
                .map(|name| (name, file.clone())),
        );
    }
    all.extend(application.code.reads.clone());
    all.extend(
        application
            .code
            .all(Topic::Key)
            .map(|fact| (fact.value.clone(), fact.file.clone())),
    );
    all
}

pub(super) fn propose(
    project: &AppProject,
    application: &ProjectService,
    proposal: &mut AppProposal,
) {
    for (name, value) in received(project, application) {
        if is_local_server(project, &name, &value)
            && !proposal.database_settings.contains_key(&name)
        {
            proposal.warn("{} names localhost, which is the container itself. If it is used, give the server's address with -e.", [name]);
        }
    }
    let (mut received, code) = (provided(project, application, proposal), &application.code);
    for fact in code.all(Topic::Variable).filter(|_| application.is_built) {
        for (name, value) in fact
            .value
            .split(' ')
            .filter_map(|pair| pair.split_once('='))
        {
            if received.insert(name.to_owned()) {
                let value = value.replace("{url}", &proposal.url);
                proposal.settings.insert(name.to_owned(), literal(&value));
                proposal.row(name, value, &fact.file);
            }
        }
    }
    let mut unset = read(project, application);
    unset.retain(|name, _| !received.contains(name));
    let mut review = ValueReview::new(project, application, proposal);
    for (name, file) in &unset {
        let default = default_in(code, name);
        let default = default.filter(|value| values::for_production(name, value).is_some());
        if review.role(name) != values::VariableRole::Password
            && let Some(value) = review.better(
                name,
                &default.unwrap_or_default(),
                ValueOrigin::Published,
                file,
            )
        {
            review.proposal.settings.insert(name.clone(), value);
            received.insert(name.clone());
        }
    }
    for fact in code
        .all(Topic::Required)
        .filter(|fact| application.is_built && !received.contains(&fact.value))
    {
        let option = option_for(&fact.value);
        proposal.warn(
            "{} may need {}, which is not set: give `{}`.",
            [&fact.file, &fact.value, &option],
        );
    }
    let has_redis = project
        .backends
        .values()
        .any(|image| has_word("redis valkey keydb", image));
    if let Some(file) = unset.get("REDIS_URL").filter(|_| !has_redis) {
        proposal.warn("{} reads REDIS_URL, but the stack has no Redis. If it is needed, add it to the stack's Compose file.", [file]);
    }
}

fn option_for(name: &str) -> String {
    match is_password(name, "text") {
        true => format!("--secret {name}"),
        false => format!("-e {name}=VALUE"),
    }
}

/// The word after the variable's name in a call such as `getenv`.
fn default_in(code: &CodeFacts, name: &str) -> Option<String> {
    let default = code
        .settings
        .split_once(&format!("{name}\", "))
        .or_else(|| code.settings.split_once(&format!("{name}', ")));
    default.and_then(|(_, rest)| find(r#"\A(?:default=)?["']?(\w+)"#, rest))
}

/// The variables that need no proposal.
fn provided(
    project: &AppProject,
    application: &ProjectService,
    proposal: &AppProposal,
) -> BTreeSet<String> {
    let mut received = BTreeSet::from_iter(received(project, application).into_keys());
    received.extend(
        proposal
            .database_settings
            .keys()
            .chain(proposal.settings.keys())
            .cloned(),
    );
    // Rails then has the key in its credentials.
    received.extend(
        received
            .contains("RAILS_MASTER_KEY")
            .then(|| "SECRET_KEY_BASE".to_owned()),
    );
    let start = application.entrypoint(project) + &application.command(project);
    received.extend(find_all(r"\b([A-Z][A-Z0-9_]+)=", &start, "$1"));
    received.extend(Vec::from_iter(
        received
            .iter()
            .filter_map(|name| name.strip_suffix("_FILE"))
            .map(str::to_owned),
    ));
    received
}

/// Compose passes `.env` to no container, but an image that copies its folder would have read the file.
pub(super) fn pass_dotenv(
    project: &mut AppProject,
    application: &ProjectService,
    proposal: &mut AppProposal,
) -> Result<()> {
    let services = project.compose.services();
    let is_passed = services
        .iter()
        .flat_map(|(_, keys)| project.env_files_of(keys))
        .any(|(path, _)| path == Path::new(".env"));
    let Some(dotenv) = project
        .env_files
        .get(Path::new(".env"))
        .filter(|env| !is_passed && !env.is_sample)
    else {
        return Ok(());
    };
    let used = paths::variables(&project.compose, &dotenv.file);
    let names = dotenv.file.assignments().map(|(name, _)| name.clone());
    let unused = Vec::from_iter(names.filter(|name| {
        !used.contains(name) && !name.starts_with("COMPOSE_") && !name.starts_with("DOCKER_")
    }));
    if unused.is_empty() {
        return Ok(());
    }
    let is_copied = application.stage.context_at.is_some()
        && application.dir.canonicalize()? == project.dir.canonicalize()?
        && !docker_ignore(&application.dir, "Dockerfile")?
            .0
            .excludes(".env");
    let names = Text::list(unused, 5).plain();
    if is_copied && proposal.args.guesses {
        for service in &proposal.application {
            project.compose.prepend(service, "env_file", ".env")?;
        }
        proposal.row("env_file", format!("passes {names}"), ".env");
    } else {
        proposal.warn(
            "No service receives {} from .env. To pass them, add `env_file: [.env]` to {}.",
            [&names, &application.name],
        );
    }
    Ok(())
}
