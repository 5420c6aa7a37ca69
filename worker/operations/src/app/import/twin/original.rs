//! Recognises the stacks that run the same application as a new one.

use std::collections::BTreeSet;

use windlass_model::model::compose_syntax::{ImageName, is_proxy};
use windlass_model::model::stack::{Build, Stack};

use crate::app::image;
use crate::setup::change::RepoChange;
use crate::setup::yaml_edit;

pub(crate) fn has_same_sources(change: &RepoChange, ours: &Stack, theirs: &Stack) -> bool {
    let own = repository(change, ours);
    let is_same_repository = own.is_some() && own == repository(change, theirs);
    let is_shared = |own: &Build| {
        let mut others = theirs.builds.values();
        others.any(|other| is_same_build(own, other, is_same_repository))
    };
    ours.builds.values().any(is_shared) || !images(ours).is_disjoint(&images(theirs))
}

/// One repository may be given as a folder and as a URL, so only its name counts.
fn repository(change: &RepoChange, stack: &Stack) -> Option<String> {
    let text = change.text(&stack.file).ok()?;
    let address = yaml_edit::get(&text, &["x-source", "repository"])?;
    let address = address.as_str()?.trim_end_matches('/');
    let name = address.trim_end_matches(".git").rsplit(['/', ':']).next()?;
    Some(name.to_owned())
}

/// Another folder of the same repository is another application.
fn is_same_build(ours: &Build, theirs: &Build, is_same_repository: bool) -> bool {
    if let (Some(own), Some(other)) = (&ours.settings.git, &theirs.settings.git) {
        return own.folder == other.folder
            && (is_same_repository || own.url == other.url || own.commit == other.commit);
    }
    let common = ours.files.iter().filter(|file| theirs.files.contains(file));
    is_same_repository || !ours.files.is_empty() && 2 * common.count() >= ours.files.len()
}

/// The pulled images of the application itself, without their tags.
fn images(stack: &Stack) -> BTreeSet<&str> {
    let pulled = stack.services.values();
    let pulled = pulled.filter(|service| stack.build_of(service).is_none());
    let own = pulled.filter(|it| !image::is_companion(&it.image) && !is_proxy(&it.image));
    own.map(|it| ImageName::parse(&it.image).repository)
        .collect()
}
