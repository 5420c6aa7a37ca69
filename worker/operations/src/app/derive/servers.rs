//! Adds a database or Redis to the stack, and lets the application wait for it.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use windlass_report::report::message::Text;

use super::draft::{Difference, StackDraft};
use super::stack_values::{self, leads_nowhere};
use crate::app::compose::file::{ComposeFile, items, list};
use crate::app::description::{AppDescription, DescribedRedis};
use crate::app::options::{AppDatabase, AppRedis};
use crate::app::words::{find, has_word};
use crate::setup::yaml_edit::{self, scalar};

pub(super) fn add_database(draft: &mut StackDraft<'_>, difference: &Difference<'_>) -> Result<()> {
    if !difference.adds_database() {
        return Ok(());
    }
    let (new, compose) = (difference.new, &mut draft.compose);
    ensure!(
        compose.service("db").is_err(),
        "{} already has a service db: omit --database, or remove the service",
        compose.path
    );
    let name = scalar(&new.name);
    if new.database_kind() != Some(AppDatabase::Postgres) {
        return compose.edit(|text| yaml_edit::set(text, &["x-database"], &name));
    }
    let (networks, secret) = (
        await_server(new, compose, "db")?,
        draft.secrets.name_for("db"),
    );
    // During its first start the server listens only on its socket.
    let service = format!(
        "image: \"postgres:17\"
environment: {{ POSTGRES_USER: {name}, POSTGRES_PASSWORD: \"${{{secret}}}\" }}
healthcheck: {{ test: [CMD, pg_isready, -h, 127.0.0.1, -U, {name}], interval: 5s, start_period: 60s }}
networks: {networks}
volumes: [\"postgres:/var/lib/postgresql/data\"]"
    );
    draft.secrets.generated.push(secret);
    compose.edit(|text| yaml_edit::add_map(text, ["services", "db"], &service))?;
    compose.declare_volume("postgres")
}

/// Redis gets a volume, because applications also put their job queues and sessions there.
pub(super) fn add_redis(draft: &mut StackDraft<'_>, difference: &Difference<'_>) -> Result<()> {
    let Difference { old, new, .. } = difference;
    let added = new.redis.as_ref().filter(|_| old.redis.is_none());
    let Some(kind) = added.and_then(|redis| redis.program) else {
        return Ok(());
    };
    let program = kind.name();
    ensure!(
        draft.compose.service("redis").is_err(),
        "{} already has a service redis: omit --{program}",
        draft.compose.path
    );
    point_at_redis(draft)?;
    let networks = await_server(new, &mut draft.compose, "redis")?;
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
    draft
        .compose
        .edit(|text| yaml_edit::add_map(text, ["services", "redis"], &service))?;
    draft.compose.declare_volume("redis")
}

/// Gives the new service's address to the values that name a Redis which does not exist.
fn point_at_redis(draft: &mut StackDraft<'_>) -> Result<()> {
    let model = draft.load()?;
    let Some((model, stack)) = model
        .as_ref()
        .and_then(|it| Some((it, it.stack(draft.name())?)))
    else {
        return Ok(());
    };
    let mut changed = stack_values::rewrite(draft, |value| {
        let is_host = has_word("REDIS VALKEY", value.name) && has_word("HOST", value.name);
        let new = match find(r"\A(rediss?://[^/]*)", value.text) {
            Some(server) => Some(value.text.replacen(&server, DescribedRedis::ADDRESS, 1)),
            None => is_host.then(|| "redis".to_owned()),
        };
        new.filter(|_| leads_nowhere(model, stack, value.text))
    })?;
    changed.insert("REDIS_URL".to_owned());
    let note = Text::from("The new service redis is named in ").join(Text::list(changed, 10));
    draft.notes.push(note.ended());
    Ok(())
}

/// Lets the application wait for a new server. Returns the networks that the server must join.
fn await_server(app: &AppDescription, compose: &mut ComposeFile, server: &str) -> Result<String> {
    let mut networks = BTreeSet::new();
    let job = compose.service("migrate").ok().map(|_| "migrate");
    for name in app.services.iter().map(String::as_str).chain(job) {
        let service = compose.service(name)?;
        compose.depend(name, server, "service_healthy")?;
        let first = items(&service, "networks").first().and_then(|node| {
            node.text()
                .or_else(|| Some(node.entries().first()?.0.as_str()))
        });
        networks.insert(scalar(first.unwrap_or("default")));
    }
    Ok(list(networks.into_iter()))
}
