//! Reads an SPF record as receivers do (RFC 7208), with the includes that the repository's zones
//! hold. One wrong term voids the whole record.

use std::net::{Ipv4Addr, Ipv6Addr};

use super::resolver::{LookupAnswer, resolve};
use super::view::View;
use crate::codes::definitions as codes;
use crate::finding::Finding;
use crate::model::RecordType;
use crate::model::rdata::joined;
use crate::model::record_set::RecordSet;

const VERSION: &str = "v=spf1";
const MOST_LOOKUPS: usize = 10;

enum SpfFault {
    Version,
    Term(String),
    AfterAll(String),
    NoPolicyAt(String),
    TooManyLookups,
}

enum SpfTerm<'t> {
    All,
    /// `include` or `redirect`.
    Policy(&'t str),
    Lookup,
    Address,
    Modifier,
}

/// The SPF text among TXT records.
pub(super) fn among(texts: &RecordSet) -> Option<String> {
    let mut texts = texts
        .values
        .iter()
        .map(|value| joined(value).to_ascii_lowercase());
    texts.find(|text| text.split(' ').next() == Some(VERSION))
}

/// Without a place.
pub(super) fn finding(view: &View<'_>, text: &str) -> Option<Finding> {
    let text = text.to_ascii_lowercase();
    let fault = form(&text)
        .and_then(|()| follow(view, &text, &mut 0))
        .err()?;
    let (message, hint) = match fault {
        SpfFault::Version => (
            "receivers ignore this SPF record: it does not begin with `v=spf1` and a space"
                .to_owned(),
            "correct its beginning; strings in quotes are joined without a space between them",
        ),
        SpfFault::Term(term) => (
            format!("receivers cannot use this SPF record: {term:?} is not a valid term"),
            "write `ip4:ADDRESS`, `ip6:ADDRESS`, `include:NAME`, `a`, `mx` or `-all`, with spaces only between terms",
        ),
        SpfFault::AfterAll(term) => (
            format!("receivers never read {term:?} of this SPF record: it follows `all`"),
            "move `all` to the end",
        ),
        SpfFault::NoPolicyAt(name) => (
            format!("receivers cannot use this SPF record: it refers to {name}, which has none"),
            "give that name an SPF record, or write `a:` instead of `include:`",
        ),
        SpfFault::TooManyLookups => (
            format!(
                "this SPF record includes itself, or needs more than the {MOST_LOOKUPS} lookups that receivers make"
            ),
            "replace `a`, `mx` and `include` terms with `ip4:` and `ip6:`",
        ),
    };
    Some(Finding::warning(codes::POLICY_UNUSABLE, message).hint(hint))
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(' ').skip(1).filter(|word| !word.is_empty())
}

fn form(text: &str) -> Result<(), SpfFault> {
    if text.split(' ').next() != Some(VERSION) {
        return Err(SpfFault::Version);
    }
    let mut has_ended = false;
    for word in words(text) {
        let shown = || word.chars().take(80).collect();
        match term(word).ok_or_else(|| SpfFault::Term(shown()))? {
            SpfTerm::Modifier => {}
            _ if has_ended => return Err(SpfFault::AfterAll(shown())),
            SpfTerm::All => has_ended = true,
            _ => {}
        }
    }
    Ok(())
}

fn term(word: &str) -> Option<SpfTerm<'_>> {
    let word = word.strip_prefix(['+', '-', '~', '?']).unwrap_or(word);
    let (name, rest) = word.split_at(word.find([':', '/', '=']).unwrap_or(word.len()));
    let is_name = |name: &&str| name.contains(['.', '%']) && !name.ends_with([',', ';']);
    let domain = rest.get(1..).filter(is_name);
    let (address, length) = rest.split_once('/').unwrap_or((rest, "0"));
    let address = address.strip_prefix(':').unwrap_or_default();
    let fits = |most: u8| length.parse::<u8>().is_ok_and(|length| length <= most);
    match (name, rest.chars().next()) {
        ("all", None) => Some(SpfTerm::All),
        ("include", Some(':')) | ("redirect", Some('=')) => domain.map(SpfTerm::Policy),
        ("a" | "mx" | "ptr", None | Some('/')) => Some(SpfTerm::Lookup),
        ("a" | "mx" | "ptr" | "exists", Some(':')) => domain.map(|_| SpfTerm::Lookup),
        ("ip4", _) => (address.parse::<Ipv4Addr>().is_ok() && fits(32)).then_some(SpfTerm::Address),
        ("ip6", _) => {
            (address.parse::<Ipv6Addr>().is_ok() && fits(128)).then_some(SpfTerm::Address)
        }
        // Receivers skip a modifier that they do not know, but these are mistyped terms.
        ("v" | "include" | "a" | "mx", _) => None,
        (_, Some('=')) => Some(SpfTerm::Modifier),
        _ => None,
    }
}

/// Counts lookups. Their limit also ends a loop of includes.
fn follow(view: &View<'_>, text: &str, lookups: &mut usize) -> Result<(), SpfFault> {
    for term in words(text).filter_map(term) {
        *lookups += usize::from(matches!(term, SpfTerm::Lookup | SpfTerm::Policy(_)));
        if *lookups > MOST_LOOKUPS {
            return Err(SpfFault::TooManyLookups);
        }
        let SpfTerm::Policy(name) = term else {
            continue;
        };
        let answer = resolve(view, name.trim_end_matches('.'));
        if name.contains('%') || matches!(answer, LookupAnswer::Elsewhere) {
            continue;
        }
        let included = answer.set(RecordType::Txt).and_then(among);
        let shown = || name.escape_debug().take(253).collect();
        follow(
            view,
            &included.ok_or_else(|| SpfFault::NoPolicyAt(shown()))?,
            lookups,
        )?;
    }
    Ok(())
}
