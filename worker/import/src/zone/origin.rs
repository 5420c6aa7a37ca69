//! Finds a zone's name, which name servers take from their configuration and not from the file.

use windlass_model::model::names::DomainName;

use super::lexer::ZoneLexer;
use crate::sources::{ImportError, InputFile};

/// The owner of the SOA record, or else the `$ORIGIN` at the first record.
pub(super) fn stated(file: &InputFile) -> Result<Option<DomainName>, ImportError> {
    let mut lexer = ZoneLexer::new(file);
    let (mut origin, mut first) = (String::new(), None);
    while let Some(entry) = lexer.entry()? {
        let words: Vec<String> = entry
            .words
            .iter()
            .take(4)
            .map(|word| word.to_ascii_lowercase())
            .collect();
        let below = |name: &str| match name.strip_suffix('.') {
            Some(absolute) => absolute.to_owned(),
            None if name == "@" || name == origin => origin.clone(),
            None if origin.is_empty() => name.to_owned(),
            None => format!("{name}.{origin}"),
        };
        match words.as_slice() {
            [directive, name] if directive == "$origin" => origin = below(name),
            [directive, ..] if directive == "$ttl" => {}
            [owner, ..] if entry.words.len() > 7 && words.iter().any(|word| word == "soa") => {
                let owner = if entry.is_indented {
                    "@"
                } else {
                    owner.as_str()
                };
                return Ok(below(owner).parse().ok());
            }
            _ => first = first.or_else(|| Some(origin.clone())),
        }
    }
    Ok(first.and_then(|name| name.parse().ok()))
}

/// `db.example.org`, `example.org.zone` and the like.
pub(super) fn from_file_name(path: &str) -> Option<DomainName> {
    let mut name = path.rsplit('/').next()?;
    for prefix in ["db.", "zone.", "named.", "pri.", "forward."] {
        name = name.strip_prefix(prefix).unwrap_or(name);
    }
    for suffix in [
        ".txt", ".signed", ".zone", ".db", ".hosts", ".dns", ".bind", ".conf", ".rev",
    ] {
        name = name.strip_suffix(suffix).unwrap_or(name);
    }
    let (_, top) = name.rsplit_once('.')?;
    name.parse()
        .ok()
        .filter(|_| top.starts_with(char::is_alphabetic))
}
