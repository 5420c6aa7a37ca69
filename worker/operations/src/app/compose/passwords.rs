//! Finds the literal passwords in a command line.

use std::ops::Range;

use windlass_model::model::compose_syntax::is_password;

use crate::app::words::{has_token, has_word, is_match, ranges};

/// Separates the words of a command that is written as a list.
pub(crate) const WORD_END: &str = "\x1f";
/// An option or a variable, which may be followed by its value.
const NAME: &str = r#"(?:^|[\s;&|(?'",\x1f])(-{0,2}[A-Za-z][\w.-]*)"#;
/// An option with one of these words takes no password, as in `--no-password`.
const SWITCH_WORDS: &str =
    "allow ask disable enable generate max min no prompt reset show skip use with without";
/// Without one of these words, a key may be a column or a name, as in `--sort-key`.
const SECRET_KEY_WORDS: &str = "access api app auth encryption license master secret signing";
/// The short options of well-known clients. The password follows the group.
const SHORT_OPTIONS: [&str; 4] = [
    r"\b(?:mysql|mariadb)[^;&|\n]*?[ \x1f](-p)",
    r"\b(?:redis|valkey|keydb)-cli\b[^;&|\n]*?[ \x1f]-a([ \x1f]+)",
    r"\b(?:mongo(?:sh|dump|restore|import|export)?|sshpass)[ \x1f](?:[^;&|\n]*?[ \x1f])?-p([ \x1f]+)",
    r"\bsqlcmd\b[^;&|\n]*?[ \x1f]-P([ \x1f]+)",
];
/// The group is the password.
const LOGINS: [&str; 3] = [
    r#"://[^\s:/@'"]*:([^\s/'"\x1f]+)@"#,
    r#"(?:\bcurl\b[^;&|\n]*?[ \x1f](?:-u|--user)|--(?:basic[-_])?auth)[ =\x1f]+['"]?[^\s:'"]+:([^\s'";&|\x1f]+)"#,
    r#"(?i)(?:Authorization: *(?:Bearer|Basic|Token)|\bX-[\w-]*(?:Key|Token):) +([^\s'"\\\x1f]+)"#,
];
/// A variable, a substitution or a file's path.
const NO_LITERAL: &str = r"\A([$`{<]|[.~]?/[\w.-]+/|\./)|\$\{|\.(json|key|pem|txt)\z";

/// The places of the passwords, in order.
pub(crate) fn in_command(line: &str) -> Vec<Range<usize>> {
    let named = ranges(NAME, line).into_iter();
    let mut found = Vec::from_iter(named.filter_map(|name| named_value(line, name)));
    for option in SHORT_OPTIONS.iter().flat_map(|it| ranges(it, line)) {
        let is_word = line[..option.end]
            .trim_end_matches("-p")
            .ends_with(WORD_END);
        // Other programs take a port with the same option.
        let value = value_at(line, option.end, is_word);
        found.extend(value.filter(|it| line[it.clone()].parse::<u16>().is_err()));
    }
    found.extend(LOGINS.iter().flat_map(|it| ranges(it, line)));
    let users = ranges(r"://([\w-]+)@", line).into_iter();
    found.extend(users.filter(|it| has_token(&line[it.clone()])));
    found.retain(|it| !it.is_empty() && !is_match(NO_LITERAL, &line[it.clone()]));
    found.sort_by_key(|it| it.start);
    found.dedup_by(|later, earlier| later.start < earlier.end);
    found
}

/// The value in `NAME=value`, `--name=value` or `--name value`, if the name tells of a password.
fn named_value(line: &str, place: Range<usize>) -> Option<Range<usize>> {
    let (name, rest) = (&line[place.clone()], &line[place.end..]);
    let is_option = name.starts_with('-');
    let is_known = is_password(name, "text") || has_word("requirepass masterauth", name);
    if !is_known || is_option && has_word(SWITCH_WORDS, name) {
        return None;
    }
    let value = if rest.starts_with('=') {
        let is_word = is_option && line[..place.start].ends_with(WORD_END);
        value_at(line, place.end + 1, is_word)?
    } else {
        let after = rest.trim_start_matches([' ', '\x1f']);
        let takes_next = name.starts_with("--") && after != rest && !after.starts_with('-');
        let start = takes_next.then_some(line.len() - after.len())?;
        value_at(line, start, rest.starts_with(WORD_END))?
    };
    let text = &line[value.clone()];
    let is_other_key = is_match(r"(?i)[_.-]key\z|\Akey\z", name)
        && !has_word(SECRET_KEY_WORDS, name)
        && !has_token(text);
    (is_password("PASSWORD", text) && !text.contains("://") && !is_other_key).then_some(value)
}

/// The value that begins at `start`, without its quotes. `is_word`: it is the rest of a list's item.
fn value_at(line: &str, start: usize, is_word: bool) -> Option<Range<usize>> {
    let rest = &line[start..];
    if is_word {
        return Some(start..start + rest.find(WORD_END).unwrap_or(rest.len()));
    }
    let mut quotes = ["'", "\"", "\\\""].into_iter();
    if let Some(quote) = quotes.find(|quote| rest.starts_with(quote)) {
        let start = start + quote.len();
        return Some(start..start + line[start..].find(quote)?);
    }
    let is_end = |c: char| c.is_whitespace() || ";&|)'\"\x1f".contains(c);
    let value = rest.split(is_end).next()?.trim_end_matches('\\');
    Some(start..start + value.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_literal_passwords_are_found() {
        for (line, expected) in [
            ("API_TOKEN=a81b python watch.py", "a81b"),
            ("PGPASSWORD='a bé' psql; DB_PASS=c run", "a bé,c"),
            ("serve --db-password x --port 80 --api-key=y", "x,y"),
            ("java -Dspring.datasource.password=x -jar a.jar", "x"),
            (
                "redis-server\x1f--requirepass\x1fa b;c\x1f--port\x1f1",
                "a b;c",
            ),
            ("serve\x1f--password=a b", "a b"),
            ("sh\x1f-c\x1fPGPASSWORD=x psql", "x"),
            (r#"sh -c "serve --password \"x\"""#, "x"),
            (
                "migrate -database postgres://u:p@ss@db/a?token=t&b=c",
                "p@ss,t",
            ),
            ("work --url=redis://:x@queue", "x"),
            (
                "git pull https://a81b2c93d4e5@example.org/a",
                "a81b2c93d4e5",
            ),
            ("mysqladmin ping -uroot -proot", "root"),
            ("CMD\x1fredis-cli\x1f-a\x1fx\x1fping", "x"),
            ("mongosh -u a -p x", "x"),
            ("celery flower --basic_auth=me:x", "x"),
            ("curl -u me:x -H 'Authorization: Bearer y' a", "x,y"),
            (
                "serve --password $PASSWORD --token=${T} --secret `cat a`",
                "",
            ),
            ("psql postgres://u:$PASSWORD@db --no-password shop", ""),
            ("serve --ssl-key /etc/tls/a --key=a.pem --sort-key id", ""),
            (
                "serve --password --port 80 --token-file a --use-token yes",
                "",
            ),
            (
                "wait-for -h mongo -p 27017 && mysql -p shop && puma -p 80",
                "",
            ),
            ("rake reset_password user ssh://git@example.org", ""),
        ] {
            let found = in_command(line).into_iter().map(|it| &line[it]);
            assert_eq!(Vec::from_iter(found).join(","), expected, "{line}");
        }
    }
}
