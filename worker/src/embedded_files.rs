//! Embeds the starter and the manual. Whatever compiles this file is rebuilt when one of them
//! changes, so it belongs to the program alone.

use include_dir::{File, include_dir};
use windlass_cli::BuiltInFiles;

/// Through links, which `cargo package` follows.
pub(crate) static FILES: BuiltInFiles = BuiltInFiles {
    starter: include_dir!("$CARGO_MANIFEST_DIR/repo-template"),
    catalog: include_dir!("$CARGO_MANIFEST_DIR/catalog"),
    manual: include_dir!("$CARGO_MANIFEST_DIR/docs"),
    extra_pages: [
        File::new("changelog.md", include_bytes!("../CHANGELOG.md")),
        File::new("security.md", include_bytes!("../SECURITY.md")),
    ],
};

inventory::submit!(windlass_adapters::git::built_in::BuiltInRegistration(
    || &FILES
));
