//! Warns of data that the component `backups` leaves out, or copies in a state that may not restore.

use super::databases::data_mount;
use super::reader::{StackReader, short};
use super::servers::DatabaseEngine;
use super::stack::{Mount, Service, ServiceKind, Stack, Storage};
use super::units::is_within;
use crate::codes::definitions as codes;
use crate::ids::NodeName;

pub(super) const COMPONENT: &str = "components/backups";
/// The backups dump the first three. Redis replaces its snapshot atomically, and loads a cut log.
const SAFE: [DatabaseEngine; 4] = [
    DatabaseEngine::Postgres,
    DatabaseEngine::Mariadb,
    DatabaseEngine::Mysql,
    DatabaseEngine::Redis,
];
/// The system paths below which people do keep files.
const SKIPPED: [&str; 2] = ["/tmp", "/var/lib/docker/volumes"];

/// `nodes` are those that have the component.
pub(super) fn check(reader: &mut StackReader<'_>, stack: &Stack, nodes: &[NodeName]) {
    if nodes.is_empty() {
        return;
    }
    for (name, service) in &stack.services {
        let server = stack
            .servers
            .get(name)
            .filter(|server| !SAFE.contains(&server.engine));
        for mount in service.mounts.iter().filter(|mount| mount.keeps_writes()) {
            if let Some((why, edit)) = omission(service, mount, nodes) {
                let message = format!(
                    "no backup will contain `{}`, because {why}",
                    short(&mount.written)
                );
                let hint = format!(
                    "{edit}, or write `# accept: {}` on this line",
                    codes::STACK_BACKUP
                );
                reader.warn(codes::STACK_BACKUP, &mount.written, &message, &hint);
            } else if let Some(server) = server
                && data_mount(service, server).is_some_and(|data| data.target == mount.target)
                && !has_scheduled_dump(stack, name)
            {
                let message = format!(
                    "backups copy the files of `{name}` while {} writes to them, so they may not be restorable",
                    server.engine
                );
                reader.warn(
                    codes::STACK_BACKUP,
                    &mount.written,
                    &message,
                    &dump_hint(service, server.engine),
                );
            }
        }
    }
}

/// Why a mount is not backed up, and the edit after which it is.
fn omission(
    service: &Service,
    mount: &Mount,
    nodes: &[NodeName],
) -> Option<(&'static str, &'static str)> {
    const MOVE: &str = "keep the data in a named volume without `driver` and `driver_opts`";
    let path = match &mount.storage {
        Storage::Volume {
            driver, options, ..
        } => {
            if driver.is_some() || options.get("type").is_some_and(|kind| kind != "none") {
                return Some(("the volume has its own driver or file system", MOVE));
            }
            ""
        }
        Storage::Bind { source, .. } => source,
        Storage::Shared { .. } | Storage::Tmpfs { .. } => "",
    };
    if SKIPPED
        .iter()
        .any(|folder| path != *folder && is_within(path, folder))
        && !path.ends_with(".sock")
    {
        return Some(("it is a system path", "keep the data in a named volume"));
    }
    let is_data = path.is_empty()
        || service
            .wishes
            .local_data
            .iter()
            .any(|data| data.source == path);
    let is_covered =
        service.nodes.is_empty() || service.nodes.iter().any(|node| nodes.contains(node));
    (is_data && !is_covered).then_some((
        "its node lacks the component `backups`",
        "add the node to the component's `on`",
    ))
}

fn has_scheduled_dump(stack: &Stack, database: &str) -> bool {
    stack.services.values().any(|service| {
        service.kind == ServiceKind::Scheduled
            && service.mounts.iter().any(Mount::keeps_writes)
            && service.wishes.dependencies.iter().any(|dependency| dependency.service == database)
            // An application's cron job also depends on the database, but has another image.
            && stack.services.get(database).is_some_and(|server| server.image == service.image)
    })
}

fn dump_hint(service: &Service, engine: DatabaseEngine) -> String {
    let (name, image, node) = (&service.name, &service.image, service.first_node());
    let dump = match engine {
        DatabaseEngine::Mongo => format!(
            "add this service, with the database's login and networks: `{name}-dump: {{ image: \"{image}\", \
             x-schedule: \"@hourly\", x-node: {node}, depends_on: [{name}], volumes: [\"./{name}-dumps:/dumps\"], \
             entrypoint: [sh, -c, \"mongodump --host={name} --archive=/dumps/new && mv /dumps/new /dumps/archive\"] }}`"
        ),
        _ => format!(
            "add a service with the same `image`, `x-schedule: \"@hourly\"`, `depends_on: [{name}]` and \
             `volumes: [\"./{name}-dumps:/dumps\"]`, whose `entrypoint` exports the data to /dumps"
        ),
    };
    format!(
        "{dump}; if the data can be rebuilt, write `# accept: {}` on this line",
        codes::STACK_BACKUP
    )
}
