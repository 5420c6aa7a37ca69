//! Finds what an application expects of its image, but a written Dockerfile does not provide.

use windlass_report::report::message::Text;

use super::go;
use super::project::ProjectDir;
use super::toolchain::Language;
use crate::app::platform::Declaration;
use crate::app::words::find;

/// The files that one language's buildpack runs or reads. `platform::unread` has the others.
const HOOKS: &str = r"bin/go-(post|pre)-compile|nltk\.txt";
const SCRIPTS: [(&str, &str); 2] = [
    ("package.json", "heroku-prebuild"),
    ("composer.json", "compile"),
];

pub(super) fn warnings(
    project: &ProjectDir<'_>,
    language: Language,
    declaration: &Declaration,
) -> Vec<Text> {
    let scripts = SCRIPTS.into_iter().filter(|(file, name)| {
        let manifest = project.json(file).unwrap_or_default();
        manifest["scripts"].get(name).is_some()
    });
    let scripts = scripts.map(|(file, name)| format!("the script {name} of {file}"));
    let hooks = project.all(HOOKS).into_iter().map(str::to_owned);
    let words = "A buildpack uses {}, but the Dockerfile does not. Add that step to it.";
    let mut all = Vec::from_iter(hooks.chain(scripts).map(|it| Text::fill(words, [&it])));
    if language == Language::Go {
        let words = "A process runs {}, which the image probably lacks. It has no Go compiler, and each program is in bin/, named after its folder. Correct the `command` in the stack.";
        let missing = missing_programs(project, declaration);
        all.extend(missing.iter().map(|it| Text::fill(words, [it])));
    }
    all
}

fn missing_programs(project: &ProjectDir<'_>, declaration: &Declaration) -> Vec<String> {
    let built = go::programs(project);
    let lines = declaration.web.iter().chain(&declaration.release);
    let workers = declaration.processes.values().map(|it| &it.value.command);
    let lines = lines.map(|it| &it.value).chain(workers);
    let programs = lines.filter_map(|it| find(r"\A(?:\./)?(go|bin/[\w.-]+)(?: |\z)", it));
    let is_built = |path: &str| built.iter().any(|it| path.strip_prefix("bin/") == Some(it));
    programs
        .filter(|it| !project.has(it) && !is_built(it))
        .collect()
}
