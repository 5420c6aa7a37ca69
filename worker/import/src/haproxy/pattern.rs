//! The patterns of ACLs and maps, and the hosts and paths that they name.

use std::collections::BTreeMap;

use regex::{Regex, RegexBuilder};
use windlass_model::model::names::{CertName, PathPrefix};

use crate::notes::ImportNote;
use crate::sources::{ImportSources, InputLine};

const MAX_ENTRIES: usize = 5000;
pub(super) const ACME_PATH: &str = "/.well-known/acme-challenge";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum MatchMethod {
    Exact,
    Prefix,
    Suffix,
    Substring,
    Domain,
    Regex,
}

impl MatchMethod {
    pub(super) fn named(name: &str) -> Option<Self> {
        Some(match name {
            "str" => Self::Exact,
            "beg" => Self::Prefix,
            "end" => Self::Suffix,
            "sub" => Self::Substring,
            "dom" => Self::Domain,
            "reg" => Self::Regex,
            _ => return None,
        })
    }

    /// Splits `hdr_beg` and `map_dom`.
    pub(super) fn of_keyword(keyword: &str) -> (&str, Self) {
        keyword
            .rsplit_once('_')
            .and_then(|(name, method)| Some((name, Self::named(method)?)))
            .unwrap_or((keyword, Self::Exact))
    }
}

pub(super) struct AclPattern {
    pub(super) at: InputLine,
    pub(super) text: String,
    pub(super) method: MatchMethod,
    ignores_case: bool,
    regex: Option<Regex>,
}

impl AclPattern {
    pub(super) fn new(
        at: InputLine,
        text: &str,
        method: MatchMethod,
        ignores_case: bool,
    ) -> Result<Self, String> {
        let regex = (method == MatchMethod::Regex)
            .then(|| {
                RegexBuilder::new(text)
                    .case_insensitive(ignores_case)
                    .build()
            })
            .transpose()
            .map_err(|_| "the regular expression is not supported")?;
        // Browsers send neither default ports nor capitals in a host.
        let mut text = match text.split_once(':') {
            Some((host, "80" | "443")) if !host.is_empty() => host.to_owned(),
            _ => text.to_owned(),
        };
        if ignores_case && !text.contains('/') {
            text.make_ascii_lowercase();
        }
        Ok(Self {
            at,
            text,
            method,
            ignores_case,
            regex,
        })
    }

    pub(super) fn matches(&self, value: &str) -> bool {
        let text = self.text.as_str();
        match self.method {
            MatchMethod::Exact => value == text,
            MatchMethod::Prefix if self.ignores_case => value
                .get(..text.len())
                .is_some_and(|start| start.eq_ignore_ascii_case(text)),
            MatchMethod::Prefix => value.starts_with(text),
            MatchMethod::Suffix => value.ends_with(text),
            MatchMethod::Substring => value.contains(text),
            MatchMethod::Domain => {
                format!(".{value}.").contains(&format!(".{}.", text.trim_matches('.')))
            }
            MatchMethod::Regex => self
                .regex
                .as_ref()
                .is_some_and(|regex| regex.is_match(value)),
        }
    }
}

/// Collects what the rules of one section name.
pub(super) struct RuleContext<'a> {
    pub(super) sources: &'a mut ImportSources,
    pub(super) hosts: BTreeMap<String, InputLine>,
    pub(super) notes: Vec<ImportNote>,
    /// The expression that each variable is always set to.
    pub(super) variables: BTreeMap<String, String>,
}

impl RuleContext<'_> {
    /// The entries of a list or a map.
    pub(super) fn entries(
        &mut self,
        path: &str,
        from: &InputLine,
    ) -> Result<Vec<(InputLine, String)>, String> {
        let file = self
            .sources
            .read(path, Some(&*from.file))
            .map_err(|error| error.0)?;
        let entries: Vec<_> = String::from_utf8_lossy(&file.bytes)
            .lines()
            .map(str::trim)
            .enumerate()
            .filter(|(_, line)| !line.is_empty() && !line.starts_with('#'))
            .map(|(index, line)| {
                let key = line.split_whitespace().next().unwrap_or_default();
                (InputLine::new(&file.name, index + 1, key), line.to_owned())
            })
            .take(MAX_ENTRIES + 1)
            .collect();
        if entries.len() > MAX_ENTRIES {
            return Err(format!("{path} has more than {MAX_ENTRIES} entries"));
        }
        Ok(entries)
    }

    pub(super) fn add_host(&mut self, text: &str, method: MatchMethod, at: &InputLine) {
        if method == MatchMethod::Regex
            && let Some(variants) = alternatives(text)
        {
            for variant in variants {
                self.add_host(&variant, method, at);
            }
            return;
        }
        let name = match method {
            MatchMethod::Suffix | MatchMethod::Domain if text.starts_with('.') => {
                format!("*{text}")
            }
            MatchMethod::Regex => text.trim_matches(['^', '$']).replace("\\.", "."),
            _ => text.to_owned(),
        };
        let is_complete =
            method == MatchMethod::Exact || name.contains('.') && !name.ends_with('.');
        // `*` is an ordinary character in a pattern.
        let host = name
            .parse::<CertName>()
            .ok()
            .filter(|_| is_complete && !text.starts_with('*'));
        let Some(host) = host else {
            let reason = format!(
                "`{text}` is not a complete host name, so it applies only to hosts named elsewhere or with `--host`"
            );
            self.notes.push(at.not_imported(reason));
            return;
        };
        if method != MatchMethod::Exact {
            self.notes.push(at.review(
                "the pattern may match more names than the site has; add them with `--host`",
            ));
        }
        self.hosts
            .entry(host.to_string())
            .or_insert_with(|| at.clone());
    }

    /// A prefix as the `path` of a site.
    pub(super) fn site_path(&mut self, text: &str, at: &InputLine) -> Option<String> {
        if text.starts_with(ACME_PATH) {
            self.notes.push(at.not_imported(
                "Windlass routes ACME challenges itself: `windlass help certificates`",
            ));
            return None;
        }
        let path = PathPrefix::try_from(text.to_owned())
            .ok()
            .filter(|_| !text.contains('*'));
        if path.is_none() {
            self.notes
                .push(at.not_imported(format!("a site cannot have the path `{text}`")));
        } else if !text.ends_with('/') {
            self.notes.push(
                at.review("a site's path matches whole segments: `/api` no longer matches `/api2`"),
            );
        }
        path.map(|path| path.to_string())
    }
}

/// Spells out a regular expression with one group, such as `(www\.)?` or `(de|fr)`.
fn alternatives(regex: &str) -> Option<Vec<String>> {
    let (before, rest) = regex
        .split_once('(')
        .filter(|(_, rest)| !rest.contains('('))?;
    let (group, after) = rest.split_once(')')?;
    let omitted = after.starts_with('?').then_some("");
    let after = after.trim_start_matches('?');
    let choices = omitted.into_iter().chain(group.split('|'));
    Some(
        choices
            .map(|choice| format!("{before}{choice}{after}"))
            .collect(),
    )
}
