//! Shortens a checker's list of valid keywords to the word that was mistyped, which a headline would
//! cut off.

use std::sync::LazyLock;

use regex::Regex;
use windlass_model::yaml::nearest;

static LIST: LazyLock<Option<Regex>> =
    LazyLock::new(|| Regex::new(r"(?:'[^' ]+'(?:, | and | or )){3,}'[^' ]+'").ok());

/// `None` if the message has no such list, or the word is not known. `line` is what was refused.
pub(super) fn mistyped(message: &str, line: &str) -> Option<String> {
    let list = LIST.as_ref()?.find(message)?;
    let keywords: Vec<&str> = list.as_str().split('\'').skip(1).step_by(2).collect();
    let meant = |word: &str| nearest(word, keywords.iter().copied()).filter(|near| *near != word);
    let word = match message.rsplit_once("got '") {
        Some((_, rest)) => rest.split('\'').next().filter(|word| !word.is_empty())?,
        None => line
            .split_whitespace()
            .skip(1)
            .find(|word| meant(word).is_some())?,
    };
    Some(match meant(word) {
        Some(meant) => format!("unknown keyword '{word}'; did you mean '{meant}'?"),
        None => format!("unknown keyword '{word}': {message}"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_mistyped_word_comes_first() {
        let timeout = |word: &str| {
            format!("'timeout' supports 'client', 'server', 'connect' and 'check' (got '{word}')")
        };
        assert_eq!(
            mistyped(&timeout("conect"), "").unwrap(),
            "unknown keyword 'conect'; did you mean 'connect'?"
        );
        let far = mistyped(&timeout("xyz"), "").unwrap();
        assert!(
            far.starts_with("unknown keyword 'xyz': 'timeout' supports"),
            "{far}"
        );
        let balance =
            "balance only supports 'roundrobin', 'static-rr', 'leastconn' and 'uri' options.";
        assert_eq!(
            mistyped(balance, "  balance rondrobin").unwrap(),
            "unknown keyword 'rondrobin'; did you mean 'roundrobin'?"
        );
        assert_eq!(mistyped(balance, "  balance uri"), None);
        assert_eq!(mistyped("expects a number, but got 'x'", "maxconn x"), None);
    }
}
