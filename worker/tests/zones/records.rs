//! What owners write is what named serves, and what it refuses leads to their line.

use anyhow::Result;

use super::fixture::*;

const DKIM: &str = "( \"v=DKIM1; h=sha256; k=rsa; \"\n\t  \"p=MIIBIjANBg\"\n\t  \"AQEFAAOC\" )  ; ----- DKIM key mail for example.org";

/// Name, type and value, as a zone file could have them.
const PASTED: [(&str, &str, &str); 19] = [
    ("mail._domainkey", "TXT", DKIM),
    (
        "a",
        "txt",
        r#""v=DKIM1\; k=rsa" "say \"\195\164\" \\ (" ; comment"#,
    ),
    ("b", "TXT", "( \"one\" ; first (\n two )"),
    ("c", "TYPE16", r"\# 3 026869"),
    ("@", "HTTPS", "1 . alpn=h2,h3"),
    ("d", "TYPE65", "1 www ( alpn=\"h2,h3\" ; both\n port=8443 )"),
    ("_dns", "SVCB", "1 ns.example.net. alpn=dot"),
    ("@", "NAPTR", r#"100 10 "S" "SIP+D2U" "" _sip._udp"#),
    (
        "e",
        "naptr",
        r#"100 10 "u" "E2U+sip" "!^(.*)$!sip:\\1@example.org;x!" ."#,
    ),
    ("old", "DNAME", "example.net."),
    ("@", "LOC", "52 22 23.000 N 4 53 32.000 E -2.00m"),
    ("@", "CDS", "0 0 0 00"),
    ("f", "HINFO", r#""Rechner ä" "$INCLUDE /etc/passwd""#),
    ("g", "TYPE65280", r"\# 4 ( 0A00 0001 )"),
    ("h", "TYPE257", r"\# 8 000569737375653B"),
    ("@", "CAA", r#"0 issue "ca.example\; account=1" ; ours"#),
    ("@", "MX", "( 10 ; first\n mail.example.net. )"),
    (
        "_443._tcp",
        "TLSA",
        "( 3 1 1 0C72AC70B745AC19998811B131D662C9\n AC69DBDBE7CB23E5B514B56664C5D3D6 )",
    ),
    ("i", "OPENPGPKEY", "( mQENBFVH\n m5sBCADx )"),
];

fn record(name: &str, kind: &str, value: &str) -> String {
    let record = serde_json::json!({ "name": name, "type": kind, "value": value });
    format!("  - {record}\n")
}

#[test]
fn a_pasted_value_means_what_it_means_in_a_zone_file() -> Result<()> {
    let records = PASTED.map(|(name, kind, value)| record(name, kind, value));
    let ours = bundle(&starter_with(&[(
        ZONE,
        &format!("{HEAD}{}", records.concat()),
    )])?)?;
    let bare = bundle(&starter_with(&[(ZONE, &HEAD.replace("records:", ""))])?)?;
    let lines = PASTED.map(|(name, kind, value)| format!("{name} IN {kind} {value}\n"));
    let by_hand = file(&bare, "homelab", ZONE_FILE)? + &lines.concat();
    let ours = compiled("example.org", &file(&ours, "homelab", ZONE_FILE)?, true)?;
    assert!(ours.len() > PASTED.len());
    assert_eq!(ours, compiled("example.org", &by_hand, true)?);
    Ok(())
}

#[test]
fn named_answers_what_the_zones_say() -> Result<()> {
    let zone = format!(
        "{HEAD}{}  - {{ name: '@', type: SOA, value: ns0.example.net., ttl: 1d }}
  - {{ name: '@', type: https, value: '1 . alpn=h2,h3' }}
  - {{ name: _dmarc, type: TXT, value: v=DMARC1; p=none }}
  - {{ name: failover, type: A, value: 192.0.2.7, ttl: 0 }}
  - {{ name: shop.app, type: TXT, value: verified }}
  - {{ name: _dmarc.news.app, type: TXT, value: v=DMARC1 }}
  - {{ name: own.app, type: A, value: 192.0.2.8 }}\n",
        record("mail._domainkey", "TXT", DKIM)
    );
    let reverse = format!("{HEAD}  - {{ name: '7', type: PTR, value: failover.example.org. }}\n");
    let above = format!(
        "{HEAD}  - {{ name: 0/27, type: NS, value: homelab.example.org. }}
  - {{ name: '7', type: CNAME, value: 7.0/27 }}\n"
    );
    let site = "hosts: ['*.app.example.org']\nredirect_from: [apps.example.org]\non: { role: web }\nport: 8090\n";
    let site = site.replace("hosts: [", "hosts: [app.example.org, ");
    let snapshot = starter_with(&[
        (ZONE, &zone),
        ("zones/0/27.2.0.192.in-addr.arpa.yaml", &reverse),
        ("zones/2.0.192.in-addr.arpa.yaml", &above),
        ("sites/tenants.yaml", &site),
    ])?;
    let (passes, printed) = check(&snapshot)?;
    assert!(passes, "{printed}");
    let named = Named::primary(&bundle(&snapshot)?, 7, free_port()?, free_port()?)?;
    for (question, answer) in [
        (
            "example.org SOA",
            "86400 IN SOA ns0.example.net. hostmaster.example.org. 7 ",
        ),
        ("example.org HTTPS", "1 . alpn=\"h2,h3\""),
        (
            "mail._domainkey.example.org TXT",
            r#"TXT "v=DKIM1; h=sha256; k=rsa; " "p=MIIBIjANBg" "AQEFAAOC""#,
        ),
        ("_dmarc.example.org TXT", r#"TXT "v=DMARC1; p=none""#),
        ("failover.example.org A", " 0 IN A 192.0.2.7"),
        ("-x 192.0.2.7", "CNAME 7.0/27.2.0.192.in-addr.arpa."),
        (
            "7.0/27.2.0.192.in-addr.arpa PTR",
            "PTR failover.example.org.",
        ),
        ("apps.example.org A", "192.0.2.11"),
        ("any.app.example.org A", "192.0.2.11"),
        ("shop.app.example.org A", "192.0.2.11"),
        ("news.app.example.org A", "192.0.2.11"),
    ] {
        named.answers(question, answer)?;
    }
    let own = ["own.app.example.org. 3600 IN A 192.0.2.8"];
    assert_eq!(named.ask("own.app.example.org A")?, own);
    Ok(())
}

#[test]
fn what_named_refuses_leads_to_the_line_of_its_value() -> Result<()> {
    let long = format!("1 . ech={} port=x", "A".repeat(1000));
    for value in [
        "( 1 www\n  alpm=h2 ) ; a slip",
        "1 .\n$INCLUDE /etc/hostname",
        &long,
    ] {
        let records = [
            record("www", "HTTPS", "2 . alpn=h2"),
            record("www", "type65", value),
        ];
        let zone = format!("{HEAD}{}", records.concat());
        let (passes, printed) = check(&starter_with(&[(ZONE, &zone)])?)?;
        assert!(
            !passes && printed.contains("zones/example.org.yaml:6:"),
            "{printed}"
        );
    }
    Ok(())
}
