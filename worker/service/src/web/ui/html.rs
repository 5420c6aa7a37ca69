//! Our sentences as HTML. What comes from a repository, a forge or a node stays text.

use windlass_model::percent::encode_value;
use windlass_report::report::escape::clean;
use windlass_report::report::message::{Span, Text};

use crate::web::reader::HttpReader;

/// Hidden characters are written out, and nothing in it is markup.
pub(crate) fn escaped(text: &str) -> String {
    let mut html = String::with_capacity(text.len());
    for c in clean(text).chars() {
        match c {
            '&' => html.push_str("&amp;"),
            '<' => html.push_str("&lt;"),
            '>' => html.push_str("&gt;"),
            '"' => html.push_str("&quot;"),
            '\'' => html.push_str("&#39;"),
            c => html.push(c),
        }
    }
    html
}

/// For `| safe` in a template, without the text's private parts.
pub(crate) fn sentence(text: &Text) -> String {
    sentence_for(HttpReader::Anybody, text)
}

/// What stands in backticks is code, and a name keeps its direction to itself.
pub(super) fn sentence_for(reader: HttpReader, text: &Text) -> String {
    let text = reader.sees(text.clone());
    let spans = text.spans().iter().map(|span| match span {
        Span::Words(words) => with_code(words),
        Span::Name(name) => format!("<bdi>{}</bdi>", with_code(name)),
    });
    spans.collect()
}

fn with_code(text: &str) -> String {
    let mut html = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once('`')
        && let Some((code, after)) = after.split_once('`')
    {
        html.extend([&escaped(before), "<code>", &escaped(code), "</code>"]);
        rest = after;
    }
    html + &escaped(rest)
}

/// A value in an address.
pub(crate) fn encoded(value: &str) -> String {
    encode_value(value)
}
