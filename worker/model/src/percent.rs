//! Percent-encoding (RFC 3986), so that a name cannot change the structure of a URL or a form.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

const VALUE: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_');
const PATH: &AsciiSet = &VALUE.remove(b'/').remove(b'~');

/// For one path segment, or one value of a query or form.
pub fn encode_value(text: &str) -> String {
    utf8_percent_encode(text, VALUE).to_string()
}

/// Keeps the slashes.
pub fn encode_path(text: &str) -> String {
    utf8_percent_encode(text, PATH).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_path_keeps_its_slashes() {
        assert_eq!(encode_value("a-1._/ü &+"), "a-1._%2F%C3%BC%20%26%2B");
        assert_eq!(encode_path("a/b.c?d#%"), "a/b.c%3Fd%23%25");
    }
}
