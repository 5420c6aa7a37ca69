//! A cluster at rest: every command can read the stored state, a push is rolled, and `rollback`
//! restores the release before it.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use windlass_tests::lab::wait_until;

use super::fixture::{ARCHIVED, StoredClusterFixture, all_hold};

#[test]
#[ignore = "lab: needs root"]
fn what_0_1_0_left_at_rest_is_read_and_rolled_on() -> Result<()> {
    let mut place = StoredClusterFixture::restore("at-rest")?;
    // The secondaries are restored before their primary, and have no zone until it notifies them.
    wait_until(Duration::from_secs(180), || {
        let status = place.says("state", &["status"]);
        status.is_ok_and(|status| !status.to_string().contains("SERVFAIL"))
    })
    .context("a secondary has not loaded the zone")?;
    reads(&place)?;
    place.start_worker()?;
    place.add_record()?;
    let text = "We are working on it.";
    place.replace("cluster.yaml", text, "Back in a minute.")?;
    let commit = place.push("Change every machine")?;
    let roll = place.outcome("example", &commit)?;
    ensure!(roll["outcome"] == "rolled-out", "{roll:#}\n{}", place.log());
    ensure!(
        roll["nodes"]
            .as_array()
            .is_some_and(|nodes| nodes.len() == 4),
        "{roll:#}"
    );
    let status = place.says("state", &["status"])?.ended(0);
    ensure!(all_hold(&status, &commit), "{status}");
    place.stop_worker()?;
    place.says("state", &["rollback", "--yes"])?.ended(0);
    let status = place.says("state", &["status"])?;
    ensure!(all_hold(&status, ARCHIVED), "{status}");
    Ok(())
}

fn reads(place: &StoredClusterFixture) -> Result<()> {
    let status = place.says("state", &["status"])?.ended(0);
    ensure!(all_hold(&status, ARCHIVED), "{status}");
    status.names(&[
        "The first certificate to expire is shop",
        "d20d3e6 \"Longer TTL\"",
    ]);
    place
        .says("state", &["drift"])?
        .ended(0)
        .names(&["No file was changed by hand on 4 of 4 nodes."]);
    let secrets = place.says("state", &["secret", "check"])?.ended(0);
    secrets.names(&["1 secret is encrypted for 2 recipients, and can be decrypted"]);
    let certificates = place.says("state", &["cert", "list"])?.ended(0);
    certificates.names(&["shop", "pebble", "13 December 2046", "2039", "All 3 nodes"]);
    let events = place
        .says("state", &["event", "list", "--format", "json"])?
        .ended(0);
    ensure!(
        events.json()?.as_array().is_some_and(|all| all.len() > 5),
        "{events}"
    );
    // Rolls by hand are in another database.
    let by_hand = place.says("cli-state", &["status"])?.ended(0);
    by_hand.names(&["4 of 4 nodes run d20d3e6"]);
    Ok(())
}
