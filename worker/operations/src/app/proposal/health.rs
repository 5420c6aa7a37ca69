//! Finds the request that shows whether the application is healthy.

use super::frameworks::Topic;
use super::mounts::CODE;
use super::project_service::ProjectService;
use super::{AppProject, AppProposal};
use crate::app::description::HealthPath;
use crate::app::platform::Declared;
use crate::app::words::{find_all, is_match};

/// Templates and sources of pages, which an API lacks.
const PAGES: &str = r"\.(astro|cshtml|ejs|erb|h?eex|haml|hbs|\w*html|j2|jsx|njk|pug|slim|svelte|templ|tmpl|tsx|twig|vue|blade\.php)$|(^|/)(index\.php|app/page\.js|pages/index\.js)$";
const DEFAULT: &str = "default; set with --health PATH";
const LOCAL_URL: &str = r#"(?:localhost|127\.0\.0\.1|0\.0\.0\.0|\[::1\])(?::(\d+)|:\$[^/\s]+)?(/[\w./-]*)(?:[\s"'|;?]|$)"#;

pub(super) fn propose(
    declared: Option<&Declared<String>>,
    project: &AppProject,
    application: &ProjectService,
    proposal: &mut AppProposal,
) {
    if proposal.options.settings.health.is_some() || !proposal.app.guesses {
        let source = if proposal.options.settings.health.is_some() {
            "--health"
        } else {
            DEFAULT
        };
        let path = proposal.options.settings.health.as_deref().unwrap_or("/");
        return proposal.row("health check", format!("{path} answers 200"), source);
    }
    let (site, port) = (&proposal.app.site.service, &proposal.app.site.port);
    let is_direct = *site == application.name;
    // A proxy in front passes the path on, but a separate front end does not.
    let is_reached = is_direct
        || project
            .compose
            .service(site)
            .is_ok_and(|keys| keys.get("depends_on").is_some())
            && *port == 80;
    let (check, source) = match application.line(project, "healthcheck") {
        Some(line) => (line, &project.shown),
        None => (
            application.stage.healthcheck.clone(),
            &application.dockerfile,
        ),
    };
    let own = find_all(LOCAL_URL, &application.with_scripts(check), "$1 $2")
        .into_iter()
        .find_map(|found| {
            let (checked, path) = found.split_once(' ')?;
            (!is_direct || checked.is_empty() || checked == port.to_string())
                .then(|| (path.to_owned(), source.as_str()))
        });
    let usual = application
        .code
        .first(Topic::Health)
        .map(|fact| (fact.value.clone(), fact.file.as_str()));
    let declared = declared.map(|it| (it.value.clone(), it.file));
    let found = declared.or(own).or(usual).filter(|_| is_reached);
    let has_pages = application.files.iter().any(|file| is_match(PAGES, file))
        || application.code.first(Topic::FirstPage).is_some();
    let has_code = application.files.iter().any(|file| is_match(CODE, file));
    if found.is_none() && is_direct && application.is_built && has_code && !has_pages {
        let words = "No page at / was found. If it answers 404, the release is rolled back: run `windlass app set {} --health PATH` with a path that answers 200.";
        let target = proposal.target.clone();
        proposal.warn(words, [target]);
    }
    let (path, source) = found.unwrap_or_else(|| ("/".to_owned(), DEFAULT));
    proposal.row(
        "health check",
        format!("{path} answers, or redirects"),
        source,
    );
    let is_lenient = true;
    proposal.app.site.health = Some(HealthPath { path, is_lenient });
}
