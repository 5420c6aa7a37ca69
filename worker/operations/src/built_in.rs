//! The files that the program contains.

use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use anyhow::Context as _;
use include_dir::{Dir, File};
use windlass_adapters::git::built_in::BuiltInComponents;
use windlass_model::pin::{ComponentPin, component_of};
use windlass_model::snapshot::Snapshot;
use windlass_report::preview::built_in::BuiltInUpdate;

use crate::copies::builds;
use crate::copies::catalog::ComponentCatalog;
use crate::pins::{expand, update_alone};

/// Cheap to clone.
#[derive(Debug, Clone)]
pub struct BuiltInFiles {
    /// `repo-template/`
    pub starter: Dir<'static>,
    /// `worker/catalog/`
    pub catalog: Dir<'static>,
    /// `docs/`
    pub manual: Dir<'static>,
    /// Pages of the manual that are outside `docs/`.
    pub extra_pages: [File<'static>; 2],
    /// Where the components of this and earlier builds are saved.
    builds_folder: Option<PathBuf>,
    components: Arc<OnceLock<Arc<ComponentCatalog>>>,
}

impl BuiltInFiles {
    /// Saves builds in the user's data directory.
    pub fn new(
        starter: Dir<'static>,
        catalog: Dir<'static>,
        manual: Dir<'static>,
        extra_pages: [File<'static>; 2],
    ) -> Self {
        Self {
            starter,
            catalog,
            manual,
            extra_pages,
            builds_folder: builds::user_folder(),
            components: Arc::default(),
        }
    }

    /// The same files, which save builds in a worker's state directory.
    #[must_use]
    pub fn for_worker(&self, state: &Path) -> Self {
        Self {
            builds_folder: Some(state.to_owned()),
            components: Arc::default(),
            ..self.clone()
        }
    }

    pub(crate) fn starter_text(&self, path: &'static str) -> anyhow::Result<&str> {
        let file = self.starter.get_file(path);
        file.and_then(File::contents_utf8).context(path)
    }

    /// Read on first use, because many commands need no component.
    pub fn components(&self) -> anyhow::Result<Arc<ComponentCatalog>> {
        if let Some(catalog) = self.components.get() {
            return Ok(Arc::clone(catalog));
        }
        let catalog =
            ComponentCatalog::new(&self.starter, &self.catalog, self.builds_folder.clone())?;
        Ok(Arc::clone(
            self.components.get_or_init(|| Arc::new(catalog)),
        ))
    }
}

impl BuiltInComponents for BuiltInFiles {
    fn expanded(&self, mut snapshot: Snapshot) -> Snapshot {
        if let Some(pin) = ComponentPin::of(&snapshot) {
            // After an error the snapshot lacks the components, which its loader reports.
            drop(
                self.components()
                    .and_then(|catalog| expand::expand(&catalog, &pin, &mut snapshot)),
            );
        }
        snapshot
    }

    fn update_between(&self, old: &Snapshot, new: &Snapshot) -> Option<BuiltInUpdate> {
        let [before, after] = [old, new].map(|snapshot| {
            let entries = snapshot.entries.iter();
            entries.filter(|(path, _)| component_of(path).is_some())
        });
        if before.eq(after) {
            return None;
        }
        update_alone::between(&*self.components().ok()?, old, new).ok()?
    }
}
