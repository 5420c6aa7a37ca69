//! Texts that may contain secrets, which only the templates of a component can fill in.

use serde::Serialize;

/// `${name}` stands for a secret or a private value and `$$` for a dollar sign; no other `$` occurs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[serde(transparent)]
pub struct Interpolated(pub(super) String);

/// How the names of private values begin. No secret has a slash in its name.
pub(super) const PRIVATE: &str = "private/";

pub(super) enum Piece<'a> {
    Literal(&'a str),
    Reference(&'a str),
}

impl Interpolated {
    pub fn as_str(&self) -> &str {
        &self.0
    }

    pub(super) fn literal(text: &str) -> Self {
        Self(text.replace('$', "$$"))
    }

    pub(super) fn reference(name: &str) -> Self {
        Self(format!("${{{name}}}"))
    }

    pub(super) fn pieces(&self) -> impl Iterator<Item = Piece<'_>> {
        let mut rest = self.0.as_str();
        std::iter::from_fn(move || {
            let first = rest.chars().next()?;
            let reference = rest.strip_prefix("${").and_then(|it| it.split_once('}'));
            let (piece, after) = if let Some((name, after)) = reference {
                (Piece::Reference(name), after)
            } else if first == '$' {
                (Piece::Literal("$"), rest.get(2..).unwrap_or_default())
            } else {
                let (literal, after) = rest.split_at(rest.find('$').unwrap_or(rest.len()));
                (Piece::Literal(literal), after)
            };
            rest = after;
            Some(piece)
        })
    }

    pub fn references(&self) -> impl Iterator<Item = &str> {
        self.pieces().filter_map(|piece| match piece {
            Piece::Reference(name) => Some(name),
            Piece::Literal(_) => None,
        })
    }
}

/// Whether a variable of this name usually holds a password or a key.
pub(super) fn is_sensitive(name: &str) -> bool {
    const WORDS: [&str; 9] = [
        "PASS", "PASSWD", "PWD", "PW", "SECRET", "TOKEN", "KEY", "APIKEY", "SALT",
    ];
    let upper = name.to_ascii_uppercase();
    let last = upper.rsplit(['_', '.', '-']).next().unwrap_or_default();
    upper != "PWD"
        && (WORDS.contains(&last)
            || ["PASSWORD", "PASSPHRASE", "KEY_BASE"]
                .iter()
                .any(|end| upper.ends_with(end)))
}

/// Whether the value of this variable looks like a password, or is a URL with one.
pub(super) fn is_password(name: &str, value: &str) -> bool {
    let authority = value.split_once("://").map(|(_, rest)| rest);
    let authority = authority.and_then(|rest| rest.split('/').next());
    let login = authority.and_then(|authority| authority.rsplit_once('@'));
    let password = login.and_then(|(login, _)| login.split_once(':'));
    let is_switch = ["", "0", "1", "true", "false", "yes", "no"]
        .iter()
        .any(|word| value.eq_ignore_ascii_case(word));
    password.is_some_and(|(_, password)| !password.is_empty())
        || is_sensitive(name) && !is_switch && !value.starts_with("/run/secrets/")
}

/// Whether a line of a stack may contain a password or its hash, and must not be shown.
pub fn is_confidential_line(line: &str) -> bool {
    const HASHES: [&str; 8] = [
        "$2a$", "$2b$", "$2y$", "$5$", "$6$", "$apr1$", "$argon2", "$pbkdf2",
    ];
    let is_separator = |c: char| !c.is_ascii_alphanumeric() && !"_-.".contains(c);
    let words = line.split_inclusive(is_separator);
    let mut names = words.filter(|word| word.ends_with(['=', ':']) || word.starts_with("--"));
    let has_name = names.any(|word| {
        let name = word.trim_end_matches(is_separator).to_ascii_uppercase();
        is_sensitive(&name)
            || ["PASS", "HASH", "AUTH"]
                .iter()
                .any(|end| name.ends_with(end))
    });
    has_name || is_password("", line) || HASHES.iter().any(|start| line.contains(start))
}
