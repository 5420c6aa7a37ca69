//! Finds the port that the site leads to.

use anyhow::{Result, bail};
use windlass_model::collect::prefer;
use windlass_model::model::compose_syntax::{is_backend, is_proxy};

use super::frameworks::Topic;
use super::missing::MissingAnswer;
use super::project_service::ProjectService;
use super::{AppProject, AppProposal};
use crate::app::compose::file::{dependencies, items};
use crate::app::compose::ports;
use crate::app::compose::ports::tcp_port;
use crate::app::image::{is_background, is_companion};
use crate::app::platform::{Declared, command};
use crate::app::source::given::AppSource;
use crate::app::words::{find, has_word};

const NOT_HTTP: [u16; 16] = [
    22, 25, 53, 143, 443, 465, 587, 993, 1025, 2222, 3306, 5432, 5672, 6379, 8443, 9229,
];
const LISTENS: &str =
    r"(?:0\.0\.0\.0:|\[::\]:|http(?:-socket)? ?=? ?:|(?:-b|--bind)[ =]:|--port[ =])(\d{2,5})\b";
/// Images whose published Compose files name no port.
const IMAGE_PORTS: [(&str, u16); 4] = [
    ("ghost", 2368),
    ("plausible", 8000),
    ("wordpress", 80),
    ("apache", 80),
];

/// A port that could serve the site.
struct Candidate<'v> {
    service: &'v ProjectService,
    port: u16,
    source: String,
    evidence: PortEvidence,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum PortEvidence {
    Published,
    Declared,
    Guessed,
}

/// Where nothing declares a port: the port, and what tells of it.
fn guessed_port(view: &ProjectService, project: &AppProject) -> Option<(u16, String)> {
    let environment = project.environment(&view.keys);
    let in_key = |key, pattern| find(pattern, &view.line(project, key)?);
    let by_image = IMAGE_PORTS
        .iter()
        .find(|(word, _)| has_word(word, &view.base))
        .map(|(_, port)| *port);
    let by_image = by_image.or_else(|| {
        (view.is_built && is_proxy(&view.base)).then_some(if view.base.contains("unprivileged") {
            8080
        } else {
            80
        })
    });
    let by_code = view.code.first(Topic::Port).filter(|_| view.is_built);
    let guesses = [
        (
            in_key("healthcheck", r"localhost:(\d+)"),
            project.shown.as_str(),
        ),
        (
            find(
                LISTENS,
                &(view.command(project) + "\n" + &view.entrypoint(project)),
            ),
            "its command",
        ),
        (
            project
                .given
                .get("PORT")
                .or_else(|| environment.get("PORT"))
                .cloned(),
            "PORT",
        ),
        (view.stage.variables.get("PORT").cloned(), &view.dockerfile),
        (by_image.map(|port| port.to_string()), &view.base),
        (
            by_code.map(|fact| fact.value.clone()),
            by_code.map_or("", |fact| &fact.file),
        ),
        (
            project.sets_port.then(|| "8080".to_owned()),
            "default, in PORT",
        ),
    ];
    guesses
        .into_iter()
        .find_map(|(port, source)| Some((port?.parse().ok()?, source.to_owned())))
}

/// The port to which the removed proxy, or one outside the project, led.
pub(super) fn routed_port(
    project: &AppProject,
    view: &ProjectService,
    routes: &str,
) -> Option<u16> {
    let by_name = find(
        &format!(r"[\s/]{}:(\d+)", regex::escape(&view.name)),
        routes,
    );
    by_name
        .or_else(|| find(r"server\.port=(\d+)", &view.line(project, "labels")?))?
        .parse()
        .ok()
}

fn candidates<'v>(
    project: &AppProject,
    views: &'v [ProjectService],
    routes: &str,
) -> Vec<Candidate<'v>> {
    let (published, mut all) = (
        ports::entries(&project.compose),
        Vec::<Candidate<'v>>::new(),
    );
    for service in views.iter().filter(|view| !is_backend(&view.base)) {
        let mut add = |port: u16, source: &str, evidence| {
            let is_fastcgi =
                port == 9000 && service.base.contains("fpm") && evidence != PortEvidence::Published;
            if !is_fastcgi
                && !all
                    .iter()
                    .any(|other| other.service.name == service.name && other.port == port)
            {
                all.push(Candidate {
                    service,
                    port,
                    source: source.to_owned(),
                    evidence,
                });
            }
        };
        for entry in published
            .iter()
            .filter(|entry| entry.is_tcp && entry.service == service.name)
        {
            add(entry.target, &project.shown, PortEvidence::Published);
        }
        if let Some(port) = routed_port(project, service, routes) {
            add(port, "the proxy's settings", PortEvidence::Declared);
        }
        for port in items(&service.keys, "expose")
            .iter()
            .filter_map(|node| tcp_port(&project.compose.value(node)?))
        {
            add(port, &project.shown, PortEvidence::Declared);
        }
        for port in &service.stage.tcp_ports {
            add(*port, &service.dockerfile, PortEvidence::Declared);
        }
        if let Some((port, source)) = guessed_port(service, project) {
            add(port, &source, PortEvidence::Guessed);
        }
    }
    all
}

/// A written Dockerfile with a port configures its server itself, whatever the platform's had.
fn declared_port(
    option: Option<u16>,
    source: &AppSource,
    views: &[ProjectService],
) -> Option<Declared<u16>> {
    if let Some(value) = option {
        let file = "--port";
        return Some(Declared { value, file });
    }
    let declaration = &source.declaration;
    let in_command = declaration.web.as_ref().and_then(|web| {
        let value = command::port_in(&source.web_command()?)?;
        Some(Declared {
            value,
            file: web.file,
        })
    });
    let is_fixed =
        source.written.is_some() && views.iter().any(|it| !it.stage.tcp_ports.is_empty());
    declaration
        .port
        .clone()
        .filter(|_| !is_fixed)
        .or(in_command)
}

pub(super) fn choose(
    source: &AppSource,
    project: &AppProject,
    views: &[ProjectService],
    routes: &str,
    proposal: &mut AppProposal,
) -> Result<()> {
    let settings = &proposal.options.settings;
    let given = declared_port(settings.port, source, views);
    let (named, wanted) = (settings.service.clone(), given.as_ref().map(|it| it.value));
    let is_named = |it: &Candidate<'_>| named.as_ref() == Some(&it.service.name);
    let has_application = views
        .iter()
        .any(|view| !view.is_tool() && !is_companion(&view.base));
    let mut found = candidates(project, views, routes);
    found.retain(|it| {
        wanted.map_or_else(
            || {
                !NOT_HTTP.contains(&it.port)
                    && (is_named(it) || !(has_application && it.service.is_tool()))
            },
            |wanted| wanted == it.port,
        )
    });
    if let Some(port) = wanted.filter(|_| found.is_empty()) {
        if let Some(entry) = ports::entries(&project.compose)
            .iter()
            .find(|entry| entry.host() == Some(port))
        {
            bail!(
                "--port is the container's port: give --port {}",
                entry.target
            );
        }
        found.extend(views.iter().map(|service| Candidate {
            service,
            port,
            source: String::new(),
            evidence: PortEvidence::Guessed,
        }));
        prefer(&mut found, is_named);
        prefer(&mut found, |it| {
            !is_companion(&it.service.base) && !it.service.is_tool()
        });
        prefer(&mut found, |it| it.service.is_built);
    }
    prefer(&mut found, |it| it.evidence == PortEvidence::Published);
    prefer(&mut found, is_named);
    narrow(project, routes, &mut found);
    if found.len() != 1 {
        let choices = found.iter().map(|it| (it.service.name.clone(), it.port));
        let question = MissingAnswer::Site(choices.collect(), project.shown.clone());
        proposal.missing.push(question);
    }
    if let Some(first) = found.first() {
        let (service, port, source) = (first.service, &first.port, &first.source);
        proposal.app.site.service.clone_from(&service.name);
        proposal.app.site.port = *port;
        proposal.row(
            "port",
            format!("{port} of {}", service.name),
            given.map_or(source.as_str(), |it| it.file),
        );
    }
    Ok(())
}

/// Keeps the likeliest candidates, the best first.
fn narrow(project: &AppProject, routes: &str, found: &mut Vec<Candidate<'_>>) {
    prefer(found, |it| it.evidence != PortEvidence::Guessed);
    prefer(found, |it| !is_background(&it.service.name));
    let names = Vec::from_iter(found.iter().map(|it| it.service.name.clone()));
    prefer(found, |it| {
        let needed = dependencies(&it.service.keys);
        let is_behind = |name: &String| needed.iter().any(|(other, _)| other == name);
        let mut others = names.iter().filter(|name| **name != it.service.name);
        is_proxy(&it.service.base) && others.all(is_behind)
    });
    if found
        .iter()
        .all(|it| it.evidence != PortEvidence::Published)
    {
        prefer(found, |it| {
            routed_port(project, it.service, routes) == Some(it.port)
        });
        prefer(found, |it| {
            ["web", "app", "server", "frontend", "django"].contains(&it.service.name.as_str())
        });
    }
    if found
        .windows(2)
        .all(|pair| pair[0].service.name == pair[1].service.name)
    {
        prefer(found, |it| it.port == 80);
    }
    found.sort_by_key(|it| it.port != 80);
}
