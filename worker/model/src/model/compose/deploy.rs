//! How often, where and with which resources a service runs.

use super::keys;
use super::reader::StackReader;
use super::schedule::SCHEDULE;
use super::stack::{Constraint, Replacement, Restart, Service};
use super::stopped;
use super::units::{BYTES, LIMIT, MILLICORES, Unit};
use crate::codes::definitions as codes;
use crate::yaml::{At, Written, YamlContent};

const REPLICAS: Unit<u64> = Unit {
    parse: |text| text.parse().ok().filter(|count| *count <= 100),
    hint: "write a number from 0 to 100",
};

const RESTART: Unit<Restart> = Unit {
    parse: |text| match text.split(':').next()? {
        "always" | "unless-stopped" | "any" => Some(Restart::Always),
        "on-failure" => Some(Restart::OnFailure),
        "no" | "false" | "none" => Some(Restart::Never),
        _ => None,
    },
    hint: "write `always`, or remove the key",
};

enum Mode {
    Replicated,
    Global,
    Job,
}

const MODE: Unit<Mode> = Unit {
    parse: |text| match text {
        "replicated" => Some(Mode::Replicated),
        "global" => Some(Mode::Global),
        "replicated-job" => Some(Mode::Job),
        _ => None,
    },
    hint: "write `replicated`, `global` or `replicated-job`",
};

/// `None` for one that every node meets.
const CONSTRAINT: Unit<Option<Constraint>> = Unit {
    parse: |text| {
        let (attribute, value) = text.split_once("==").or_else(|| text.split_once("!="))?;
        match (attribute.trim(), text.contains("=="), value.trim()) {
            ("node.hostname", true, node) => Some(Some(Constraint::On(vec![node.to_owned()]))),
            ("node.hostname", false, node) => Some(Some(Constraint::NotOn(node.to_owned()))),
            ("node.role", true, "manager")
            | ("node.role", false, "worker")
            | ("node.platform.os", true, "linux") => Some(None),
            _ => None,
        }
    },
    hint: "remove this constraint, or write `node.hostname == NODE` or `node.hostname != NODE`",
};

fn placed<T>(
    reader: &mut StackReader<'_>,
    map: &Written,
    key: &str,
    unit: &Unit<T>,
) -> Option<At<T>> {
    Some(map.get(key)?.with(reader.value(map, key, unit)?))
}

pub(super) fn read(reader: &mut StackReader<'_>, node: &Written, service: &mut Service) {
    service.schedule = placed(reader, node, "x-schedule", &SCHEDULE);
    service.replicas = placed(reader, node, "scale", &REPLICAS).unwrap_or(At::nowhere(1));
    service.wishes.restart = placed(reader, node, "restart", &RESTART).unwrap_or_default();
    service.wishes.constraints.extend(own_nodes(reader, node));
    service.wishes.is_stopped = stopped::read(reader, node).map(|it| it.value);
    service.limits.memory = reader.value(node, "mem_limit", &BYTES);
    service.limits.cpus = reader.value(node, "cpus", &MILLICORES);
    service.limits.pids = processes(reader, node, "pids_limit");
    service.reservations.memory = reader.value(node, "mem_reservation", &BYTES);
    let Some(deploy) = reader.section(node, "deploy", &keys::DEPLOY) else {
        return;
    };
    service.replicas = placed(reader, deploy, "replicas", &REPLICAS).unwrap_or(service.replicas);
    service.wishes.replacement = update_order(reader, deploy);
    let policy = reader.section(deploy, "restart_policy", &keys::RESTART_POLICY);
    let restart = policy.and_then(|policy| placed(reader, policy, "condition", &RESTART));
    service.wishes.restart = restart.unwrap_or(service.wishes.restart);
    if let Some(mode) = placed(reader, deploy, "mode", &MODE) {
        match mode.value {
            Mode::Replicated => {}
            Mode::Global => service.global = mode.with(true),
            Mode::Job => service.wishes.restart = mode.with(Restart::Job),
        }
    }
    if let Some(placement) = reader.section(deploy, "placement", &keys::PLACEMENT) {
        for text in reader.list(placement, "constraints") {
            let constraint = reader.parse(&text, &CONSTRAINT).flatten();
            service
                .wishes
                .constraints
                .extend(constraint.map(|it| text.with(it)));
        }
    }
    if let Some(node) = reader.section(deploy, "resources", &keys::RESOURCES) {
        resources(reader, node, service);
    }
}

/// A service's `x-node`: a node, or a list of them.
fn own_nodes(reader: &mut StackReader<'_>, node: &Written) -> Option<At<Constraint>> {
    let written = node.get("x-node")?;
    let names = match &written.value {
        YamlContent::List(items) if !items.is_empty() => reader.list(node, "x-node"),
        _ => vec![reader.field(node, "x-node")?],
    };
    let names = Vec::from_iter(names.into_iter().map(|name| name.value));
    (!names.is_empty()).then(|| written.with(Constraint::On(names)))
}

/// Earlier releases ignored the key, so a mistake in it is no error.
fn update_order(reader: &mut StackReader<'_>, deploy: &Written) -> Option<At<Replacement>> {
    let order = reader.ignored(deploy.get("update_config")?, "order")?;
    if order.value == "start-first" {
        return Some(order.with(Replacement::Beside));
    }
    if order.value != "stop-first" {
        let (message, hint) = (
            "this `order` is unknown, so the service stops first",
            "write `start-first` or `stop-first`",
        );
        reader.warn(codes::STACK_IGNORED, &order, message, hint);
    }
    Some(order.with(Replacement::Owner))
}

fn processes(reader: &mut StackReader<'_>, map: &Written, key: &str) -> Option<u64> {
    u64::try_from(reader.value(map, key, &LIMIT)?).ok()
}

fn resources(reader: &mut StackReader<'_>, node: &Written, service: &mut Service) {
    let parts = [
        ("limits", &keys::LIMITS, &mut service.limits),
        (
            "reservations",
            &keys::RESERVATIONS,
            &mut service.reservations,
        ),
    ];
    for (key, known, resources) in parts {
        if let Some(map) = reader.section(node, key, known) {
            resources.memory = reader.value(map, "memory", &BYTES).or(resources.memory);
            resources.cpus = reader.value(map, "cpus", &MILLICORES).or(resources.cpus);
            resources.pids = processes(reader, map, "pids").or(resources.pids);
        }
    }
}
