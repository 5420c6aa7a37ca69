//! Pages of the manual, for tests that run their examples.

use std::path::Path;

/// Read at run time: an embedded page would rebuild its test with every edit.
pub fn page(name: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../docs/{name}.md"));
    std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}
