//! Embeds the starter and the manual. Whatever compiles this file is rebuilt when one of them
//! changes, so it belongs to the program alone.

use include_dir::{Dir, File, include_dir};
use windlass_cli::BuiltInFiles;

// Through links, which `cargo package` follows.
static STARTER: Dir<'static> = include_dir!("$CARGO_MANIFEST_DIR/repo-template");
static CATALOG: Dir<'static> = include_dir!("$CARGO_MANIFEST_DIR/catalog");
static MANUAL: Dir<'static> = include_dir!("$CARGO_MANIFEST_DIR/docs");

pub(crate) fn files() -> BuiltInFiles {
    let extra_pages = [
        File::new("changelog.md", include_bytes!("../CHANGELOG.md")),
        File::new("security.md", include_bytes!("../SECURITY.md")),
    ];
    BuiltInFiles::new(
        STARTER.clone(),
        CATALOG.clone(),
        MANUAL.clone(),
        extra_pages,
    )
}
