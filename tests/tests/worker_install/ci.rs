//! The script of docs/ci.md, run as a CI job runs it: in a new clone, with an empty home, and with
//! the keys in variables.

use std::process::Command;
use std::{env, fs};

use anyhow::{Context as _, Result};
use windlass_tests::cluster::{Said, program};

use super::fixture::{Owner, SECRET};

const JOB: &str = r#"git clone --quiet "$1" job && cd job && git checkout --quiet --detach "$2" && sh .ci/roll.sh"#;

fn job(owner: &Owner, commit: &str) -> Result<Said> {
    let (cluster, home, temporary) = (&owner.cluster, tempfile::tempdir()?, tempfile::tempdir()?);
    let program = program()?;
    let folder = program.parent().context("the program has no folder")?;
    let said = Said::of(
        Command::new("sh")
            .args(["-c", JOB, "job"])
            .arg(cluster.bare())
            .arg(commit)
            .current_dir(home.path())
            .env_clear()
            .env("HOME", home.path())
            .env("TMPDIR", temporary.path())
            .env(
                "PATH",
                format!("{}:{}", folder.display(), env::var("PATH")?),
            )
            .env("SSH_KEY", fs::read_to_string(cluster.ssh_key())?.trim())
            .env(
                "AGE_KEY",
                fs::read_to_string(cluster.dir().join("owner.agekey"))?.trim(),
            ),
    )?;
    Said::of(
        Command::new("grep")
            .args(["-rlE", "PRIVATE KEY|AGE-SECRET"])
            .arg(temporary.path()),
    )?
    .ended(1);
    Ok(said.hides(SECRET).hides("PRIVATE KEY").hides("AGE-SECRET"))
}

#[test]
#[ignore = "lab: needs root"]
fn a_ci_job_rolls_without_a_worker() -> Result<()> {
    let owner = Owner::new(&["vps1"], &[])?;
    owner.cluster.write_examples("ci")?;
    let push = |text: &str| -> Result<String> {
        let commit = owner.commit_note(text)?;
        owner
            .cluster
            .git(&["push", &owner.cluster.bare().to_string_lossy(), "main"])?;
        Ok(commit)
    };
    let first = push("first")?;
    job(&owner, &first)?.ended(0);
    assert_eq!(owner.note_on("vps1"), "first");

    owner.lab.node("vps1").sh("echo second >/run/objection")?;
    let second = push("second")?;
    job(&owner, &second)?.ended(1).names(&["nobody objects"]);
    owner.lab.node("vps1").sh("rm /run/objection")?;
    // The nodes remember the quarantine for a runner that keeps nothing.
    job(&owner, &second)?.ended(1).names(&["--retry"]);
    assert_eq!(owner.note_on("vps1"), "first");

    job(&owner, &push("third")?)?.ended(0);
    job(&owner, &first)?.ended(0).names(&["Skipped"]);
    assert_eq!(owner.note_on("vps1"), "third");
    Ok(())
}
