//! Random faults on the tutorial's cluster, under write load. `faults/main.py` draws and judges
//! them; this file is the provider's console.

use std::env;
use std::io::{BufRead as _, BufReader, Write as _};
use std::process::Stdio;

use anyhow::{Context as _, Result, bail, ensure};

use super::owner::Owner;
use super::tutorial::{boot, drive, power_on, rent, save_journals};

const DRIVER: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/tests/onboarding/faults/main.py"
);
const RESULTS: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/faults");

#[test]
#[ignore = "lab: needs root"]
fn the_cluster_takes_orders_and_releases_after_each() -> Result<()> {
    let mut owner = match env::var("WINDLASS_FAULTS_LAB") {
        Ok(lab) => Owner::attach(lab.parse()?)?,
        Err(_) => build_cluster()?,
    };
    let faults = env::var("WINDLASS_FAULTS").unwrap_or_default();
    let mut driver = owner.command(&format!("python3 -Bu {DRIVER} {RESULTS} '{faults}'"));
    let mut driver = driver
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()?;
    let mut answers = driver.stdin.take().context("a pipe")?;
    for line in BufReader::new(driver.stdout.take().context("a pipe")?).lines() {
        let line = line?;
        match line.strip_prefix("console: ") {
            Some(request) => {
                carry_out(&mut owner, request)?;
                writeln!(answers, "done")?;
            }
            None => println!("{line}"),
        }
    }
    save_journals(&owner.lab, RESULTS)?;
    ensure!(driver.wait()?.success(), "see {RESULTS}");
    Ok(())
}

fn build_cluster() -> Result<Owner> {
    let owner = boot()?;
    for step in drive(&owner, RESULTS, "cluster")?.out.split_whitespace() {
        drive(&owner, RESULTS, step)?.ended(0);
    }
    Ok(owner)
}

fn carry_out(owner: &mut Owner, request: &str) -> Result<()> {
    let (action, name) = request.split_once(' ').context("write ACTION NODE")?;
    let node = owner.lab.node(name);
    match action {
        "power-off" => node.kill(),
        "power-on" => power_on(node),
        "shut-down" => node.stop(),
        "cut" => node.cut(),
        "join" => node.join(),
        "freeze" => node.freeze(),
        "thaw" => node.thaw(),
        "reinstall" => {
            owner.lab.reinstall(name)?;
            rent(owner, name)
        }
        _ => bail!("unknown request: {request}"),
    }
}
