//! The unit tests of the components' Python, in `tests/components`, and the check of their shell.

use std::process::Command;

use anyhow::Result;
use windlass_tests::cluster::{Said, program};

fn unittest(folder: &str) -> Command {
    let mut unittest = Command::new("/usr/bin/python3");
    unittest.args(["-B", "-m", "unittest", "discover", "--pattern", "*_test.py"]);
    unittest.current_dir(format!("{}/{folder}", env!("CARGO_MANIFEST_DIR")));
    unittest
}

#[test]
fn the_unit_tests_of_their_python_pass() -> Result<()> {
    Said::of(&mut unittest("components"))?
        .ended(0)
        .hides("Ran 0 tests");
    Ok(())
}

#[test]
fn their_embedded_shell_passes_shellcheck() -> Result<()> {
    Said::of(unittest("shellcheck").env("WINDLASS_BIN", program()?))?
        .ended(0)
        .hides("Ran 0 tests");
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn dumps_load_into_real_servers() -> Result<()> {
    Said::of(unittest("components").args(["--pattern", "dump_loads.py"]))?
        .ended(0)
        .hides("Ran 0 tests");
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn their_packet_rules_pass_only_what_they_should() -> Result<()> {
    let python = unittest("packets");
    let mut isolated = Command::new("unshare");
    isolated
        .args(["--net", "--mount"])
        .arg(python.get_program());
    isolated
        .args(python.get_args())
        .env("WINDLASS_BIN", program()?);
    Said::of(isolated.current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/packets")))?
        .ended(0)
        .hides("Ran 0 tests");
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn their_postgresql_users_have_only_what_is_defined() -> Result<()> {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/components");
    let mut python = Command::new("/usr/bin/python3");
    python.args(["-B", "postgresql_users_served.py"]);
    Said::of(python.current_dir(folder))?
        .ended(0)
        .hides("Ran 0 tests");
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn their_edge_rests_its_checks_and_leaves_a_replaced_container() -> Result<()> {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/components");
    let mut python = Command::new("/usr/bin/python3");
    python.args(["-B", "edge_served.py"]);
    Said::of(python.env("WINDLASS_BIN", program()?).current_dir(folder))?
        .ended(0)
        .hides("Ran 0 tests");
    Ok(())
}
