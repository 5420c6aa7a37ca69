//! What `git push` and `windlass status --wait` show. The steps are in `following.sh`.

use std::process::Command;

use anyhow::{Result, ensure};

use super::fixture::{Owner, SECRET};

#[test]
#[ignore = "lab: needs root"]
fn the_owner_learns_how_each_push_ended() -> Result<()> {
    let owner = Owner::new(&["vps1", "vps2", "vps3"], &[])?;
    owner.install(&[])?.ended(0);
    let windlass = owner.cluster.windlass(&[]);
    let variables = || {
        windlass
            .get_envs()
            .filter_map(|(name, value)| Some((name, value?)))
    };
    let passes = |part: &str| -> Result<bool> {
        let status = Command::new("bash")
            .arg(concat!(
                env!("CARGO_MANIFEST_DIR"),
                "/tests/worker_install/following.sh"
            ))
            .arg(windlass.get_program())
            .args(windlass.get_args())
            .envs(variables())
            .envs([("PART", part), ("SECRET", SECRET)])
            .env("KEY", owner.lab.ssh_key())
            .env("KNOWN_HOSTS", owner.lab.known_hosts())
            .env("VPS1", owner.lab.node("vps1").ip().to_string())
            .current_dir(owner.cluster.checkout())
            .status()?;
        Ok(status.success())
    };
    let with_worker = passes("with_worker")?;
    owner.lab.node("vps1").kill()?;
    ensure!(
        passes("without_vps1")? && with_worker,
        "see the lines marked FAILED"
    );
    Ok(())
}
