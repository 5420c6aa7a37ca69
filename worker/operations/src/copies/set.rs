//! All components of one release or build, which is what a pin names.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::{Context as _, Result};
use windlass_model::ids::Digest;
use windlass_model::pin::{ComponentPin, THIS_RELEASE};
use windlass_render::component::ORIGIN_FILE;

use super::catalog::{ByName, ComponentCatalog, digest_of};
use super::files::{FolderContent, FolderFiles};
use super::{builds, origin};

#[derive(Debug)]
pub struct ComponentSet<'c> {
    pub release: String,
    pub digest: Digest,
    pub components: Cow<'c, ByName>,
    source: SetSource,
}

#[derive(Debug)]
enum SetSource {
    ThisProgram,
    Release,
    /// With each component's `.origin`.
    SavedBuild(BTreeMap<String, Arc<[u8]>>),
}

impl<'c> ComponentSet<'c> {
    pub fn current(catalog: &'c ComponentCatalog) -> Self {
        Self {
            release: THIS_RELEASE.to_owned(),
            digest: *catalog.digest(),
            components: Cow::Borrowed(&catalog.today),
            source: SetSource::ThisProgram,
        }
    }

    /// Those that the program contains, oldest first.
    pub(crate) fn contained(catalog: &'c ComponentCatalog) -> impl Iterator<Item = Self> {
        let released = catalog
            .release_names()
            .filter_map(|name| Self::released(catalog, name));
        released.chain([Self::current(catalog)])
    }

    /// The components with exactly the pin's release and digest.
    pub fn pinned(catalog: &'c ComponentCatalog, pin: &ComponentPin) -> Option<Self> {
        let digest: Digest = pin.digest.parse().ok()?;
        let is_pinned = |set: &Self| set.digest == digest && set.release == pin.release.value;
        if let Some(current) = Some(Self::current(catalog)).filter(is_pinned) {
            // The command that wrote the pin has warned if nothing can be written.
            catalog.saved.call_once(|| drop(builds::save(catalog)));
            return Some(current);
        }
        let released = Self::released(catalog, &pin.release).filter(is_pinned);
        released.or_else(|| Self::saved(catalog, pin, &digest).filter(is_pinned))
    }

    fn released(catalog: &'c ComponentCatalog, release: &str) -> Option<Self> {
        let components = catalog.release(release)?;
        Some(Self {
            release: release.to_owned(),
            digest: digest_of(release, components),
            components: Cow::Borrowed(components),
            source: SetSource::Release,
        })
    }

    fn saved(catalog: &ComponentCatalog, pin: &ComponentPin, digest: &Digest) -> Option<Self> {
        let mut components =
            builds::load(catalog, digest).filter(|_| !pin.is_from_later_release())?;
        let origins = components
            .iter_mut()
            .map(|(name, files)| Some((name.clone(), files.remove(ORIGIN_FILE)?)));
        Some(Self {
            source: SetSource::SavedBuild(origins.collect::<Option<_>>()?),
            release: pin.release.value.clone(),
            digest: digest_of(&pin.release, &components),
            components: Cow::Owned(components),
        })
    }

    pub fn is_current(&self) -> bool {
        matches!(self.source, SetSource::ThisProgram)
    }

    /// Whether this program would lack the set on another machine.
    pub(crate) fn is_saved_build(&self) -> bool {
        matches!(self.source, SetSource::SavedBuild(_))
    }

    pub fn files(&self, name: &str) -> Result<&FolderFiles> {
        self.components.get(name).with_context(|| {
            let release = &self.release;
            format!("the pinned release {release} has no component {name}: run `windlass component update` first")
        })
    }

    /// A component as if it were a copy. The files alone identify one that the program contains.
    pub(crate) fn folder(&self, name: &str) -> Option<FolderContent> {
        Some(FolderContent {
            files: self.components.get(name)?.clone(),
            origin: self.saved_origin(name).cloned(),
            unread: None,
        })
    }

    /// The `.origin` for a copy of this component.
    pub(crate) fn origin(&self, catalog: &ComponentCatalog, name: &str) -> Result<String> {
        match self.saved_origin(name) {
            Some(saved) => Ok(String::from_utf8(saved.to_vec())?),
            None if self.is_current() => origin::text(catalog, name, None),
            None => origin::of_release(catalog, name, &self.release),
        }
    }

    fn saved_origin(&self, name: &str) -> Option<&Arc<[u8]>> {
        match &self.source {
            SetSource::SavedBuild(origins) => origins.get(name),
            SetSource::ThisProgram | SetSource::Release => None,
        }
    }
}
