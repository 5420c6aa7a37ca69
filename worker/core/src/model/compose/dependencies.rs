//! `depends_on` and `links`: which services are jobs, and in which order all of them start.

use std::collections::{BTreeMap, BTreeSet};

use super::keys;
use super::networks::alias;
use super::reader::StackReader;
use super::stack::{Condition, Dependency, Restart, Service, ServiceKind};
use super::units::{SWITCH, Unit};
use crate::codes::definitions as codes;
use crate::yaml::{At, Written};

type Services = BTreeMap<String, Service>;

const CONDITION: Unit<Condition> = Unit {
    parse: |text| match text {
        "service_started" => Some(Condition::Started),
        "service_healthy" => Some(Condition::Healthy),
        "service_completed_successfully" => Some(Condition::Completed),
        _ => None,
    },
    hint: "write `service_started`, `service_healthy` or `service_completed_successfully`",
};

fn started(name: &At<String>) -> At<Dependency> {
    name.with(Dependency {
        service: name.value.clone(),
        condition: Condition::Started,
        required: true,
    })
}

pub(super) fn read(reader: &mut StackReader<'_>, node: &Written, service: &mut Service) {
    let dependencies = &mut service.wishes.dependencies;
    match node.get("depends_on").filter(|listed| listed.is_map()) {
        Some(map) => dependencies.extend(map.entries().iter().map(|(name, options)| {
            reader.check_keys(options, &keys::DEPENDENCY);
            name.with(Dependency {
                service: name.value.clone(),
                condition: reader
                    .value(options, "condition", &CONDITION)
                    .unwrap_or(Condition::Started),
                required: reader.value(options, "required", &SWITCH).unwrap_or(true),
            })
        })),
        None => dependencies.extend(reader.list(node, "depends_on").iter().map(started)),
    }
    for link in reader.list(node, "links") {
        let (other, name) = link.split_once(':').unwrap_or((&link, &link));
        dependencies.push(started(&link.with(other.to_owned())));
        let name = alias(reader, &link.with(name.to_owned()));
        service
            .wishes
            .links
            .extend(name.map(|name| (other.to_owned(), name)));
    }
}

/// Gives each service its kind, and returns the order in which they start.
pub(super) fn settle(reader: &mut StackReader<'_>, services: &mut Services) -> Vec<String> {
    let names: Vec<String> = services.keys().cloned().collect();
    let known: Vec<&str> = names.iter().map(String::as_str).collect();
    let (mut awaited, mut links) = (BTreeMap::<String, Vec<Condition>>::new(), Vec::new());
    for service in services.values_mut() {
        links.append(&mut service.wishes.links);
        service.wishes.dependencies.retain(|it| {
            let exists = names.contains(&it.service);
            if exists {
                awaited.entry(it.service.clone()).or_default().push(it.condition);
            } else if it.required {
                let hint = "remove this entry, or list the service's profile in `COMPOSE_PROFILES` in `.env`";
                reader.unknown("active service", &it.with(it.service.clone()), &known, hint);
            }
            exists
        });
    }
    for (other, name) in links {
        let networks = services
            .get_mut(&other)
            .into_iter()
            .flat_map(|it| &mut it.networks);
        for network in networks.filter(|network| network.name != "host") {
            network.aliases.insert(name.clone());
        }
    }
    for (name, service) in services.iter_mut() {
        let conditions = awaited.remove(name).unwrap_or_default();
        service.wait_healthy = conditions.contains(&Condition::Healthy);
        service.kind = kind(reader, service, &conditions);
        check_count(reader, service);
    }
    order(reader, services)
}

/// `conditions`: what the services that depend on this one wait for.
fn kind(reader: &mut StackReader<'_>, service: &Service, conditions: &[Condition]) -> ServiceKind {
    let restart = service.wishes.restart;
    let is_job = conditions.contains(&Condition::Completed) || restart.value == Restart::Job;
    if let Some(schedule) = service
        .schedule
        .as_ref()
        .filter(|_| is_job || service.wait_healthy)
    {
        let message = "a scheduled service cannot be a job, and no service can wait for it";
        reader.error(
            codes::STACK_JOB,
            schedule,
            message,
            "move `x-schedule` to a second service that `extends` this one",
        );
    }
    if let Some(port) = service
        .ports
        .first()
        .filter(|_| is_job || service.schedule.is_some())
    {
        let message = format!(
            "`{}` runs to completion, so it cannot publish ports",
            service.name
        );
        reader.error(
            codes::STACK_JOB,
            port,
            &message,
            "remove `ports` from this service",
        );
    }
    if service.schedule.is_some() {
        return ServiceKind::Scheduled;
    }
    let is_published = !service.ports.is_empty() || service.has_host_network();
    if is_job || restart.value == Restart::Never && !is_published && conditions.is_empty() {
        return ServiceKind::Job;
    }
    if restart.value == Restart::Never || restart.value == Restart::OnFailure && !is_published {
        let message = format!(
            "`{}` is restarted whenever it exits, even after a success",
            service.name
        );
        let hint = "write `restart: always`; for a job, depend on it with `condition: service_completed_successfully`";
        reader.warn(codes::STACK_IGNORED, &restart, &message, hint);
    }
    if is_published {
        ServiceKind::Published
    } else {
        ServiceKind::Internal
    }
}

fn check_count(reader: &mut StackReader<'_>, service: &Service) {
    let (name, replicas) = (&service.name, &service.replicas);
    let is_pinned = !service.wishes.constraints.is_empty();
    match service.kind {
        ServiceKind::Internal => {}
        ServiceKind::Published if replicas.value == 0 => {
            let message = format!("`{name}` is published, so it runs on each of its nodes");
            reader.error(
                codes::STACK_PLACEMENT,
                replicas,
                &message,
                "to stop it, remove the service or give it `profiles: [off]`",
            );
        }
        ServiceKind::Published if replicas.value > 1 || replicas.is_written() && !is_pinned => {
            let message =
                format!("`{name}` is published, so it has one instance on each of its nodes");
            reader.warn(
                codes::STACK_IGNORED,
                replicas,
                &message,
                "remove the number of replicas; `x-node: NODE` runs it once",
            );
        }
        ServiceKind::Published => {}
        _ if service.global.value => {
            reader.error(
                codes::STACK_JOB,
                &service.global,
                &format!("`{name}` runs on one node at a time"),
                "remove `mode`",
            );
        }
        _ if replicas.value != 1 => {
            reader.error(
                codes::STACK_JOB,
                replicas,
                &format!("`{name}` runs once at a time"),
                "remove the number of replicas",
            );
        }
        _ => {}
    }
}

/// Dependencies first; jobs and what they need as early as possible.
fn order(reader: &mut StackReader<'_>, services: &Services) -> Vec<String> {
    let mut walk = Walk {
        services,
        open: BTreeSet::new(),
        order: Vec::new(),
    };
    let (jobs, others): (Vec<_>, Vec<_>) = services
        .values()
        .partition(|it| it.kind == ServiceKind::Job);
    for job in jobs {
        walk.visit(reader, job, Some(&job.name));
    }
    for service in others {
        walk.visit(reader, service, None);
    }
    walk.order
}

struct Walk<'s> {
    services: &'s Services,
    open: BTreeSet<&'s str>,
    order: Vec<String>,
}

impl<'s> Walk<'s> {
    /// `job`: the job that needs this service.
    fn visit(
        &mut self,
        reader: &mut StackReader<'_>,
        service: &'s Service,
        job: Option<&At<String>>,
    ) {
        if self.order.contains(&service.name.value) {
            return;
        }
        self.open.insert(&service.name);
        for dependency in &service.wishes.dependencies {
            let Some(other) = self.services.get(&dependency.service) else {
                continue;
            };
            let name = &other.name;
            if self.open.contains(name.as_str()) {
                let message = format!("`{}` and `{name}` wait for each other", service.name);
                reader.error(
                    codes::STACK_REFERENCE,
                    dependency,
                    &message,
                    "remove this entry",
                );
                continue;
            }
            if let Some(job) = job.filter(|_| other.kind == ServiceKind::Published) {
                let message = format!(
                    "the job `{job}` needs `{name}`, but jobs run before published services start"
                );
                let hint = format!(
                    "remove `ports` from `{name}` if only this stack uses it, or remove this entry"
                );
                reader.error(codes::STACK_JOB, dependency, &message, &hint);
            }
            self.visit(reader, other, job);
        }
        self.open.remove(service.name.as_str());
        self.order.push(service.name.value.clone());
    }
}
