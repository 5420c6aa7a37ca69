//! The digest of a release, which is taken of its stored form.

use std::collections::BTreeMap;

use super::extension::Extensible;
use super::extension_entry::ExtensionEntry;
use super::tasks::ComponentKind;
use crate::ids::{Digest, NodePath};
use crate::release::{FileMeta, Release, ReleaseComponent, ReleaseMeta};

impl Release {
    /// What identifies a release: paths, contents, modes, owners, components and packages. Gates,
    /// checks and provenance may change without a node's turn. What is run between rolls may not,
    /// because it is read from the node.
    pub fn digest_of(
        files: &BTreeMap<NodePath, FileMeta>,
        components: &[ReleaseComponent],
    ) -> Digest {
        digest(files, components, Vec::new())
    }
}

/// The digest that the release has with these files. Unlike `Release::digest_of`, it covers the
/// required extensions.
pub fn release_digest(release: &ReleaseMeta, files: &BTreeMap<NodePath, FileMeta>) -> Digest {
    let extensions = ExtensionEntry::required(&release.sources).map(|entry| entry.key());
    digest(files, &release.components, extensions.collect())
}

fn digest(
    files: &BTreeMap<NodePath, FileMeta>,
    components: &[ReleaseComponent],
    extensions: Vec<String>,
) -> Digest {
    let mut parts = extensions;
    for (path, file) in files {
        parts.push(format!(
            "{path} {} {} {} {}",
            file.digest, file.mode, file.owner, file.component
        ));
    }
    for component in components {
        let packages = component.packages.join(" ");
        parts.push(format!("{} {packages}", component.name));
        let runs_between_rolls = match ComponentKind::of(component) {
            ComponentKind::Installed(component) => component.needs_looks(),
            ComponentKind::Tasks(_) => true,
        };
        if runs_between_rolls {
            let commands = (
                &component.apply,
                &component.drain,
                &component.undrain,
                &component.remove,
                &component.units,
            );
            let all = (
                &component.members,
                &component.needs,
                &component.watch,
                commands,
            );
            parts.push(serde_json::to_string(&all).unwrap_or_default());
        }
    }
    Digest::of_parts(parts.iter().map(String::as_bytes))
}

impl Extensible for ReleaseMeta {
    type Source = Digest;

    fn extension_map(&self) -> &BTreeMap<String, Digest> {
        &self.sources
    }

    fn edit_extension_map(&mut self, edit: impl FnOnce(&mut BTreeMap<String, Digest>)) {
        edit(&mut self.sources);
        self.digest = release_digest(self, &self.files);
    }
}
