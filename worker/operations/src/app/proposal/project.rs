//! An application's Compose file and env files, in memory. A Dockerfile or an image stands in as one service.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::Result;
use windlass_model::model::compose_syntax::{expanded, variables_in};
use windlass_model::yaml::Written;

use super::AppProposal;
use super::missing::MissingAnswer;
use crate::app::compose::env_file::EnvFile;
use crate::app::compose::file::{ComposeFile, EnvironmentEntry, items, leaves, literal, map};
use crate::app::names::{file_name, folder_of};
use crate::app::platform::PROCFILE;
use crate::app::source::folder::is_tracked;
use crate::app::source::given::{AppRecipe, AppSource};
use crate::app::source::paths;
use crate::app::words::{find, has_word};
use crate::setup::yaml_edit::scalar;

const SAMPLES: [&str; 5] = ["example", "sample", "template", "dist", "default"];
const DEVELOPMENT_PROFILES: &str = "assets debug dev development test tools";
/// Stands for a value that an option gives, or that cannot be worked out.
pub(super) const UNKNOWN: &str = "?";

pub(crate) struct AppProject {
    pub(crate) compose: ComposeFile,
    /// The env files, by their paths from `dir`. `.env` is always among them.
    pub(crate) env_files: BTreeMap<PathBuf, ProjectEnv>,
    pub(super) dir: PathBuf,
    /// The Compose file, Dockerfile or image, for the table.
    pub(super) shown: String,
    pub(super) is_compose: bool,
    pub(super) is_tracked: bool,
    /// The services that are databases, caches or queues, with their images.
    pub(super) backends: BTreeMap<String, String>,
    /// Whether the application learns its port from `PORT`, as under a buildpack.
    pub(super) sets_port: bool,
    /// The variables of the options and of the declarations.
    pub(super) given: BTreeMap<String, String>,
}

#[derive(Default)]
pub(crate) struct ProjectEnv {
    pub(crate) file: EnvFile,
    pub(crate) is_sample: bool,
    pub(super) is_tracked: bool,
    pub(super) shown: String,
}

/// `.env.example` or `example.env` for `.env`.
pub(super) fn sample_of(path: &Path) -> Option<PathBuf> {
    let name = file_name(path);
    let bare = name.trim_start_matches('.');
    let names = SAMPLES.iter().flat_map(|word| {
        [
            format!("{name}.production.{word}"),
            format!("{name}.{word}"),
            format!("{name}-{word}"),
            format!("{bare}.{word}"),
            format!(".{word}.{bare}"),
            format!("{word}.{bare}"),
        ]
    });
    names
        .map(|name| path.with_file_name(name))
        .find(|sample| sample.is_file())
}

impl AppProject {
    pub(super) fn open(source: &AppSource, proposal: &mut AppProposal) -> Result<Self> {
        let (compose, dir, shown) = match &source.recipe {
            AppRecipe::Compose(file) => {
                source.refuse_outside(file)?;
                (paths::open(file)?.0, folder_of(file), source.shown(file))
            }
            AppRecipe::Dockerfile { context, file } => {
                source.refuse_outside(context)?;
                let (key, value, shown) = match &source.written {
                    Some(written) => (
                        "dockerfile_inline",
                        &written.text,
                        "the written Dockerfile".to_owned(),
                    ),
                    None => ("dockerfile", file, source.shown(&context.join(file))),
                };
                let target = source.declaration.target.iter().map(|it| ("target", it));
                let keys = [(key, value)].into_iter().chain(target);
                let build = map(keys.map(|(key, value)| (key, scalar(&literal(value)))));
                (
                    single("build", build, source, proposal)?,
                    context.as_path(),
                    shown,
                )
            }
            AppRecipe::Image(image) => (
                single("image", scalar(image), source, proposal)?,
                Path::new(""),
                image.clone(),
            ),
        };
        let mut project = Self {
            is_compose: matches!(source.recipe, AppRecipe::Compose(_)),
            is_tracked: matches!(&source.recipe, AppRecipe::Compose(file) if is_tracked(file)),
            backends: BTreeMap::new(),
            sets_port: source.written.is_some()
                || source
                    .declaration
                    .web
                    .as_ref()
                    .is_some_and(|it| it.file == PROCFILE),
            given: given(proposal)?,
            env_files: BTreeMap::from([(".env".into(), ProjectEnv::default())]),
            dir: dir.to_owned(),
            compose,
            shown,
        };
        // A file that was written for Windlass means what it says.
        proposal.app.guesses &= ["x-database", "x-secrets", "x-node"]
            .iter()
            .all(|key| project.compose.tree.get(key).is_none());
        if project.is_compose {
            project.read_env_files(source, proposal)?;
        }
        Ok(project)
    }

    fn read_env_files(&mut self, source: &AppSource, proposal: &mut AppProposal) -> Result<()> {
        let dotenv = Path::new(".env");
        self.read_env_file(dotenv, false, source, proposal)?;
        let services = self.compose.services();
        let lacks_values =
            services.is_empty() || unset(self, proposal).values().any(Option::is_none);
        if lacks_values {
            self.read_env_file(dotenv, true, source, proposal)?;
        }
        for (_, service) in self.compose.services() {
            for entry in self.compose.env_files(&service) {
                let (path, is_required) = (PathBuf::from(entry.path), entry.is_required);
                if !self.read_env_file(&path, is_required, source, proposal)? && is_required {
                    if self.given.is_empty() {
                        proposal
                            .missing
                            .push(MissingAnswer::EnvFile(self.dir.join(&path)));
                    }
                    self.env_files
                        .entry(path)
                        .or_default()
                        .shown
                        .clone_from(&self.shown);
                }
            }
        }
        if self.compose.services().is_empty() {
            let all = self.compose.section("services");
            let profiles = all
                .iter()
                .flat_map(|(_, keys)| items(keys, "profiles"))
                .filter_map(|it| it.text());
            let mut profiles = Vec::from_iter(profiles.map(str::to_owned));
            profiles.sort();
            profiles.dedup();
            let advised = for_production(&profiles.join(","));
            proposal
                .missing
                .push(MissingAnswer::Profiles(profiles, advised));
        }
        Ok(())
    }

    /// Returns whether it or its sample is there.
    fn read_env_file(
        &mut self,
        within: &Path,
        takes_sample: bool,
        source: &AppSource,
        proposal: &mut AppProposal,
    ) -> Result<bool> {
        let is_read = self
            .env_files
            .get(within)
            .is_some_and(|env| !env.shown.is_empty());
        let path = self.dir.join(within);
        let sample = || sample_of(&path).filter(|_| takes_sample && proposal.app.guesses);
        let found = Some(path.clone())
            .filter(|path| path.is_file())
            .or_else(sample);
        if let Some(found) = found.as_ref().filter(|_| !is_read) {
            source.refuse_outside(found)?;
            let is_tracked = is_tracked(found);
            let is_sample =
                *found != path || is_tracked && has_word("example sample", file_name(found));
            let mut env = ProjectEnv {
                file: paths::read_env(found)?,
                is_sample,
                is_tracked,
                shown: source.shown(found),
            };
            if *found != path {
                proposal.row(&within.to_string_lossy(), "the sample's values", &env.shown);
                self.prefer_defaults(&mut env.file);
            }
            self.env_files.insert(within.to_owned(), env);
        }
        self.update_variables();
        Ok(is_read || found.is_some())
    }

    /// A sample is for development, where it differs from the Compose file's defaults.
    fn prefer_defaults(&self, sample: &mut EnvFile) {
        for (name, value) in sample.values() {
            if name == "COMPOSE_PROFILES" {
                sample.set(&name, &for_production(&value));
            } else if let Some(default) =
                default_of(&name, &self.compose.text).filter(|default| !default.is_empty())
            {
                sample.set(&name, &default);
            }
        }
    }

    pub(super) fn dotenv(&mut self) -> &mut EnvFile {
        &mut self.env_files.entry(".env".into()).or_default().file
    }

    pub(super) fn update_variables(&mut self) {
        let dotenv = self.dotenv();
        let names = dotenv
            .assignments()
            .map(|(name, _)| (name.clone(), UNKNOWN.to_owned()));
        let values = Vec::from_iter(names.chain(dotenv.values()));
        self.compose.variables.extend(values);
        self.compose.variables.extend(self.given.clone());
    }

    /// The variables that a service gets from these files, in Compose's syntax.
    pub(super) fn written_environment(&self, service: &Written) -> BTreeMap<String, String> {
        let mut all = BTreeMap::new();
        for entry in self.compose.env_files(service) {
            let env = self.env_files.get(Path::new(&entry.path)).into_iter();
            all.extend(env.flat_map(|env| env.file.assignments().cloned()));
        }
        for entry in EnvironmentEntry::all(service) {
            let is_set = self.compose.variables.contains_key(entry.name);
            let text = entry.value.map(str::to_owned);
            let text = text.or_else(|| is_set.then(|| format!("${{{}}}", entry.name)));
            all.extend(text.map(|text| (entry.name.to_owned(), text)));
        }
        all
    }

    /// The same, with their values.
    pub(super) fn environment(&self, service: &Written) -> BTreeMap<String, String> {
        let mut all = self.written_environment(service);
        for text in all.values_mut() {
            let with_gaps = || {
                let gaps = variables_in(text).map(|name| (name.to_owned(), UNKNOWN.to_owned()));
                expanded(text, &gaps.chain(self.compose.variables.clone()).collect())
            };
            let value = expanded(text, &self.compose.variables).or_else(with_gaps);
            *text = value.unwrap_or_else(|| UNKNOWN.to_owned());
        }
        all
    }
}

/// A file with one service, which has this `build` or `image`.
fn single(
    key: &str,
    value: String,
    source: &AppSource,
    proposal: &AppProposal,
) -> Result<ComposeFile> {
    let name = proposal
        .options
        .settings
        .service
        .as_deref()
        .unwrap_or("web");
    let command = source
        .web_command()
        .map(|line| ("command", scalar(&literal(&line))));
    let service = map([(key, value)].into_iter().chain(command));
    ComposeFile::parse(
        "the options",
        format!("services: {{ {}: {service} }}\n", scalar(name)),
    )
}

/// The Compose file's variables without a value, each with its default.
pub(super) fn unset(
    project: &AppProject,
    proposal: &AppProposal,
) -> BTreeMap<String, Option<String>> {
    let compose = &project.compose;
    let mut unset = BTreeMap::new();
    for (_, keys) in [
        compose.services(),
        compose.section("volumes"),
        compose.section("networks"),
    ]
    .concat()
    {
        for text in leaves(&keys, &[])
            .into_iter()
            .filter_map(|leaf| leaf.text())
        {
            for name in variables_in(text) {
                let value = compose.variables.get(name);
                let is_set = value
                    .is_some_and(|value| !value.is_empty() || !text.contains(&format!("{name}:")));
                if is_set
                    || name == "COMPOSE_PROJECT_NAME"
                    || proposal
                        .secrets
                        .existing
                        .contains(&name.to_ascii_lowercase())
                {
                    continue;
                }
                let others = variables_in(text).filter(|other| *other != name);
                if expanded(
                    text,
                    &others
                        .map(|other| (other.to_owned(), "x".to_owned()))
                        .collect(),
                )
                .is_some()
                {
                    unset
                        .entry(name.to_owned())
                        .or_insert_with(|| Some(default_of(name, text).unwrap_or_default()));
                // What follows a `$` in a password is no name, and must not be shown.
                } else if text.contains(&format!("${{{name}"))
                    || !name.contains(char::is_lowercase)
                        && (name.contains('_') || text.len() == name.len() + 1)
                {
                    unset.insert(name.to_owned(), None);
                }
            }
        }
    }
    unset
}

/// The literal default in `${NAME:-default}`.
fn default_of(name: &str, text: &str) -> Option<String> {
    let (_, rest) = text
        .split_once(&format!("${{{name}:-"))
        .or_else(|| text.split_once(&format!("${{{name}-")))?;
    find(r"\A([^${}\n]*)\}", rest)
}

fn for_production(profiles: &str) -> String {
    Vec::from_iter(
        profiles
            .split(',')
            .filter(|name| !has_word(DEVELOPMENT_PROFILES, name)),
    )
    .join(",")
}

pub(super) fn given(proposal: &AppProposal) -> Result<BTreeMap<String, String>> {
    let (options, app) = (&proposal.options, &proposal.app);
    let mut given = proposal.env_file()?.values();
    let secrets = options
        .variables
        .secrets
        .iter()
        .map(|(name, _)| name.as_str());
    let hidden = secrets
        .chain(options.generated.iter().map(|it| it.name.as_str()))
        .chain(options.settings.database_password.as_deref())
        .chain(app.database.as_ref().map(|_| "DATABASE_URL"))
        .chain(app.redis.as_ref().map(|_| "REDIS_URL"));
    given.extend(hidden.map(|name| (name.to_owned(), UNKNOWN.to_owned())));
    given.extend(options.variables.plain.iter().cloned());
    Ok(given)
}
