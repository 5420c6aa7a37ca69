//! A service's `volumes`, `tmpfs` and `shm_size`.

use super::data_folders::file_hint;
use super::folder::{self, COMPOSE_FILES};
use super::keys;
use super::mounted_files::{add, from_git};
use super::reader::{StackReader, items, short};
use super::stack::{Constraint, LocalData, Mount, Service, Storage};
use super::units::{BYTES, MODE, SWITCH, TARGET, is_within, normalized};
use super::volumes::Volumes;
use crate::codes::definitions as codes;
use crate::yaml::{At, Written};

/// Where relative paths that are not in Git are on a node.
pub(super) const DATA: &str = "/var/lib/windlass-stacks/data";
/// What belongs to the node itself, so that no service expects its data there.
const SYSTEM: &str =
    "/dev /proc /sys /run /var/run /tmp /lib/modules /var/lib/docker /etc/localtime /etc/timezone";
/// Docker would create a folder in place of a missing file with one of these endings.
const FILE_ENDINGS: &str =
    "cfg cnf conf crt env html ini js json key pem php properties py sh sql toml txt xml yaml yml";
const PLACEHOLDERS: [&str; 3] = [".gitkeep", ".keep", ".gitignore"];

#[derive(Default)]
struct Request {
    source: At<String>,
    target: String,
    is_bind: bool,
    read_only: bool,
    nocopy: bool,
    create: Option<bool>,
}

pub(super) fn read(
    reader: &mut StackReader<'_>,
    node: &Written,
    volumes: &Volumes,
    service: &mut Service,
) {
    const MOST_MOUNTS: usize = 100;
    let mut lists = ["volumes", "tmpfs"].into_iter();
    if let Some(extra) = lists.find_map(|key| items(node, key).get(MOST_MOUNTS)) {
        let message = format!("the service has more than {MOST_MOUNTS} mounts");
        return reader.error(
            codes::STACK_LIMIT,
            extra,
            &message,
            "mount a common parent folder",
        );
    }
    for item in items(node, "volumes") {
        let request = if item.is_map() {
            long_form(reader, item, service)
        } else {
            short_form(reader, item)
        };
        let mounted = match request {
            Some(request) if !request.is_bind => volume(reader, &request, volumes, service),
            Some(request) if request.source.starts_with('/') => absolute(reader, &request, service),
            Some(request) => relative(reader, &request, service),
            None => None,
        };
        let is_tmpfs = item.get("type").and_then(|kind| kind.text()) == Some("tmpfs");
        service.wishes.has_unread_mount |= mounted.is_none() && !is_tmpfs;
    }
    for entry in reader.list(node, "tmpfs") {
        tmpfs(reader, &entry, service);
    }
    if let size @ Some(_) = reader.value(node, "shm_size", &BYTES) {
        mount(
            service,
            &node.with(String::new()),
            "/dev/shm",
            Storage::Tmpfs { size, mode: None },
        );
    }
}

/// Of two mounts at one path the later one counts, as in Compose.
fn mount(service: &mut Service, written: &At<String>, target: &str, storage: Storage) {
    service.mounts.retain(|other| other.target != target);
    service.files.retain(|other| other.target != target);
    let target = target.to_owned();
    service.mounts.push(Mount {
        target,
        storage,
        written: written.clone(),
    });
}

fn short_form(reader: &mut StackReader<'_>, item: &Written) -> Option<Request> {
    let text = reader.text(item)?;
    let (source, rest) = text.split_once(':').unwrap_or(("", &text));
    let (target, options) = rest.split_once(':').unwrap_or((rest, ""));
    let mut request = Request {
        source: item.with(source.to_owned()),
        target: reader.parse(&item.with(target.to_owned()), &TARGET)?,
        is_bind: source.starts_with(['/', '.', '~']),
        ..Request::default()
    };
    for option in options.split(',') {
        match option {
            "ro" => request.read_only = true,
            "nocopy" => request.nocopy = true,
            "" | "rw" | "z" | "Z" | "cached" | "delegated" | "consistent" | "private"
            | "rprivate" => {}
            "shared" | "rshared" | "slave" | "rslave" => {
                let message = format!(
                    "`{option}` has no effect: what the node mounts there later is not visible"
                );
                reader.warn(
                    codes::STACK_IGNORED,
                    item,
                    &message,
                    &format!("remove `{option}`"),
                );
            }
            _ => {
                let message = format!("there is no mount option `{}`", short(option));
                reader.error(
                    codes::WRONG_VALUE,
                    item,
                    &message,
                    "write `SOURCE:TARGET` or `SOURCE:TARGET:ro`",
                );
            }
        }
    }
    Some(request)
}

fn long_form(
    reader: &mut StackReader<'_>,
    item: &Written,
    service: &mut Service,
) -> Option<Request> {
    reader.check_keys(item, &keys::MOUNT);
    let bind = reader.section(item, "bind", &keys::BIND);
    let volume = reader.section(item, "volume", &keys::VOLUME_MOUNT);
    let memory = reader.section(item, "tmpfs", &keys::TMPFS);
    let (kind, target) = (
        reader.required(item, "type"),
        reader.required(item, "target"),
    );
    let (kind, target) = (kind?, reader.parse(&target?, &TARGET)?);
    let source = match kind.as_str() {
        "bind" => reader.required(item, "source")?,
        "volume" if item.get("source").is_none() => item.with(String::new()),
        "volume" => reader.required(item, "source")?,
        "tmpfs" => {
            let size = memory.and_then(|it| reader.value(it, "size", &BYTES));
            let mode = memory.and_then(|it| reader.value(it, "mode", &MODE));
            mount(service, &kind, &target, Storage::Tmpfs { size, mode });
            return None;
        }
        _ => {
            let message = format!("mounts of the type `{}` are not supported", short(&kind));
            reader.error(
                codes::STACK_UNSUPPORTED,
                &kind,
                &message,
                "write `volume`, `bind` or `tmpfs`",
            );
            return None;
        }
    };
    Some(Request {
        source,
        target,
        is_bind: kind.value == "bind",
        read_only: reader.value(item, "read_only", &SWITCH) == Some(true),
        nocopy: volume.and_then(|it| reader.value(it, "nocopy", &SWITCH)) == Some(true),
        create: bind.and_then(|it| reader.value(it, "create_host_path", &SWITCH)),
    })
}

fn tmpfs(reader: &mut StackReader<'_>, entry: &At<String>, service: &mut Service) -> Option<()> {
    let (target, options) = entry.split_once(':').unwrap_or((entry, ""));
    let (mut size, mut mode) = (None, None);
    for option in options.split(',') {
        match option.split_once('=').unwrap_or((option, "")) {
            ("size", value) => size = reader.parse(&entry.with(value.to_owned()), &BYTES),
            ("mode", value) => mode = reader.parse(&entry.with(value.to_owned()), &MODE),
            ("" | "rw" | "noexec" | "nosuid" | "nodev", _) => {}
            _ => {
                let message = format!(
                    "`{}` has no effect: a tmpfs takes only `size` and `mode`",
                    short(option)
                );
                reader.warn(codes::STACK_IGNORED, entry, &message, "remove this option");
            }
        }
    }
    let target = reader.parse(&entry.with(target.to_owned()), &TARGET)?;
    mount(service, entry, &target, Storage::Tmpfs { size, mode });
    Some(())
}

fn note_local(service: &mut Service, request: &Request, source: &str) {
    service
        .wishes
        .local_data
        .push(request.source.with(LocalData {
            source: source.to_owned(),
            writable: !request.read_only,
        }));
}

fn volume(
    reader: &mut StackReader<'_>,
    request: &Request,
    volumes: &Volumes,
    service: &mut Service,
) -> Option<()> {
    let (name, read_only, nocopy) = (&request.source, request.read_only, request.nocopy);
    let declared = volumes.get(name.as_str());
    if name.is_empty() {
        let message = "a volume without a name is empty again whenever the container is replaced";
        let hint = format!(
            "to keep its data, write `NAME:{}`, and add `NAME:` below the top-level `volumes`; \
             if the data is disposable, write `# accept: WL183` on this line",
            short(&request.target)
        );
        reader.warn(codes::STACK_IGNORED, name, message, &hint);
    } else if declared.is_none() {
        let known: Vec<&str> = volumes.keys().map(String::as_str).collect();
        let hint = format!(
            "add `{0}:` below the top-level `volumes`, or write `./{0}` for a path",
            short(name)
        );
        reader.unknown("volume", name, &known, &hint);
        return None;
    }
    let source = declared.map(|it| it.name.clone()).unwrap_or_default();
    let pin = declared.and_then(|it| it.node.as_ref());
    let pin = pin.map(|node| node.with(Constraint::On(vec![node.value.clone()])));
    service.wishes.constraints.extend(pin);
    if declared.is_some_and(|it| it.is_local()) {
        note_local(service, request, &source);
    }
    let storage = if declared.is_some_and(|it| it.shared) {
        service.wishes.shared_volume = Some(name.with(()));
        Storage::Shared {
            source,
            read_only,
            nocopy,
        }
    } else {
        Storage::Volume {
            source,
            read_only,
            nocopy,
            driver: declared.and_then(|it| it.driver.clone()),
            options: declared.map(|it| it.options.clone()).unwrap_or_default(),
        }
    };
    mount(service, name, &request.target, storage);
    Some(())
}

fn absolute(reader: &mut StackReader<'_>, request: &Request, service: &mut Service) -> Option<()> {
    let at = &request.source;
    let Some(source) = normalized(at).map(|path| format!("/{path}")) else {
        let message = format!("`{}` is not a path", short(at));
        reader.error(
            codes::WRONG_VALUE,
            at,
            &message,
            "write it without `..` and control characters",
        );
        return None;
    };
    if source.ends_with("/docker.sock") {
        let message =
            "with Docker's socket this service is root on its node, and controls the whole swarm";
        reader.warn(
            codes::STACK_EXPOSURE,
            at,
            message,
            "keep it only for an image that you trust; `:ro` does not restrict it",
        );
    } else if source == "/etc/timezone" {
        let message = "Debian 13 has no /etc/timezone, so the service would not start there";
        reader.warn(
            codes::STACK_FILE,
            at,
            message,
            "remove this entry, and set `TZ` in `environment`",
        );
    }
    let is_system = is_system_path(&source);
    if !is_system {
        note_local(service, request, &source);
    }
    let is_data = !is_system && !request.read_only && !looks_like_file(&source);
    let storage = Storage::Bind {
        source,
        read_only: request.read_only,
        create: request.create.unwrap_or(is_data),
    };
    mount(service, at, &request.target, storage);
    Some(())
}

/// Whether a node's path holds no application's data, so that backups skip it.
pub fn is_system_path(path: &str) -> bool {
    path == "/"
        || path.ends_with(".sock")
        || SYSTEM.split(' ').any(|folder| is_within(path, folder))
}

fn looks_like_file(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path);
    let ending = name.rsplit_once('.').map(|(_, ending)| ending);
    name == "Caddyfile" || ending.is_some_and(|ending| keys::has(FILE_ENDINGS, ending))
}

/// A file or folder in Git, or else a data folder on the node.
fn relative(reader: &mut StackReader<'_>, request: &Request, service: &mut Service) -> Option<()> {
    let (at, within) = (&request.source, reader.relative(&request.source)?);
    let paths = in_git(reader, &within)?;
    if paths.is_empty() {
        return data_folder(reader, request, &within, service);
    }
    if !request.read_only {
        let message = format!(
            "`{}` comes from Git, so what the container writes there is not kept",
            short(at)
        );
        reader.warn(
            codes::STACK_IGNORED,
            at,
            &message,
            "mount it read-only with `:ro`; a folder for data may have only `.gitkeep` in Git",
        );
    }
    if paths != [""] {
        mount(
            service,
            at,
            &request.target,
            Storage::Tmpfs {
                size: None,
                mode: None,
            },
        );
    }
    for below in paths {
        let path = format!("{within}{below}");
        let mut file = from_git(reader, path.trim_start_matches('/'), at)?;
        file.target = format!("{}{below}", request.target);
        add(reader, service, file, at)?;
    }
    Some(())
}

fn data_folder(
    reader: &mut StackReader<'_>,
    request: &Request,
    within: &str,
    service: &mut Service,
) -> Option<()> {
    let at = &request.source;
    if looks_like_file(within) && !at.ends_with('/') {
        if request.read_only {
            reader.missing_file(within, at);
        } else {
            let message = format!(
                "{}/{} is not in the repository",
                reader.folder,
                short(within)
            );
            reader.error(
                codes::STACK_FILE,
                at,
                &message,
                &file_hint(reader.folder, &short(at)),
            );
        }
        return None;
    }
    let source = format!("{DATA}/{}/{within}", reader.stack);
    let source = source.trim_end_matches('/').to_owned();
    note_local(service, request, &source);
    let read_only = request.read_only;
    mount(
        service,
        at,
        &request.target,
        Storage::Bind {
            source,
            read_only,
            create: true,
        },
    );
    Some(())
}

/// What to append to a path to get each file at or below it.
fn in_git(reader: &mut StackReader<'_>, within: &str) -> Option<Vec<String>> {
    let path = format!("{}/{within}", reader.folder);
    if reader.snapshot.entries.contains_key(&path) {
        return Some(vec![String::new()]);
    }
    let files = folder::files(reader.snapshot, path.trim_end_matches('/'));
    reader.charge(files.iter().map(|(path, _)| path.len()).sum())?;
    let is_content = |path: &&str| {
        let is_definition = within.is_empty() && (*path == ".env" || COMPOSE_FILES.contains(path));
        !is_definition && !PLACEHOLDERS.contains(&path.rsplit('/').next().unwrap_or(path))
    };
    let paths = files.into_iter().map(|(path, _)| path).filter(is_content);
    Some(paths.map(|path| format!("/{path}")).collect())
}
