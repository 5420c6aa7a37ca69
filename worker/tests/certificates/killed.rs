//! SIGKILL for the worker in the middle of an order. The next worker resumes it: the authority issues
//! one certificate, and sees one order unless its answer to that was lost.

use super::fixture::CertificatesFixture;

/// The entries that are there while the order is placed.
const PLACING: i64 = 2;

#[test]
#[ignore = "lab: needs root"]
fn killed_anywhere_an_order_is_resumed_and_not_repeated() {
    // An order has ten entries; the last one is written after the certificate is in use.
    let mut cut_off = 0;
    for entries in 1..=9 {
        let place = CertificatesFixture::new();
        let mut worker = place.start();
        place.wait("the order to come so far", || place.entries() >= entries);
        assert!(worker.lives());
        drop(worker);
        let left = place.entries();
        cut_off += usize::from(left < 10);
        let _next = place.start();
        let unproven = || {
            place
                .show("blog")
                .is_some_and(|view| view["failure"]["failure"]["kind"] == "unproven")
        };
        place.wait("the order to end", || {
            place.serial("blog").is_some() || unproven()
        });
        let placed = 1..=1 + usize::from(left == PLACING);
        let orders = place.pebble.orders();
        assert!(
            placed.contains(&orders),
            "{orders} orders, killed at {left}"
        );
        if place.serial("blog").is_none() {
            // The authority requested the challenge while no worker ran, and pebble asks only once:
            // no order is left to resume.
            place.said(0, &["renew", "blog", "--force"]);
            place.next_serial("blog", None);
            assert_eq!(place.pebble.orders(), orders + 1, "killed at {left}");
            continue;
        }
        place.wait("the order to be over", || place.entries() >= 10);
        assert_eq!(place.pebble.orders(), orders, "killed at {left}");
        let issued = place.pebble.log().matches("Issued certificate").count();
        assert_eq!(issued, 1, "killed at {left}");
        assert_eq!(place.entries(), 10, "killed at {left}");
    }
    assert!(cut_off > 0, "no order was cut off");
}
