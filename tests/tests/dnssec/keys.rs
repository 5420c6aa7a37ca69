//! Changes that would break a signed zone, a key rollover, and a week without the primary.

use anyhow::{Context, Result, ensure};
use windlass_tests::lab::wait_until;

use super::fixture::Validation::{Failed, Insecure, Secure};
use super::fixture::{DnssecFixture, KEYS, PATIENCE, ZONE_FILE};

#[test]
#[ignore = "lab: needs root"]
fn a_zone_stays_valid_through_mistakes_a_rollover_and_a_week_without_its_primary() -> Result<()> {
    let mut place = DnssecFixture::boot()?;
    place.cluster.encrypt_secrets()?;
    place.roll("Serve the zone")?.ended(0);
    place.expect("www.example.org", Insecure)?;

    place.write_zone(Some("first"))?;
    place.set_secret("first", "correct horse battery staple")?;
    let said = place.roll("Sign with a password")?.ended(1);
    said.names(&["the secret first of example.org is not 32 random bytes"])
        .hides("horse");
    for (name, key) in KEYS {
        place.set_secret(name, key)?;
    }
    place.roll("Sign the zone")?.ended(0);
    place.publish(&place.ds("first")?)?;
    place.expect("www.example.org", Secure)?;

    a_gate_catches_short_signatures(&place)?;
    the_component_cannot_just_leave(&place)?;
    rolls_the_key_over(&place)?;
    outlasts_a_week(&place)
}

fn undo(place: &DnssecFixture) -> Result<()> {
    let reset = ["reset", "--quiet", "--hard", "HEAD~1"];
    place.cluster.git(&reset).map(drop)
}

fn a_gate_catches_short_signatures(place: &DnssecFixture) -> Result<()> {
    let (template, before) = ("components/dnssec/zones.tera", place.serial()?);
    place.cluster.replace(template, "+ 7 * day", "- 9 * day")?;
    // The component's own test would refuse this sooner.
    let tests = ["rm", "-rq", "components/dnssec/tests"];
    place.cluster.git(&tests)?;
    let record = "records: [{ name: new, type: TXT, value: new }]\n";
    place.cluster.append(ZONE_FILE, record)?;
    let said = place.roll("Sign for five days")?;
    said.names(&["Rolled back", "expire within a week"]);
    ensure!(place.serial()? > before, "the serial went back");
    let answer = place.expect("new.example.org TXT", Secure)?;
    ensure!(answer.contains("NXDOMAIN"), "{answer}");
    undo(place)
}

fn the_component_cannot_just_leave(place: &DnssecFixture) -> Result<()> {
    place.write_zone(None)?;
    std::fs::remove_dir_all(place.cluster.checkout().join("components/dnssec"))?;
    let said = place.roll("Remove the component")?;
    said.names(&["Rolled back", "still has a DS record"]);
    place.serial()?;
    place.expect("www.example.org", Secure)?;
    undo(place)
}

fn rolls_the_key_over(place: &DnssecFixture) -> Result<()> {
    place.write_zone(Some("second"))?;
    let said = place.roll("Replace the key at once")?.ended(1);
    said.names(&["Waiting on homelab", "no DS record in the parent"]);
    place.expect("www.example.org", Secure)?;

    place.write_zone(Some("first, second"))?;
    place.roll("Add the second key")?.ended(0);
    place.expect("www.example.org", Secure)?;
    // The former DS record as if it had had a TTL of a day.
    let primary = place.lab.node("homelab");
    let parent = "/var/lib/windlass-dnssec/example.org/parent";
    primary.sh(&format!("sed -i 's/ 4 -$/ 86400 -/' {parent}"))?;
    place.publish(&place.ds("second")?)?;
    place.write_zone(Some("second"))?;
    let said = place.roll("Remove the first key")?.ended(1);
    said.names(&["resolvers may cache the former DS records of example.org until"]);

    let past = "$3 != \"-\" { $3 = $3 - 86400 } { print }";
    primary.sh(&format!(
        "awk '{past}' {parent} >/tmp/parent; cp /tmp/parent {parent}"
    ))?;
    let said = place.cluster.says(&["roll", "--yes"])?;
    said.ended(0).names(&["Rolled out"]);
    let answer = place.expect("example.org DNSKEY", Secure)?;
    ensure!(answer.contains("ANSWER: 1,"), "{answer}");
    Ok(())
}

/// The lab's clock cannot be set. But named counts a zone's expiry from the time of its file, and
/// Unbound validates as of any date.
fn outlasts_a_week(place: &DnssecFixture) -> Result<()> {
    place.lab.node("homelab").kill()?;
    let secondary = place.lab.node("vps1");
    let restart_after = |days: u32| {
        secondary.sh(&format!(
            "systemctl stop named; touch -d '{days} days ago' /var/cache/bind/example.org.db*; systemctl start named"
        ))
    };
    let validate_in = |days: u32| {
        place.world().sh(&format!(
            "date -u -d '{days} days' '+    val-override-date: %Y%m%d%H%M%S' >>/etc/unbound/unbound.conf\n\
             systemctl restart unbound"
        ))
    };
    let until = |wanted| {
        let is_so = || {
            place
                .resolve("www.example.org")
                .is_ok_and(|(it, _)| it == wanted)
        };
        wait_until(PATIENCE, is_so).with_context(|| format!("the zone is {wanted:?}"))
    };
    restart_after(13)?;
    validate_in(14)?;
    until(Secure)?;

    // Both tricks do have an effect.
    validate_in(23)?;
    place.expect("www.example.org", Failed)?;
    validate_in(0)?;
    until(Secure)?;
    restart_after(15)?;
    until(Failed)
}
