//! Chooses an image's tag for the version that an application pins. No I/O.

use anyhow::{Context as _, Result};
use semver::{Version, VersionReq};

use crate::app::words::{find, find_all};

/// `pin` is a version or a range, with its file. `known` has the tags to try, the default first.
pub(super) fn choose(pin: Option<&(String, String)>, known: &[&str]) -> Result<String> {
    let Some((wanted, file)) = pin else {
        return Ok(known.first().copied().unwrap_or_default().to_owned());
    };
    let exact = find(
        r"\A(?:v|==? ?)?(\d+(?:\.\d+){0,2})(?:-?p\d+|(?:\.[x*])*)\z",
        wanted,
    );
    let fitting = || known.iter().find(|tag| allows(wanted, tag) == Some(true));
    exact.or_else(|| fitting().map(|tag| (*tag).to_owned())).with_context(|| {
        format!("{file} asks for the version `{wanted:.40}`, for which no official image is known: write a version such as {}", known.first().copied().unwrap_or_default())
    })
}

/// Whether the range has the tag's latest release. `None` if it is no range of npm, pip, Poetry,
/// Bundler or Composer.
pub(super) fn allows(range: &str, tag: &str) -> Option<bool> {
    let mut parts = tag.split('.').map(str::parse).chain([Ok(999), Ok(999)]);
    let mut next = || parts.next()?.ok();
    let latest = Version::new(next()?, next()?, next()?);
    let mut is_allowed = false;
    for alternative in range.split('|').filter(|it| !it.trim().is_empty()) {
        let alternative = match alternative.split_once(" - ") {
            Some((lowest, highest)) => format!(">={lowest} <={highest}"),
            None => alternative.to_owned(),
        };
        let terms = find_all(r"([<>=~^!]*) *v?(\d+(?:\.\d+){0,2})", &alternative, "$1 $2");
        let terms = terms.iter().filter_map(|term| match term.split_once(' ')? {
            ("!=", _) => None,
            ("~=" | "~>", number) if number.matches('.').count() < 2 => Some(format!("^{number}")),
            ("~=" | "~>", number) => Some(format!("~{number}")),
            ("" | "==", number) => Some(format!("={number}")),
            (sign, number) => Some(format!("{sign}{number}")),
        });
        let terms = Vec::from_iter(terms).join(", ");
        let is_any = matches!(
            alternative.trim(),
            "*" | "x" | "latest" | "node" | "stable" | "lts" | "lts/*"
        );
        is_allowed |= is_any || VersionReq::parse(&terms).ok()?.matches(&latest);
    }
    Some(is_allowed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_gets_the_first_tag_that_it_allows() {
        let chosen = |wanted: &str| {
            let pin = (wanted.to_owned(), "file".to_owned());
            choose(Some(&pin), &["3.13", "3.12", "3.11", "3.14"]).ok()
        };
        for (wanted, tag) in [
            ("3.9.18", "3.9.18"),
            ("==3.11.*", "3.11"),
            ("v20.x", "20"),
            ("3.2.2p53", "3.2.2"),
            (">=3.10", "3.13"),
            (">= 3.10, <3.13", "3.12"),
            ("~=3.11.2", "3.11"),
            ("~> 3.11", "3.13"),
            ("^2.7 || >=3.14", "3.14"),
            ("3.9 - 3.11", "3.11"),
            ("*", "3.13"),
        ] {
            assert_eq!(chosen(wanted).as_deref(), Some(tag), "{wanted}");
        }
        for wanted in ["pypy", "<3", "3.9\nRUN id"] {
            assert_eq!(chosen(wanted), None, "{wanted}");
        }
    }
}
