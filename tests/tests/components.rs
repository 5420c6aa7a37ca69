//! The unit tests of the components' Python, in `tests/components`, the check of their shell, and
//! that of the manual's samples.

use std::fs;
use std::process::Command;

use anyhow::Result;
use windlass_tests::cluster::{Said, program};

fn unittest(folder: &str) -> Command {
    let mut unittest = Command::new("/usr/bin/python3");
    unittest.args(["-B", "-m", "unittest", "discover", "--pattern", "*_test.py"]);
    unittest.current_dir(format!("{}/{folder}", env!("CARGO_MANIFEST_DIR")));
    unittest
}

/// These start the backup programs and restic many times.
const SLOW: [&str; 4] = [
    "backup_advice_test.py",
    "backup_git_test.py",
    "backup_password_test.py",
    "backup_transfer_test.py",
];

fn run_test_files(is_chosen: fn(&str) -> bool) -> Result<()> {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/components");
    let mut files = Vec::new();
    for entry in fs::read_dir(folder)? {
        files.push(entry?.file_name().display().to_string());
    }
    files.retain(|file| file.ends_with("_test.py") && is_chosen(file));
    files.sort();
    let mut python = Command::new("/usr/bin/python3");
    python.args(["-B", "-m", "unittest"]).args(files);
    Said::of(python.current_dir(folder))?
        .ended(0)
        .hides("Ran 0 tests");
    Ok(())
}

#[test]
fn the_unit_tests_of_their_python_pass() -> Result<()> {
    run_test_files(|file| !SLOW.contains(&file))
}

#[test]
fn the_slow_tests_of_their_python_pass() -> Result<()> {
    run_test_files(|file| SLOW.contains(&file))
}

/// A skipped test would count as passed. What a test needs belongs in the `needs` of its suite.
#[test]
fn no_python_test_can_skip() -> Result<()> {
    let skips = r"unittest\.skip|@skip|[sS]kipTest|expectedFailure";
    let mut grep = Command::new("grep");
    grep.args(["-rnE", "--include=*.py", skips, env!("CARGO_MANIFEST_DIR")]);
    Said::of(&mut grep)?.ended(1);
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
fn the_manuals_samples_and_defaults_pass_check() -> Result<()> {
    Said::of(unittest("manual").env("WINDLASS_BIN", program()?))?
        .ended(0)
        .hides("Ran 0 tests");
    Ok(())
}

#[test]
fn the_manuals_prometheus_samples_pass_promtool() -> Result<()> {
    Said::of(unittest("manual").args(["--pattern", "prometheus_samples.py"]))?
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

fn run_edge_tests(file: &str) -> Result<()> {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/components");
    let mut python = Command::new("/usr/bin/python3");
    python.args(["-B", file]);
    Said::of(python.env("WINDLASS_BIN", program()?).current_dir(folder))?
        .ended(0)
        .hides("Ran 0 tests");
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn their_edge_rests_its_checks_and_leaves_a_replaced_container() -> Result<()> {
    run_edge_tests("edge_served.py")
}

#[test]
#[ignore = "lab: needs root"]
fn their_edge_repeats_only_a_get_and_only_once() -> Result<()> {
    run_edge_tests("edge_repeats.py")
}

#[test]
#[ignore = "lab: needs root"]
fn their_edge_for_a_trial_keeps_to_its_budget() -> Result<()> {
    run_edge_tests("trial_proxy.py")
}

#[test]
#[ignore = "lab: needs root"]
fn their_edge_verifies_public_targets() -> Result<()> {
    run_edge_tests("edge_targets.py")
}
