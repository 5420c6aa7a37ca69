//! A zone of strictly read types that loads also passes named-checkzone.

use anyhow::Result;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::strategy::ValueTree as _;
use proptest::test_runner::TestRunner;
use windlass_model::model;

use super::fixture::*;

const ROUNDS: usize = 25;
const RECORDS: usize = 60;

fn name() -> impl Strategy<Value = String> {
    let names = "@ a B a.b c.a b.c.a * *.a *.c _s _s._tcp a_b www homelab 0/27 1 a.example.org. x.example.net. _x.example.net. . 192.0.2.1. ä";
    select(names.split(' ').collect::<Vec<&str>>()).prop_map(str::to_owned)
}

fn typed_value() -> impl Strategy<Value = (&'static str, String)> {
    let number = || {
        select(vec![
            "0", "1", "2", "4", "010", "255", "65535", "65536", "+1",
        ])
    };
    let hex = || select(vec![0, 3, 4, 40, 64, 64, 96]).prop_map(|length| "a".repeat(length));
    let of = |kinds: &'static [&'static str]| select(kinds);
    prop_oneof![
        (of(&["A"]), r"192\.0\.2\.[0-9]{1,3}|\\# 4 c0000201"),
        (of(&["AAAA"]), "2001:db8::[0-9a-fA-F]{1,5}"),
        (of(&["CNAME", "DNAME", "NS", "PTR", "SOA"]), name()),
        (
            of(&["MX"]),
            (number(), name()).prop_map(|(a, b)| format!("{a} {b}"))
        ),
        (
            of(&["SRV"]),
            (number(), name()).prop_map(|(a, b)| format!("1 1 {a} {b}"))
        ),
        (
            of(&["DS", "TLSA"]),
            (number(), hex()).prop_map(|(a, b)| format!("1 8 {a} {b}"))
        ),
        (
            of(&["SSHFP"]),
            (number(), hex()).prop_map(|(a, b)| format!("4 {a} {b}"))
        ),
        (
            of(&["TXT"]),
            r#"(\( )?"?[a1ä ;()"\\\n$]{0,8}"?( \))?|k{250,600}"#
        ),
        (
            of(&["CAA"]),
            r#"(0|128|256) (issue|IODEF|a-b) "?[aä ;()"\\]{0,6}"?"#
        ),
    ]
}

fn record() -> impl Strategy<Value = String> {
    let around = select(vec![("", ""), ("", ""), ("( ", "\n)"), ("", " ; (\n")]);
    let ttl = select(vec![0_u32, 60, 3600, 2_000_000_000, 3_000_000_000]);
    (name(), typed_value(), around, ttl).prop_map(|(name, (kind, value), (before, after), ttl)| {
        let value = format!("{before}{value}{after}");
        let record = serde_json::json!({ "name": name, "type": kind, "value": value, "ttl": ttl });
        format!("  - {record}\n")
    })
}

#[test]
fn a_zone_that_loads_passes_named_checkzone() -> Result<()> {
    let mut runner = TestRunner::deterministic();
    let snapshot = starter_with(&[(ZONE, &HEAD.replace("records:", ""))])?;
    let mut taken = 0;
    for name in ["example.org", "2.0.192.in-addr.arpa"]
        .iter()
        .cycle()
        .take(ROUNDS)
    {
        let (mut snapshot, path) = (snapshot.clone(), format!("zones/{name}.yaml"));
        let mut zone = HEAD.to_owned();
        // Each record that loads stays, so that the next ones meet it.
        for _ in 0..RECORDS {
            let tree = record()
                .new_tree(&mut runner)
                .map_err(|why| anyhow::anyhow!("{why}"))?;
            let longer = zone.clone() + &tree.current();
            put(&mut snapshot, &path, &longer);
            if model::load(&snapshot).model.is_some() {
                (zone, taken) = (longer, taken + 1);
            }
        }
        put(&mut snapshot, &path, &zone);
        let path = format!("/etc/bind/zones/{name}.db");
        let bundle = bundle(&snapshot)?;
        let config = file(&bundle, "homelab", "/etc/bind/named.conf")?;
        let mut statements = config.split("\nzone \"");
        let is_lax = statements.any(|it| it.starts_with(name) && it.contains("check-names ignore"));
        compiled(name, &file(&bundle, "homelab", &path)?, !is_lax)?;
    }
    assert!(taken > ROUNDS * RECORDS / 10, "only {taken} records loaded");
    Ok(())
}
