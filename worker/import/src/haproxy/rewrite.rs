//! Recognizes the rewrites that strip a prefix from the path. They have too many spellings to list,
//! so each is tried on sample paths.

use regex::Regex;
use windlass_model::model::names::PathPrefix;

#[derive(Clone, Copy)]
enum Replaces {
    Path,
    RequestLine,
    FirstMatch,
    EveryMatch,
}

/// `words`: the action of an `http-request` rule, or a `reqrep` line, without the condition.
pub(super) fn stripped_prefix(words: &[&str]) -> Option<String> {
    let (replaces, from, to) = match *words {
        ["replace-path" | "replace-pathq" | "replace-uri", from, to] => (Replaces::Path, from, to),
        ["reqrep" | "reqirep", from, to] => (Replaces::RequestLine, from, to),
        ["set-path" | "set-pathq" | "set-uri", format] => regsub(format)?,
        _ => return None,
    };
    let (prefix, regex) = (first_path(from)?, Regex::new(from).ok()?);
    let to = (0..10).fold(to.replace('$', "$$"), |to, group| {
        to.replace(&format!("\\{group}"), &format!("${{{group}}}"))
    });
    let subject = |path: &str| match replaces {
        Replaces::RequestLine => format!("GET {path} HTTP/1.1"),
        _ => path.to_owned(),
    };
    let turns = |path: &str, expected: &str| {
        rewritten(&subject(path), &regex, &to, replaces) == subject(expected)
    };
    let rests = ["/", "/a/b.c", &format!("{prefix}/a")];
    let strips = rests
        .iter()
        .all(|rest| turns(&format!("{prefix}{rest}"), rest));
    (strips && turns("/-/-", "/-/-")).then_some(prefix)
}

fn rewritten(text: &str, regex: &Regex, to: &str, replaces: Replaces) -> String {
    match (replaces, regex.captures(text)) {
        (_, None) => text.to_owned(),
        (Replaces::FirstMatch, _) => regex.replace(text, to).into_owned(),
        (Replaces::EveryMatch, _) => regex.replace_all(text, to).into_owned(),
        (Replaces::Path | Replaces::RequestLine, Some(groups)) => {
            let mut whole = String::new();
            groups.expand(to, &mut whole);
            whole
        }
    }
}

/// Reads `%[path,regsub(FROM,TO,FLAGS)]`.
fn regsub(format: &str) -> Option<(Replaces, &str, &str)> {
    let (fetch, arguments) = format.strip_suffix(")]")?.split_once(",regsub(")?;
    if !matches!(fetch, "%[path" | "%[pathq" | "%[url") {
        return None;
    }
    let arguments = arguments.split(',');
    match Vec::from_iter(arguments.map(|text| text.trim_matches(['"', '\''])))[..] {
        [from, to] | [from, to, "" | "i"] => Some((Replaces::FirstMatch, from, to)),
        [from, to, "g" | "gi" | "ig"] => Some((Replaces::EveryMatch, from, to)),
        _ => None,
    }
}

/// The first literal path in a regular expression.
fn first_path(regex: &str) -> Option<String> {
    let bare = regex.replace(['(', ')', '\\'], "");
    let is_literal = |c: char| c.is_ascii_alphanumeric() || "/-_.~@".contains(c);
    let path = bare
        .split(|c: char| !is_literal(c))
        .map(|run| run.trim_end_matches(['.', '/']))
        .find(|run| run.starts_with('/'))?;
    Some(PathPrefix::try_from(path.to_owned()).ok()?.to_string())
}

/// For a site below the prefix, where `strip_path` would strip too much.
pub(super) fn strip_line(prefix: &str) -> String {
    let segments = prefix.matches('/').count();
    format!("http-request replace-path '^(?:/+[^/]+){{{segments}}}/*(.*)' '/\\1'")
}
