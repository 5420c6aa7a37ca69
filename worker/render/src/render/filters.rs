//! The few functions, filters and tests that configuration files need and Tera does not have. None
//! of them can see anything but its arguments.

use std::collections::BTreeSet;
use std::net::IpAddr;

use serde_json::json;
use tera::{Kwargs, State, Tera, Value};
use windlass_model::model::ports::PortRange;
use windlass_model::release::SERIAL_TOKEN;
use windlass_model::shell::shell_quote;

use super::network_filters;
use super::values::{lines_of, texts};

pub(super) fn register(tera: &mut Tera) {
    tera.register_function("soa_serial", |_: Kwargs, _: &State| SERIAL_TOKEN);
    tera.register_filter("json", json_text);
    tera.register_filter("txt_quote", |text: &str, _: Kwargs, _: &State| {
        txt_quote(text)
    });
    tera.register_filter("shell_quote", |text: &str, _: Kwargs, _: &State| {
        shell_quote(text)
    });
    tera.register_filter("own_lines", own_lines);
    tera.register_filter("unique", |all: &[Value], _: Kwargs, _: &State| unique(all));
    tera.register_test("ipv4", |text: &str, _: Kwargs, _: &State| {
        matches!(text.parse(), Ok(IpAddr::V4(_)))
    });
    tera.register_test("ipv6", |text: &str, _: Kwargs, _: &State| {
        matches!(text.parse(), Ok(IpAddr::V6(_)))
    });
    tera.register_test("port", is_port);
    tera.register_test("within", network_filters::within);
    tera.register_filter("host", network_filters::host);
}

/// The lines of a variable that a definition sets: a text, a number or a list of them.
fn own_lines(value: Value, _: Kwargs, _: &State) -> Value {
    let lines = lines_of(&json!(value)).unwrap_or_default();
    let lines = lines
        .iter()
        .map(|line| line.trim_start_matches('\u{feff}').trim());
    texts(lines.filter(|line| !line.is_empty()))
}

/// The first of equal values. Tera's own compares each with all others; this does so only where
/// they are neither texts nor whole numbers.
fn unique(all: &[Value]) -> Vec<Value> {
    let (mut texts, mut numbers, mut others) = (BTreeSet::new(), BTreeSet::new(), Vec::new());
    // 1.0 equals 1.
    let has_fractions = all.iter().any(Value::is_f64);
    let is_new = |value: &&Value| match (value.as_str(), value.as_i128()) {
        (Some(text), _) => texts.insert(text.to_owned()),
        (None, Some(number)) if !has_fractions => numbers.insert(number),
        _ if others.contains(*value) => false,
        _ => {
            others.push((*value).clone());
            true
        }
    };
    all.iter().filter(is_new).cloned().collect()
}

/// Whether `offers` takes the number or text as a port.
fn is_port(value: Value, _: Kwargs, _: &State) -> bool {
    value.to_string().trim().parse::<PortRange>().is_ok()
}

fn json_text(value: Value, kwargs: Kwargs, _: &State) -> tera::TeraResult<String> {
    let pretty = kwargs.get::<bool>("pretty")?.unwrap_or(false);
    let value = json!(value);
    Ok(if pretty {
        format!("{value:#}")
    } else {
        value.to_string()
    })
}

/// A DNS TXT value as quoted strings of at most 255 bytes; longer ones are cut into several.
fn txt_quote(text: &str) -> String {
    let mut chunks = vec![String::new()];
    let mut length = 0;
    for byte in text.bytes() {
        if length == 255 {
            chunks.push(String::new());
            length = 0;
        }
        length += 1;
        let Some(chunk) = chunks.last_mut() else {
            break;
        };
        match byte {
            b'"' | b'\\' => {
                chunk.push('\\');
                chunk.push(char::from(byte));
            }
            0x20..=0x7e => chunk.push(char::from(byte)),
            _ => chunk.push_str(&format!("\\{byte:03}")),
        }
    }
    let quoted: Vec<String> = chunks.iter().map(|chunk| format!("\"{chunk}\"")).collect();
    quoted.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_texts_become_several_quoted_strings() {
        assert_eq!(txt_quote(r#"a "b" \c"#), r#""a \"b\" \\c""#);
        assert_eq!(txt_quote("ü"), r#""\195\188""#);
        let long = txt_quote(&"x".repeat(256));
        assert_eq!(long, format!("\"{}\" \"x\"", "x".repeat(255)));
    }

    #[test]
    fn unique_keeps_what_that_of_tera_keeps() {
        let rendered = |tera: &Tera, list: &str| {
            let text = format!("{{{{ {list} | unique }}}}");
            tera.render_str(&text, &tera::Context::new(), false)
                .unwrap()
        };
        let (theirs, mut ours) = (Tera::default(), Tera::default());
        register(&mut ours);
        for list in [
            "[]",
            "[3, 1, 3, '3', 'a', 'a', true, 1, true]",
            "[1, 1.0, 2.5, 2.5, 2]",
            "[[1], [1], [2], {'a': 1}, {'a': 1}]",
        ] {
            assert_eq!(rendered(&ours, list), rendered(&theirs, list), "{list}");
        }
    }

    #[test]
    fn a_shell_word_stays_one_word() {
        assert_eq!(shell_quote("it's $HOME"), r"'it'\''s $HOME'");
    }
}
