//! The files that the program contains.

use include_dir::{Dir, File};

use crate::copies::catalog::ComponentCatalog;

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
    pub fn components(&self) -> anyhow::Result<ComponentCatalog> {
        ComponentCatalog::new(&self.starter, &self.catalog)
    }
}
