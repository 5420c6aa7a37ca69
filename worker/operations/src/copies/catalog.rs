//! The components that the program contains: today's, those of each release, and `catalog.yaml`.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read as _;
use std::path::Path;

use anyhow::{Context as _, ensure};
use flate2::read::GzDecoder;
use include_dir::{Dir, DirEntry};
use schemars::JsonSchema;
use serde::Deserialize;
use windlass_model::collect::CollectMap as _;
use windlass_model::yaml;
use windlass_render::component::format::Selector;

use super::files::FolderFiles;

type ByName = BTreeMap<String, FolderFiles>;

#[derive(Debug)]
pub struct ComponentCatalog {
    pub index: CatalogIndex,
    today: ByName,
    /// Oldest first.
    releases: Vec<(String, ByName)>,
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
    pub fn new(starter: &Dir<'_>, catalog: &Dir<'_>) -> anyhow::Result<Self> {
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
            release(path, bytes).with_context(|| format!("cannot read {}", path.display()))
        });
        let catalog = Self {
            index: yaml::from_str(index).context("cannot read catalog.yaml")?,
            today,
            releases: releases.collect::<anyhow::Result<_>>()?,
        };
        catalog.validate()?;
        Ok(catalog)
    }

    /// A misspelt name would silently switch a warning off.
    fn validate(&self) -> anyhow::Result<()> {
        let index = &self.index;
        let named = (index.init.iter())
            .chain(&index.init_node)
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
    pub(super) fn released(&self, name: &str) -> impl Iterator<Item = ShippedCopy<'_>> {
        let releases = self.releases.iter().enumerate();
        releases.filter_map(move |(position, (release, components))| {
            Some(ShippedCopy {
                position,
                release: Some(release),
                files: components.get(name)?,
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
        self.releases.iter().position(|(name, _)| name == release)
    }

    pub(super) fn latest_release(&self) -> &str {
        self.releases.last().map_or("", |(name, _)| name)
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

/// Reads `NUMBER-RELEASE.tar.gz`, an archive of `repo-template/components`.
fn release(path: &Path, archive: &[u8]) -> anyhow::Result<(String, ByName)> {
    let file_name = path.file_name().and_then(|name| name.to_str());
    let (_, name) = file_name
        .and_then(|name| name.strip_suffix(".tar.gz")?.split_once('-'))
        .context("its name is not NUMBER-RELEASE.tar.gz")?;
    let mut components = ByName::new();
    for entry in tar::Archive::new(GzDecoder::new(archive)).entries()? {
        let mut entry = entry?;
        if entry.header().entry_type().is_file() {
            let mut bytes = Vec::new();
            entry.read_to_end(&mut bytes)?;
            insert(&mut components, &entry.path()?, &bytes);
        }
    }
    Ok((name.to_owned(), components))
}
