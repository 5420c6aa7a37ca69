//! BIND's `$GENERATE START-STOP[/STEP] OWNER [TTL] [CLASS] TYPE VALUE`.

use super::lexer::split;

pub(super) fn range(word: &str) -> Option<impl ExactSizeIterator<Item = u32> + use<>> {
    let (bounds, step) = word.split_once('/').unwrap_or((word, "1"));
    let (start, stop) = bounds.split_once('-')?;
    let (start, stop): (u32, u32) = (start.parse().ok()?, stop.parse().ok()?);
    let (end, step): (u32, usize) = (stop.checked_add(1)?, step.parse().ok()?);
    (start < end && step > 0).then(|| (start..end).step_by(step))
}

/// The words of the record for one number.
pub(super) fn record(template: &[String], number: u32) -> Option<Vec<String>> {
    let mut words = Vec::new();
    for word in template {
        // Quotes only keep the fields of the value together.
        let inner = word
            .strip_prefix('"')
            .and_then(|rest| rest.strip_suffix('"'));
        let text = inner.map_or_else(|| word.clone(), |inner| inner.replace("\\\"", "\""));
        split(substituted(&text, number)?.as_bytes(), &mut words, &mut 0).ok()?;
    }
    (!words.is_empty()).then_some(words)
}

fn substituted(mut rest: &str, number: u32) -> Option<String> {
    let mut text = String::new();
    while let Some(at) = rest.find(['$', '\\']) {
        text.push_str(&rest[..at]);
        rest = &rest[at..];
        let (piece, length) = match rest.as_bytes() {
            [b'\\', ..] => (rest.get(..2)?.to_owned(), 2),
            [_, b'$', ..] => ("$".to_owned(), 2),
            [_, b'{', ..] => {
                let end = rest.find('}')?;
                (formatted(&rest[2..end], number)?, end + 1)
            }
            _ => (number.to_string(), 1),
        };
        text.push_str(&piece);
        rest = &rest[length..];
    }
    Some(text + rest)
}

/// `OFFSET[,WIDTH[,BASE]]`.
fn formatted(modifier: &str, number: u32) -> Option<String> {
    let mut parts = modifier.splitn(3, ',');
    let value = number.checked_add_signed(parts.next()?.parse().ok()?)?;
    let width = usize::from(parts.next().unwrap_or("0").parse::<u8>().ok()?);
    Some(match parts.next().unwrap_or("d") {
        "d" => format!("{value:0width$}"),
        "o" => format!("{value:0width$o}"),
        "x" => format!("{value:0width$x}"),
        "X" => format!("{value:0width$X}"),
        "n" => nibbles(value, width),
        "N" => nibbles(value, width).to_ascii_uppercase(),
        _ => return None,
    })
}

/// Reversed hexadecimal digits as labels. The width includes the dots.
fn nibbles(value: u32, width: usize) -> String {
    let digits = format!("{value:x}");
    digits
        .chars()
        .rev()
        .chain(std::iter::repeat('0'))
        .flat_map(|digit| [digit, '.'])
        .take(width.max(2 * digits.len() - 1))
        .collect()
}
