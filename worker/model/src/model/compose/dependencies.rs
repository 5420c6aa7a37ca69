//! `depends_on` and `links`: which services are jobs, and in which order all of them start.

use std::collections::{BTreeMap, BTreeSet};

use super::databases::is_server;
use super::keys;
use super::networks::alias;
use super::reader::StackReader;
use super::stack::{Condition, Dependency, Restart, Service, ServiceKind};
use super::units::{SWITCH, Unit};
use crate::codes::definitions as codes;
use crate::yaml::{At, Written};

type Services = BTreeMap<String, Service>;
type Graph = BTreeMap<String, BTreeSet<String>>;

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

pub(super) struct StartPlan {
    pub(super) order: Vec<String>,
    /// What each service depends on directly, if anything.
    pub(super) dependencies: Graph,
    pub(super) late_jobs: Vec<String>,
}

/// Gives each service its kind, and decides in which order they start.
pub(super) fn settle(reader: &mut StackReader<'_>, services: &mut Services) -> StartPlan {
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
    let names_restarts = services.values().any(|service| {
        let restart = service.wishes.restart;
        restart.is_written() && matches!(restart.value, Restart::Always | Restart::OnFailure)
    });
    for (name, service) in services.iter_mut() {
        let conditions = awaited.remove(name).unwrap_or_default();
        service.wait_healthy = conditions.contains(&Condition::Healthy);
        service.kind = kind(reader, service, &conditions);
        check_count(reader, service);
        if names_restarts && conditions.is_empty() {
            check_one_shot(reader, service);
        }
    }
    plan(reader, services)
}

/// In a file that restarts its servers, a service without `restart` is often a set-up step.
fn check_one_shot(reader: &mut StackReader<'_>, service: &Service) {
    let is_explicit = service.wishes.restart.is_written()
        || service.replicas.is_written()
        || service.global.value;
    if service.kind == ServiceKind::Internal && !is_explicit && !is_server(service) {
        let message = format!(
            "`{}` has no `restart`, but will be restarted whenever it exits",
            service.name
        );
        let hint = "add `restart: \"no\"` to run it once as a job, or `restart: always` if it keeps running";
        reader.warn(codes::STACK_IGNORED, &service.name, &message, hint);
    }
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
        let hint = if is_published {
            "remove this key"
        } else if conditions.is_empty() {
            "write `always` here if it keeps running, or `\"no\"` to run it once as a job; `restart_policy` calls these `any` and `none`"
        } else {
            "remove this key; for a job, depend on it with `condition: service_completed_successfully`"
        };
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

fn plan(reader: &mut StackReader<'_>, services: &Services) -> StartPlan {
    let mut dependencies = Graph::new();
    for (name, service) in services {
        for dependency in &service.wishes.dependencies {
            dependencies
                .entry(name.clone())
                .or_default()
                .insert(dependency.service.clone());
        }
    }
    let late = late_jobs(reader, services);
    // Jobs and what they need start as early as possible.
    let (early, others): (Vec<_>, Vec<_>) = services.values().partition(|service| {
        service.kind == ServiceKind::Job && !late.contains(service.name.as_str())
    });
    let Walk { order, cycles, .. } = sorted(services, early.into_iter().chain(others));
    for (name, dependency) in cycles {
        let message = format!("`{name}` and `{}` wait for each other", dependency.service);
        reader.error(
            codes::STACK_REFERENCE,
            dependency,
            &message,
            "remove this entry",
        );
    }
    let late_jobs = order
        .iter()
        .filter(|name| late.contains(name.as_str()))
        .cloned()
        .collect();
    StartPlan {
        order,
        dependencies,
        late_jobs,
    }
}

/// The jobs that need a published service, directly or through others.
fn late_jobs<'s>(reader: &mut StackReader<'_>, services: &'s Services) -> BTreeSet<&'s str> {
    let mut late = BTreeSet::new();
    // For each service, a published service that it is or needs; and a late job, with the reason.
    let mut needs_published = BTreeMap::<&str, &str>::new();
    let mut needs_late = BTreeMap::<&str, (&str, &str)>::new();
    let order = sorted(services, services.values()).order;
    for service in order.iter().filter_map(|name| services.get(name)) {
        let name = service.name.as_str();
        for dependency in &service.wishes.dependencies {
            let Some(&published) = needs_published.get(dependency.service.as_str()) else {
                continue;
            };
            needs_published.insert(name, published);
            match (
                service.kind,
                needs_late.get(dependency.service.as_str()).copied(),
            ) {
                (ServiceKind::Job, _) => {
                    needs_late.insert(name, (name, published));
                    if late.insert(name) && !reader.runs_late_jobs {
                        let message = format!(
                            "the job `{name}` needs `{published}`, but this copy of the component runs all jobs before published services"
                        );
                        let hint = "run `windlass component update stacks`";
                        reader.error(codes::STACK_JOB, dependency, &message, hint);
                    }
                }
                (ServiceKind::Published, Some((job, published))) => {
                    let message = format!(
                        "`{name}` cannot wait for the job `{job}`, which needs `{published}` and so runs after all published services"
                    );
                    let hint = format!(
                        "remove `ports` from `{published}` if only this stack uses it, or remove this entry if `{name}` can start first"
                    );
                    reader.error(codes::STACK_JOB, dependency, &message, &hint);
                }
                (_, reason) => needs_late.extend(reason.map(|reason| (name, reason))),
            }
        }
        if service.kind == ServiceKind::Published {
            needs_published.insert(name, name);
        }
    }
    late
}

/// The services in the `preferred` order, but each after its dependencies.
fn sorted<'s>(services: &'s Services, preferred: impl Iterator<Item = &'s Service>) -> Walk<'s> {
    let mut walk = Walk {
        services,
        open: BTreeSet::new(),
        order: Vec::new(),
        cycles: Vec::new(),
    };
    for service in preferred {
        walk.visit(service);
    }
    walk
}

struct Walk<'s> {
    services: &'s Services,
    open: BTreeSet<&'s str>,
    order: Vec<String>,
    /// The entries that close a cycle, each with its service.
    cycles: Vec<(&'s str, &'s At<Dependency>)>,
}

impl<'s> Walk<'s> {
    fn visit(&mut self, service: &'s Service) {
        if self.order.contains(&service.name.value) {
            return;
        }
        self.open.insert(&service.name);
        for dependency in &service.wishes.dependencies {
            let Some(other) = self.services.get(&dependency.service) else {
                continue;
            };
            if self.open.contains(other.name.as_str()) {
                self.cycles.push((service.name.as_str(), dependency));
            } else {
                self.visit(other);
            }
        }
        self.open.remove(service.name.as_str());
        self.order.push(service.name.value.clone());
    }
}
