//! The worker's machine is lost, as docs/recovery.md describes it: a new one gets only its
//! configuration and its keys.

use anyhow::{Result, ensure};

use super::fixture::{ARCHIVED, StoredClusterFixture};

#[test]
#[ignore = "lab: needs root"]
fn a_new_machine_takes_over_with_the_configuration_and_the_keys() -> Result<()> {
    let mut place = StoredClusterFixture::restore("at-rest")?;
    let before = place
        .node("vps1")
        .sh("sha256sum /etc/haproxy/certs/shop.pem /etc/bind/windlass.key")?;
    std::fs::remove_dir_all(place.path("state"))?;
    place.start_worker()?;
    let roll = place.outcome("example", ARCHIVED)?;
    ensure!(roll["outcome"] == "unchanged", "{roll:#}\n{}", place.log());
    let certificates = place.says("state", &["cert", "list"])?.ended(0);
    certificates.names(&["shop", "13 December 2046", "All 3 nodes"]);

    // It rolls, and nodes keep the certificate and the secret that they had.
    place.add_record()?;
    let commit = place.push("Add a record")?;
    let roll = place.outcome("example", &commit)?;
    ensure!(roll["outcome"] == "rolled-out", "{roll:#}\n{}", place.log());
    let status = place.says("state", &["status"])?.ended(0);
    status.names(&["4 of 4 nodes run", &commit[..7]]);
    let after = place
        .node("vps1")
        .sh("sha256sum /etc/haproxy/certs/shop.pem /etc/bind/windlass.key")?;
    ensure!(before == after, "{before}\n{after}");
    Ok(())
}
