//! One spelling for the names and values of a zone file, read as BIND reads them. The `value` of a
//! definition is more lenient, and gives unquoted text another meaning.

use std::fmt::Write as _;
use std::net::Ipv6Addr;

use windlass_model::model::RecordType;
use windlass_model::model::derive::spellings;
use windlass_model::model::rdata::quoted;
use windlass_model::model::rdata::soa::seconds;

/// Each byte of a word, and whether it was escaped.
fn unescaped(word: &str) -> Result<Vec<(u8, bool)>, String> {
    let mut result = Vec::new();
    let mut bytes = word.bytes();
    while let Some(byte) = bytes.next() {
        if byte != b'\\' {
            result.push((byte, false));
            continue;
        }
        let escaped = match bytes.next() {
            Some(first @ b'0'..=b'9') => {
                let digits = [Some(first), bytes.next(), bytes.next()];
                String::from_iter(digits.map(|digit| digit.map_or('?', char::from)))
                    .parse()
                    .ok()
            }
            other => other,
        };
        result.push((
            escaped.ok_or("an escape needs three digits, at most `\\255`")?,
            true,
        ));
    }
    Ok(result)
}

/// In lower case, with a dot at its end, as `origin` is.
pub(super) fn absolute(word: &str, origin: &str) -> Result<String, String> {
    if word == "@" {
        return Ok(origin.to_owned());
    }
    if word.split('.').next() == Some("\\052") {
        return Err(
            "`\\052` is `*` to Route 53 and `4` to BIND: write the character itself".to_owned(),
        );
    }
    // GoDaddy exports `_sip._tls.@`.
    let word = word.strip_suffix(".@").unwrap_or(word);
    let mut name = String::new();
    for (byte, is_escaped) in unescaped(word)? {
        if byte.is_ascii_alphanumeric() || b"-_*/+".contains(&byte) || byte == b'.' && !is_escaped {
            name.push(char::from(byte.to_ascii_lowercase()));
        } else {
            _ = write!(name, "\\{byte:03}");
        }
    }
    if !name.ends_with('.') {
        name.extend([".", origin.trim_start_matches('.')]);
    }
    Ok(name)
}

/// Which words of a value are names, and so depend on `$ORIGIN`.
pub(super) fn name_fields(kind: RecordType, words: &[String]) -> std::ops::Range<usize> {
    let is = |index: usize, text: &str| words.get(index).is_some_and(|word| word == text);
    match kind.name() {
        "CNAME" | "DNAME" | "NS" | "PTR" | "MB" | "MD" | "MF" | "MG" | "MR" | "NSAP-PTR"
        | "NXT" => 0..1,
        "SOA" | "RP" | "MINFO" | "TALINK" => 0..2,
        "MX" | "AFSDB" | "HTTPS" | "SVCB" | "KX" | "LP" | "RT" => 1..2,
        "PX" => 1..3,
        "SRV" | "DSYNC" => 3..4,
        "IPSECKEY" if is(1, "3") => 3..4,
        "AMTRELAY" if is(2, "3") => 3..4,
        "HIP" => 3..words.len(),
        "NAPTR" => 5..6,
        "SIG" => 7..8,
        "A6" if !is(0, "0") => words.len().saturating_sub(1)..words.len(),
        _ => 0..0,
    }
}

pub(super) fn canonical(
    kind: RecordType,
    words: &[String],
    origin: &str,
) -> Result<String, String> {
    let mut fields = words.to_vec();
    match (kind.name(), words) {
        (_, []) => return Err("the record has no value".to_owned()),
        (_, [mark, length, digits @ ..]) if mark == "\\#" => {
            return generic(kind, length, &digits.concat())
                .ok_or_else(|| "the hexadecimal value does not have the stated length".to_owned());
        }
        ("AAAA", [address]) => {
            return Ok(address
                .parse::<Ipv6Addr>()
                .map_or_else(|_| address.clone(), |ip| ip.to_string()));
        }
        ("TXT" | "SPF", _) => {
            fields.clear();
            for string in strings(words)? {
                fields.extend(string.chunks(255).map(quoted));
                fields.extend(string.is_empty().then(|| quoted(&[])));
            }
        }
        ("CAA", [flags, tag, text @ ..]) => {
            fields = vec![flags.clone(), tag.to_ascii_lowercase()];
            for string in strings(text)? {
                fields.push(quoted(&string));
            }
        }
        ("DS" | "TLSA", [_, _, _, digest @ ..]) | ("SSHFP", [_, _, digest @ ..]) => {
            fields.truncate(words.len() - digest.len());
            fields.push(digest.concat().to_ascii_lowercase());
        }
        ("SOA", [_, _, _, _, _, _, _]) => {
            // The primary sets the serial.
            fields[2] = "SERIAL".to_owned();
            for timer in &mut fields[3..] {
                *timer = seconds(timer)
                    .ok_or("an SOA timer is not a duration")?
                    .to_string();
            }
        }
        ("SOA", _) => return Err("an SOA record has seven fields".to_owned()),
        _ => {}
    }
    for name in fields.get_mut(name_fields(kind, words)).unwrap_or_default() {
        *name = absolute(name, origin)?;
    }
    Ok(fields.join(" "))
}

/// RFC 3597.
fn generic(kind: RecordType, length: &str, digits: &str) -> Option<String> {
    let length = usize::from(length.parse::<u16>().ok()?);
    let bytes = hex::decode(digits).ok().filter(|it| it.len() == length);
    spellings(kind, &bytes?).into_iter().next()
}

/// Each word is a string, and so is each quoted part of a word.
pub(super) fn strings(words: &[String]) -> Result<Vec<Vec<u8>>, String> {
    let mut strings = Vec::new();
    for word in words {
        let bytes = unescaped(word)?;
        for (index, part) in bytes.split(|byte| *byte == (b'"', false)).enumerate() {
            if index % 2 == 1 || !part.is_empty() {
                strings.push(part.iter().map(|(byte, _)| *byte).collect());
            }
        }
    }
    Ok(strings)
}
