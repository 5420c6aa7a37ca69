//! Finds the services that run a database server, and checks that their data outlasts the container.
//! Compose hands an image's anonymous volume on to the next container, but Swarm does not.

use std::collections::BTreeMap;

use super::image_name::ImageName;
use super::keys;
use super::reader::{StackReader, short};
use super::servers::{
    DatabaseEngine, DatabaseServer, ImageLayout, POSTGRES_BEFORE_18, POSTGRES_SINCE_18, PROGRAMS,
    known_image,
};
use super::stack::{Mount, Service, ServiceKind, Stack, Storage};
use super::units::{TARGET, is_within};
use crate::codes::definitions as codes;
use crate::collect::CollectMap as _;
use crate::finding::{Finding, Findings};

/// Programs that run their arguments.
const WRAPPERS: &str = "sh bash ash exec env tini gosu su-exec docker-entrypoint.sh";
/// Parts of a mount's target which show that it is not meant for the data.
const OTHER_PURPOSES: &str = "/etc/ /run /tmp archive backup cert conf dump export import init log plugin script snapshot sock ssl -files";
/// Parts of a name or command that show a background worker.
const WORKER_WORDS: &str =
    "bull celery consumer dramatiq horizon huey jobs queue resque sidekiq worker";

pub(super) fn servers(services: &BTreeMap<String, Service>) -> BTreeMap<String, DatabaseServer> {
    let found = services
        .values()
        .filter_map(|service| Some((service, server(service)?)));
    let (mut servers, guesses): (Vec<_>, Vec<_>) = found.partition(|(_, server)| server.is_certain);
    // A script beside the server, such as a backup loop, may mount the server's volume.
    for (service, guess) in guesses {
        let place = data_place(service, &guess);
        if place.is_some()
            && !servers
                .iter()
                .any(|(other, server)| data_place(other, server) == place)
        {
            servers.push((service, guess));
        }
    }
    servers
        .into_iter()
        .map(|(service, server)| (service.name.value.clone(), server))
        .collect_map()
}

fn server(service: &Service) -> Option<DatabaseServer> {
    if !matches!(service.kind, ServiceKind::Internal | ServiceKind::Published) {
        return None;
    }
    let image = known_image(&service.image)?;
    let layouts = image.layouts.iter().copied();
    let mounted = layouts.filter(|layout| {
        service
            .mounts
            .iter()
            .any(|mount| mount.target == layout.mount)
    });
    let deepest = mounted.max_by_key(|layout| layout.mount.len());
    let layout = deepest.or_else(|| image.layouts.first().copied())?;
    Some(DatabaseServer {
        engine: layout.engine,
        major: image.major,
        data: configured_data(service, layout).unwrap_or_else(|| layout.data(image.major)),
        layout,
        is_certain: starts_server(&command_line(service)),
    })
}

pub(super) fn is_server(service: &Service) -> bool {
    server(service).is_some_and(|server| server.is_certain)
}

fn command_line(service: &Service) -> String {
    let words = service.entrypoint.iter().chain(&service.command).flatten();
    words
        .map(|word| word.0.as_str())
        .collect::<Vec<_>>()
        .join(" ")
}

/// The same images also run clients, such as `pg_dump`.
fn starts_server(line: &str) -> bool {
    let runs_server = |command: &str| {
        let words = command
            .split_whitespace()
            .filter(|word| !word.starts_with('-') && !word.contains('='));
        let mut programs = words.filter_map(|word| word.rsplit('/').next());
        let program = programs.find(|program| !keys::has(WRAPPERS, program));
        program.is_some_and(|program| keys::has(PROGRAMS, program))
    };
    line.is_empty() || line.starts_with('-') || line.split([';', '&', '|', '\n']).any(runs_server)
}

/// The data folder that the command, a configuration file or the environment names.
fn configured_data(service: &Service, layout: &ImageLayout) -> Option<String> {
    let path = |text: &str| (TARGET.parse)(text).filter(|path| !path.contains('$'));
    let option_in = |line: &str| {
        let words = line.split(|c: char| c.is_whitespace() || "=:;'\"".contains(c));
        let mut words = words.filter(|word| !word.is_empty());
        words.find(|word| keys::has(layout.engine.data_options(), word))?;
        path(words.next()?)
    };
    let files = service.files.iter();
    let files = files.filter(|file| {
        [".cnf", ".conf", ".yml", ".yaml"]
            .iter()
            .any(|end| file.target.ends_with(end))
    });
    let lines = files
        .flat_map(|file| &file.text)
        .flat_map(|text| text.0.lines());
    option_in(&command_line(service))
        .or_else(|| {
            lines
                .filter_map(|line| line.split(['#', ';']).next())
                .find_map(option_in)
        })
        .or_else(|| path(&service.environment.get(layout.variable)?.0))
}

/// The mount that the server's data is written to.
pub(super) fn data_mount<'s>(service: &'s Service, server: &DatabaseServer) -> Option<&'s Mount> {
    let above = service
        .mounts
        .iter()
        .filter(|mount| is_within(&server.data, &mount.target));
    let mount = above.max_by_key(|mount| mount.target.len())?;
    let layout = server.layout;
    let is_hidden = layout.is_volume
        && is_within(&server.data, layout.mount)
        && mount.target.len() < layout.mount.len();
    (!is_hidden).then_some(mount)
}

/// Names the data folder outside the container. Two servers may use different folders of one volume.
fn data_place(service: &Service, server: &DatabaseServer) -> Option<String> {
    let mount = data_mount(service, server).filter(|mount| mount.keeps_writes())?;
    let source = match &mount.storage {
        Storage::Volume {
            source, options, ..
        } => match (options.get("device"), options.get("o")) {
            (Some(device), Some(address)) if mount.is_remote() => format!("{address}{device}"),
            (device, _) => device.unwrap_or(source).trim_end_matches('/').to_owned(),
        },
        Storage::Shared { source, .. } | Storage::Bind { source, .. } => source.clone(),
        Storage::Tmpfs { .. } => return None,
    };
    Some(source + server.data.strip_prefix(&mount.target)?)
}

impl Stack {
    /// The Redis servers beside a background worker that lose their data at each restart, each
    /// with the folder that needs a volume.
    pub fn unkept_queues(&self) -> Vec<(&str, &str)> {
        let unkept = self.databases().filter(|(service, server)| {
            self.is_queue(service, server)
                && data_mount(service, server).is_none_or(|mount| !mount.keeps_writes())
        });
        Vec::from_iter(unkept.map(|(service, server)| (service.name.as_str(), server.folder())))
    }

    /// A server that saves no snapshots, or has its files in memory, is meant as a cache.
    fn is_queue(&self, service: &Service, server: &DatabaseServer) -> bool {
        let line = command_line(service).replace(['"', '\''], "");
        let saves_nothing = line.contains("--save  ") || line.ends_with("--save ");
        let is_in_memory = data_mount(service, server)
            .is_some_and(|mount| matches!(mount.storage, Storage::Tmpfs { .. }));
        server.engine == DatabaseEngine::Redis
            && !saves_nothing
            && !is_in_memory
            && self.services.values().any(|other| self.is_worker(other))
    }

    fn is_worker(&self, service: &Service) -> bool {
        let text = format!("{} {}", service.name, command_line(service));
        let mut others = self.services.values();
        let runs_the_application =
            others.any(|it| it.kind == ServiceKind::Published && it.image == service.image);
        service.kind == ServiceKind::Internal
            && !self.servers.contains_key(service.name.as_str())
            && (runs_the_application || WORKER_WORDS.split(' ').any(|word| text.contains(word)))
    }
}

impl DatabaseServer {
    /// Where a volume keeps its data.
    fn folder(&self) -> &str {
        match is_within(&self.data, self.layout.mount) {
            true => self.layout.mount,
            false => &self.data,
        }
    }
}

pub(super) fn check(reader: &mut StackReader<'_>, stack: &Stack) {
    for (service, server) in stack.databases() {
        check_password(reader, service);
        if service.wishes.has_unread_mount || report_old_postgres_path(reader, service, server) {
            continue;
        }
        match data_mount(service, server).filter(|mount| mount.keeps_writes()) {
            None => report_loss(reader, service, server, stack.is_queue(service, server)),
            Some(mount) if matches!(mount.storage, Storage::Shared { .. }) => {
                let message = format!(
                    "the database `{}` is on GlusterFS, which can corrupt it",
                    service.name
                );
                let hint = format!(
                    "replace the volume's `x-shared: true` with `x-node: {}`; if the database is deployed, dump it first",
                    service.first_node()
                );
                reader.warn(codes::STACK_PLACEMENT, &mount.written, &message, &hint);
            }
            Some(_) => {}
        }
    }
}

/// Returns whether it reported. Tags of the official image without a version are 18 or later.
fn report_old_postgres_path(
    reader: &mut StackReader<'_>,
    service: &Service,
    server: &DatabaseServer,
) -> bool {
    let image = ImageName::parse(&service.image);
    let is_newest = server.major.is_none()
        && image.is_official()
        && image.base == "postgres"
        && image.digest.is_none();
    let is_new = is_newest || server.major >= Some(18) && server.layout.mount == POSTGRES_SINCE_18;
    let Some(mount) = service
        .mounts
        .iter()
        .find(|mount| mount.target == POSTGRES_BEFORE_18)
    else {
        return false;
    };
    if !is_new || configured_data(service, server.layout).is_some() {
        return false;
    }
    let message = format!(
        "`{}` is PostgreSQL 18 or later, which does not start with a mount at {POSTGRES_BEFORE_18}",
        short(&service.image)
    );
    let hint = format!(
        "{}; if an older `{}` has written data there, name that version in the tag instead",
        move_advice(reader.stack, service, mount, POSTGRES_SINCE_18),
        image.base
    );
    reader.warn(codes::STACK_PLACEMENT, &mount.written, &message, &hint);
    true
}

fn set_advice(stack: &str, service: &Service, source: &str, folder: &str) -> String {
    let name = &service.name;
    format!("run `windlass app set {stack} --service {name} --volume {source}:{folder}`")
}

/// `--volume` takes only volumes and data folders, with plain names.
fn move_advice(stack: &str, service: &Service, mount: &Mount, folder: &str) -> String {
    let is_name = |name: &str| {
        name.starts_with(|c: char| c.is_ascii_alphanumeric())
            && name
                .chars()
                .all(|c| c.is_ascii_alphanumeric() || "_.-".contains(c))
    };
    let source = mount.written.value.as_str();
    let inner = source.strip_prefix("./").unwrap_or(source);
    if inner.split('/').all(is_name) {
        set_advice(stack, service, source, folder)
    } else {
        format!("change this mount's target to `{folder}`")
    }
}

fn report_loss(
    reader: &mut StackReader<'_>,
    service: &Service,
    server: &DatabaseServer,
    is_queue: bool,
) {
    let misplaced = service.mounts.iter().find(|mount| {
        mount.keeps_writes()
            && !OTHER_PURPOSES
                .split(' ')
                .any(|part| mount.target.contains(part))
    });
    let is_cache = server.engine == DatabaseEngine::Redis
        && !is_queue
        && !command_line(service).contains("--appendonly yes");
    if is_cache && misplaced.is_none() {
        return;
    }
    let (name, folder) = (&service.name, short(server.folder()));
    let entry = format!("`{name}-data:{folder}`");
    let declaration = format!(
        "`{name}-data: {{ x-node: {} }}` to the top-level `volumes`",
        service.first_node()
    );
    let addition = set_advice(reader.stack, service, &format!("{name}-data"), &folder);
    let is_anonymous = |mount: &Mount| {
        mount.target == folder
            && matches!(&mount.storage, Storage::Volume { source, .. } if source.is_empty())
    };
    let (at, edit) = match (data_mount(service, server), misplaced) {
        (Some(mount), _) if is_anonymous(mount) => (&mount.written, addition),
        (Some(mount), _) => (
            &mount.written,
            format!("replace this mount with {entry} in `volumes`, and add {declaration}"),
        ),
        (None, Some(mount)) => (
            &mount.written,
            move_advice(reader.stack, service, mount, &folder),
        ),
        (None, None) => (name, addition),
    };
    let message = format!(
        "the database `{name}` has no lasting, writable volume at {folder}, so it loses its data whenever it restarts"
    );
    let hint = match is_queue {
        true => format!(
            "{edit}, or each restart loses the background workers' jobs; if it is only a cache, give it the option `--save \"\"`"
        ),
        false => format!("{edit}; if the database is deployed, dump it first"),
    };
    reader.warn(codes::STACK_PLACEMENT, at, &message, &hint);
}

/// Published examples leave the password for the reader to fill in.
fn check_password(reader: &mut StackReader<'_>, service: &Service) {
    const OF_USER: &str = "MYSQL_PASSWORD MARIADB_PASSWORD";
    const OF_ROOT: &str = "POSTGRES_PASSWORD MYSQL_ROOT_PASSWORD MARIADB_ROOT_PASSWORD";
    const SUBSTITUTES: [&str; 4] = [
        "ROOT_PASSWORD",
        "ALLOW_EMPTY",
        "POSTGRES_PASSWORD_FILE",
        "HOST_AUTH_METHOD",
    ];
    let (empty, set): (Vec<_>, Vec<_>) = service
        .environment
        .iter()
        .partition(|(_, value)| value.0.is_empty());
    let has_substitute = set
        .iter()
        .any(|(name, _)| SUBSTITUTES.iter().any(|part| name.contains(part)));
    let is_needed =
        |name: &str| keys::has(OF_USER, name) || keys::has(OF_ROOT, name) && !has_substitute;
    for (variable, _) in empty.iter().filter(|(name, _)| is_needed(name)) {
        let message = format!(
            "`{}` cannot create its user while `{variable}` is empty",
            service.name
        );
        let secret = format!(
            "{}_{}",
            variable.to_ascii_lowercase(),
            reader.stack.replace('-', "_")
        );
        let hint = format!(
            "set it to `${{{secret}}}` for the server and its clients, list that in `x-secrets: [{secret}]` at the top of the file, and run `windlass secret make`"
        );
        reader.warn(codes::STACK_VARIABLE, &service.name, &message, &hint);
    }
}

/// Refuses two servers on the same files, as after copying a stack whose volume has a `name`.
pub(super) fn check_exclusive(stacks: &[Stack], findings: &mut Findings) {
    let mut taken = BTreeMap::new();
    for stack in stacks {
        for (service, server) in stack
            .databases()
            .filter(|(service, _)| service.replicas.value > 0)
        {
            let (Some(mount), Some(place)) =
                (data_mount(service, server), data_place(service, server))
            else {
                continue;
            };
            let node = match &service.nodes[..] {
                _ if mount.is_remote() => None,
                [node] => Some(node),
                _ => continue,
            };
            let name = format!("`{}` of the stack `{}`", service.name, stack.name);
            let at = mount.written.location(&stack.file);
            // Two caches only overwrite each other's snapshots, and both run.
            let is_fatal = server.is_certain && server.engine != DatabaseEngine::Redis;
            let Some((other, there, is_fatal_there)) =
                taken.insert((node, place), (name.clone(), at.clone(), is_fatal))
            else {
                continue;
            };
            let message = format!("the databases {name} and {other} would write to the same files");
            let finding = if is_fatal && is_fatal_there {
                Finding::error(codes::STACK_PLACEMENT, message)
            } else {
                Finding::warning(codes::STACK_PLACEMENT, message)
            };
            let hint = "give the newer database its own storage: mount another volume or folder, or change its volume's `name`";
            findings.push(
                finding
                    .at(at)
                    .related(there, "also mounted here")
                    .hint(hint),
            );
        }
    }
}
