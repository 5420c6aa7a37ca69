//! The files that the program contains.

use std::sync::{Arc, OnceLock};

use anyhow::Context as _;
use include_dir::{Dir, File};
use windlass_adapters::git::built_in::BuiltInComponents;
use windlass_model::pin::{ComponentPin, component_of};
use windlass_model::snapshot::Snapshot;
use windlass_report::preview::built_in::BuiltInUpdate;

use crate::copies::catalog::ComponentCatalog;
use crate::pins::{expand, update_alone};

#[derive(Debug)]
pub struct BuiltInFiles {
    /// `repo-template/`
    pub starter: Dir<'static>,
    /// `worker/catalog/`
    pub catalog: Dir<'static>,
    /// `docs/`
    pub manual: Dir<'static>,
    /// Pages of the manual that are outside `docs/`.
    pub extra_pages: [File<'static>; 2],
}

impl BuiltInFiles {
    pub(crate) fn starter_text(&self, path: &'static str) -> anyhow::Result<&str> {
        let file = self.starter.get_file(path);
        file.and_then(File::contents_utf8).context(path)
    }

    /// Read once, because a program has one set of these files.
    pub fn components(&self) -> anyhow::Result<Arc<ComponentCatalog>> {
        static CATALOG: OnceLock<Arc<ComponentCatalog>> = OnceLock::new();
        if let Some(catalog) = CATALOG.get() {
            return Ok(Arc::clone(catalog));
        }
        let catalog = ComponentCatalog::new(&self.starter, &self.catalog)?;
        Ok(Arc::clone(CATALOG.get_or_init(|| Arc::new(catalog))))
    }
}

impl BuiltInComponents for BuiltInFiles {
    fn expand(&self, snapshot: &mut Snapshot) {
        if let Some(pin) = ComponentPin::of(snapshot) {
            // After an error the snapshot lacks the components, which its loader reports.
            drop(
                self.components()
                    .and_then(|catalog| expand::expand(&catalog, &pin, snapshot)),
            );
        }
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
