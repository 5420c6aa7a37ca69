//! Reads a stack's Compose file from top to bottom.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::image_name::{ImageName, is_backend, is_proxy};
use super::mounted_files::{self, FileSources};
use super::networks::{self, Networks};
use super::reader::{StackReader, short};
use super::stack::{Constraint, Service, ServiceKind, Stack};
use super::text::{Interpolated, PRIVATE};
use super::units::{Unit, is_name};
use super::volumes::{self, Volumes};
use super::{
    addresses, build, data_folders, databases, dependencies, deploy, environment, extends,
    follow_rule, keys, mounts, placement, ports, process, replacement, start_order, stopped,
};
use crate::codes::definitions as codes;
use crate::collect::CollectMap as _;
use crate::encrypted_secrets;
use crate::finding::{Finding, Location};
use crate::ids::NodeName;
use crate::model::Model;
use crate::yaml::{At, Written, as_tree};

const LARGEST_FILE: usize = 256 * 1024;
const MOST_SERVICES: usize = 100;

const SECRET_NAME: Unit<String> = Unit {
    parse: |text| Some(text.to_ascii_lowercase()).filter(|it| encrypted_secrets::is_name(it)),
    hint: "write a secret's name with letters, digits and `_`",
};

struct Declarations<'n> {
    networks: Networks,
    volumes: Volumes,
    files: [FileSources<'n>; 2],
    /// The top-level `x-node`.
    node: Option<At<String>>,
}

/// The stack as far as it can be read. `nodes` are those that run stacks.
pub(super) fn read(
    reader: &mut StackReader<'_>,
    model: &Model,
    nodes: &[NodeName],
) -> Option<Stack> {
    let document = parse(reader)
        .map_err(|finding| reader.report(*finding))
        .ok()?;
    reader.check_keys(&document, &keys::TOP);
    follow_rule::check(reader, &document);
    if extension(&document, "x-secrets").is_some() {
        for name in reader.list(&document, "x-secrets") {
            let (secret, at) = (reader.parse(&name, &SECRET_NAME), reader.at(&name));
            reader
                .state
                .declared
                .extend(secret.map(|secret| (secret, at)));
        }
    }
    environment::read_dotenv(reader);
    let mut services = services(reader, &document)?;
    let start = dependencies::settle(reader, &mut services);
    placement::place(reader, model, nodes, &mut services);
    let mut stack = Stack {
        name: reader.stack.to_owned(),
        file: reader.file.to_owned(),
        database: database(reader, &document, model, &services),
        version: version(&services),
        images: services.values().map(|it| it.image.clone()).collect(),
        order: start.order,
        dependencies: start.dependencies,
        late_jobs: start.late_jobs,
        servers: databases::servers(&services),
        service_labels: service_labels(&services),
        builds: std::mem::take(&mut reader.state.builds),
        ..Stack::default()
    };
    let of_builds = stack
        .builds
        .values()
        .flat_map(|build| build.settings.secrets.values());
    let texts = services.values().flat_map(Service::texts).chain(of_builds);
    for name in texts.flat_map(Interpolated::references) {
        if !name.starts_with(PRIVATE) {
            stack.secrets.insert(name.to_owned());
        } else if let Some((key, literal)) = reader.state.private.remove_entry(name) {
            stack.private.insert(key, literal);
        }
    }
    stack.services = services;
    let is_all_stopped = stopped::read(reader, &document).is_some_and(|it| it.value);
    stack.stopped = stopped::services(&stack, is_all_stopped);
    stack.replacement = replacement::of_services(reader, &stack);
    databases::check(reader, &stack);
    data_folders::check(reader, &stack);
    addresses::check(reader, &document);
    start_order::check(reader, &stack);
    Some(stack)
}

fn service_labels(services: &BTreeMap<String, Service>) -> BTreeMap<String, BTreeSet<String>> {
    let labels = services
        .iter()
        .map(|(name, service)| (name.clone(), service.wishes.service_labels.clone()));
    labels.filter(|(_, keys)| !keys.is_empty()).collect_map()
}

fn parse(reader: &StackReader<'_>) -> Result<Written, Box<Finding>> {
    let bytes = reader.snapshot.file(reader.file).unwrap_or_default();
    if bytes.len() > LARGEST_FILE {
        let finding = Finding::error(codes::STACK_LIMIT, "the file exceeds 256 KiB");
        let finding = finding.at(Location::file(reader.file));
        return Err(Box::new(finding.hint("split it into several stacks")));
    }
    // The parser drops tags, which would turn these two into their opposite.
    let is_tagged = |line: &str| {
        let code = line.split(" #").next().filter(|it| !it.starts_with('#'));
        let words: Vec<&str> = code.unwrap_or_default().split_whitespace().collect();
        words.iter().enumerate().any(|(index, word)| {
            let before = words[..index].last();
            let begins_value = before.is_none_or(|it| it.ends_with(':') || it.starts_with('&'));
            begins_value && matches!(*word, "!reset" | "!override")
        })
    };
    let text = String::from_utf8_lossy(bytes);
    if let Some((line, _)) = (1..).zip(text.lines()).find(|(_, line)| is_tagged(line)) {
        let message = "`!reset` and `!override` are not supported";
        let finding = Finding::error(codes::STACK_UNSUPPORTED, message).at(Location::new(
            reader.file,
            line,
            1,
        ));
        return Err(Box::new(
            finding.hint("remove the tag, and share common keys with `<<: *ANCHOR`"),
        ));
    }
    as_tree(reader.file, bytes)
}

/// One of Windlass's top-level keys. Files also use these names to hold a map for an anchor.
fn extension<'n>(document: &'n Written, key: &str) -> Option<&'n Written> {
    document.get(key).filter(|value| !value.is_map())
}

fn services(reader: &mut StackReader<'_>, document: &Written) -> Option<BTreeMap<String, Service>> {
    let entries = reader.entries(document.get("services"));
    let Some(listed) = document.get("services").filter(|_| !entries.is_empty()) else {
        let hint = "write them below `services:`, or delete the stack's folder";
        reader.error(
            codes::MISSING_KEY,
            document,
            "the file has no services",
            hint,
        );
        return None;
    };
    if let Some((name, _)) = entries.get(MOST_SERVICES) {
        let message = format!("the stack has more than {MOST_SERVICES} services");
        reader.error(
            codes::STACK_LIMIT,
            name,
            &message,
            "split it into several stacks",
        );
        return None;
    }
    let declarations = Declarations {
        networks: networks::declared(reader, document),
        volumes: volumes::declared(reader, document),
        files: ["configs", "secrets"].map(|key| mounted_files::declared(reader, document, key)),
        node: extension(document, "x-node").and_then(|node| reader.text(node)),
    };
    let mut active = Vec::new();
    for (name, node) in entries {
        let node = extends::resolved(reader, listed, node);
        if !is_name(name, "_-") {
            let message = format!("a service cannot be called `{}`", short(name));
            let hint =
                "rename it: letters, digits, `_` and `-`, with a letter or digit at both ends";
            reader.error(codes::STACK_NAME, name, &message, hint);
        } else if is_active(reader, name, &node) {
            active.push((name, node));
        }
        if reader.is_exhausted() {
            return None;
        }
    }
    let [_, secrets] = &declarations.files;
    let mut built = build::read_all(reader, &active, secrets);
    let mut services = BTreeMap::new();
    for (name, node) in active {
        let image = built.remove(name.as_str());
        let service = service(reader, name, &node, image, &declarations);
        services.insert(name.value.clone(), service);
        if reader.is_exhausted() {
            return None;
        }
    }
    Some(services)
}

fn is_active(reader: &mut StackReader<'_>, name: &At<String>, node: &Written) -> bool {
    let profiles = reader.list(node, "profiles");
    let active = reader.variable("COMPOSE_PROFILES").unwrap_or_default();
    let is_listed = |it: &str| {
        profiles
            .iter()
            .any(|profile| it == "*" || profile.value == it)
    };
    let Some(first) = profiles
        .first()
        .filter(|_| !active.0.split(',').map(str::trim).any(is_listed))
    else {
        return true;
    };
    let message =
        format!("the service `{name}` is left out, because none of its profiles is active");
    let hint = format!(
        "to deploy it, add `COMPOSE_PROFILES={}` to {}/.env",
        short(first),
        reader.folder
    );
    reader.warn(codes::STACK_IGNORED, first, &message, &hint);
    false
}

fn service(
    reader: &mut StackReader<'_>,
    name: &At<String>,
    node: &Written,
    built_image: Option<String>,
    declared: &Declarations<'_>,
) -> Service {
    let mut service = Service {
        name: name.clone(),
        ..Service::default()
    };
    reader.check_keys(node, &keys::SERVICE);
    let image = built_image.or_else(|| process::image(reader, node, name));
    service.image = image.unwrap_or_default();
    process::read(reader, node, &mut service);
    environment::read(reader, node, &mut service);
    deploy::read(reader, node, &mut service);
    dependencies::read(reader, node, &mut service);
    ports::read(reader, node, &mut service);
    networks::read(reader, node, &declared.networks, &mut service);
    mounts::read(reader, node, &declared.volumes, &mut service);
    for sources in &declared.files {
        sources.read(reader, node, &mut service);
    }
    let constraints = &mut service.wishes.constraints;
    if !constraints
        .iter()
        .any(|it| matches!(it.value, Constraint::On(_)))
    {
        if service.global.value && declared.node.is_some() {
            let message =
                format!("`{name}` is global, but the top-level `x-node` keeps it on one node");
            let hint = "move `x-node` to the services that are to run only there";
            reader.warn(codes::STACK_PLACEMENT, &service.global, &message, hint);
        }
        let pin = declared.node.iter();
        constraints.extend(pin.map(|node| node.with(Constraint::On(vec![node.value.clone()]))));
    }
    service
}

fn database(
    reader: &mut StackReader<'_>,
    document: &Written,
    model: &Model,
    services: &BTreeMap<String, Service>,
) -> Option<String> {
    let name = reader.text(extension(document, "x-database")?)?;
    let defined = model.definitions.get("databases");
    let known: Vec<&str> = defined
        .iter()
        .flat_map(|it| it.keys())
        .map(|it| it.as_str())
        .collect();
    let file = format!("databases/{}.yaml", short(&name));
    // A file that could not be read has a finding already.
    if !known.contains(&name.as_str())
        && (defined.is_none() || reader.snapshot.file(&file).is_none())
    {
        let first = if defined.is_none() {
            "run `windlass component add databases` with galera or postgresql, and "
        } else {
            ""
        };
        reader.unknown("database", &name, &known, &format!("{first}write {file}"));
    }
    for service in services.values() {
        if service.networks.iter().any(|it| it.aliases.contains("db")) {
            let message = "with `x-database`, the host name `db` belongs to the cluster's database";
            let hint = "rename this service or its alias `db`, or remove `x-database`";
            reader.error(codes::STACK_NAME, &service.name, message, hint);
        }
    }
    Some(name.value)
}

/// That of the image with the application's own code.
fn version(services: &BTreeMap<String, Service>) -> String {
    let rank = |it: &&Service| {
        (
            matches!(it.kind, ServiceKind::Job | ServiceKind::Scheduled),
            is_backend(&it.image),
            is_proxy(&it.image) || is_proxy(&it.name),
            Reverse(
                services
                    .values()
                    .filter(|other| other.image == it.image)
                    .count(),
            ),
            it.kind != ServiceKind::Published,
            it.name.line,
            it.name.column,
        )
    };
    let image = services
        .values()
        .min_by_key(rank)
        .map_or("", |it| &it.image);
    ImageName::parse(image)
        .version()
        .unwrap_or_default()
        .to_owned()
}
