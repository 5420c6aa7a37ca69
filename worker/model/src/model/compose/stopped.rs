//! `x-stopped`: which services stay defined without running.

use std::collections::BTreeSet;

use super::reader::StackReader;
use super::stack::{Service, ServiceKind, Stack};
use super::units::SWITCH;
use crate::codes::definitions as codes;
use crate::yaml::{At, Written};

/// The key of a service or of the whole file.
pub(super) fn read(reader: &mut StackReader<'_>, map: &Written) -> Option<At<bool>> {
    let written = map.get("x-stopped").filter(|value| !value.is_map())?;
    let text = reader.text(written)?;
    let is_stopped = text.with(reader.parse(&text, &SWITCH)?);
    if is_stopped.value && !reader.can_stop {
        let message = "this copy of the component ignores `x-stopped`, and would keep running";
        let hint = "run `windlass component update stacks`";
        reader.error(codes::STACK_UNSUPPORTED, &is_stopped, message, hint);
    }
    Some(is_stopped)
}

/// The top-level key spares an application's databases, which backups and one-off commands need.
pub(super) fn services(stack: &Stack, is_all_stopped: bool) -> BTreeSet<String> {
    let is_server = |service: &Service| stack.servers.contains_key(service.name.as_str());
    let is_job = |service: &Service| service.kind == ServiceKind::Job;
    let application = stack.services.values();
    let application = Vec::from_iter(application.filter(|it| !is_server(it) && !is_job(it)));
    let has_exception = application
        .iter()
        .any(|service| service.wishes.is_stopped == Some(false));
    let mut stopped = BTreeSet::new();
    // Dependencies come first in this order.
    for (name, service) in (stack.order.iter()).filter_map(|it| stack.services.get_key_value(it)) {
        let is_spared = match service {
            _ if is_job(service) => has_exception,
            _ => is_server(service) && !application.is_empty(),
        };
        let mut needed = stack.dependencies.get(name).into_iter().flatten();
        let cannot_run = is_job(service) && needed.any(|other| stopped.contains(other));
        let is_wanted = service.wishes.is_stopped;
        if cannot_run || is_wanted.unwrap_or(is_all_stopped && !is_spared) {
            stopped.insert(name.clone());
        }
    }
    stopped
}
