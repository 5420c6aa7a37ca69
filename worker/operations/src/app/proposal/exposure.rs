//! Finds what would show an application's secrets to its visitors: a debug mode, or a key in its code.

use std::collections::BTreeMap;

use super::frameworks::Topic;
use super::project_service::ProjectService;
use super::{AppProject, AppProposal, settings};
use crate::app::compose::secrets::is_readable;
use crate::app::compose::variables::without_debug;
use crate::app::names::file_name;
use crate::app::source::code_fault::{CodeFault, CodeLine, code_lines};
use crate::app::source::django::DjangoSettings;
use crate::app::source::given::AppSource;
use crate::app::source::{flask, paths};
use crate::app::words::{find, is_match};

const MAIN_FILE: &str =
    r"\A(\w+/){0,2}(__init__|app|index|main|run|server|wsgi)\.([cm]?[jt]s|py)\z";
pub(super) const NOT_PRODUCTION: &str = r"(\A|/)(docs|examples?|node_modules|tests?|vendor|venv)/";
const FLASK_KEY: &str = r#"\A\s*\w*app\.(secret_key|config\[["']SECRET_KEY["']\]) *="#;

/// The variables that the application gets, also from a committed `.env` in its image.
fn variables(
    project: &AppProject,
    application: &ProjectService,
    proposal: &AppProposal,
) -> BTreeMap<String, String> {
    let committed = settings::committed_env_files(project, application).into_iter();
    let files = committed.filter(|path| file_name(path) == ".env");
    let files = files.filter_map(|path| paths::read_env(&path).ok());
    let mut all = BTreeMap::from_iter(files.filter(is_readable).flat_map(|file| file.values()));
    all.extend(settings::received(project, application));
    let mut proposed = proposal.app.variables.clone();
    // The options override the proposal.
    let given = &proposal.options.variables.plain;
    proposed.retain(|name, _| given.iter().all(|(other, _)| other != name));
    all.extend(proposed);
    all
}

/// The settings of a Django application that is built.
pub(super) fn django_settings(
    project: &AppProject,
    application: &ProjectService,
    proposal: &AppProposal,
) -> DjangoSettings {
    let start = application.command(project) + "\n" + &application.entrypoint(project);
    let mut proposed = application.code.all(Topic::Variable);
    let guessed = proposed.find_map(|it| it.value.strip_prefix("DJANGO_SETTINGS_MODULE="));
    let module = find(
        r#"(?:--settings[= ]|DJANGO_SETTINGS_MODULE=)["']?([\w.]+)"#,
        &start,
    )
    .or_else(|| variables(project, application, proposal).remove("DJANGO_SETTINGS_MODULE"))
    .or_else(|| guessed.filter(|_| proposal.app.guesses).map(str::to_owned));
    let files = if application.is_built {
        &application.files[..]
    } else {
        &[]
    };
    DjangoSettings::read(&application.dir, files, module.as_deref())
}

/// Only those who know a site's password could see these, so such a site gets warnings instead.
pub(super) fn review(
    source: &AppSource,
    project: &AppProject,
    application: &ProjectService,
    proposal: &mut AppProposal,
) {
    if proposal.options.settings.password {
        return;
    }
    let received = variables(project, application, proposal);
    for (name, value) in &received {
        let mut given = proposal.options.variables.plain.iter();
        if let Some(off) = without_debug(name, value, &proposal.app.name)
            && given.all(|(other, _)| other != name)
        {
            let problem =
                format!("with {name}={value}, errors may show visitors the code and its settings");
            proposal.refusal.set_variable(problem, name, off);
        }
    }
    review_start(source, project, application, proposal);
    let django = django_settings(project, application, proposal);
    let debug = django.debug_with(&received);
    let hosts = django.no_hosts().filter(|_| debug.is_some());
    let faults = &mut proposal.refusal.faults;
    faults.extend(debug.into_iter().chain(hosts).chain(django.fixed_key()));
    let command = application.line(project, "command");
    let command = command.unwrap_or_else(|| application.stage.command.clone());
    let files = application.files.iter().filter(|file| {
        application.is_built && is_match(MAIN_FILE, file) && !is_match(NOT_PRODUCTION, file)
    });
    for file in files {
        let Ok(path) = application.dir.join(file).canonicalize() else {
            continue;
        };
        let lines = code_lines(&path);
        let script = format!(r"\bpython[\d.]* (-u )?(\./)?{}\b", regex::escape(file));
        faults.extend(flask_debugger(&lines).filter(|_| is_match(&script, &command)));
        faults.extend(flask_key(&lines).or_else(|| session_key(&lines)));
    }
}

/// Refuses `flask run --debug`, in the file that has that option.
fn review_start(
    source: &AppSource,
    project: &AppProject,
    application: &ProjectService,
    proposal: &mut AppProposal,
) {
    let command = match source.web_command() {
        Some(line) => application.with_scripts(line),
        None => application.command(project),
    };
    let start = format!("{} {command}", application.entrypoint(project));
    if !flask::starts_debugger(&start) {
        return;
    }
    let scripts = application.files.iter().map(|it| application.dir.join(it));
    let mut files = Vec::from_iter(
        scripts.filter(|it| is_match(r"\.sh\z", file_name(it)) && start.contains(file_name(it))),
    );
    let web = source.declaration.web.as_ref();
    files.extend(web.map(|it| source.home.join(it.file)));
    files.extend([&project.shown, &application.dockerfile].map(|it| source.root.join(it)));
    if let Some(fault) = files.iter().find_map(|it| flask::debug_option(it)) {
        proposal.refusal.faults.push(fault);
    } else {
        let words = "{} starts Flask with --debug, which shows visitors the code and a console. Remove that option.";
        proposal.warn(words, [&application.name]);
    }
}

/// This line runs only if the file is started as a script.
fn flask_debugger(lines: &[CodeLine]) -> Option<CodeFault> {
    let line = lines
        .iter()
        .find(|it| is_match(r"\.run\(.*\bdebug *= *True", &it.text))?;
    let problem = "with debug on, each error shows visitors the code and a console";
    let new = r#"debug=os.environ.get("FLASK_DEBUG") == "1""#;
    Some(line.fault(problem, "debug *= *True", new))
}

fn flask_key(lines: &[CodeLine]) -> Option<CodeFault> {
    let line = lines.iter().rfind(|it| is_match(FLASK_KEY, &it.text))?;
    // Settings that are loaded later may replace it.
    let mut later = lines.iter().filter(|it| it.number > line.number);
    (is_match(r#"\A[^=]*= *("[^"]+"|'[^']+')\s*(#.*)?\z"#, &line.text)
        && !later.any(|it| it.text.contains("config.from_")))
    .then(|| line.fixed_key("=", r#"= os.environ.get("SECRET_KEY", \1)"#))
}

/// The first option of Express's `session`.
fn session_key(lines: &[CodeLine]) -> Option<CodeFault> {
    let at = lines.iter().position(|it| it.text.contains("session({"))?;
    let mut near = lines[at..].iter().take(2);
    let line = near.find(|it| is_match(r#"\bsecret: *["']"#, &it.text))?;
    Some(line.fixed_key("secret:", r"secret: process.env.SESSION_SECRET \|\| \1"))
}
