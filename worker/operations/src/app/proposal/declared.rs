//! Completes the description with what a Procfile, fly.toml or app.json declares. It runs before
//! the guesses, which fill only what is still open.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use windlass_model::model::compose_syntax::is_password;
use windlass_report::report::message::Text;

use super::doubts::VariableDoubt;
use super::exported::{self, WantedServer};
use super::frameworks::Topic;
use super::project::{UNKNOWN, given};
use super::project_service::ProjectService;
use super::variables::{ValueOrigin, ValueReview};
use super::{AppProject, AppProposal, ClusterTraits, database, migration, services, settings};
use crate::app::compose::file::literal;
use crate::app::compose::secrets::{FOR_BROWSERS, shown};
use crate::app::description::DescribedRedis;
use crate::app::options::{AppRedis, DatabaseOption};
use crate::app::platform::export::{self, Variables};
use crate::app::platform::{Declaration, DeclaredValue, FLY_TOML, PROCFILE, ServerKind};
use crate::app::source::given::{AppRecipe, AppSource};
use crate::app::source::locate::DEVELOPMENT;
use crate::app::words::is_match;

/// Further variables that builds read. Other programs have such names too, so they may be secret.
const FOR_BUILDS: &str = "^(GATSBY_|MIX_|PUBLIC_|NODE_OPTIONS$)";

/// The variables in which add-ons give their addresses.
const OF_ADDON: &str = r"\A(BONSAI|CLEARDB|CLOUDAMQP|JAWSDB|MEMCACHIER|OPENREDIS|REDISCLOUD|REDISTOGO)\w*_(SERVERS|URL)\z";

fn texts(declaration: &Declaration) -> Variables {
    let all = declaration.variables.iter();
    let texts = all.filter_map(|(name, it)| match &it.value {
        DeclaredValue::Text(text) => Some((name.clone(), text.clone())),
        _ => None,
    });
    texts.collect()
}

/// Adds the database and Redis that the old application has. Returns the variables for their addresses.
pub(super) fn add_servers(
    source: &mut AppSource,
    cluster: &ClusterTraits,
    proposal: &mut AppProposal,
) -> Result<BTreeMap<String, WantedServer>> {
    let mut wanted =
        exported::take_old_servers(&mut texts(&source.declaration), FLY_TOML, proposal);
    for (name, server) in &source.declaration.servers {
        let (kind, path, file) = (server.value, String::new(), server.file);
        wanted.insert(name.clone(), WantedServer { kind, path, file });
    }
    wanted.extend(exported::read(source, proposal)?);
    // A Compose file has its own servers.
    if matches!(source.recipe, AppRecipe::Compose(_)) {
        return Ok(BTreeMap::new());
    }
    let given = given(proposal)?;
    for (name, server) in &wanted {
        if given.contains_key(name) || !proposal.app.guesses {
            continue;
        }
        if server.kind == ServerKind::Redis {
            add_redis(server.file, proposal);
        } else if proposal.app.database.is_none()
            && proposal.options.settings.database != Some(DatabaseOption::None)
            && !given.contains_key("DATABASE_URL")
        {
            let kind = database::kind_for(server.kind == ServerKind::MySql, cluster);
            proposal.app.require_database(kind)?;
            proposal.database_source = Some(server.file);
        }
    }
    wanted.retain(|name, _| !given.contains_key(name) && !export::is_own(name));
    Ok(wanted)
}

/// A buildpack's build gets all variables. A written Dockerfile gets those that end up in pages.
pub(super) fn add_arguments(source: &mut AppSource, proposal: &mut AppProposal) -> Result<()> {
    if !matches!(source.recipe, AppRecipe::Dockerfile { .. }) {
        return Ok(());
    }
    let declaration = &source.declaration;
    proposal
        .declared_arguments
        .clone_from(&declaration.build_arguments);
    let mut names = BTreeSet::from_iter(
        given(proposal)?
            .into_keys()
            .chain(texts(declaration).into_keys()),
    );
    names.retain(|name| is_match(FOR_BROWSERS, name) || is_match(FOR_BUILDS, name));
    names.extend(declaration.build_arguments.keys().cloned());
    names.extend(
        proposal
            .options
            .source
            .build_arguments
            .iter()
            .map(|(name, _)| name.clone()),
    );
    source.declare_arguments(&names)
}

fn add_redis(file: &str, proposal: &mut AppProposal) {
    if proposal.app.redis.is_none() {
        let (service, program) = ("redis".to_owned(), Some(AppRedis::Redis));
        proposal.app.redis = Some(DescribedRedis { service, program });
        proposal.row("Redis", "the service redis, in REDIS_URL", file);
    }
}

/// Gives the new servers' addresses to the variables that the application reads them from.
pub(super) fn name_servers(wanted: &BTreeMap<String, WantedServer>, proposal: &mut AppProposal) {
    let mut databases = wanted.values().filter(|it| it.kind != ServerKind::Redis);
    let main = wanted.get("DATABASE_URL").or_else(|| databases.next());
    for (name, server) in wanted {
        let address = match server.kind {
            ServerKind::Redis if name == "REDIS_URL" && server.path.len() < 2 => continue,
            ServerKind::Redis => {
                let redis = proposal.app.redis.as_ref();
                redis.map(|_| format!("{}{}", DescribedRedis::ADDRESS, server.path))
            }
            _ if proposal.app.variables.contains_key(name) => continue,
            _ if main.is_some_and(|main| main.path != server.path) => None,
            _ => proposal.app.variables.get("DATABASE_URL").cloned(),
        };
        match address {
            Some(address) => {
                proposal.app.variables.insert(name.clone(), address);
                proposal.row(name, "the new server's address", server.file);
            }
            None => proposal.doubt(VariableDoubt::OldServer, name),
        }
    }
}

pub(super) fn apply(
    source: &AppSource,
    project: &mut AppProject,
    application: &ProjectService,
    proposal: &mut AppProposal,
) {
    let declaration = &source.declaration;
    describe_start(source, application, proposal);
    for (name, process) in &declaration.processes {
        let schedule = process.value.schedule.iter().map(|it| format!(", at {it}"));
        let line = shown("", &process.value.command) + &String::from_iter(schedule);
        proposal.row(name, line, process.file);
        proposal.app.services.push(name.clone());
    }
    for mount in &declaration.mounts {
        if proposal.app.volumes.iter().all(|it| it.path != mount.path) {
            proposal.app.volumes.push(mount.clone());
        }
    }
    add_variables(declaration, project, application, proposal);
    if project.sets_port && !project.given.contains_key("PORT") {
        let port = proposal.app.site.port.to_string();
        proposal.app.variables.insert("PORT".to_owned(), port);
    }
    // A worker that is declared cannot do without its queue.
    let library = application
        .code
        .first(Topic::Redis)
        .map(|it| it.file.clone());
    let mut given = project.given.values();
    if !declaration.processes.is_empty()
        && proposal.app.guesses
        && !project.given.contains_key("REDIS_URL")
        && !given.any(|value| value.starts_with("redis") || value.starts_with("amqp"))
        && let Some(file) =
            library.or_else(|| settings::read(project, application).remove("REDIS_URL"))
    {
        add_redis(&file, proposal);
        project
            .given
            .insert("REDIS_URL".to_owned(), UNKNOWN.to_owned());
    }
}

/// Warns of what the platform's files leave open. It runs once all servers have their variables.
pub(super) fn warn_of_gaps(
    source: &AppSource,
    project: &AppProject,
    application: &ProjectService,
    proposal: &mut AppProposal,
) {
    let declaration = &source.declaration;
    for name in declaration.doubtful_workers() {
        let words = "The process {} will always run, and restart when it ends. If it is only run manually, delete its service from the stack before you push.";
        proposal.warn(words, [name]);
    }
    for warning in source.written.iter().flat_map(|it| &it.warnings) {
        proposal.warnings.push(warning.clone());
    }
    if declaration.files.is_empty() {
        return;
    }
    for (name, file) in settings::read(project, application) {
        let is_set =
            project.given.contains_key(&name) || proposal.app.variables.contains_key(&name);
        // An export shows which add-ons the application really has.
        if is_match(OF_ADDON, &name) && !is_set && proposal.exported.is_none() {
            let words = "{} reads {}, an add-on's address, which nothing sets. Add the application again with its exported variables: see `windlass help heroku`.";
            proposal.warn(words, [&file, &name]);
        }
    }
}

fn describe_start(source: &AppSource, application: &ProjectService, proposal: &mut AppProposal) {
    let declaration = &source.declaration;
    if let Some(written) = &source.written {
        let pinned_by = written.pinned_by.as_deref();
        proposal.row(
            "Dockerfile",
            &written.summary,
            pinned_by.unwrap_or("no version is pinned"),
        );
    }
    let (line, file) = match source.web_command().zip(declaration.web.as_ref()) {
        Some((line, web)) => (line, web.file),
        None if source.written.is_some() => (
            application.stage.command.clone(),
            "default; set in a Procfile",
        ),
        None => return,
    };
    let described = migration::described(&line, application);
    if is_match(DEVELOPMENT, &described) {
        proposal.warn(services::STARTS_DEVELOPMENT_SERVER, [&application.name]);
    }
    if declaration.web.is_none() && declaration.files.contains(&PROCFILE) {
        let words = "The Procfile has no web process, so the site gets {}. If the application serves no HTTP, its release fails: see `windlass help compose`.";
        proposal.warn(words, [&line]);
    }
    proposal.row(&application.name, described, file);
}

/// The options and the exported variables override these.
fn add_variables(
    declaration: &Declaration,
    project: &mut AppProject,
    application: &ProjectService,
    proposal: &mut AppProposal,
) {
    let (mut review, mut taken) = (
        ValueReview::new(project, application, proposal),
        BTreeMap::<_, Vec<_>>::new(),
    );
    for (name, declared) in &declaration.variables {
        let file = declared.file;
        if project.given.contains_key(name) {
            continue;
        }
        let (value, plain) = match declared.value.clone() {
            DeclaredValue::Generated => (review.generate(name, "", file), UNKNOWN.to_owned()),
            DeclaredValue::Required => {
                let doubt = match is_password(name, "text") {
                    true => VariableDoubt::DeclaredSecret,
                    false => VariableDoubt::Declared,
                };
                match review.better(name, "", ValueOrigin::Published, file) {
                    Some(value) => (value, UNKNOWN.to_owned()),
                    None => {
                        review.proposal.doubt(doubt, name);
                        continue;
                    }
                }
            }
            DeclaredValue::Text(text) if export::old_server(name, &text).is_some() => continue,
            DeclaredValue::Text(mut text) => {
                exported::move_to_site(name, &mut text, file, review.proposal);
                let better = review.better(name, &literal(&text), ValueOrigin::Tracked, file);
                let value = better.unwrap_or_else(|| literal(&text));
                let sealed = review.proposal.secrets.if_password(name, &value);
                (sealed.unwrap_or(value), text)
            }
        };
        review.proposal.app.variables.insert(name.clone(), value);
        project.given.insert(name.clone(), plain);
        taken.entry(file).or_default().push(name);
    }
    for (file, names) in taken {
        proposal.row("variables", Text::list(names, 4).plain(), file);
    }
}
