//! The files that the program contains.

use include_dir::{Dir, File};

#[doc(hidden)]
#[derive(Debug)]
pub struct BuiltInFiles {
    /// `repo-template/`
    pub starter: Dir<'static>,
    /// `docs/`
    pub manual: Dir<'static>,
    /// Pages of the manual that are outside `docs/`.
    pub extra_pages: [File<'static>; 2],
}
