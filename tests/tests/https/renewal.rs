//! A renewal while clients are connected: the running HAProxy takes the new certificate and gives
//! it back, and no handshake and no connection notices.

use std::collections::BTreeMap;

use anyhow::{Result, ensure};
use windlass_tests::cluster::{Client, Kept};

use super::fixture::{HttpsFixture, VPSS};

const HOST: &str = "blog.example.org";
/// While this file exists, a gate of the node holds only with the certificates in it.
const BROKEN: &str = "/run/windlass-test-broken";

/// Clients that connect again for each request, and some that stay connected.
struct Clients {
    new: Client,
    kept: Vec<(&'static str, Kept)>,
}

impl Clients {
    fn start(place: &HttpsFixture) -> Result<Self> {
        let root = place.root();
        let kept = VPSS.map(|vps| Ok((vps, Kept::open(&place.lab, vps, HOST, &root)?)));
        Ok(Self {
            new: Client::start(&place.lab, HOST, &VPSS, &root)?,
            kept: kept.into_iter().collect::<Result<_>>()?,
        })
    }

    /// Sends requests often enough that HAProxy does not take the connections for idle.
    fn stay(&mut self) -> Result<()> {
        self.kept
            .iter_mut()
            .try_for_each(|(_, kept)| kept.request())
    }

    /// Waits until the nodes serve the expected certificates.
    fn see(
        &mut self,
        place: &HttpsFixture,
        what: &str,
        served: impl Fn(&BTreeMap<&str, String>) -> bool,
    ) -> Result<()> {
        let mut trouble = None;
        place.until(what, || {
            trouble = self.stay().err();
            trouble.is_some() || place.serials(HOST).is_ok_and(|serials| served(&serials))
        })?;
        trouble.map_or(Ok(()), |error| Err(error.context(format!("until {what}"))))
    }

    fn outlast_the_roll(&mut self, place: &HttpsFixture) -> Result<()> {
        self.see(place, "the roll has ended", |_| {
            place.worker.live().is_ok_and(|live| live.is_empty())
        })
    }

    fn saw_nothing(&mut self) -> Result<()> {
        self.new.unharmed()
    }
}

#[test]
#[ignore = "lab: needs root"]
fn a_renewal_and_its_way_back_are_seen_by_no_client() -> Result<()> {
    let place = HttpsFixture::set()?;
    place.cluster.replace(
        "components/haproxy/component.yaml",
        "\ngates:\n",
        &format!(
            "\ngates:\n  - command: test ! -e {BROKEN} || cat /etc/haproxy/certs/* | cmp -s {BROKEN} -\n"
        ),
    )?;
    place.add_blog()?;
    let (first, workers) = (place.serials(HOST)?, place.haproxies()?);
    let mut clients = Clients::start(&place)?;

    // The worker cannot log in to vps3: it keeps the old certificate, and no client fails.
    let vps3 = place.lab.node("vps3").ip();
    place.nft("add table bridge login")?;
    place.nft("add chain bridge login lost { type filter hook forward priority 0; }")?;
    place.nft(&format!(
        "add rule bridge login lost ip daddr {vps3} tcp dport 22 drop"
    ))?;
    place.worker.says(&["cert", "renew", "blog"])?.ended(0);
    clients.see(&place, "two of three serve another certificate", |now| {
        now["vps1"] != first["vps1"] && now["vps2"] != first["vps2"]
    })?;
    clients.outlast_the_roll(&place)?;
    let second = place.serials(HOST)?;
    ensure!(second["vps3"] == first["vps3"], "{second:?}");
    place.nft("delete table bridge login")?;
    clients.see(&place, "the one that is behind catches up", |now| {
        now["vps3"] == second["vps1"]
    })?;
    clients.outlast_the_roll(&place)?;
    ensure!(place.haproxies()? == workers, "HAProxy was reloaded");
    clients.saw_nothing()?;

    // A gate fails on vps2: vps1 has the third certificate by then, and gets the second one back.
    let second = place.serials(HOST)?;
    let keep = format!("cat /etc/haproxy/certs/* >{BROKEN}");
    place.lab.node("vps2").sh(&keep)?;
    place.worker.says(&["cert", "renew", "blog"])?.ended(0);
    clients.see(&place, "vps1 serves a third certificate", |now| {
        now["vps1"] != second["vps1"]
    })?;
    clients.see(&place, "vps1 serves the second one again", |now| {
        *now == second
    })?;
    clients.outlast_the_roll(&place)?;
    ensure!(place.serials(HOST)? == second, "{second:?}");
    ensure!(
        place.haproxies()? == workers,
        "HAProxy was reloaded on the way back"
    );
    clients.stay()?;
    clients.saw_nothing()?;

    // The cause is removed, without any command: the worker retries.
    place.lab.node("vps2").sh(&format!("rm {BROKEN}"))?;
    clients.see(&place, "every VPS serves the third one", |now| {
        VPSS.iter().all(|vps| now[vps] != second[vps])
    })?;
    clients.outlast_the_roll(&place)?;
    ensure!(place.authority.orders() == 3, "{}", place.authority.log());
    ensure!(place.haproxies()? == workers, "HAProxy was reloaded");
    clients.saw_nothing()
}
