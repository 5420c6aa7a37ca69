//! A signed zone in service, with a worker: certificates, renewal of signatures, and switching off.

use anyhow::{Context, Result, ensure};
use windlass_tests::cluster::{Authority, Worker};
use windlass_tests::lab::wait_until;

use super::fixture::Validation::{Insecure, Secure};
use super::fixture::{DnssecFixture, KEYS, PATIENCE};

fn push(place: &DnssecFixture, message: &str) -> Result<String> {
    let commit = place.cluster.commit(message)?;
    place.cluster.push()?;
    Ok(commit)
}

fn until_rolled(worker: &Worker, commit: &str) -> Result<()> {
    wait_until(PATIENCE, || {
        let reports = worker.reports(commit).unwrap_or_default();
        reports.iter().any(|report| report.outcome == "rolled-out")
    })
    .with_context(|| worker.log_tail(40))
}

#[test]
#[ignore = "lab: needs root"]
fn a_signed_zone_proves_certificates_and_is_switched_off_after_its_ds_record() -> Result<()> {
    let mut place = DnssecFixture::boot()?;
    let authority = Authority::asking(&place.lab, place.resolver())?;
    place.cluster.order_from(&authority, &place.lab)?;
    place.cluster.prove_through_dns()?;
    let (name, key) = KEYS[0];
    place.set_secret(name, key)?;
    place.write_zone(Some(name))?;
    let worker = place.cluster.worker()?;
    until_rolled(&worker, &push(&place, "Sign the zone")?)?;

    place.expect("www.example.org", Insecure)?;
    place.publish(&place.ds(name)?)?;
    place.expect("www.example.org", Secure)?;
    let denial = place.expect("nothing.example.org", Secure)?;
    ensure!(denial.contains("NXDOMAIN"), "{denial}");

    orders_a_wildcard(&place, &worker)?;
    renews_signatures(&place)?;
    switches_off(&place, &worker)?;
    ensure!(!worker.log()?.contains(key), "the key is in the log");
    Ok(())
}

/// The authority queries the validating resolver.
fn orders_a_wildcard(place: &DnssecFixture, worker: &Worker) -> Result<()> {
    place.cluster.write_ordered_site("blog", 8082)?;
    until_rolled(worker, &push(place, "Add the blog")?)?;
    let issuer = "openssl s_client -servername blog.example.org -connect 127.0.0.1:443 </dev/null 2>/dev/null \
                  | openssl x509 -noout -issuer";
    let edge = place.lab.node("vps1");
    wait_until(PATIENCE, || {
        edge.sh(issuer).is_ok_and(|name| name.contains("Pebble"))
            && worker.is_idle().unwrap_or(false)
    })
    .with_context(|| worker.log_tail(40))?;
    place.expect("_acme-challenge.example.org CNAME", Secure)?;
    place.expect("acme.example.org SOA", Insecure).map(drop)
}

fn renews_signatures(place: &DnssecFixture) -> Result<()> {
    let primary = place.lab.node("homelab");
    let timer = "windlass-task-dnssec.refresh";
    let refresh = format!("systemctl is-active {timer}.timer && systemctl start {timer}.service");
    let before = place.serial()?;
    primary.sh(&refresh)?;
    ensure!(place.serial()? == before, "fresh signatures were replaced");

    primary.sh("sed -i \"s/^[0-9]*/$(date -d '25 hours ago' +%s)/\" /var/lib/windlass-dnssec/example.org/signed")?;
    primary.sh(&refresh)?;
    ensure!(place.serial()? > before, "old signatures were kept");
    place.expect("www.example.org", Secure).map(drop)
}

/// One push is enough: the worker tries again by itself.
fn switches_off(place: &DnssecFixture, worker: &Worker) -> Result<()> {
    place.write_zone(None)?;
    let commit = push(place, "Stop signing")?;
    wait_until(PATIENCE, || {
        let reports = worker.reports(&commit).unwrap_or_default();
        let mut texts = reports.iter().map(|report| &report.text);
        texts.any(|text| text.contains("the parent of example.org still has a DS record"))
    })
    .with_context(|| worker.log_tail(40))?;
    place.expect("www.example.org", Secure)?;

    place.register("")?;
    until_rolled(worker, &commit)?;
    place.serial()?;
    let answer = place.expect("+dnssec www.example.org", Insecure)?;
    ensure!(!answer.contains("RRSIG"), "{answer}");
    let left = "find /etc/bind/dnssec /var/lib/bind/signed /var/lib/windlass-dnssec -type f 2>/dev/null || true";
    let left = place.lab.node("homelab").sh(left)?;
    ensure!(left.is_empty(), "{left}");
    Ok(())
}
