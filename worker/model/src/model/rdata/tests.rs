use proptest::prelude::*;

use super::*;

fn read(kind: &str, value: &str) -> Result<Rdata, Problem> {
    rdata(
        kind.parse().unwrap(),
        value,
        &"example.org".parse().unwrap(),
    )
}

#[track_caller]
fn writes(cases: &[(&str, &str, &str)]) {
    for (kind, value, written) in cases {
        let rdata = read(kind, value).unwrap_or_else(|problem| panic!("{value}: {problem:?}"));
        assert_eq!(rdata.text, *written, "{kind} {value:?}");
        assert_eq!(rdata.doubt, None, "{kind} {value:?}");
    }
}

#[test]
fn texts_without_quotes_stay_whole() {
    writes(&[
        ("TXT", "v=spf1 -all", r#""v=spf1 -all""#),
        ("TXT", "v=DMARC1; p=none", r#""v=DMARC1; p=none""#),
        ("TXT", r"v=DKIM1\; k=rsa", r#""v=DKIM1; k=rsa""#),
        ("TXT", "v=spf1 -all\n", r#""v=spf1 -all""#),
        ("TXT", "(c) 2020 :-(", r#""(c) 2020 :-(""#),
        ("TXT", r#"say "hi" \o/"#, r#""say \"hi\" \\o/""#),
        ("TXT", "a TXT record", r#""a TXT record""#),
        ("TXT", "", r#""""#),
        ("SPF", "v=spf1 mx -all", r#""v=spf1 mx -all""#),
    ]);
    let long = format!("\"{}\" \"{}\"", "k".repeat(255), "k".repeat(45));
    writes(&[("TXT", &"k".repeat(300), &long)]);
}

#[test]
fn values_are_read_as_zone_files_have_them() {
    let dkim = "( \"v=DKIM1; k=rsa; \"\n\t  \"p=MIIB\" )  ; ----- DKIM key (mail) for \"x\n";
    writes(&[
        ("TXT", dkim, r#""v=DKIM1; k=rsa; " "p=MIIB""#),
        (
            "TXT",
            "; key\n(\n\"a\\;\" ; one\n\"b\"\"c\")",
            r#""a;" "b" "c""#,
        ),
        ("TXT", r#""a b" "c\"""#, r#""a b" "c\"""#),
        ("A", "192.0.2.1 ; web", "192.0.2.1"),
        ("AAAA", "2001:DB8::0:1", "2001:db8::1"),
        ("CNAME", "web", "web.example.org."),
        ("CNAME", "@", "example.org."),
        ("DNAME", "example.net.", "example.net."),
        ("MX", "( 10\n Mail.Example.NET. )", "10 mail.example.net."),
        ("MX", "0 .", "0 ."),
        ("SRV", "0 5 443 web", "0 5 443 web.example.org."),
        (
            "CAA",
            "0 issue ca.example; x=1",
            r#"0 issue "ca.example; x=1""#,
        ),
        (
            "CAA",
            r#"0 issue "ca.example\; x=1" ; ours"#,
            r#"0 issue "ca.example; x=1""#,
        ),
        ("CAA", r#"( 0 ISSUE ";" )"#, r#"0 issue ";""#),
        ("TLSA", "3 1 1 (\n ABCD\n ef01 )", "3 1 1 abcdef01"),
        (
            "HTTPS",
            "1 web ( alpn=\"h2,h3\"\n port=443 ) ; x",
            r#"1 web.example.org. alpn="h2,h3" port=443"#,
        ),
        ("HINFO", "\"ä\n;\" b\\\n", r#""\195\164\010;" b\010"#),
        ("SOA", "ns1 me 7 1H 15m 2w 300", "ns1.example.org."),
    ]);
}

#[test]
fn bytes_of_a_known_type_are_spelt_out() {
    writes(&[
        ("TYPE1", r"\# 4 c000 0201", "192.0.2.1"),
        ("TXT", r"\# 3 026869", r#""hi""#),
        ("MX", r"\# 8 000a 0161 026263 00", "10 a.bc."),
        ("TYPE257", r"\# 8 000569737375653B", r#"0 issue ";""#),
        ("TYPE65280", r"\# 2 ( AB CD )", r"\# 2 abcd"),
        ("TYPE65280", r"\# 0", r"\# 0"),
    ]);
}

#[test]
fn what_is_refused_is_answered() {
    for (kind, value, answer) in [
        ("A", "192.0.2.1\n@ A 192.0.2.2", "`values`"),
        ("A", "192.0.2.1;192.0.2.2", "`values`"),
        ("A", r"\# 3 c00002", "IPv4"),
        ("CNAME", "a (b)", "one name"),
        ("CNAME", "“shop.example.net.”", "letters"),
        ("HTTPS", "1 . ( alpn=h2", "whole value"),
        ("HTTPS", "1 . ) (", "whole value"),
        ("HTTPS", "1 . alpn=\"h2", "whole value"),
        ("HTTPS", "1 . alpn=h2\\", "whole value"),
        ("HTTPS", "; nothing", "what follows the type"),
        ("MX", "10 a$b", "10 mail"),
        ("MX", "+10 a", "10 mail"),
        ("MX", "10 192.0.2.1", "A record"),
        ("MX", "@ 3600 IN MX 10 mail", "`name: \"@\"`"),
        ("SRV", "0 0 70000 web", "priority"),
        ("TLSA", "3 1 1 xyz", "hex"),
        ("DS", "1 8 2 abcd", "whole digest"),
        ("CAA", "0 issue", "letsencrypt"),
        ("CAA", "0 issue \"ca.example", "letsencrypt"),
        ("SOA", "ns1 me 1 2 3", "seven"),
        ("TXT", "\"open", "whole value"),
        ("TXT", "( \"a\" \"b\"", "whole value"),
        ("TXT", "\"v=spf1\" mx -all", "each part"),
        (
            "TXT",
            "mail._domainkey\tIN\tTXT\t( \"v=DKIM1\" )",
            "`name: \"mail._domainkey\"`",
        ),
        ("TXT", &"k".repeat(5000), "shorten"),
    ] {
        let problem = read(kind, value).expect_err(value);
        assert!(problem.hint.contains(answer), "{value:?}: {problem:?}");
    }
}

#[test]
fn a_text_that_was_pasted_badly_is_doubted() {
    for value in [
        "v=DKIM1; \" \"p=MIIB",
        "“v=spf1 -all”",
        "x\n1 IN A 192.0.2.1",
    ] {
        assert!(read("TXT", value).unwrap().doubt.is_some(), "{value}");
    }
}

#[test]
fn an_owner_with_umlauts_gets_its_ascii_form() {
    let zone = "example.org".parse().unwrap();
    for (name, ascii) in [
        ("bücher", "xn--bcher-kva"),
        ("_dmarc.Bücher", "_dmarc.xn--bcher-kva"),
        ("*.bücher", "*.xn--bcher-kva"),
    ] {
        let absolute = owner(name, RecordType::Txt, &zone).unwrap();
        assert_eq!(absolute, format!("{ascii}.example.org"));
    }
}

proptest! {
    #[test]
    fn no_value_leaves_its_line(
        kind in prop::sample::select(vec!["TXT", "CAA", "MX", "HTTPS", "NAPTR", "LOC", "SOA"]),
        value in r#"(0 issue |1 \. |\\# )?([a1ä .;()"\\\n\r\t\x00]|\$INCLUDE){0,12}"#,
    ) {
        if let Ok(Rdata { text, .. }) = read(kind, &value) {
            prop_assert!(text.bytes().all(|byte| matches!(byte, b' '..=b'~')), "{text:?}");
            let words: Vec<&str> = words::words(&text).unwrap().iter().map(|word| word.text).collect();
            prop_assert_eq!(words.join(" "), text.as_str());
        }
    }
}
