//! Suggests the allowed word that a misspelt one may stand for.

/// The nearest word by edit distance, or all that are allowed.
pub fn did_you_mean(found: &str, expected: &[&str]) -> String {
    match nearest(found, expected.iter().copied()) {
        Some(word) => format!("did you mean `{word}`?"),
        None if expected.is_empty() => "nothing is allowed here".to_owned(),
        None => format!("allowed: {}", expected.join(", ")),
    }
}

/// The candidate that is most like `found`, if any is like it at all.
pub fn nearest<'a>(found: &str, candidates: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let short: String = found.chars().take(64).collect();
    let length = short.chars().count();
    let allowed = |candidate: &str| 1 + candidate.chars().count() / 4;
    candidates
        .into_iter()
        // The distance is costly, and at least the difference in length.
        .filter(|candidate| candidate.chars().count().abs_diff(length) <= allowed(candidate))
        .map(|candidate| (strsim::damerau_levenshtein(&short, candidate), candidate))
        .filter(|(distance, candidate)| *distance <= allowed(candidate))
        .min()
        .map(|(_, candidate)| candidate)
}
