//! How a step's values are spelt in a review. The review's digest covers this text, so another
//! spelling would void every open approval.

use super::part::Part;
use crate::gate::{DnsExpect, HttpProbe, Probe};

impl Probe {
    /// What is asked, in lines, without the certificate's serial, which changes with each renewal.
    pub fn text(&self) -> String {
        let lines = match self {
            Self::Command { run, .. } => return run.clone(),
            Self::From { probe, .. } => return probe.text(),
            Self::Login { node } => vec![("login", node.to_string())],
            Self::Instance(instance) => vec![("curl", instance.curl_arguments())],
            Self::Http(http) => http_lines(http),
            Self::Tls { connect, name, .. } => {
                vec![("tls", connect.to_string()), ("name", quoted(name))]
            }
            Self::Tcp { connect } => vec![("open", connect.to_string())],
            Self::Closed { connect } => vec![("closed", connect.to_string())],
            Self::Dns {
                server,
                name,
                rtype,
                expect,
            } => vec![
                ("dns", server.to_string()),
                ("name", quoted(name)),
                ("type", quoted(rtype)),
                (
                    "expect",
                    match expect {
                        DnsExpect::Answer(records) => list(records),
                        DnsExpect::Serial { primary } => format!("the serial of {primary}"),
                        DnsExpect::Authoritative => "an authoritative answer".to_owned(),
                    },
                ),
            ],
        };
        let lines = lines.iter();
        lines
            .map(|(name, value)| format!("{name}: {value}\n"))
            .collect()
    }
}

fn http_lines(http: &HttpProbe) -> Vec<(&'static str, String)> {
    let statuses: Vec<String> = http.status.iter().map(u16::to_string).collect();
    let mut lines = vec![
        ("url", quoted(&http.url)),
        ("connect", http.connect.to_string()),
        ("status", format!("[{}]", statuses.join(", "))),
        ("body", optional(http.body.as_deref())),
        ("verify", http.verify.to_string()),
    ];
    // Without `to_https`, which lasts only until the certificate is there.
    let leeway = &http.leeway;
    let location = leeway.location.as_deref();
    lines.extend(leeway.below.map(|own| ("status below", own.to_string())));
    lines.extend(location.map(|own| ("location", quoted(own))));
    lines.extend(
        leeway
            .may_be_down
            .then(|| ("may be down", true.to_string())),
    );
    lines
}

pub(super) fn part(part: Part) -> &'static str {
    match part {
        Part::Check => "Check",
        Part::Apply => "Apply",
        Part::Drain => "Drain",
        Part::Undrain => "Undrain",
        Part::Remove => "Remove",
        Part::Gate => "Gate",
        Part::Members => "Members",
        Part::Watch => "Watch",
    }
}

pub(super) fn list(texts: &[String]) -> String {
    let texts: Vec<String> = texts.iter().map(|text| quoted(text)).collect();
    format!("[{}]", texts.join(", "))
}

pub(super) fn optional(text: Option<&str>) -> String {
    match text {
        Some(text) => format!("Some({})", quoted(text)),
        None => "None".to_owned(),
    }
}

fn quoted(text: &str) -> String {
    let mut quoted = String::from('"');
    for character in text.chars() {
        match character {
            '\'' => quoted.push(character),
            _ => quoted.extend(character.escape_debug()),
        }
    }
    quoted + "\""
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_and_invisible_characters_keep_their_spelling() {
        let text = "it's \"ü\"\\d\n\u{1b}";
        let spelt = r#"Some("it's \"ü\"\\d\n\u{1b}")"#;
        assert_eq!(optional(Some(text)), spelt);
        assert_eq!(list(&["a".to_owned(), String::new()]), r#"["a", ""]"#);
    }
}
