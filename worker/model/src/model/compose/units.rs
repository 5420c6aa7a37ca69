//! Compose's spellings of numbers, durations, sizes, names and command lines.

use std::net::IpAddr;

/// A kind of single value: how it is parsed, and what to write instead of one that is not.
pub(super) struct Unit<T> {
    pub(super) parse: fn(&str) -> Option<T>,
    pub(super) hint: &'static str,
}

pub(super) const SWITCH: Unit<bool> = Unit {
    parse: |text| match text.to_ascii_lowercase().as_str() {
        "true" | "yes" | "y" | "on" => Some(true),
        "false" | "no" | "n" | "off" => Some(false),
        _ => None,
    },
    hint: "write `true` or `false`",
};

pub(super) const COUNT: Unit<u64> = Unit {
    parse: |text| text.parse::<u32>().ok().map(u64::from),
    hint: "write a whole number, e.g. `2`",
};

pub(super) const LIMIT: Unit<i64> = Unit {
    parse: |text| text.parse().ok().filter(|limit| *limit >= -1),
    hint: "write a whole number, or `-1` for no limit",
};

pub(super) const MILLISECONDS: Unit<u64> = Unit {
    parse: milliseconds,
    hint: "write a duration with its unit, e.g. `30s` or `1m30s`",
};

pub(super) const BYTES: Unit<u64> = Unit {
    parse: bytes,
    hint: "write a size, e.g. `512m` or `2g`",
};

pub(super) const MILLICORES: Unit<u64> = Unit {
    parse: |text| scaled(text, 1000.0),
    hint: "write a number of cores, e.g. `0.5`",
};

/// Always octal: nobody means the decimal 440.
pub(super) const MODE: Unit<u32> = Unit {
    parse: |text| {
        let mode = u32::from_str_radix(text.strip_prefix("0o").unwrap_or(text), 8);
        mode.ok().filter(|mode| *mode <= 0o7777)
    },
    hint: "write an octal mode, e.g. `0440`",
};

pub(super) const TARGET: Unit<String> = Unit {
    parse: |text| {
        let path = normalized(text.strip_prefix('/')?)?;
        (!path.is_empty() && !path.contains(char::is_control)).then(|| format!("/{path}"))
    },
    hint: "write an absolute path in the container, e.g. `/data`",
};

pub(super) const OBJECT_NAME: Unit<String> = Unit {
    parse: |text| is_name(text, "_-.").then(|| text.to_owned()),
    hint: "write at most 63 letters, digits, `_`, `-` and `.`, with a letter or digit at both ends",
};

/// Whether it is safe in Docker, in systemd and in a path. `signs` may stand within.
pub(super) fn is_name(text: &str, signs: &str) -> bool {
    let is_plain = |c: char| c.is_ascii_alphanumeric();
    text.len() <= 63
        && text.starts_with(is_plain)
        && text.ends_with(is_plain)
        && text.chars().all(|c| is_plain(c) || signs.contains(c))
}

/// A relative path without `.` and `..`; `None` if it leads out of its folder.
pub(super) fn normalized(path: &str) -> Option<String> {
    if path.contains(char::is_control) {
        return None;
    }
    let mut parts = Vec::new();
    for part in path.split('/') {
        match part {
            "" | "." => {}
            ".." => drop(parts.pop()?),
            _ => parts.push(part),
        }
    }
    Some(parts.join("/"))
}

/// Whether the path is this folder or below it.
pub(super) fn is_within(path: &str, folder: &str) -> bool {
    path.strip_prefix(folder)
        .is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// The IP addresses anywhere in a text.
pub(super) fn addresses_in(text: &str) -> impl Iterator<Item = IpAddr> {
    let ipv4 = text.split(|c: char| !is_numeral(c));
    let ipv6 = text.split(|c: char| !c.is_ascii_hexdigit() && c != ':');
    ipv4.chain(ipv6).filter_map(|word| word.parse().ok())
}

fn is_numeral(c: char) -> bool {
    c.is_ascii_digit() || c == '.'
}

fn scaled(number: &str, factor: f64) -> Option<u64> {
    let value = (number.parse::<f64>().ok()? * factor).round();
    (0.0..9e15).contains(&value).then_some(value as u64)
}

fn milliseconds(text: &str) -> Option<u64> {
    if text == "0" {
        return Some(0);
    }
    let (mut rest, mut sum) = (text, 0_u64);
    loop {
        let (number, after) = rest.split_at(rest.find(|c| !is_numeral(c))?);
        let (unit, after) = after.split_at(after.find(is_numeral).unwrap_or(after.len()));
        let factor = match unit {
            "us" => 0.001,
            "ms" => 1.0,
            "s" => 1e3,
            "m" => 6e4,
            "h" => 3.6e6,
            "d" => 8.64e7,
            _ => return None,
        };
        // Docker counts nanoseconds in 63 bits.
        sum = Some(sum + scaled(number, factor)?).filter(|sum| *sum < 9_000_000_000_000)?;
        if after.is_empty() {
            return Some(sum);
        }
        rest = after;
    }
}

fn bytes(text: &str) -> Option<u64> {
    let lower = text.to_ascii_lowercase();
    let (number, unit) = lower.split_at(lower.find(|c| !is_numeral(c)).unwrap_or(lower.len()));
    let power = match unit.trim_start() {
        "" | "b" => 0,
        "k" | "kb" | "kib" => 1,
        "m" | "mb" | "mib" => 2,
        "g" | "gb" | "gib" => 3,
        "t" | "tb" | "tib" => 4,
        _ => return None,
    };
    scaled(number, 1024_f64.powi(power))
}

pub(super) enum Unsplittable {
    OpenQuote,
    /// Compose silently drops all that follows it.
    Operator(char),
}

/// Splits a command line as Compose does: by quotes and backslashes, without a shell.
pub(super) fn words(line: &str) -> Result<Vec<String>, Unsplittable> {
    let (mut words, mut word, mut quote) = (Vec::new(), None::<String>, None);
    let mut chars = line.chars();
    while let Some(c) = chars.next() {
        match (quote, c) {
            (None | Some('"'), '\\') => {
                let escaped = chars.next().ok_or(Unsplittable::OpenQuote)?;
                word.get_or_insert_default().push(escaped);
            }
            (None, '"' | '\'') => {
                quote = Some(c);
                word.get_or_insert_default();
            }
            (Some(open), _) if open == c => quote = None,
            (None, ' ' | '\t' | '\r' | '\n') => words.extend(word.take()),
            (None, ';' | '&' | '|' | '<' | '>') => return Err(Unsplittable::Operator(c)),
            _ => word.get_or_insert_default().push(c),
        }
    }
    if quote.is_some() {
        return Err(Unsplittable::OpenQuote);
    }
    words.extend(word);
    Ok(words)
}
