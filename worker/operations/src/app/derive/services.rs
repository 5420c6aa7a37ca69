//! Writes the options of `app add` and `app set` into a Compose file: a new one, or the owner's.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use anyhow::{Context as _, Result, ensure};
use windlass_model::model::compose_syntax::ImageName;
use windlass_model::yaml::Written;
use windlass_report::report::message::Text;

use crate::app::compose::file::{ComposeFile, EnvironmentEntry, dependencies, flow, items, list, literal, map, merged};
use crate::app::source::dockerfile::BuildStage;
use super::draft::StackDraft;
use crate::app::names::label;
use crate::app::options::{AppDatabase, AppRedis};
use crate::app::commands::summary::kept_folders;
use super::uploads::is_shareable;
use crate::setup::yaml_edit;
use crate::setup::yaml_edit::scalar;

/// What a migration takes over from the application's service.
const MIGRATION_KEYS: &str = "build configs depends_on entrypoint env_file environment extra_hosts image \
                              networks pull_policy secrets user volumes working_dir";
const COMPLETED: &str = "service_completed_successfully";

/// A new file. `origin` is its line with `image` or `build`.
pub(crate) fn generate(
    draft: &StackDraft<'_>,
    origin: &str,
    stage: &BuildStage,
) -> Result<ComposeFile> {
    let mut volumes = draft.args.volumes.clone();
    for path in &stage.volumes {
        let path = path.trim_end_matches('/');
        if !volumes.iter().any(|(_, mounted)| mounted == path) && path != "/tmp" {
            volumes.extend(label(path).map(|name| (name.to_string(), path.to_owned())));
        }
    }
    let mut text =
        format!("# `windlass help compose` explains the keys.\nx-app: &app\n  {origin}\n");
    if !draft.settings.is_empty() {
        text += "  environment:\n";
    }
    for (name, value) in &draft.settings {
        writeln!(text, "    {}: {}", scalar(name), scalar(value))?;
    }
    if !volumes.is_empty() {
        let mounts = volumes
            .iter()
            .map(|(name, path)| mount(name.as_str(), path));
        writeln!(text, "  volumes: {}", list(mounts))?;
    }
    text += "services:\n";
    let web = draft.args.service.as_deref().unwrap_or("web");
    if let Some(line) = &draft.args.migrate {
        writeln!(
            text,
            "  migrate:\n    <<: *app\n    command: {}",
            command(line)
        )?;
    }
    writeln!(text, "  {}:\n    <<: *app", scalar(web))?;
    let mut compose = ComposeFile::parse(&format!("stacks/{}/compose.yaml", draft.name), text)?;
    if draft.args.migrate.is_some() {
        compose.depend(web, "migrate", COMPLETED)?;
    }
    for (name, _) in &volumes {
        declare_volume(&mut compose, name.as_str())?;
    }
    Ok(compose)
}

/// Adds build arguments, volumes and a migration to the owner's file.
pub(crate) fn extend(draft: &mut StackDraft<'_>, compose: &mut ComposeFile) -> Result<()> {
    add_arguments(draft, compose)?;
    for (name, path) in &draft.args.volumes {
        for (service, _) in draft.application(compose)? {
            compose.append(&service, "volumes", &mount(name.as_str(), path))?;
        }
        declare_volume(compose, name.as_str())?;
    }
    let Some(line) = &draft.args.migrate else {
        return Ok(());
    };
    ensure!(
        compose.service("migrate").is_err(),
        "{} already has a service migrate: omit --migrate",
        compose.path
    );
    let services = draft.application(compose)?;
    // The job cannot wait for services that wait for it, so it copies one that needs none of them.
    let is_independent = |service: &Written| {
        let needed = dependencies(service);
        !services
            .iter()
            .any(|(name, _)| needed.iter().any(|(other, _)| other == name))
    };
    let model = services.iter().find(|(_, service)| is_independent(service));
    let keys = model.iter().flat_map(|(_, service)| service.entries());
    let keys = keys.filter(|(key, _)| MIGRATION_KEYS.split(' ').any(|taken| taken == key.as_str()));
    let mut job = Vec::from_iter(keys.map(|(key, value)| format!("{key}: {}", flow(value))));
    job.push(format!("command: {}", command(line)));
    let shared = with_anchor(compose, &job);
    compose.edit(|text| {
        shared.map_or_else(
            || yaml_edit::add_map(text, ["services", "migrate"], &job.join("\n")),
            Ok,
        )
    })?;
    services
        .iter()
        .try_for_each(|(name, _)| compose.depend(name, "migrate", COMPLETED))
}

/// The file with a job that has these lines through the anchor of `generate`, so that the owner's
/// later edits there reach it. `None` if the anchor has keys that the job must not have.
fn with_anchor(compose: &ComposeFile, job: &[String]) -> Option<String> {
    let anchor = compose.tree.get("x-app")?.entries().iter();
    let shared = Vec::from_iter(anchor.map(|(key, value)| format!("{key}: {}", flow(value))));
    let is_wanted = |line: &String| {
        job.iter()
            .any(|own| own.split(':').next() == line.split(':').next())
    };
    if !compose.text.contains("\nx-app: &app\n") || !shared.iter().all(is_wanted) {
        return None;
    }
    let mut lines = "\n  <<: *app".to_owned();
    for line in job.iter().filter(|line| !shared.contains(line)) {
        lines.extend(["\n  ", line]);
    }
    let edited = yaml_edit::unverified(&compose.text, &["services", "migrate"], Some(&lines))?;
    yaml_edit::get(&edited, &["services", "migrate", "command"]).map(|_| edited)
}

fn add_arguments(draft: &mut StackDraft<'_>, compose: &mut ComposeFile) -> Result<()> {
    let added = draft.build_arguments(&compose.text)?;
    for (name, service) in draft
        .application(compose)?
        .iter()
        .filter(|_| !added.is_empty())
    {
        let old = service
            .get("build")
            .into_iter()
            .flat_map(|build| EnvironmentEntry::under(build, "args"));
        let kept = old
            .filter(|entry| !added.contains_key(entry.name))
            .map(|entry| {
                (
                    entry.name,
                    entry.value.map_or_else(|| "null".to_owned(), scalar),
                )
            });
        let all = kept.chain(
            added
                .iter()
                .map(|(name, value)| (name.as_str(), scalar(value))),
        );
        compose.set_in_build(name, "args", map(all))?;
    }
    Ok(())
}

/// Lets the services that answer visitors start first, if their volumes evidently hold only uploads
/// and static files. `stack` is the file's normal form.
pub(crate) fn start_first(
    draft: &mut StackDraft<'_>,
    compose: &mut ComposeFile,
    stack: &serde_json::Value,
) -> Result<()> {
    let proposal = draft.proposal;
    for name in BTreeSet::from_iter(
        proposal
            .application
            .first()
            .into_iter()
            .chain([&proposal.site.0]),
    ) {
        let folders = kept_folders(&stack["services"][name]);
        if draft.args.guesses
            && stack["replacement"][name] == "volume"
            && folders.iter().all(|folder| is_shareable(proposal, folder))
        {
            let order = vec![("update_config", "{ order: start-first }".to_owned())];
            compose.set_alone(
                name,
                "deploy",
                &merged(compose.service(name)?.get("deploy"), order),
            )?;
            draft.notes.push(Text::fill("{} starts first in a release, because its volumes hold only uploads or static files.", [name]));
        }
    }
    Ok(())
}

/// Adds the database, Redis, and the secrets that must be declared.
pub(crate) fn connect(draft: &StackDraft<'_>, compose: &mut ComposeFile) -> Result<()> {
    if let Some(kind) = draft.args.database {
        ensure!(
            compose.service("db").is_err(),
            "{} already has a service db: omit --database, or remove the service",
            compose.path
        );
        match kind {
            AppDatabase::MariaDb | AppDatabase::PostgresCluster => {
                compose.edit(|text| yaml_edit::set(text, &["x-database"], &scalar(&draft.name)))?
            }
            AppDatabase::Postgres => add_postgres(draft, compose)?,
        }
    }
    if let Some(kind) = draft.args.redis {
        add_redis(draft, compose, kind)?;
    }
    for secret in &draft.secrets.generated {
        compose.edit(|text| yaml_edit::append(text, &["x-secrets"], secret))?;
    }
    for (id, secret) in &draft.git_secrets {
        let stored = format!("{{ external: true, name: {secret} }}");
        compose.edit(|text| yaml_edit::set(text, &["secrets", id], &stored))?;
    }
    Ok(())
}

/// Lets the application wait for a new server. Returns the networks that the server must join.
fn await_server(draft: &StackDraft<'_>, compose: &mut ComposeFile, server: &str) -> Result<String> {
    let mut networks = BTreeSet::new();
    let job = compose
        .service("migrate")
        .ok()
        .map(|job| ("migrate".to_owned(), job));
    for (name, service) in draft.application(compose)?.into_iter().chain(job) {
        compose.depend(&name, server, "service_healthy")?;
        let first = items(&service, "networks").first().and_then(|node| {
            node.text()
                .or_else(|| Some(node.entries().first()?.0.as_str()))
        });
        networks.insert(scalar(first.unwrap_or("default")));
    }
    Ok(list(networks.into_iter()))
}

fn add_postgres(draft: &StackDraft<'_>, compose: &mut ComposeFile) -> Result<()> {
    let networks = await_server(draft, compose, "db")?;
    let (user, secret) = (scalar(&draft.name), draft.secrets.name_for("db"));
    // During its first start the server listens only on its socket.
    let service = format!(
        "image: \"postgres:17\"
environment: {{ POSTGRES_USER: {user}, POSTGRES_PASSWORD: \"${{{secret}}}\" }}
healthcheck: {{ test: [CMD, pg_isready, -h, 127.0.0.1, -U, {user}], interval: 5s, start_period: 60s }}
networks: {networks}
volumes: [\"postgres:/var/lib/postgresql/data\"]"
    );
    compose.edit(|text| yaml_edit::add_map(text, ["services", "db"], &service))?;
    declare_volume(compose, "postgres")
}

/// It keeps its data, because applications also put their job queues and sessions there.
fn add_redis(draft: &StackDraft<'_>, compose: &mut ComposeFile, kind: AppRedis) -> Result<()> {
    ensure!(
        compose.service("redis").is_err(),
        "{} already has a service redis: omit --{}",
        compose.path,
        kind.name()
    );
    let (networks, program) = (await_server(draft, compose, "redis")?, kind.name());
    let image = match kind {
        AppRedis::Redis => "image: \"redis:7\"",
        AppRedis::Valkey => "image: \"valkey/valkey:8\"\ncontainer_name: valkey",
    };
    // Without `-e`, the client also succeeds while the server is still loading its data.
    let service = format!(
        "{image}
command: [{program}-server, --appendonly, \"yes\"]
healthcheck: {{ test: [CMD, {program}-cli, -e, ping], interval: 5s, start_period: 600s }}
networks: {networks}
volumes: [\"redis:/data\"]"
    );
    compose.edit(|text| yaml_edit::add_map(text, ["services", "redis"], &service))?;
    declare_volume(compose, "redis")
}

/// The registry that `--registry-user` is for.
pub(crate) fn registry(draft: &StackDraft<'_>, compose: &ComposeFile) -> Result<String> {
    let services = draft.application(compose)?;
    let image = services
        .iter()
        .find_map(|(_, service)| compose.field(service, "image"));
    let image = image.context("--registry-user needs an image, but the application is built")?;
    Ok(ImageName::parse(&image).registry.to_owned())
}

/// Compose runs no shell, which `a && b` needs. Other commands must work in images without one.
pub(crate) fn command(line: &str) -> String {
    let written = scalar(&literal(line));
    let program = line.split(' ').next().unwrap_or(line);
    if line.contains(['&', ';', '|', '$', '<', '>', '*', '`', '\n']) || program.contains('=') {
        return format!("[sh, -c, {written}]");
    }
    written
}

fn mount(name: &str, path: &str) -> String {
    scalar(&literal(&format!("{name}:{path}")))
}

fn declare_volume(compose: &mut ComposeFile, name: &str) -> Result<()> {
    if name.starts_with('.')
        || compose
            .section("volumes")
            .iter()
            .any(|(other, _)| other == name)
    {
        return Ok(());
    }
    compose.edit(|text| yaml_edit::set(text, &["volumes", name], "{}"))
}
