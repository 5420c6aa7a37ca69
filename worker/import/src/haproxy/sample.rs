//! HAProxy's expressions of a request's host and path, such as `req.hdr(host),lower,map(FILE)`.

use std::borrow::Cow;

use ipnet::IpNet;
use regex::Regex;

use super::pattern::{ACME_PATH, AclPattern, MatchMethod, RuleContext};
use crate::sources::InputLine;

#[derive(Clone, Copy)]
pub(super) struct SimulatedRequest<'a> {
    pub(super) host: &'a str,
    pub(super) path: &'a str,
    /// The length of the prefix that rules have stripped from the path.
    pub(super) stripped: usize,
    pub(super) is_tls: bool,
    pub(super) port: Option<u16>,
    /// `None`: from an address that no rule names.
    pub(super) client: Option<IpNet>,
    pub(super) has_password: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Fetch {
    Host,
    Sni,
    Path,
    Base,
}

/// The beginning of the paths that a rule matches.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct NamedPath {
    pub(super) prefix: String,
    /// The closest `path` that a site can have.
    pub(super) site_path: Option<String>,
}

enum Converter {
    Lower,
    Map(Vec<(AclPattern, String)>, Option<String>),
    Replace(Regex, String),
}

pub(super) struct SampleExpression {
    fetch: Fetch,
    converters: Vec<Converter>,
    /// The one that the keyword implies.
    pub(super) method: MatchMethod,
    /// The prefixes that it is matched with, each with its host if it has one.
    paths: Vec<(Option<String>, NamedPath)>,
    /// A variable is taken to hold the path from before any rewrite.
    is_variable: bool,
}

impl SampleExpression {
    pub(super) fn parse(
        text: &str,
        at: &InputLine,
        context: &mut RuleContext<'_>,
    ) -> Result<Self, String> {
        let variable = text
            .strip_prefix("var(")
            .and_then(|rest| rest.split_once(')'));
        let expanded = variable
            .and_then(|(name, rest)| Some(format!("{}{rest}", context.variables.get(name)?)));
        let mut calls = calls(expanded.as_deref().unwrap_or(text)).into_iter();
        let (keyword, argument) = calls.next().unwrap_or_default();
        let (name, method) = MatchMethod::of_keyword(keyword);
        let fetch = match name {
            "hdr" | "req.hdr" | "req.fhdr" if argument.eq_ignore_ascii_case("host") => Fetch::Host,
            "ssl_fc_sni" | "req.ssl_sni" | "req_ssl_sni" => Fetch::Sni,
            "path" | "url" => Fetch::Path,
            "base" => Fetch::Base,
            _ => return Err(format!("a site cannot depend on this use of `{keyword}`")),
        };
        let mut sample = Self {
            fetch,
            converters: Vec::new(),
            method,
            paths: Vec::new(),
            is_variable: expanded.is_some(),
        };
        for (keyword, arguments) in calls {
            let unsupported = || format!("the converter `{keyword}` is not supported");
            let arguments: Vec<&str> = arguments.split(',').collect();
            let converter = match (MatchMethod::of_keyword(keyword), arguments.as_slice()) {
                (("lower", _), _) if !sample.is_of_host() => Converter::Lower,
                // Simulated hosts are in lower case and have no port.
                (("lower" | "host_only", _), _) | (("field" | "word", _), ["1", ":"]) => continue,
                (("regsub", _), [from, to] | [from, to, "i"])
                    if sample.is_of_host() && !to.contains(['\\', '$']) =>
                {
                    Converter::Replace(
                        Regex::new(from).map_err(|_| unsupported())?,
                        (*to).to_owned(),
                    )
                }
                (("map", method), [file, default @ ..]) => {
                    let mut entries = Vec::new();
                    for (at, entry) in context.entries(file, at)? {
                        let (key, value) = entry
                            .split_once(char::is_whitespace)
                            .unwrap_or((entry.as_str(), ""));
                        let pattern = AclPattern::new(at, key, method, false)?;
                        sample.register(&pattern, context)?;
                        entries.push((pattern, value.trim().to_owned()));
                    }
                    // HAProxy looks prefixes up in a tree, where the longest wins.
                    if method == MatchMethod::Prefix {
                        entries.sort_by_key(|(pattern, _)| std::cmp::Reverse(pattern.text.len()));
                    }
                    Converter::Map(entries, default.first().map(|name| (*name).to_owned()))
                }
                _ => return Err(unsupported()),
            };
            sample.converters.push(converter);
        }
        Ok(sample)
    }

    /// Records the host or path that a pattern for this expression names.
    pub(super) fn register(
        &mut self,
        pattern: &AclPattern,
        context: &mut RuleContext<'_>,
    ) -> Result<(), String> {
        let (text, at) = (pattern.text.as_str(), &pattern.at);
        match self.fetch {
            _ if self.is_mapped() => {}
            Fetch::Host | Fetch::Sni => {
                context.add_host(text, pattern.method, at);
                if !self.converters.is_empty() {
                    context.notes.push(at.review(
                        "`regsub` may turn more names into this one; add them with `--host`",
                    ));
                }
            }
            _ if pattern.method != MatchMethod::Prefix => {
                return Err("a site matches paths only by prefix".to_owned());
            }
            Fetch::Path => self.add_path(None, text, context.site_path(text, at)),
            Fetch::Base => {
                let (host, path) = text
                    .find('/')
                    .map_or((text, "/"), |slash| text.split_at(slash));
                context.add_host(host, MatchMethod::Exact, at);
                self.add_path(Some(host), path, context.site_path(path, at));
            }
        }
        Ok(())
    }

    fn add_path(&mut self, host: Option<&str>, prefix: &str, site_path: Option<String>) {
        if !prefix.starts_with(ACME_PATH) {
            let prefix = prefix.to_owned();
            self.paths
                .push((host.map(str::to_owned), NamedPath { prefix, site_path }));
        }
    }

    pub(super) fn is_of_host(&self) -> bool {
        matches!(self.fetch, Fetch::Host | Fetch::Sni)
    }

    pub(super) fn is_mapped(&self) -> bool {
        self.converters
            .iter()
            .any(|converter| matches!(converter, Converter::Map(..)))
    }

    pub(super) fn paths_of(&self, host: &str) -> Vec<NamedPath> {
        self.paths
            .iter()
            .filter(|(only, _)| only.as_ref().is_none_or(|only| only == host))
            .map(|(_, path)| path.clone())
            .collect()
    }

    pub(super) fn value<'a>(&'a self, request: &SimulatedRequest<'a>) -> Option<Cow<'a, str>> {
        let stripped = if self.is_variable {
            0
        } else {
            request.stripped
        };
        let path = request.path.get(stripped..)?;
        let mut value: Cow<'a, str> = match self.fetch {
            Fetch::Sni if !request.is_tls => return None,
            Fetch::Host | Fetch::Sni => request.host.into(),
            Fetch::Path => path.into(),
            Fetch::Base => [request.host, path].concat().into(),
        };
        for converter in &self.converters {
            let converted: Cow<'a, str> = match converter {
                Converter::Lower => Cow::Owned(value.to_ascii_lowercase()),
                Converter::Replace(regex, to) => {
                    Cow::Owned(regex.replace(&value, to.as_str()).into_owned())
                }
                Converter::Map(entries, default) => {
                    let entry = entries.iter().find(|(pattern, _)| pattern.matches(&value));
                    Cow::Borrowed(
                        entry
                            .map_or(default.as_ref(), |(_, mapped)| Some(mapped))?
                            .as_str(),
                    )
                }
            };
            value = converted;
        }
        Some(value)
    }
}

/// `a(x,y),b` as names with their arguments.
fn calls(mut text: &str) -> Vec<(&str, &str)> {
    let mut calls = Vec::new();
    while !text.is_empty() {
        let (name, rest) = text.split_at(text.find(['(', ',']).unwrap_or(text.len()));
        let (arguments, rest) = match rest.strip_prefix('(') {
            Some(inner) => inner.split_once(')').unwrap_or((inner, "")),
            None => ("", rest),
        };
        calls.push((name, arguments));
        text = rest.trim_start_matches(',');
    }
    calls
}

/// A text with at most one `%[expression]`.
pub(super) struct SampleFormat {
    pub(super) before: String,
    pub(super) sample: Option<SampleExpression>,
    pub(super) after: String,
}

impl SampleFormat {
    pub(super) fn parse(
        text: &str,
        at: &InputLine,
        context: &mut RuleContext<'_>,
    ) -> Result<Self, String> {
        let (before, rest) = text.split_once("%[").unwrap_or((text, ""));
        let (expression, after) = rest.rsplit_once(']').unwrap_or_default();
        let unsupported = || "the target is computed from the request".to_owned();
        if before.contains('%') || rest.contains('%') {
            return Err(unsupported());
        }
        let sample = (!rest.is_empty())
            .then(|| SampleExpression::parse(expression, at, context))
            .transpose()?;
        if sample
            .as_ref()
            .is_some_and(|sample| !sample.is_of_host() && !sample.is_mapped())
        {
            return Err(unsupported());
        }
        Ok(Self {
            before: before.to_owned(),
            sample,
            after: after.to_owned(),
        })
    }

    pub(super) fn value(&self, request: &SimulatedRequest<'_>) -> String {
        let middle = self
            .sample
            .as_ref()
            .and_then(|sample| sample.value(request));
        format!(
            "{}{}{}",
            self.before,
            middle.unwrap_or_default(),
            self.after
        )
    }
}
