//! Which lists of `offers` a component's templates name: only these make its files change, and only
//! their definitions are the reason.

use std::collections::BTreeSet;

use super::inline_templates::paths;
use crate::component::Folder;

/// The lists that the templates name, and its `each`. `None`: perhaps all.
pub(super) fn named<'t>(
    folder: &'t Folder,
    templates: impl Iterator<Item = &'t str>,
) -> Option<BTreeSet<String>> {
    let each = paths(folder).map(|clause| clause.list);
    templates.chain(each).flat_map(lists).collect()
}

fn lists(text: &str) -> impl Iterator<Item = Option<String>> {
    keys_below("offers", text)
}

/// The keys that follow a top-level name. Where none does, all of them may be meant.
pub(super) fn keys_below<'t>(
    top: &'static str,
    text: &'t str,
) -> impl Iterator<Item = Option<String>> + use<'t> {
    let is_word = |c: char| c.is_ascii_alphanumeric() || c == '_';
    text.match_indices(top).filter_map(move |(at, word)| {
        let before = text[..at].chars().next_back();
        let after = &text[at + word.len()..];
        if before.is_some_and(|c| is_word(c) || c == '.') || after.starts_with(is_word) {
            return None;
        }
        let name = after.strip_prefix('.').unwrap_or_default();
        let end = name.find(|c: char| !is_word(c)).unwrap_or(name.len());
        Some((end > 0).then(|| name[..end].to_owned()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_are_found_by_their_names() {
        let found = |text: &str| lists(text).collect::<Option<Vec<String>>>();
        let text =
            "{% for p in offers.ports %}{{ site.offers.x }}{% endfor %}{{ offers.saves[0].path }}";
        assert_eq!(found(text).unwrap(), ["ports", "saves"]);
        assert_eq!(found("what it reoffers, offerst").unwrap(), [""; 0]);
        for whole in ["{% for name, list in offers %}", "{{ offers[vars.list] }}"] {
            assert_eq!(found(whole), None);
        }
    }
}
