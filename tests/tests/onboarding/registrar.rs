//! `doctor --dns` against a registry whose delegation differs from the zone's own records.

use std::process::Command;

use anyhow::Result;
use windlass_tests::cluster::{Said, program};

#[test]
#[ignore = "lab: needs root"]
fn the_delegation_is_read_from_the_parent_zone() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let mut script = Command::new("unshare");
    script
        .args(["--net", "--pid", "--mount-proc", "--kill-child", "bash"])
        .arg(concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/tests/onboarding/registrar.sh"
        ))
        .arg(program()?);
    Said::of(script.current_dir(&dir))?.ended(0);
    Ok(())
}
