//! The types of single values: their ordinary spellings, and the one form that templates get.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use ipnet::IpNet;
use serde_json::{Number, Value};
use windlass_model::model::ports::PortRange;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ScalarKind {
    Boolean,
    Integer,
    Number,
    Duration,
    Size,
    Port,
    PortRange,
    Ports,
    Address,
    Network,
    Hostname,
    Endpoint,
    NetworkName,
    Text,
    Lines,
}

pub(super) const KINDS: [(&str, ScalarKind); 15] = [
    ("boolean", ScalarKind::Boolean),
    ("integer", ScalarKind::Integer),
    ("number", ScalarKind::Number),
    ("duration", ScalarKind::Duration),
    ("size", ScalarKind::Size),
    ("port", ScalarKind::Port),
    ("port_range", ScalarKind::PortRange),
    ("ports", ScalarKind::Ports),
    ("address", ScalarKind::Address),
    ("network", ScalarKind::Network),
    ("hostname", ScalarKind::Hostname),
    ("endpoint", ScalarKind::Endpoint),
    ("network_name", ScalarKind::NetworkName),
    ("text", ScalarKind::Text),
    ("lines", ScalarKind::Lines),
];

pub(super) const TRUE_WORDS: [&str; 4] = ["true", "yes", "on", "1"];
pub(super) const FALSE_WORDS: [&str; 4] = ["false", "no", "off", "0"];

/// In milliseconds.
const TIME_UNITS: [(&str, i128); 5] = [
    ("d", 86_400_000),
    ("h", 3_600_000),
    ("m", 60_000),
    ("s", 1000),
    ("ms", 1),
];
/// In bytes.
const SIZE_UNITS: [(&str, i128); 5] = [
    ("T", 1 << 40),
    ("G", 1 << 30),
    ("M", 1 << 20),
    ("K", 1 << 10),
    ("B", 1),
];

/// Amounts are whole numbers, milliseconds or bytes.
#[derive(Debug, Clone)]
pub(super) struct ScalarType {
    pub(super) kind: ScalarKind,
    pub(super) min: Option<i128>,
    pub(super) max: Option<i128>,
    /// Templates get a number of this unit.
    pub(super) unit: Option<(&'static str, i128)>,
    /// From this number on a duration must have its unit.
    pub(super) unit_from: Option<u64>,
    /// Templates get an IPv6 address in brackets.
    pub(super) brackets: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Misfit {
    Form,
    Range,
    NeedsUnit,
    /// YAML has made a number of it, and `1.10` is no longer what was written.
    NeedsQuotes,
    SeveralLines,
}

impl ScalarKind {
    pub(super) fn units(self) -> &'static [(&'static str, i128)] {
        match self {
            Self::Duration => &TIME_UNITS,
            Self::Size => &SIZE_UNITS,
            _ => &[],
        }
    }

    pub(super) fn amount(self, text: &str) -> Option<i128> {
        match self {
            Self::Duration => milliseconds(text),
            Self::Size => bytes(text),
            _ => text.strip_suffix(".0").unwrap_or(text).parse().ok(),
        }
    }

    /// In the largest unit that leaves a whole number.
    pub(super) fn shortest(self, amount: i128) -> String {
        let mut units = self.units().iter();
        match units.find(|(_, factor)| amount != 0 && amount % factor == 0) {
            None | Some(("B", _)) => amount.to_string(),
            Some((unit, factor)) => format!("{}{unit}", amount / factor),
        }
    }
}

impl ScalarType {
    pub(super) fn new(kind: ScalarKind) -> Self {
        Self {
            kind,
            min: None,
            max: None,
            unit: None,
            unit_from: None,
            brackets: false,
        }
    }

    pub(super) fn read(&self, value: &Value) -> Result<Value, Misfit> {
        let text = spelling(value);
        let text = text.as_deref().map(str::trim).ok_or(Misfit::Form);
        let read = match self.kind {
            ScalarKind::Text => return line(value).map(Value::from),
            ScalarKind::Lines => return lines(value).map(Value::from),
            ScalarKind::Integer | ScalarKind::Duration | ScalarKind::Size => {
                return self.quantity(text?);
            }
            ScalarKind::Boolean => boolean(text?).map(Value::from),
            ScalarKind::Number => text?.parse::<Number>().ok().map(Value::from),
            ScalarKind::Port => port(text?).map(Value::from),
            ScalarKind::PortRange => port_range(text?),
            ScalarKind::Ports => ports(text?).map(|ports| ports.to_string().into()),
            ScalarKind::Address => address(text?).map(|ip| shown(ip, self.brackets).into()),
            ScalarKind::Network => network(text?).map(Value::from),
            ScalarKind::Hostname => hostname(text?).map(Value::from),
            ScalarKind::Endpoint => endpoint(text?).map(Value::from),
            ScalarKind::NetworkName => Some(text?).filter(|it| is_label(it)).map(Value::from),
        };
        read.ok_or(Misfit::Form)
    }

    fn quantity(&self, text: &str) -> Result<Value, Misfit> {
        let amount = self.kind.amount(text).ok_or(Misfit::Form)?;
        let bare = text
            .strip_suffix(".0")
            .unwrap_or(text)
            .parse::<u64>()
            .ok()
            .zip(self.unit_from);
        if bare.is_some_and(|(number, limit)| number >= limit) {
            return Err(Misfit::NeedsUnit);
        }
        if self.min.is_some_and(|min| amount < min) || self.max.is_some_and(|max| amount > max) {
            return Err(Misfit::Range);
        }
        let number = |count| Number::from_i128(count).map(Value::from);
        match (self.kind, self.unit) {
            (_, Some((_, factor))) if amount % factor != 0 => Err(Misfit::Range),
            (_, Some((_, factor))) => number(amount / factor).ok_or(Misfit::Range),
            (ScalarKind::Duration, _) => Ok(duration(amount).into()),
            (ScalarKind::Size, _) => Ok(self.kind.shortest(amount).into()),
            _ => number(amount).ok_or(Misfit::Range),
        }
    }
}

/// The text of a single value.
pub(super) fn spelling(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Number(_) | Value::Bool(_) => Some(value.to_string()),
        Value::Null | Value::Array(_) | Value::Object(_) => None,
    }
}

/// Whether some program may end a line or a text at this character.
pub(super) fn breaks_line(character: char) -> bool {
    character != '\t' && character.is_control() || matches!(character, '\u{2028}' | '\u{2029}')
}

fn text(value: &Value) -> Result<String, Misfit> {
    if value.is_f64() {
        return Err(Misfit::NeedsQuotes);
    }
    spelling(value).ok_or(Misfit::Form)
}

fn line(value: &Value) -> Result<String, Misfit> {
    let text = text(value)?;
    // YAML's `|` and `>` end with one.
    let line = text.trim_end_matches('\n');
    if line.contains(breaks_line) {
        return Err(Misfit::SeveralLines);
    }
    Ok(line.to_owned())
}

fn lines(value: &Value) -> Result<String, Misfit> {
    let Value::Array(items) = value else {
        return text(value);
    };
    let items = items.iter().filter(|item| !item.is_null()).map(lines);
    Ok(items.collect::<Result<Vec<_>, _>>()?.join("\n"))
}

fn boolean(text: &str) -> Option<bool> {
    let is_among = |words: [&str; 4]| words.iter().any(|word| word.eq_ignore_ascii_case(text));
    let is_true = is_among(TRUE_WORDS);
    (is_true || is_among(FALSE_WORDS)).then_some(is_true)
}

fn is_numeric(character: char) -> bool {
    character.is_ascii_digit() || character == '.'
}

pub(crate) fn milliseconds(text: &str) -> Option<i128> {
    let unit = if text.chars().all(is_numeric) {
        "s"
    } else {
        ""
    };
    let span: jiff::Span = format!("{text}{unit}").parse().ok()?;
    let days = jiff::SpanRelativeTo::days_are_24_hours();
    let nanoseconds = span.to_duration(days).ok()?.as_nanos();
    (nanoseconds >= 0 && nanoseconds % 1_000_000 == 0).then_some(nanoseconds / 1_000_000)
}

/// Never minutes: to some programs `m` is months, or mega.
fn duration(milliseconds: i128) -> String {
    match milliseconds {
        1.. if milliseconds % 3_600_000 == 0 => format!("{}h", milliseconds / 3_600_000),
        _ if milliseconds % 1000 == 0 => format!("{}s", milliseconds / 1000),
        _ => format!("{milliseconds}ms"),
    }
}

fn bytes(text: &str) -> Option<i128> {
    let (number, unit) = text.split_at(text.find(|c| !is_numeric(c)).unwrap_or(text.len()));
    let unit = unit.trim().to_ascii_uppercase();
    let is_unit = |letter: &str| matches!(unit.strip_prefix(letter), Some("" | "B" | "I" | "IB"));
    let factor = match unit.as_str() {
        "" | "B" => 1,
        _ => {
            SIZE_UNITS[..4]
                .iter()
                .find(|(letter, _)| is_unit(letter))?
                .1
        }
    };
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    // `1.024M` has a thousands separator for some, and no byte has a fraction.
    if fraction.len() > 2 || factor == 1 && !fraction.is_empty() {
        return None;
    }
    let digits: u64 = format!("{whole}{fraction}").parse().ok()?;
    Some(i128::from(digits) * factor / 10_i128.pow(u32::try_from(fraction.len()).ok()?))
}

fn port(text: &str) -> Option<u16> {
    text.parse().ok().filter(|port| *port != 0)
}

fn ports(text: &str) -> Option<PortRange> {
    text.to_ascii_lowercase().parse().ok()
}

fn port_range(text: &str) -> Option<Value> {
    let range = ports(text).filter(|_| !text.contains('/'))?;
    Some(if range.first == range.last {
        range.first.into()
    } else {
        range.numbers().into()
    })
}

fn address(text: &str) -> Option<IpAddr> {
    match text.strip_prefix('[') {
        Some(rest) => rest
            .strip_suffix(']')?
            .parse::<Ipv6Addr>()
            .ok()
            .map(IpAddr::V6),
        None => text.parse().ok(),
    }
}

fn shown(address: IpAddr, brackets: bool) -> String {
    if brackets && address.is_ipv6() {
        format!("[{address}]")
    } else {
        address.to_string()
    }
}

fn network(text: &str) -> Option<String> {
    let Some((first, mask)) = text.split_once('/') else {
        return Some(address(text)?.to_string());
    };
    let first = address(first)?;
    let length = match mask.parse::<Ipv4Addr>() {
        Ok(mask) if first.is_ipv4() => ipnet::ipv4_mask_to_prefix(mask).ok()?,
        _ => mask.parse().ok()?,
    };
    let network = IpNet::new(first, length).ok()?.trunc();
    Some(if length == network.max_prefix_len() {
        first.to_string()
    } else {
        network.to_string()
    })
}

fn is_label(text: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
    (1..=63).contains(&text.len()) && text.chars().all(is_allowed) && !text.starts_with('-')
}

fn hostname(text: &str) -> Option<String> {
    let name = text.strip_suffix('.').unwrap_or(text);
    // A name that ends in a number is a mistyped address.
    let is_address = name.rsplit('.').next()?.chars().all(is_numeric);
    let is_name = name.len() <= 253 && name.split('.').all(is_label) && !is_address;
    is_name.then(|| name.to_ascii_lowercase())
}

fn endpoint(text: &str) -> Option<String> {
    let (host, number) = text.rsplit_once(':')?;
    // Without brackets the port cannot be told from the end of an IPv6 address.
    if host.contains(':') && !host.starts_with('[') {
        return None;
    }
    let ip = address(host).map(|ip| shown(ip, true));
    Some(format!(
        "{}:{}",
        ip.or_else(|| hostname(host))?,
        port(number)?
    ))
}
