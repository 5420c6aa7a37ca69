//! Losses on the way cost no certificate: a HAProxy that does not run while a renewal is rolled,
//! the worker's whole disk, and a machine.

use anyhow::{Result, ensure};

use super::fixture::{HttpsFixture, VPSS};

const HOST: &str = "blog.example.org";

/// The owner names the root of their own authority only in the repository.
#[test]
#[ignore = "lab: needs root"]
fn no_stopped_haproxy_lost_disk_or_dead_machine_costs_a_certificate() -> Result<()> {
    let mut place = HttpsFixture::rooted()?;
    place.add_blog()?;
    place.worker.says(&["cert", "list"])?.ended(0);
    a_stopped_haproxy(&place)?;
    a_lost_disk(&mut place)?;
    a_dead_machine(&place)
}

/// A machine that is down costs no order while its address is published.
fn a_dead_machine(place: &HttpsFixture) -> Result<()> {
    let orders = place.authority.orders();
    place.lab.node("vps3").kill()?;
    place.cluster.write_ordered_site("shop", 8083)?;
    place.push("Add the shop")?;
    let reason = format!("the order waits until {}", place.lab.node("vps3").ip());
    place.until("the shop's order waits", || {
        place.worker.log_tail(usize::MAX).contains(&reason)
    })?;
    ensure!(place.authority.orders() == orders, "an order was spent");
    Ok(())
}

/// A stopped HAProxy takes no command: the files are written, it is started with them, and the
/// gates see the new certificate.
fn a_stopped_haproxy(place: &HttpsFixture) -> Result<()> {
    let (first, running) = (place.serials(HOST)?, place.haproxies()?);
    place.worker.says(&["cert", "renew", "blog"])?.ended(0);
    // Any earlier, and the authority's request would find no answer there, which the worker reports
    // and which costs no order.
    place.until("the roll has come to vps1", || {
        place
            .serials(HOST)
            .is_ok_and(|now| now["vps1"] != first["vps1"])
    })?;
    place.lab.node("vps2").sh("systemctl stop haproxy")?;
    place.until("every VPS serves another certificate", || {
        place
            .serials(HOST)
            .is_ok_and(|now| VPSS.iter().all(|vps| now[vps] != first[vps]))
    })?;
    place.at_rest()?;
    let now = place.haproxies()?;
    ensure!(
        now["vps1"] == running["vps1"] && now["vps3"] == running["vps3"],
        "only the one that did not run is started: {running:?}, {now:?}"
    );
    ensure!(place.authority.orders() == 2, "{}", place.authority.log());
    Ok(())
}

/// The next worker restores what the nodes hold, and orders nothing.
fn a_lost_disk(place: &mut HttpsFixture) -> Result<()> {
    let served = place.serials(HOST)?;
    let orders = place.authority.orders();
    place.worker.kill()?;
    std::fs::remove_dir_all(place.cluster.dir().join("state"))?;
    place.worker.restart()?;
    place.rolled(&place.cluster.head()?)?;
    let told = place.worker.log_tail(usize::MAX);
    ensure!(
        told.contains("restored a certificate from the nodes"),
        "{told}"
    );
    let serial = served["vps1"].trim_start_matches("serial=").to_lowercase();
    place.until("the certificate in use is the one that is served", || {
        place
            .worker
            .says(&["cert", "show", "blog"])
            .is_ok_and(|said| said.out.to_lowercase().contains(&serial))
    })?;
    place.at_rest()?;
    ensure!(place.serials(HOST)? == served, "another one is served");
    ensure!(
        place.authority.orders() == orders,
        "{}",
        place.authority.log()
    );

    // The account's key, lost with the disk, is replaced when it is needed.
    place.worker.says(&["cert", "renew", "blog"])?.ended(0);
    place.until("every VPS serves another certificate", || {
        place
            .serials(HOST)
            .is_ok_and(|now| VPSS.iter().all(|vps| now[vps] != served[vps]))
    })?;
    ensure!(
        place.authority.orders() == orders + 1,
        "{}",
        place.authority.log()
    );
    place.at_rest()
}
