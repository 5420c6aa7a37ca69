//! Splits an haproxy.cfg into sections and words.

use std::collections::BTreeMap;
use std::rc::Rc;

use crate::sources::{ImportError, InputFile, InputLine};

const MAX_DIRECTIVES: usize = 20_000;
const SECTIONS: &str = "global defaults frontend backend listen userlist peers resolvers mailers cache program \
    http-errors ring log-forward fcgi-app crt-store traces acme log-profile";

#[derive(Clone)]
pub(super) struct CfgLine {
    pub(super) at: InputLine,
    words: Vec<String>,
}

impl CfgLine {
    pub(super) fn words(&self) -> Vec<&str> {
        self.words.iter().map(String::as_str).collect()
    }

    /// Empty beyond the end of the line.
    pub(super) fn word(&self, index: usize) -> &str {
        self.words.get(index).map_or("", String::as_str)
    }

    pub(super) fn begins(&self, keywords: &str) -> bool {
        keywords
            .split(' ')
            .enumerate()
            .all(|(index, word)| self.word(index).eq_ignore_ascii_case(word))
    }

    /// The word after an option.
    pub(super) fn value_of(&self, option: &str) -> Option<&str> {
        let index = self.words.iter().position(|word| word == option)?;
        Some(self.word(index + 1))
    }
}

pub(super) struct CfgSection {
    pub(super) header: CfgLine,
    pub(super) lines: Vec<CfgLine>,
    defaults: Rc<Vec<CfgLine>>,
}

impl CfgSection {
    pub(super) fn name(&self) -> &str {
        self.header.word(1)
    }

    pub(super) fn is_proxy(&self) -> bool {
        matches!(self.header.word(0), "frontend" | "backend" | "listen")
    }

    pub(super) fn with_defaults(&self) -> impl DoubleEndedIterator<Item = &CfgLine> {
        self.defaults.iter().chain(&self.lines)
    }

    pub(super) fn setting(&self, keywords: &str) -> Option<&CfgLine> {
        self.with_defaults().rfind(|line| line.begins(keywords))
    }

    pub(super) fn is_http(&self) -> bool {
        self.setting("mode")
            .is_some_and(|line| line.word(1) == "http")
    }
}

pub(super) fn sections(files: &[InputFile]) -> Result<Vec<CfgSection>, ImportError> {
    let mut sections: Vec<CfgSection> = Vec::new();
    let mut count = 0;
    for file in files {
        for (index, text) in String::from_utf8_lossy(&file.bytes).lines().enumerate() {
            let place = |excerpt: &str| InputLine::new(&file.name, index + 1, excerpt);
            let words = split(text).ok_or_else(|| place("").error("a quote is not closed"))?;
            if words.is_empty() {
                continue;
            }
            let line = CfgLine {
                at: place(&excerpt(&words)),
                words,
            };
            count += 1;
            if count > MAX_DIRECTIVES {
                return Err(line.at.error(format!(
                    "one import reads at most {MAX_DIRECTIVES} directives"
                )));
            }
            if SECTIONS.split(' ').any(|keyword| keyword == line.word(0)) {
                sections.push(CfgSection {
                    header: line,
                    lines: Vec::new(),
                    defaults: Rc::default(),
                });
                continue;
            }
            match sections.last_mut() {
                Some(section) if !line.begins(".endif") || section.header.begins("global") => {
                    section.lines.push(line)
                }
                _ if line.word(0).starts_with('.') => {
                    return Err(line.at.error("conditional blocks depend on the server: keep only the lines that apply there"));
                }
                _ => return Err(line.at.error(
                    "expected a section such as `global` or `frontend`: is this an haproxy.cfg?",
                )),
            }
        }
    }
    inherit(&mut sections)?;
    Ok(sections)
}

fn inherit(sections: &mut [CfgSection]) -> Result<(), ImportError> {
    let mut named: BTreeMap<String, Rc<Vec<CfgLine>>> = BTreeMap::new();
    let mut latest: Rc<Vec<CfgLine>> = Rc::default();
    for section in sections {
        if let Some(name) = section.header.value_of("from") {
            let missing = || {
                section
                    .header
                    .at
                    .error(format!("there is no `defaults {name}` above"))
            };
            section.defaults = Rc::clone(named.get(name).ok_or_else(missing)?);
        } else if section.is_proxy() {
            section.defaults = Rc::clone(&latest);
        }
        if section.header.begins("defaults") {
            latest = Rc::new(section.with_defaults().cloned().collect());
            named.insert(section.name().to_owned(), Rc::clone(&latest));
        }
    }
    Ok(())
}

/// Only keywords and names, because later words may be passwords or tokens.
fn excerpt(words: &[String]) -> String {
    const WITH_NAME: &str = "acl backend balance bind default_backend errorfile frontend http-check http-request \
        http-response listen option redirect server stats tcp-request timeout use_backend userlist";
    let has_name = WITH_NAME.split(' ').any(|keyword| keyword == words[0]);
    let (shown, rest) = words.split_at(words.len().min(1 + usize::from(has_name)));
    shown.join(" ") + if rest.is_empty() { "" } else { " …" }
}

fn split(line: &str) -> Option<Vec<String>> {
    let mut words = Vec::new();
    let (mut word, mut quote): (Option<String>, Option<char>) = (None, None);
    let mut chars = line.chars().peekable();
    while let Some(c) = chars.next() {
        match (c, quote) {
            ('#', None) => break,
            (_, None) if c.is_whitespace() => words.extend(word.take()),
            ('"' | '\'', None) => {
                quote = Some(c);
                word.get_or_insert_default();
            }
            _ if quote == Some(c) => quote = None,
            ('\\', None | Some('"')) => {
                let escaped = chars.next_if(|next| " #\\\"'".contains(*next));
                word.get_or_insert_default().push(escaped.unwrap_or(c));
            }
            _ => word.get_or_insert_default().push(c),
        }
    }
    words.extend(word);
    quote.is_none().then_some(words)
}
