//! Finds the application among a project's services, and removes what the cluster does not need.

use std::path::Path;

use anyhow::{Context as _, Result, bail};
use windlass_model::collect::prefer;
use windlass_model::model::compose_syntax::{
    ImageName, is_backend, is_proxy, unportable, variables_in,
};

use super::frameworks::code;
use super::project_service::ProjectService;
use super::{AppProject, AppProposal, further_sites, mounts, site_port};
use crate::app::compose::file::{dependencies, flow, items};
use crate::app::compose::ports;
use crate::app::image::{is_background, is_companion};
use crate::app::source::folder::listed;
use crate::app::source::given::AppSource;
use crate::app::source::locate::DEVELOPMENT;
use crate::app::source::omitted::OmissionReason;
use crate::app::source::paths;
use crate::app::source::paths::PathUse;
use crate::app::words::is_match;
use crate::shell_word::quoted;

pub(super) const STARTS_DEVELOPMENT_SERVER: &str = "{} starts a development server, which may show errors and settings to visitors. Give it a command for production.";

/// Returns the application's main service.
pub(super) fn choose(
    source: &AppSource,
    project: &mut AppProject,
    proposal: &mut AppProposal,
) -> Result<ProjectService> {
    for path in paths::used(&project.compose, &project.dir) {
        source.refuse_outside(&path.from)?;
        if path.usage == PathUse::Sources {
            let words = "{} mounts the application's sources, so it is probably for development. Check its commands and variables, or give another --file.";
            proposal.warn(words, [&project.shown]);
        }
    }
    let services = project.compose.services().into_iter();
    let views = services.map(|(name, keys)| ProjectService::read(source, project, name, keys));
    let mut views = views.collect::<Result<Vec<_>>>()?;
    project.backends = views
        .iter()
        .filter(|view| is_backend(&view.base))
        .map(|view| (view.name.clone(), view.base.clone()))
        .collect();
    let mut routes = String::new();
    if proposal.app.guesses {
        routes = remove_proxy(project, &mut views, proposal)?;
        for view in views
            .iter()
            .filter(|view| is_backend(&view.base) && !items(&view.keys, "ports").is_empty())
        {
            project.compose.set_alone(&view.name, "ports", "[]")?;
            proposal.row(
                &view.name,
                "not published: a database or cache",
                &project.shown,
            );
        }
    }
    site_port::choose(source, project, &views, &routes, proposal)?;
    further_sites::propose(project, &views, &routes, proposal);
    remove_alternatives(project, &mut views, proposal)?;
    for view in views.iter().filter(|view| view.is_built) {
        check_build(view, proposal)?;
        check_command(project, view, proposal);
        mounts::warn_of_hidden_code(project, view, proposal);
    }
    main_service(project, views, proposal)
}

fn main_service(
    project: &AppProject,
    mut views: Vec<ProjectService>,
    proposal: &mut AppProposal,
) -> Result<ProjectService> {
    let mut ranked = Vec::from_iter(&views);
    if let Some(name) = &proposal.options.settings.service {
        // The option also names a proxy that serves the site in front of the application.
        let is_front =
            |view: &ProjectService| view.name == *name && !view.is_built && is_proxy(&view.base);
        if !(views.iter().any(is_front) && views.iter().any(|view| view.is_built)) {
            ranked.retain(|view| view.name == *name);
        }
    }
    prefer(&mut ranked, |view| {
        !is_companion(&view.base) && !view.is_tool()
    });
    prefer(&mut ranked, |view| view.is_built);
    prefer(&mut ranked, |view| view.name == proposal.app.site.service);
    prefer(&mut ranked, |view| !is_background(&view.name));
    let main = ranked.first().with_context(|| {
        format!(
            "{} has no service {}",
            project.compose.path,
            proposal
                .options
                .settings
                .service
                .as_deref()
                .unwrap_or_default()
        )
    })?;
    let (name, identity) = (main.name.clone(), main.identity.clone());
    views.retain(|view| view.identity == identity);
    views.sort_by_key(|view| view.name != name);
    proposal.app.services = views.iter().map(|view| view.name.clone()).collect();
    let main = views.swap_remove(0);
    find_targets(project, proposal);
    proposal.arguments = main.is_built.then(|| main.stage.arguments.clone());
    let origin = if main.is_built {
        "built".to_owned()
    } else {
        format!("pulls {}", ImageName::parse(&main.base).base)
    };
    let services = format!("{} ({origin})", proposal.app.services.join(", "));
    proposal.rows.insert(
        0,
        ["application".to_owned(), services, project.shown.clone()],
    );
    if let Some((framework, marker)) = main.code.framework.clone() {
        proposal
            .rows
            .insert(1, ["framework".to_owned(), framework, marker]);
    }
    Ok(main)
}

/// Finds what the printed commands need to address the application, and its other services' variables.
pub(super) fn find_targets(project: &AppProject, proposal: &mut AppProposal) {
    let (app, mut own) = (&proposal.app, Vec::new());
    let with_service = |name: &str| format!("{} --service {}", app.name, quoted(name));
    let default = project.compose.application(None).unwrap_or_default();
    proposal.target = match default.iter().any(|(name, _)| name == app.main_service()) {
        true => app.name.clone(),
        false => with_service(app.main_service()),
    };
    for (service, keys) in project.compose.services() {
        let variables = project.written_environment(&keys);
        let texts = variables
            .values()
            .cloned()
            .chain([flow(&keys)])
            .collect::<Vec<_>>();
        let used = texts
            .iter()
            .flat_map(|text| variables_in(text))
            .map(str::to_owned);
        for name in variables.keys().cloned().chain(used) {
            match app.services.contains(&service) {
                true => own.push(name),
                false => {
                    _ = proposal
                        .other_targets
                        .entry(name)
                        .or_insert_with(|| with_service(&service))
                }
            }
        }
    }
    proposal.other_targets.retain(|name, _| !own.contains(name));
}

/// Compose starts all services at once, but a stack one at a time.
pub(super) fn await_backends(project: &mut AppProject, proposal: &AppProposal) -> Result<()> {
    for backend in project.backends.clone().keys() {
        for name in proposal.app.services.iter().filter(|name| *name != backend) {
            let keys = project.compose.service(name)?;
            let is_used = project
                .environment(&keys)
                .values()
                .chain(proposal.app.variables.values())
                .any(|value| value.split([':', '/', '@']).any(|part| part == backend));
            let is_independent = dependencies(&project.compose.service(backend)?).is_empty();
            if is_used
                && is_independent
                && dependencies(&keys)
                    .iter()
                    .all(|(other, _)| other != backend)
            {
                project.compose.depend(name, backend, "service_started")?;
            }
        }
    }
    Ok(())
}

fn check_command(project: &AppProject, view: &ProjectService, proposal: &mut AppProposal) {
    let keys = ["command", "entrypoint"];
    if view.stage.lacks_command() && keys.iter().all(|key| view.keys.get(key).is_none()) {
        let words = "{} has no CMD or ENTRYPOINT, so {} will end at once. Add one, or add the application again with another --file.";
        proposal.warn(words, [&view.dockerfile, &view.name]);
    }
    let command = view.line(project, "command");
    if is_match(DEVELOPMENT, command.as_ref().unwrap_or(&view.stage.command)) {
        proposal.warn(STARTS_DEVELOPMENT_SERVER, [&view.name]);
    }
}

fn check_build(view: &ProjectService, proposal: &mut AppProposal) -> Result<()> {
    // An empty folder may be a submodule, which is reported when the sources are read.
    let is_empty = |path: &str| {
        Path::new(path).ancestors().any(|dir| {
            view.dir
                .join(dir)
                .read_dir()
                .is_ok_and(|mut files| files.next().is_none())
        })
    };
    if let Some(path) = view
        .stage
        .lacks(&view.files)
        .filter(|path| proposal.app.guesses && !is_empty(path))
    {
        let why = match view.dir.join(path).exists() {
            true => format!(
                "Git ignores or does not track: run `{}`, or make it in the Dockerfile",
                OmissionReason::Untracked.correction(&view.dir, path)
            ),
            false => "its build context lacks: add it, or correct the context".to_owned(),
        };
        bail!("{} copies {path}, which {why}", view.dockerfile);
    }
    let mut findings = unportable(&view.dockerfile, &view.recipe);
    findings.retain(|finding| !proposal.findings.contains(finding));
    proposal.findings.extend(findings);
    Ok(())
}

/// Removes a proxy that would do the edge's work, and returns its configuration.
fn remove_proxy(
    project: &mut AppProject,
    views: &mut Vec<ProjectService>,
    proposal: &mut AppProposal,
) -> Result<String> {
    let published = ports::entries(&project.compose);
    let has_https = |name: &str| {
        published.iter().any(|entry| {
            entry.service == name && (entry.target == 443 || entry.host() == Some(443))
        })
    };
    let is_named = |name: &String| proposal.options.settings.service.as_ref() == Some(name);
    let Some(proxy) = views
        .iter()
        .find(|view| is_proxy(&view.base) && has_https(&view.name) && !is_named(&view.name))
    else {
        return Ok(String::new());
    };
    let routes = configuration(project, proxy);
    let name = proxy.name.clone();
    let is_unneeded = |view: &ProjectService| {
        view.name == name
            || is_match(
                r"^(certbot|acme\.sh|acme-companion|letsencrypt-.*companion)$",
                ImageName::parse(&view.base).base,
            )
    };
    if routes.contains("fastcgi")
        || views
            .iter()
            .all(|view| is_unneeded(view) || is_backend(&view.base))
    {
        proposal.warn("The edge does HTTPS, so {} must serve plain HTTP: remove its certificates and its redirect.", [&name]);
        return Ok(String::new());
    }
    if is_match(
        r"\b(alias|file_server|try_files|root|deny|internal|remote_ip|ssl_verify_client|(?i:\w*auth\w*|ip(allow|white)list))\b",
        &routes,
    ) {
        proposal.warn("{} also served files or restricted access, which nothing does now. To keep it, remove its HTTPS and its port 443.", [&name]);
    }
    for view in views.extract_if(.., |view| is_unneeded(view)) {
        project.compose.remove_service(&view.name)?;
        proposal.row(
            &view.name,
            "removed: the edge does its work",
            &project.shown,
        );
    }
    Ok(routes)
}

/// A proxy's command, and the files that it mounts or copies.
fn configuration(project: &AppProject, proxy: &ProjectService) -> String {
    let used = paths::used(&project.compose, &project.dir).into_iter();
    let mounted = used
        .filter(|path| path.user == proxy.name && path.usage == PathUse::Mounted)
        .map(|path| path.from);
    let mut routes = proxy.line(project, "command").unwrap_or_default();
    for path in mounted.chain(
        proxy
            .stage
            .copied
            .iter()
            .filter(|path| !path.is_empty())
            .map(|path| proxy.dir.join(path)),
    ) {
        routes += &code(&path);
        routes.extend(
            listed(&path)
                .iter()
                .flatten()
                .take(100)
                .map(|file| code(&path.join(file))),
        );
    }
    routes
}

/// Compose cannot run two services that publish the same port, so only one of them is meant.
fn remove_alternatives(
    project: &mut AppProject,
    views: &mut Vec<ProjectService>,
    proposal: &mut AppProposal,
) -> Result<()> {
    let published = ports::entries(&project.compose);
    let (site, port) = (proposal.app.site.service.clone(), proposal.app.site.port);
    let host_of = |name: &str| {
        published
            .iter()
            .find(|entry| entry.service == name && entry.target == port)?
            .host()
    };
    let taken = host_of(&site).filter(|_| proposal.app.guesses);
    for view in views.extract_if(.., |view| {
        taken.is_some()
            && view.name != site
            && host_of(&view.name) == taken
            && !is_background(&view.name)
    }) {
        project.compose.remove_service(&view.name)?;
        proposal.row(
            &view.name,
            format!("removed: {site} has its port"),
            &project.shown,
        );
    }
    Ok(())
}
