use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;

use windlass_model::release::SERIAL_TOKEN;

use super::{Checkout, assert_notes, data, printed};

const HEAD: &str =
    "$ORIGIN a.example.\n$TTL 1h\n@ SOA ns.example.net. root 1 2h 1h 1w 5m\n@ NS ns.example.net.\n";

/// As BIND reads the file, without the serial and with names in lower case.
fn compiled(zone: &str, file: &Path) -> BTreeSet<String> {
    let output = Command::new("named-compilezone")
        .args(["-i", "none", "-k", "ignore", "-o", "-", zone])
        .arg(file)
        .current_dir(file.parent().unwrap())
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", printed(&output));
    let record = |line: &str| {
        let (head, text) = line.split_once('"').unwrap_or((line, ""));
        let mut words: Vec<String> = head.split_whitespace().map(str::to_owned).collect();
        words[0].make_ascii_lowercase();
        match words[3].as_str() {
            "SOA" => words[6].clear(),
            "CNAME" => words[4].make_ascii_lowercase(),
            _ => {}
        }
        format!("{} {text}", words.join(" "))
    };
    String::from_utf8_lossy(&output.stdout)
        .lines()
        .map(record)
        .collect()
}

/// Returns the number of records.
#[track_caller]
fn assert_served(checkout: &Checkout, zone: &str, reference: &Path) -> usize {
    let text = checkout
        .repository()
        .file("homelab", &format!("/etc/bind/zones/{zone}.db"));
    let served = compiled(
        zone,
        &checkout.input("rendered", text.replace(SERIAL_TOKEN, "1")),
    );
    let expected = compiled(zone, reference);
    let different = Vec::from_iter(served.symmetric_difference(&expected));
    assert!(different.is_empty(), "{zone}: {different:#?}");
    served.len()
}

#[test]
fn bind_reads_the_same_records_before_and_after() {
    let checkout = Checkout::new();
    let zones = ["2.0.192.in-addr.arpa", "syntax.example"];
    let files = zones.map(|zone| data(&format!("db.{zone}")));
    let summary = checkout.import("zone --strict", &files);
    for (index, (zone, file)) in zones.iter().zip(&files).enumerate() {
        assert_eq!(
            summary["zones"][index]["equal"],
            assert_served(&checkout, zone, file)
        );
        assert_notes(&summary, file);
    }
    let written = checkout.repository().text("zones/syntax.example.yaml");
    assert!(
        written.contains("# Mail\n") && written.contains("}  # the old server"),
        "{written}"
    );
}

#[test]
fn of_an_export_every_line_is_served_or_reported() {
    let checkout = Checkout::new();
    let summary = checkout.import("zone", &[data("export.txt")]);
    assert_notes(&summary, &data("export.txt"));
    assert_served(&checkout, "export.example", &data("export.served"));
}

#[test]
fn a_signed_zone_loses_only_its_signatures() {
    let checkout = Checkout::new();
    let unsigned = checkout.input("plain", format!("{HEAD}www A 192.0.2.1\nw CNAME www\n"));
    let sign = "dnssec-keygen -a ED25519 -f KSK a.example && dnssec-signzone -z -S -3 - -o a.example plain";
    let signed = Command::new("sh")
        .args(["-c", sign])
        .current_dir(checkout.path(""))
        .output()
        .unwrap();
    assert!(signed.status.success(), "{}", printed(&signed));
    let summary = checkout.import("zone", &[checkout.path("plain.signed")]);
    assert!(
        summary["notes"].to_string().contains("DS record"),
        "{summary}"
    );
    assert_served(&checkout, "a.example", &unsigned);
}

#[test]
fn five_thousand_records_with_crlf_and_latin_1() {
    let checkout = Checkout::new();
    let text =
        format!("{HEAD}$GENERATE 1-4997 host$ AAAA 2001:db8::${{0,1,x}}\n").replace('\n', "\r\n");
    let file = checkout.input(
        "large",
        [
            text.as_bytes(),
            b"t TXT \"gr\xfcn\" ; sch\xf6n\r\n".as_slice(),
        ]
        .concat(),
    );
    checkout.import("zone", std::slice::from_ref(&file));
    assert_eq!(assert_served(&checkout, "a.example", &file), 5000);
}

#[test]
fn a_refused_import_leaves_the_repository_as_it_was() {
    let checkout = Checkout::new();
    for (lines, message) in [
        ("a TXT \"open\nb A 192.0.2.1", "input:5: a quote"),
        ("a TXT ( one\nb A 192.0.2.1", "input:5: a `(`"),
        (" www A 192.0.2.1", "input:5: expected a record type"),
        ("$ORIGN b.example.", "input:5: expected"),
        ("$INCLUDE missing", "input:5: cannot read missing"),
        ("$INCLUDE input", "loops"),
        ("$GENERATE 0-2000000000 h$ A 192.0.2.1", "20000 records"),
        (
            "@ SOA other root 1 2h 1h 1w 5m",
            "input:5: the zone has a second",
        ),
    ] {
        checkout.writes_nothing("zone", &format!("{HEAD}{lines}\n"), 2, message);
    }
    checkout.writes_nothing("zone", "www 60 A 192.0.2.1\n", 2, "--origin");
    checkout.writes_nothing("zone --origin b.example", HEAD, 2, "belongs to a.example");
    checkout.writes_nothing("zone --origin b.example", "name,type\n", 2, "no record");
    checkout.writes_nothing(
        "zone",
        &HEAD.replace("a.example", "example.org"),
        2,
        "never overwritten",
    );
    checkout.writes_nothing(
        "zone",
        &format!("{HEAD}@ NS glueless\n"),
        1,
        "no address record",
    );
    checkout.writes_nothing(
        "zone --strict",
        &format!("{HEAD}a A 192.0.2\n"),
        1,
        "input:5",
    );
    checkout.writes_nothing("zone --dry-run", HEAD, 0, "zones/a.example.yaml");
}

#[test]
fn the_comparison_notices_a_template_that_changes_a_record() {
    let checkout = Checkout::new();
    let template = checkout.path("cluster/components/bind-primary/zone.db.tera");
    let text = fs::read_to_string(&template).unwrap();
    fs::write(template, text.replace("{{ record.ttl }}", "")).unwrap();
    let zone = format!("{HEAD}www 60 A 192.0.2.1\n");
    checkout.writes_nothing(
        "zone",
        &zone,
        2,
        "lacks the record `www.a.example. 60 A 192.0.2.1`",
    );
}
