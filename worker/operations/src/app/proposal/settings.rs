//! Proposes the variables that the application reads, but that nothing gives it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::Result;
use windlass_model::model::compose_syntax::is_password;
use windlass_report::report::message::Text;

use super::addresses::{CACHES, StackHosts, host_in, is_for_cache};
use super::doubts::VariableDoubt;
use super::frameworks::{CodeFacts, Topic};
use super::project::sample_of;
use super::project_service::ProjectService;
use super::variables::{ValueOrigin, ValueReview};
use super::{AppProject, AppProposal, addresses, values};
use crate::app::compose::file::literal;
use crate::app::names::file_name;
use crate::app::source::folder::{docker_ignore, is_tracked, read_text};
use crate::app::source::paths;
use crate::app::words::{find, find_all, has_word, is_match};

/// A setting that redirects to HTTPS, or keeps cookies from plain HTTP.
const HTTPS_ONLY: &str = r"(?i)(\w*(?:force_ssl|ssl_redirect|cookie_secure)) ?=.*\btrue\b";

/// The variables that the application gets from the project's files, its image and the options.
pub(super) fn received(
    project: &AppProject,
    application: &ProjectService,
) -> BTreeMap<String, String> {
    let mut all = application.stage.environment();
    // An image's secret is a stand-in for its build.
    all.retain(|name, value| !is_password(name, value) && !value.contains('$'));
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

/// The env files that Git tracks and Compose does not read. The application may read the image's copy.
pub(super) fn committed_env_files(
    project: &AppProject,
    application: &ProjectService,
) -> Vec<PathBuf> {
    let passed = project.env_files.iter().filter(|(_, env)| env.is_tracked);
    let passed = passed.filter_map(|(path, _)| project.dir.join(path).canonicalize().ok());
    let passed = Vec::from_iter(passed);
    let files = application.files.iter().filter(|file| {
        application.is_built
            && is_match(r"\A(\w*\.env|\.env\.prod\w*)\z", file)
            && !has_word("dev example sample test", file)
    });
    let paths = files.filter_map(|file| application.dir.join(file).canonicalize().ok());
    Vec::from_iter(paths.filter(|path| !passed.contains(path) && is_tracked(path)))
}

/// The secrets that the image has as defaults in its code, in those files or from `ENV`, each with
/// its value and its file.
fn secrets_in_image(
    project: &AppProject,
    application: &ProjectService,
) -> BTreeMap<String, (String, String)> {
    let (stage, code, mut all) = (&application.stage, &application.code, BTreeMap::new());
    let mut add = |name: &str, value: &str, file: &str| {
        if is_password(name, "text") && is_password(name, value) && !value.contains('$') {
            all.insert(name.to_owned(), (value.to_owned(), file.to_owned()));
        }
    };
    for (name, file) in code.reads.iter().filter(|_| application.is_built) {
        // A service's password has a default only for a developer's own server.
        if !name.contains("PASS") || name.contains("ADMIN") {
            add(name, &default_in(code, name).unwrap_or_default(), file);
        }
    }
    for path in committed_env_files(project, application) {
        for (name, value) in paths::read_env(&path).unwrap_or_default().values() {
            add(&name, &value, file_name(&path));
        }
    }
    for (name, value) in &stage.environment() {
        add(name, value, &application.dockerfile);
    }
    all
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
    let sample = sample_of(&application.dir.join(".env")).filter(|_| !application.files.is_empty());
    for sample in sample
        .into_iter()
        .chain(committed_env_files(project, application))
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
    let secrets = secrets_in_image(project, application).into_iter();
    all.extend(secrets.map(|(name, (_, file))| (name, file)));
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
    let (mut received, code) = (provided(project, application, proposal), &application.code);
    set_production_values(application, &mut received, proposal);
    let mut unset = read(project, application);
    unset.retain(|name, _| !received.contains(name));
    let in_image = secrets_in_image(project, application);
    let mut review = ValueReview::new(project, application, proposal);
    for (name, file) in &unset {
        let default = default_in(code, name);
        let default = default.filter(|value| values::for_production(name, value).is_some());
        let default = in_image
            .get(name)
            .map(|(value, _)| value.clone())
            .or(default);
        if (default.is_some() || review.role(name) != values::VariableRole::Password)
            && let Some(value) = review.better(
                name,
                &default.unwrap_or_default(),
                ValueOrigin::Published,
                file,
            )
        {
            review.proposal.app.variables.insert(name.clone(), value);
            received.insert(name.clone());
        }
    }
    let values = self::received(project, application);
    review_empty_keys(project, application, &values, &mut review);
    offer_redis(project, application, &values, proposal);
    addresses::check(project, &values, proposal);
    for (name, value) in application.stage.environment() {
        let better =
            values::for_production(&name, &value).filter(|_| values.get(&name) == Some(&value));
        if let Some(better) = better {
            proposal.doubt(VariableDoubt::Development(better), &name);
        }
    }
    let assignments = values
        .iter()
        .map(|(name, value)| format!("{name}={value}\n"));
    let all = String::from_iter(assignments) + &code.settings;
    if let Some(name) = find(HTTPS_ONLY, &all).filter(|_| proposal.url.starts_with("http:")) {
        let words = "The application sets {}, which needs HTTPS, but this cluster orders no certificates. Switch it off, or see `windlass help certificates`.";
        proposal.warn(words, [name]);
    }
    if application.is_built {
        report_unset(code, &received, proposal);
    }
}

/// Adds the framework's own variables that are not among the `received` ones.
fn set_production_values(
    application: &ProjectService,
    received: &mut BTreeSet<String>,
    proposal: &mut AppProposal,
) {
    let code = &application.code;
    for fact in code.all(Topic::Variable).filter(|_| application.is_built) {
        for (name, value) in fact
            .value
            .split(' ')
            .filter_map(|pair| pair.split_once('='))
        {
            // The build would get the value too, and then install no development dependencies.
            let changes_build = name == "NODE_ENV" && application.stage.arguments.contains(name);
            if !changes_build && received.insert(name.to_owned()) {
                let value = value.replace("{url}", &proposal.url);
                proposal
                    .app
                    .variables
                    .insert(name.to_owned(), literal(&value));
                proposal.row(name, value, &fact.file);
            }
        }
    }
}

/// An `ENV` without a value only announces a key, and an empty salt is none.
fn review_empty_keys(
    project: &AppProject,
    application: &ProjectService,
    received: &BTreeMap<String, String>,
    review: &mut ValueReview<'_>,
) {
    for (name, value) in received {
        if !value.is_empty() || project.given.contains_key(name) {
            continue;
        }
        let is_meant = application.stage.environment.contains(name) || name.ends_with("SALT");
        match review.role(name) {
            values::VariableRole::OwnKey if is_meant => {
                let new = review.better(name, "", ValueOrigin::Published, &application.dockerfile);
                review
                    .proposal
                    .app
                    .variables
                    .extend(new.map(|new| (name.clone(), new)));
            }
            // The key comes from another variable, which the owner left empty.
            values::VariableRole::OwnKey => {
                review.proposal.doubt(VariableDoubt::EmptySecret, name);
            }
            values::VariableRole::OtherKey | values::VariableRole::Login if is_meant => {
                review.proposal.doubt(VariableDoubt::EmptySecret, name);
            }
            _ => {}
        }
    }
}

/// The variables for which the code has no default, and that nothing sets.
fn report_unset(code: &CodeFacts, provided: &BTreeSet<String>, proposal: &mut AppProposal) {
    let unset = |topic| code.all(topic).filter(|it| !provided.contains(&it.value));
    for fact in unset(Topic::Required) {
        let doubt = match is_password(&fact.value, "text") {
            true => VariableDoubt::RequiredSecret,
            false => VariableDoubt::Required,
        };
        proposal.doubt(doubt, &fact.value);
    }
    if let Some(first) = unset(Topic::Expected).next() {
        let names = Text::list(unset(Topic::Expected).map(|fact| &fact.value), 3);
        proposal.row("read, but not set", names.plain(), &first.file);
    }
}

fn offer_redis(
    project: &AppProject,
    application: &ProjectService,
    received: &BTreeMap<String, String>,
    proposal: &mut AppProposal,
) {
    if proposal.app.redis.is_some() {
        return proposal.row("Redis", "the service redis, in REDIS_URL", "the options");
    }
    let hosts = StackHosts::of(project, proposal);
    let (lacking, elsewhere): (Vec<_>, Vec<_>) = received
        .iter()
        .filter(|(name, value)| is_for_cache(name, value) && !value.is_empty())
        .partition(|(name, value)| host_in(name, value).is_some_and(|host| hosts.lacks(&host)));
    if !elsewhere.is_empty() || project.backends.values().any(|it| is_match(CACHES, it)) {
        return;
    }
    let read = read(project, application);
    let library = application.code.first(Topic::Redis).map(|fact| &fact.file);
    let target = proposal.target.clone();
    if let Some(file) = library.or_else(|| read.get("REDIS_URL")) {
        let words = "{} uses Redis, which the stack lacks. If it is needed, `windlass app set {} --redis` or `--valkey` adds it as the host redis, and sets REDIS_URL.";
        proposal.warn(words, [file, &target]);
    } else if !lacking.is_empty() || read.keys().any(|name| is_for_cache(name, "")) {
        proposal.not_found("Redis", "--redis or --valkey");
    }
}

/// The default in a call such as `getenv`, or after it.
fn default_in(code: &CodeFacts, name: &str) -> Option<String> {
    const DEFAULT: &str =
        r#"\A(?:["'], (?:default=)?["']?|["']?\)? *(?:\|\||\?\?|or) *["'])([^"'\s,)]+)"#;
    let mut places = code.settings.match_indices(name);
    places.find_map(|(at, _)| {
        let (before, rest) = code.settings.split_at(at);
        let is_whole = !before.ends_with(|c: char| c.is_alphanumeric() || c == '_');
        let default = find(DEFAULT, &rest[name.len()..]).filter(|_| is_whole);
        default.filter(|value| value != "None" && !value.contains('('))
    })
}

/// The variables that need no proposal.
fn provided(
    project: &AppProject,
    application: &ProjectService,
    proposal: &AppProposal,
) -> BTreeSet<String> {
    let mut received = BTreeSet::from_iter(received(project, application).into_keys());
    received.extend(proposal.app.variables.keys().cloned());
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
        .flat_map(|(_, keys)| project.compose.env_files(keys))
        .any(|entry| entry.path == ".env");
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
    if is_copied && proposal.app.guesses {
        for service in &proposal.app.services {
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
