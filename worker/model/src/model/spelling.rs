//! The spellings of a name that DNS and browsers take for one: any case, a dot at its end, and
//! letters beyond ASCII (UTS 46). Everything after loading sees one of them.

/// Encoding takes quadratic time, and no name is longer.
const LONGEST: usize = 1024;

/// In lower case, with each label in its ASCII form. `None` if a label has none.
pub fn ascii(name: &str) -> Option<String> {
    if name.is_ascii() {
        return Some(name.to_ascii_lowercase());
    }
    // IDNA would encode curly quotes and dashes, which come from a word processor.
    let is_pasted = |c: char| matches!(c, '\u{2010}'..='\u{205e}' | '«' | '»' | '´' | '−');
    if name.len() > LONGEST || name.contains(is_pasted) {
        return None;
    }
    // Label by label, because the rules for right-to-left names refuse `*` and `_dmarc`.
    let labels = name.split('.').map(|label| {
        if label.is_ascii() {
            return Some(label.to_ascii_lowercase());
        }
        idna::domain_to_ascii(label).ok()
    });
    Some(labels.collect::<Option<Vec<String>>>()?.join("."))
}

/// The same for a name that is always absolute, so that a dot at its end means nothing.
pub fn absolute(name: &str) -> Option<String> {
    let mut name = ascii(name)?;
    if name.ends_with('.') {
        name.pop();
    }
    Some(name)
}

/// A mail address with its domain as DNS has it. The case of ASCII letters stays.
pub fn mail_address(address: &str) -> String {
    let converted = address.split_once('@').and_then(|(user, domain)| {
        let is_plain = domain.is_ascii() && !domain.ends_with('.');
        let domain = absolute(domain).filter(|_| !is_plain)?;
        Some(format!("{user}@{domain}"))
    });
    converted.unwrap_or_else(|| address.to_owned())
}

/// Browsers take such a name for an IPv4 address.
pub(crate) fn ends_in_number(name: &str) -> bool {
    let last = name.rsplit('.').next().unwrap_or(name);
    match last.strip_prefix("0x") {
        Some(digits) => digits.bytes().all(|byte| byte.is_ascii_hexdigit()),
        None => !last.is_empty() && last.bytes().all(|byte| byte.is_ascii_digit()),
    }
}

/// Whether a label has only letters, digits and, within, `-` (RFC 1123).
pub fn is_strict(label: &str) -> bool {
    !label.contains('_') && !label.ends_with('-')
}
