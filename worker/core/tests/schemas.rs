//! The committed schemas match the types: otherwise editors would complete keys that the worker
//! refuses.

use std::fs;
use std::path::Path;

#[test]
fn committed_schemas_are_current() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../schemas");
    let bless = std::env::var_os("BLESS").is_some();
    let mut stale = Vec::new();
    // These have the starter's variables too: `definitions` in the worker's tests compares them.
    let with_variables = ["cluster", "node", "site", "forward", "zone"];
    for (name, schema) in windlass_report::schema::all() {
        if with_variables.contains(&name.trim_end_matches(".json")) {
            continue;
        }
        let current = serde_json::to_string_pretty(&schema).unwrap() + "\n";
        let file = folder.join(name);
        if bless {
            fs::create_dir_all(&folder).unwrap();
            fs::write(&file, &current).unwrap();
        }
        if fs::read_to_string(&file).ok().as_ref() != Some(&current) {
            stale.push(name.to_owned());
        }
    }
    assert!(
        stale.is_empty(),
        "not current: {}; write them anew with `windlass schema --out schemas` or `BLESS=1 cargo test -p windlass-core --test integration schemas::`",
        stale.join(", ")
    );
}
