//! A cluster gets another name, as docs/machines.md describes it.

use anyhow::{Result, ensure};

use super::fixture::{ARCHIVED, StoredClusterFixture};

const MACHINES: [&str; 4] = ["vps1", "vps2", "vps3", "homelab"];

#[test]
#[ignore = "lab: needs root"]
fn nodes_follow_a_cluster_to_its_new_name_and_to_no_other() -> Result<()> {
    let mut place = StoredClusterFixture::restore("at-rest")?;
    // Without the old name in the definitions, it is a stranger's repository.
    place.replace("cluster.yaml", "name: example\n", "name: harbour\n")?;
    place.push("Call it harbour")?;
    let plan = place.says("state", &["plan"])?.ended(1);
    plan.names(&["WL409", "renamed_from: example"]);

    place.replace(
        "cluster.yaml",
        "name: harbour\n",
        "name: harbour\nrenamed_from: example\n",
    )?;
    let commit = place.push("Say what it was called")?;
    place.configure("harbour")?;
    place.start_worker()?;
    let roll = place.outcome("harbour", &commit)?;
    // Templates may contain the cluster's name: then those files change with it.
    ensure!(roll["outcome"] == "rolled-out", "{roll:#}\n{}", place.log());
    for name in MACHINES {
        ensure!(
            place.node(name).sh("cat /var/lib/windlass/cluster")? == "harbour",
            "{name}"
        );
    }
    let certificates = place.says("state", &["cert", "list"])?.ended(0);
    certificates.names(&["shop", "13 December 2046", "All 3 nodes"]);

    // The old repository has lost them, and the key can be removed.
    place
        .says("state", &["plan", ARCHIVED])?
        .ended(1)
        .names(&["WL409"]);
    place.replace("cluster.yaml", "renamed_from: example\n", "")?;
    place.add_record()?;
    let commit = place.push("Add a record")?;
    let roll = place.outcome("harbour", &commit)?;
    ensure!(roll["outcome"] == "rolled-out", "{roll:#}\n{}", place.log());
    Ok(())
}
