//! Values as bytes: `\# 4 c0000201` (RFC 3597). Those of strictly read types are spelt out, so that
//! this form goes round no cross-check.

use std::net::{Ipv4Addr, Ipv6Addr};

use super::text::quoted;
use super::words::number;
use crate::model::zone::RecordType;

/// The bytes that a length and hexadecimal digits stand for.
pub(super) fn bytes(words: &[&str]) -> Option<Vec<u8>> {
    let (length, digits) = words.split_first()?;
    let bytes = hex::decode(digits.concat()).ok()?;
    (u32::try_from(bytes.len()).ok()? == number(length, 65535)?).then_some(bytes)
}

/// A value in the form that every type has.
pub(super) fn generic(bytes: &[u8]) -> String {
    let text = format!("\\# {} {}", bytes.len(), hex::encode(bytes));
    text.trim_end().to_owned()
}

/// The ways to write a value that a name server sent: spelt out if that is known here, then as bytes.
pub fn spellings(kind: RecordType, bytes: &[u8]) -> Vec<String> {
    let spelt = spelt(kind, bytes).into_iter();
    spelt.chain([generic(bytes)]).collect()
}

/// A value as zone files write it; `None` if the type is not read strictly or the bytes do not fit.
pub(super) fn spelt(kind: RecordType, bytes: &[u8]) -> Option<String> {
    let short = |high: &u8, low: &u8| u16::from_be_bytes([*high, *low]);
    Some(match (kind, bytes) {
        (RecordType::A, _) => Ipv4Addr::from(<[u8; 4]>::try_from(bytes).ok()?).to_string(),
        (RecordType::Aaaa, _) => Ipv6Addr::from(<[u8; 16]>::try_from(bytes).ok()?).to_string(),
        (RecordType::Cname | RecordType::Dname | RecordType::Ns | RecordType::Ptr, _) => {
            name(bytes)?
        }
        (RecordType::Mx, [a, b, rest @ ..]) => format!("{} {}", short(a, b), name(rest)?),
        (RecordType::Srv, [a, b, c, d, e, f, rest @ ..]) => {
            let (priority, weight, port) = (short(a, b), short(c, d), short(e, f));
            format!("{priority} {weight} {port} {}", name(rest)?)
        }
        (RecordType::Txt, [_, ..]) => {
            let strings: Vec<String> = counted(bytes)?.into_iter().map(quoted).collect();
            strings.join(" ")
        }
        (RecordType::Caa, [flags, length, rest @ ..]) => {
            let (tag, text) = rest.split_at_checked(usize::from(*length))?;
            let tag = std::str::from_utf8(tag).ok()?;
            format!("{flags} {tag} {}", quoted(text))
        }
        (RecordType::Ds, [a, b, algorithm, digest, rest @ ..]) => {
            format!("{} {algorithm} {digest} {}", short(a, b), hex::encode(rest))
        }
        (RecordType::Sshfp, [algorithm, digest, rest @ ..]) => {
            format!("{algorithm} {digest} {}", hex::encode(rest))
        }
        (RecordType::Tlsa, [usage, selector, digest, rest @ ..]) => {
            format!("{usage} {selector} {digest} {}", hex::encode(rest))
        }
        _ => return None,
    })
}

/// Pieces that each follow their length.
fn counted(mut bytes: &[u8]) -> Option<Vec<&[u8]>> {
    let mut pieces = Vec::new();
    while let Some((length, rest)) = bytes.split_first() {
        let (piece, after) = rest.split_at_checked(usize::from(*length))?;
        pieces.push(piece);
        bytes = after;
    }
    Some(pieces)
}

fn name(bytes: &[u8]) -> Option<String> {
    let labels = counted(bytes.strip_suffix(&[0])?)?
        .into_iter()
        .map(|label| {
            let is_plain = |byte: &u8| byte.is_ascii_alphanumeric() || b"-_/".contains(byte);
            let is_plain = !label.is_empty() && label.iter().all(is_plain);
            std::str::from_utf8(label).ok().filter(|_| is_plain)
        });
    let labels: Vec<&str> = labels.collect::<Option<_>>()?;
    Some(format!("{}.", labels.join(".")))
}
