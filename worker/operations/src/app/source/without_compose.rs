//! Chooses how an application is built that a platform's files or only its language describe, and
//! records the state of those files.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Result, ensure};
use windlass_model::ids::Digest;

use super::dockerfile;
use super::folder::{listed, read_text};
use super::locate::{DEVELOPMENT, FileRank};
use crate::app::buildpack;
use crate::app::compose::file::ComposeFile;
use crate::app::names::{file_name, is_dockerfile, is_yaml};
use crate::app::platform::{self, Declaration, FLY_TOML};
use crate::app::words::{has_word, is_match};

/// The key of `x-source` that names the folder with the platform's files.
pub(crate) const FOLDER_KEY: &str = "declarations";

pub(super) enum BuildChoice {
    /// A Compose file or a Dockerfile, from the given folder.
    File(String),
    /// The Dockerfile that a platform builds, with the given folder as its context.
    DeclaredDockerfile(String),
    Image(String),
    Written,
}

/// `candidates` are the folder's Compose files and Dockerfiles, the best first.
pub(super) fn choose(dir: &Path, candidates: &[(FileRank, String)]) -> Result<BuildChoice> {
    let best = candidates.first();
    if let Some((_, file)) = best.filter(|it| is_yaml(&it.1) && has_word("prod production", &it.1))
    {
        return Ok(BuildChoice::File(file.clone()));
    }
    let declaration = platform::read(dir)?;
    if let Some(choice) = declared(dir, &declaration)? {
        return Ok(choice);
    }
    let Some((rank, file)) = best else {
        return Ok(BuildChoice::Written);
    };
    let is_unwanted = !declaration.files.is_empty() || *rank >= FileRank::Development;
    let has_language = || {
        listed(dir)
            .iter()
            .flatten()
            .any(|it| buildpack::is_manifest(it))
    };
    let is_writable = || buildpack::write(dir, &declaration, &BTreeSet::new()).is_ok();
    if is_unwanted && (is_writable() || *rank == FileRank::OnlyBackends && has_language()) {
        return Ok(BuildChoice::Written);
    }
    let mut files = candidates.iter().map(|(_, file)| file);
    let dockerfile =
        files.find(|it| !declaration.files.is_empty() && is_dockerfile(file_name(Path::new(it))));
    Ok(BuildChoice::File(dockerfile.unwrap_or(file).clone()))
}

/// Heroku ignores a Dockerfile beside a Procfile, so that one may only ever have run on laptops.
fn declared(dir: &Path, declaration: &Declaration) -> Result<Option<BuildChoice>> {
    if let Some(image) = &declaration.image {
        return Ok(Some(BuildChoice::Image(image.clone())));
    }
    if let Some(file) = &declaration.dockerfile {
        let file = file.trim_start_matches("./").trim_start_matches('/');
        ensure!(
            dir.join(file).is_file(),
            "{} names the Dockerfile {file}, which does not exist: correct it, or give --file",
            dir.join(FLY_TOML).display()
        );
        return Ok(Some(BuildChoice::DeclaredDockerfile(file.to_owned())));
    }
    let usual = read_text(&dir.join("Dockerfile")).ok();
    let is_meant = usual
        .filter(|_| !declaration.files.is_empty())
        .is_some_and(|text| {
            let stage = dockerfile::read(&text, None);
            let is_for_development = stage.placed.is_empty()
                || is_match(DEVELOPMENT, &stage.command)
                || stage.environment().values().any(|it| it == "development");
            declaration.files.contains(&FLY_TOML) || !is_for_development
        });
    Ok(is_meant.then(|| BuildChoice::DeclaredDockerfile("Dockerfile".to_owned())))
}

/// A digest that changes with the platform's files in `dir`, and with what a written Dockerfile needs.
/// It leaves out the Dockerfile's text, which also changes with Windlass's templates.
pub(crate) fn fingerprint(dir: &Path, stack: &ComposeFile) -> String {
    let mut texts = platform::FILES
        .map(|file| read_text(&dir.join(file)).unwrap_or_default())
        .to_vec();
    if written_dockerfile(stack).is_some() {
        let written =
            platform::read(dir).and_then(|it| buildpack::write(dir, &it, &BTreeSet::new()));
        texts.extend(written.into_iter().flat_map(|it| it.inputs));
    }
    Digest::of(texts.join("\0").as_bytes()).short()
}

/// The fingerprint of the checkout at `root`, if the stack was made of a platform's files.
pub(crate) fn fingerprint_in(root: &Path, stack: &ComposeFile) -> Option<String> {
    Some(fingerprint(&root.join(stack.source(FOLDER_KEY)?), stack))
}

/// The Dockerfile in the stack's Compose file, in Compose's syntax.
pub(crate) fn written_dockerfile(stack: &ComposeFile) -> Option<&str> {
    stack
        .app_anchor()?
        .get("build")?
        .get("dockerfile_inline")?
        .text()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Stacks store the fingerprint: if these inputs change, each of them asks for `app sync`.
    #[test]
    fn the_fingerprint_has_nothing_of_a_template_or_a_default_version() {
        let text = "name: shop\nx-app: &app\n  build: { dockerfile_inline: FROM x }\nservices: { web: { image: x } }\n";
        let stack = ComposeFile::parse("compose.yaml", text.to_owned()).unwrap();
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("Procfile"), "web: bin/shop").unwrap();
        for (module, version) in [("", ""), ("go 1.24\n", "\0go.version=\"1.24\"")] {
            std::fs::write(dir.path().join("go.mod"), format!("module shop\n{module}")).unwrap();
            let inputs = format!("web: bin/shop\0\0\0go.manifests=\"go.mod\"{version}");
            let expected = Digest::of(inputs.as_bytes()).short();
            assert_eq!(fingerprint(dir.path(), &stack), expected, "{module}");
        }
    }
}
