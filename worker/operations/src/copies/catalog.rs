//! The components that the program contains: today's, those of each release, and `catalog.yaml`.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::{Once, OnceLock};

use anyhow::{Context as _, ensure};
use flate2::read::GzDecoder;
use include_dir::{Dir, DirEntry};
use schemars::JsonSchema;
use serde::Deserialize;
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::Digest;
use windlass_model::model::selector::Selector;
use windlass_model::pin::THIS_RELEASE;
use windlass_model::yaml;

use super::files::{FolderFiles, without_tests};

pub type ByName = BTreeMap<String, FolderFiles>;
/// A component's name and files.
pub(crate) type NamedFolder<'a> = (&'a str, &'a FolderFiles);

#[derive(Debug)]
pub struct ComponentCatalog {
    pub index: CatalogIndex,
    pub(super) today: ByName,
    digest: OnceLock<Digest>,
    /// Oldest first.
    releases: Vec<RecordedRelease>,
    /// Where the components of this and earlier builds are saved.
    pub(super) builds_folder: Option<PathBuf>,
    /// Today's components are saved when a pin first names them.
    pub(super) saved: Once,
}

/// `NUMBER-RELEASE.tar.gz`, an archive of `repo-template/components`.
#[derive(Debug)]
struct RecordedRelease {
    name: &'static str,
    archive: &'static [u8],
    /// Unpacked on first use, because most commands need no earlier release.
    components: OnceLock<ByName>,
}

impl RecordedRelease {
    fn new(path: &'static Path, archive: &'static [u8]) -> Option<Self> {
        let stem = path.file_name()?.to_str()?.strip_suffix(".tar.gz")?;
        Some(Self {
            name: stem.split_once('-')?.1,
            archive,
            components: OnceLock::new(),
        })
    }

    fn components(&self) -> &ByName {
        let unpacked = || unpack(GzDecoder::new(self.archive)).unwrap_or_default();
        self.components.get_or_init(unpacked)
    }
}

/// `catalog.yaml`, which explains the keys.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CatalogIndex {
    pub(crate) init: BTreeSet<String>,
    #[serde(default)]
    pub(crate) init_node: BTreeSet<String>,
    #[serde(default)]
    pub(crate) examples: BTreeMap<String, BTreeSet<String>>,
    pub(super) needs: BTreeMap<String, Vec<String>>,
    pub(super) together: Vec<Vec<String>>,
    library: String,
    pub(super) fixes: Vec<ComponentFix>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ComponentFix {
    pub id: String,
    pub(super) components: Vec<String>,
    pub(super) after: String,
    pub kind: FixKind,
    pub problem: String,
    /// What the owner must do before rolling the fix out.
    pub action: Option<String>,
    /// Another component, whose outdated copy keeps the fix from working.
    pub also_update: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum FixKind {
    Security,
    /// Without the fix, data can be lost or a backup cannot be restored.
    Data,
    Types,
    Other,
}

/// The keys of a `component.yaml` that say where it belongs and what it needs. All others are ignored.
#[derive(Debug, Deserialize, JsonSchema)]
pub struct ComponentOutline {
    #[serde(default)]
    pub description: String,
    pub on: Selector,
    #[serde(default)]
    pub(super) after: Vec<String>,
    /// Untyped, so that a mistake here does not hide the other keys.
    #[serde(default)]
    secrets: serde_json::Value,
}

impl ComponentOutline {
    pub fn has_generated_secrets(&self) -> bool {
        let mut entries = self.secrets.as_array().into_iter().flatten();
        entries.any(|entry| entry.get("make").is_some())
    }
}

/// One component as a release had it, or as it is today.
#[derive(Debug, Clone, Copy)]
pub struct ShippedCopy<'c> {
    /// Orders copies by age.
    pub(super) position: usize,
    /// `None` for today's, unless a release has the same.
    pub release: Option<&'c str>,
    pub files: &'c FolderFiles,
}

impl ComponentCatalog {
    pub fn new(
        starter: &Dir<'_>,
        catalog: &Dir<'static>,
        builds_folder: Option<PathBuf>,
    ) -> anyhow::Result<Self> {
        let index = catalog.get_file("catalog.yaml");
        let index = index.and_then(|file| file.contents_utf8());
        let index = index.context("the program lacks catalog.yaml")?;
        let mut today = ByName::new();
        if let Some(components) = starter.get_dir("components") {
            gather(components, &mut today)?;
        }
        let folder = catalog.get_dir("releases").into_iter();
        let archives: BTreeMap<&Path, &[u8]> = folder
            .flat_map(Dir::files)
            .map(|file| (file.path(), file.contents()))
            .collect_map();
        let releases = archives.into_iter().map(|(path, bytes)| {
            RecordedRelease::new(path, bytes)
                .with_context(|| format!("{} is not named NUMBER-RELEASE.tar.gz", path.display()))
        });
        let catalog = Self {
            index: yaml::from_str(index).context("cannot read catalog.yaml")?,
            today,
            digest: OnceLock::new(),
            releases: releases.collect::<anyhow::Result<_>>()?,
            builds_folder,
            saved: Once::new(),
        };
        catalog.validate()?;
        Ok(catalog)
    }

    /// A misspelt name would silently switch a warning off.
    fn validate(&self) -> anyhow::Result<()> {
        let index = &self.index;
        let named = (index.init.iter())
            .chain(&index.init_node)
            .chain([&index.library])
            .chain(index.fixes.iter().flat_map(|fix| &fix.also_update))
            .chain(index.examples.values().flatten())
            .chain(index.needs.keys())
            .chain(index.needs.values().flatten())
            .chain(index.together.iter().flatten())
            .chain(index.fixes.iter().flat_map(|fix| &fix.components));
        for name in named {
            let is_known = self.today.contains_key(name);
            ensure!(is_known, "catalog.yaml: there is no component {name}");
        }
        for ComponentFix { after, .. } in &index.fixes {
            let is_known = self.position(after).is_some();
            ensure!(is_known, "catalog.yaml: there is no release {after}");
        }
        Ok(())
    }

    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.today.keys().map(String::as_str)
    }

    pub fn today(&self, name: &str) -> Option<ShippedCopy<'_>> {
        let files = self.today.get(name)?;
        let released = self.released(name).filter(|copy| copy.files == files);
        Some(ShippedCopy {
            position: self.releases.len(),
            release: released.last().and_then(|copy| copy.release),
            files,
        })
    }

    /// Oldest first.
    pub(crate) fn released(&self, name: &str) -> impl Iterator<Item = ShippedCopy<'_>> {
        let releases = self.releases.iter().enumerate();
        releases.filter_map(move |(position, release)| {
            Some(ShippedCopy {
                position,
                release: Some(release.name),
                files: release.components().get(name)?,
            })
        })
    }

    /// Every different copy, oldest first. One that several releases had stands for the first.
    pub(super) fn versions(&self, name: &str) -> Vec<ShippedCopy<'_>> {
        let mut versions: Vec<_> = self.released(name).chain(self.today(name)).collect();
        versions.dedup_by_key(|copy| copy.files);
        versions
    }

    pub(super) fn position(&self, release: &str) -> Option<usize> {
        self.release_names().position(|name| name == release)
    }

    pub(super) fn release_names(&self) -> impl Iterator<Item = &str> {
        self.releases.iter().map(|release| release.name)
    }

    pub(super) fn release(&self, name: &str) -> Option<&ByName> {
        Some(self.releases.get(self.position(name)?)?.components())
    }

    /// The digest that pins today's components.
    pub(super) fn digest(&self) -> &Digest {
        self.digest
            .get_or_init(|| digest_of(THIS_RELEASE, &self.today))
    }

    /// Whether updating one of the two must update the other.
    pub(crate) fn go_together(&self, one: NamedFolder<'_>, other: NamedFolder<'_>) -> bool {
        let library = &self.index.library;
        let has = |group: &[String], name| group.iter().any(|member| member == name);
        let is_used_by = |name, files| name == library && comes_after(files).contains(library);
        let mut groups = self.index.together.iter();
        groups.any(|group| has(group, one.0) && has(group, other.0))
            || is_used_by(one.0, other.1)
            || is_used_by(other.0, one.1)
    }

    /// Whether the two must have one release where one of them is pinned.
    pub(crate) fn must_match(&self, one: NamedFolder<'_>, other: NamedFolder<'_>) -> bool {
        let relies_on = |name, other| {
            self.fixes(name)
                .any(|fix| fix.also_update.as_deref() == Some(other))
        };
        self.go_together(one, other) || relies_on(one.0, other.0) || relies_on(other.0, one.0)
    }

    pub(super) fn latest_release(&self) -> &str {
        self.releases.last().map_or("", |release| release.name)
    }

    pub(super) fn fixes(&self, name: &str) -> impl Iterator<Item = &ComponentFix> {
        let fixes = self.index.fixes.iter();
        fixes.filter(move |fix| fix.components.iter().any(|fixed| fixed == name))
    }

    pub fn definition(&self, name: &str) -> Option<ComponentOutline> {
        definition(self.today.get(name)?)
    }
}

pub(super) fn definition(files: &FolderFiles) -> Option<ComponentOutline> {
    yaml::parse("component.yaml", files.get("component.yaml")?).ok()
}

pub(super) fn comes_after(files: &FolderFiles) -> BTreeSet<String> {
    let after = definition(files).into_iter().flat_map(|found| found.after);
    after.collect()
}

/// The `digest` of a pin. Repositories store it, so the way that it is made must never change.
pub(super) fn digest_of(release: &str, components: &ByName) -> Digest {
    let files = components.iter().flat_map(|(name, files)| {
        without_tests(files).flat_map(|(file, bytes)| [name.as_bytes(), file.as_bytes(), bytes])
    });
    Digest::of_parts([release.as_bytes()].into_iter().chain(files))
}

fn gather(dir: &Dir<'_>, components: &mut ByName) -> anyhow::Result<()> {
    for entry in dir.entries() {
        match entry {
            DirEntry::Dir(inner) => gather(inner, components)?,
            DirEntry::File(file) => {
                let path = file.path().strip_prefix("components")?;
                insert(components, path, file.contents());
            }
        }
    }
    Ok(())
}

fn insert(components: &mut ByName, path: &Path, bytes: &[u8]) {
    if let Some((name, file)) = path.to_string_lossy().split_once('/') {
        let files = components.entry(name.to_owned()).or_default();
        files.insert(file.to_owned(), bytes.into());
    }
}

/// Reads a tar archive with one folder for each component.
pub(super) fn unpack(archive: impl Read) -> anyhow::Result<ByName> {
    let mut components = ByName::new();
    for entry in tar::Archive::new(archive).entries()? {
        let mut entry = entry?;
        if entry.header().entry_type().is_file() {
            let mut bytes = Vec::new();
            entry.read_to_end(&mut bytes)?;
            insert(&mut components, &entry.path()?, &bytes);
        }
    }
    Ok(components)
}
