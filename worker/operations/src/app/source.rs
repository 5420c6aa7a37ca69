//! Tells apart what `app add` takes.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, bail, ensure};
use windlass_model::model::compose_syntax::COMPOSE_FILES;
use windlass_model::model::compose_syntax::ImageName;
use windlass_model::model::names::Label;

use super::git_source::GitContext;
use super::image;
use crate::BuiltInFiles;

pub(super) enum AppSource {
    Compose(PathBuf),
    Dockerfile(PathBuf),
    Git(GitContext),
    Image(String),
}

impl AppSource {
    /// An example is unpacked into `scratch`.
    pub(super) fn find(text: &str, files: &BuiltInFiles, scratch: &Path) -> Result<Self> {
        if text == "example:shop" {
            let example = files.catalog.get_dir("examples/stack/stacks/shop/app");
            let example = example.context("the program lacks the example")?;
            let (unpacked, named) = (scratch.join(example.path()), scratch.join("shop"));
            std::fs::create_dir_all(&unpacked)?;
            example.extract(scratch)?;
            std::fs::rename(unpacked, &named)?;
            return Self::at(&named);
        }
        ensure!(
            !text.starts_with("example:"),
            "the only example is example:shop"
        );
        if let Some(context) = GitContext::parse(text) {
            return Ok(Self::Git(context));
        }
        if Path::new(text).exists() {
            return Self::at(Path::new(text));
        }
        ensure!(
            image::is_reference(text) && !is_yaml(text) && !text.ends_with(".git"),
            "{text} is no file, folder, Git URL or image"
        );
        Ok(Self::Image(text.to_owned()))
    }

    pub(super) fn at(path: &Path) -> Result<Self> {
        let name = file_name(path).to_ascii_lowercase();
        if path.is_dir() {
            let names = COMPOSE_FILES
                .into_iter()
                .chain(["Dockerfile", "Containerfile"]);
            match names
                .map(|name| path.join(name))
                .find(|file| file.is_file())
            {
                Some(file) => Self::at(&file),
                None => bail!(
                    "{} has neither a Compose file nor a Dockerfile",
                    path.display()
                ),
            }
        } else if !is_yaml(&name) && (name.contains("dockerfile") || name == "containerfile") {
            Ok(Self::Dockerfile(path.to_owned()))
        } else {
            Ok(Self::Compose(path.to_owned()))
        }
    }

    pub(super) fn name(&self) -> Option<Label> {
        let name = match self {
            Self::Compose(file) | Self::Dockerfile(file) => {
                file_name(&folder_of(file).canonicalize().ok()?).to_owned()
            }
            Self::Git(context) => {
                let path = format!("{}/{}", context.url.replace(':', "/"), context.folder);
                file_name(Path::new(&path))
                    .trim_end_matches(".git")
                    .to_owned()
            }
            Self::Image(image) => ImageName::parse(image).base.to_owned(),
        };
        label(&name)
    }
}

pub(super) fn label(text: &str) -> Option<Label> {
    let name = text.replace(|c: char| !c.is_ascii_alphanumeric(), "-");
    name.to_ascii_lowercase().trim_matches('-').parse().ok()
}

pub(super) fn is_yaml(name: &str) -> bool {
    name.ends_with(".yaml") || name.ends_with(".yml")
}

pub(super) fn file_name(path: &Path) -> &str {
    path.file_name()
        .and_then(|name| name.to_str())
        .unwrap_or_default()
}

pub(super) fn folder_of(file: &Path) -> &Path {
    let parent = file.parent().filter(|dir| !dir.as_os_str().is_empty());
    parent.unwrap_or_else(|| Path::new("."))
}
