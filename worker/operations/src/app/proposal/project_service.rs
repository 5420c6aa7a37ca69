//! Reads one service of a project.

use std::path::{Path, PathBuf};

use anyhow::Result;
use windlass_model::collect::prefer;
use windlass_model::yaml::Written;

use super::AppProject;
use super::frameworks::{CodeFacts, code};
use crate::app::compose::file::{context, leaves};
use crate::app::image::{is_companion, is_tool};
use crate::app::names::{file_name, normalized};
use crate::app::source::dockerfile;
use crate::app::source::dockerfile::BuildStage;
use crate::app::source::folder::{listed, read_text};
use crate::app::source::given::AppSource;

/// A service, with what its Dockerfile and its sources tell.
pub(super) struct ProjectService {
    pub(super) name: String,
    pub(super) keys: Written,
    /// The image that it runs, or that its own descends from.
    pub(super) base: String,
    /// A text that is equal for the services that run the same image.
    pub(super) identity: String,
    pub(super) is_built: bool,
    /// The Dockerfile's text, and its name for messages.
    pub(super) recipe: String,
    pub(super) dockerfile: String,
    pub(super) stage: BuildStage,
    /// Its sources, and their files. For a pulled image, they are those beside the Compose file.
    pub(super) dir: PathBuf,
    pub(super) files: Vec<String>,
    pub(super) code: CodeFacts,
}

impl ProjectService {
    pub(super) fn read(
        source: &AppSource,
        project: &AppProject,
        name: String,
        keys: Written,
    ) -> Result<Self> {
        let compose = &project.compose;
        let image = compose.field(&keys, "image").unwrap_or_default();
        let mut others = compose.services().into_iter().map(|(_, other)| other);
        let builder = others.find(|other| {
            other.get("build").is_some() && compose.field(other, "image").as_ref() == Some(&image)
        });
        let builder = builder
            .filter(|_| keys.get("build").is_none())
            .unwrap_or_else(|| keys.clone());
        let mut view = Self {
            identity: image.clone(),
            base: image,
            is_built: false,
            recipe: String::new(),
            dockerfile: project.shown.clone(),
            stage: BuildStage::default(),
            dir: source.home.clone(),
            files: Vec::new(),
            code: CodeFacts::default(),
            name,
            keys,
        };
        if let Some(build) = builder.get("build") {
            let context = context(&builder).and_then(|node| compose.value(node));
            let dir = source.context_folder(&project.dir, &context.unwrap_or_default());
            let (file, target) = (
                dir.join(compose.dockerfile(&builder)),
                compose.field(build, "target"),
            );
            source.refuse_outside(&dir)?;
            source.refuse_outside(&file)?;
            let text = compose
                .field(build, "dockerfile_inline")
                .or_else(|| read_text(&file).ok());
            if text.is_some() || view.identity.is_empty() {
                view.identity = format!(
                    "{:?}",
                    (normalized(&dir), normalized(&file), &target, &text)
                );
            }
            if let Some(text) = text {
                view.stage = dockerfile::read(&text, target.as_deref());
                view.base.clone_from(&view.stage.base);
                if build.get("dockerfile_inline").is_none() {
                    view.dockerfile = source.shown(&file);
                }
                view.recipe = text;
                view.is_built = true;
                view.dir = dir;
            }
        }
        if view.is_built || project.is_compose && !is_companion(&view.base) && !view.is_tool() {
            view.files = listed(&view.dir)?;
        }
        if !is_companion(&view.base) {
            view.code = CodeFacts::of(&view.files, &|file| code(&view.dir.join(file)));
        }
        Ok(view)
    }

    pub(super) fn is_tool(&self) -> bool {
        is_tool(&self.base) || is_tool(&self.name)
    }

    /// The application's folder in the container.
    pub(super) fn home(&self) -> Option<PathBuf> {
        let copied = self.stage.context_at.as_ref();
        let home = copied
            .map(|dir| dir.join(&self.code.root))
            .or_else(|| self.stage.workdir.clone());
        home.filter(|dir| !dir.to_string_lossy().contains('$'))
    }

    /// Whether a `COPY` has this folder of the container, or one in it, as its target.
    pub(super) fn is_copied_into(&self, folder: &Path) -> bool {
        let mut targets = self.stage.placed.iter().map(|(_, target)| target);
        targets.any(|target| target.starts_with(folder))
    }

    /// The files of its sources that end up in this folder of the container, as part of a larger copy.
    pub(super) fn files_in(&self, folder: &Path) -> impl Iterator<Item = &String> {
        let placed = self.stage.placed.iter().filter_map(|(source, target)| {
            // Another stage usually passes on the application's folder.
            let source = source.as_deref().unwrap_or(&self.code.root);
            let inner = folder.strip_prefix(target).ok()?;
            Some(Path::new(source).join(inner))
        });
        let sources = Vec::from_iter(placed);
        let files = self.files.iter();
        files.filter(move |file| sources.iter().any(|it| Path::new(file).starts_with(it)))
    }

    /// The words of a key such as `command`.
    pub(super) fn line(&self, project: &AppProject, key: &str) -> Option<String> {
        let words = leaves(self.keys.get(key)?, &[]).into_iter();
        let words = words.filter_map(|word| {
            project
                .compose
                .value(word)
                .or_else(|| word.text().map(str::to_owned))
        });
        Some(Vec::from_iter(words).join(" "))
    }

    pub(super) fn command(&self, project: &AppProject) -> String {
        self.with_scripts(
            self.line(project, "command")
                .unwrap_or_else(|| self.stage.command.clone()),
        )
    }

    pub(super) fn entrypoint(&self, project: &AppProject) -> String {
        self.with_scripts(
            self.line(project, "entrypoint")
                .unwrap_or_else(|| self.stage.entrypoint.clone()),
        )
    }

    /// A command, followed by the scripts and settings that it names.
    pub(super) fn with_scripts(&self, mut line: String) -> String {
        for word in line
            .clone()
            .split([' ', ';', '\'', '"'])
            .filter(|word| word.contains(['/', '.']))
        {
            let mut named = Vec::from_iter(
                self.files
                    .iter()
                    .filter(|file| file_name(Path::new(file)) == file_name(Path::new(word))),
            );
            prefer(&mut named, |file| self.stage.copied.contains(*file));
            if let Some(file) = named.into_iter().min_by_key(|file| file.len()) {
                line = format!("{line}\n{}", code(&self.dir.join(file)));
            }
        }
        line
    }
}
