//! Judges a volume against the image: whether it hides code, and whether the container may write to it.

use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};

use super::frameworks::without_comments;
use super::project_service::ProjectService;
use super::{AppProject, AppProposal};
use crate::app::compose::mounts::WrittenMount;
use crate::app::names::file_name;
use crate::app::words::{has_word, is_match};

pub(super) const CODE: &str =
    r"\.(cs|css|exs?|go|html|java|[cm]?[jt]sx?|kt|php|prisma|py|rb|rs|sql)$";
/// Folders that a build fills without a `COPY`.
const BUILT: &str = r"/(build|dist|node_modules|vendor|\.next)$";
/// An image without a shell copies such a folder only to give it an owner.
const FOR_DATA: &str = "data media storage tmp uploads";

/// A service's mounts: the source, which is empty for the image's `VOLUME`, and the container's path.
pub(super) fn mounted(
    project: &AppProject,
    service: &ProjectService,
    proposal: &AppProposal,
) -> Vec<(String, PathBuf)> {
    let written = WrittenMount::all(&project.compose).into_iter();
    // A mount of the sources is removed.
    let written = written
        .filter(|it| it.service == service.name && !is_match(r"\A\.\.?(/\.\.?)*/?\z", &it.source));
    let written = written.map(|mount| (mount.source, mount.target));
    let given = proposal
        .app
        .volumes
        .iter()
        .map(|it| (it.source.clone(), it.path.clone()));
    let given = given.filter(|_| proposal.app.services.contains(&service.name));
    let declared = service.stage.volumes.iter().filter(|_| !project.is_compose);
    let declared = declared.map(|path| (String::new(), path.clone()));
    let all = written.chain(given).chain(declared);
    all.map(|(source, path)| (source, path.into())).collect()
}

/// Docker fills a named volume from the image only once.
pub(super) fn warn_of_hidden_code(
    project: &AppProject,
    service: &ProjectService,
    proposal: &mut AppProposal,
) {
    for (source, folder) in mounted(project, service, proposal) {
        let shown = folder.to_string_lossy();
        let has_code = service.files_in(&folder).any(|file| is_match(CODE, file))
            || service.is_copied_into(&folder) && !has_word(FOR_DATA, file_name(&folder))
            || is_match(BUILT, &shown);
        if has_code && !source.starts_with(['.', '/']) {
            let words = "The volume at {} keeps the first image's files, and hides those of later releases. In stacks/{}/compose.yaml, mount only folders with data. A proxy that serves these files needs them in its own image.";
            let stack = proposal.app.name.clone();
            proposal.warn(words, [&*shown, &stack]);
        }
    }
}

/// Refuses a new volume over the folder that a running application starts from, and warns of one over
/// other files of its build. Files such as `.gitkeep` do not count.
pub(super) fn review_hidden_files(
    service: &ProjectService,
    path: &str,
    proposal: &mut AppProposal,
) -> Result<()> {
    let (stage, folder) = (&service.stage, Path::new(path));
    let workdir = stage
        .workdir
        .iter()
        .filter(|_| service.is_copied_into(folder));
    ensure!(
        !workdir
            .chain(&stage.context_at)
            .any(|it| it.starts_with(folder)),
        "a volume at {path} would hide the code of later releases: give a folder that has only data"
    );
    let mut files = service.files_in(folder);
    if service.is_copied_into(folder) || files.any(|it| !file_name(Path::new(it)).starts_with('.'))
    {
        let words = "The build puts files into {}, and the volume hides those of every later release. If they are code, mount a folder that has only data.";
        proposal.warn(words, [path]);
    }
    Ok(())
}

/// A mounted folder that does not exist starts empty, although the owner was to fill it from a sample.
pub(super) fn warn_of_missing_configuration(
    project: &AppProject,
    service: &ProjectService,
    proposal: &mut AppProposal,
) {
    for (source, folder) in mounted(project, service, proposal) {
        let is_sample = |file: &&String| {
            has_word("example sample", file_name(Path::new(file)))
                && has_word(file_name(&folder), file)
        };
        if source.starts_with('.')
            && has_word("conf config configuration", file_name(&folder))
            && !project.dir.join(&source).exists()
            && let Some(sample) = service.files.iter().find(is_sample)
        {
            let words = "{} does not exist, so it starts empty. If the application needs a file like {} there, create it, mount the folder with :ro, and add the application again.";
            proposal.warn(words, [&source, sample]);
        }
    }
}

/// Docker gives a new volume to root, unless the image has its folder for another user.
pub(super) fn is_writable(project: &AppProject, service: &ProjectService, folder: &Path) -> bool {
    let user = project.compose.field(&service.keys, "user");
    let user = user.unwrap_or_else(|| service.stage.user.clone());
    let is_root = match user.split(':').next().unwrap_or_default() {
        "" => !is_match("nonroot|unprivileged", &service.base),
        name => ["root", "0"].contains(&name),
    };
    let recipe = without_comments(&service.recipe).replace("\\\n", " ");
    let name = regex::escape(file_name(folder));
    let is_there = service.files_in(folder).next().is_some()
        || is_match(&format!(r"(mkdir|chown|install -d).*\b{name}\b"), &recipe);
    is_root || is_there && is_match(r"chown|chmod|install -d|(?s:^USER .*mkdir)", &recipe)
}
