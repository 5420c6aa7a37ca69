//! The unit tests of the components' Python, in `tests/components`.

use std::process::Command;

use anyhow::Result;
use windlass_tests::cluster::Said;

#[test]
fn the_unit_tests_of_their_python_pass() -> Result<()> {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/components");
    let mut unittest = Command::new("/usr/bin/python3");
    unittest.args(["-B", "-m", "unittest", "discover", "--pattern", "*_test.py"]);
    Said::of(unittest.current_dir(folder))?
        .ended(0)
        .hides("Ran 0 tests");
    Ok(())
}
