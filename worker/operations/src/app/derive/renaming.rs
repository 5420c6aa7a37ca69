//! Decides what a new host or port makes of the values that were derived from the old one. No I/O.

use std::collections::BTreeMap;

use windlass_model::model::compose_syntax::with_hosts;
use windlass_model::model::stack::Stack;

use super::stack_values::{COMMANDS, StackValue, is_loopback};
use crate::app::words::{find, has_word, is_match};

/// What precedes the port on which a container listens or checks itself.
const BEFORE_OWN_PORT: &str = r"((localhost|127\.0\.0\.1|0\.0\.0\.0)[: /]|(\[::1?\]|[*+ =]|\A):|(-port|\s-p|\bPORT)[ =]|\{PORT:?-)\z";

pub(crate) struct HostChange {
    /// The hosts of the main site, the main one first.
    old: Vec<String>,
    new: Vec<String>,
    renamed: BTreeMap<String, String>,
}

impl HostChange {
    pub(super) fn new(old: Vec<String>, new: Vec<String>) -> Self {
        let is_replaced = |host: &&String| !new.contains(host) || old.first() == Some(*host);
        let replaced = old.iter().filter(is_replaced);
        let renamed = replaced.filter_map(|host| Some((host.clone(), new.first()?.clone())));
        let renamed = renamed.collect();
        Self { old, new, renamed }
    }

    /// A copy shares no host with its original, so `all` of that stack's hosts move below the new main host.
    pub(crate) fn of_copy<'h>(
        old: Vec<String>,
        new: Vec<String>,
        all: impl Iterator<Item = &'h str>,
    ) -> Self {
        let below = format!(".{}", old.first().map_or("", String::as_str));
        let main = new.first().cloned().unwrap_or_default();
        let mut change = Self::new(old, new);
        for host in all {
            let label = host.strip_suffix(&below).or_else(|| host.split('.').next());
            let moved = format!("{}.{main}", label.unwrap_or(host));
            change.renamed.entry(host.to_owned()).or_insert(moved);
        }
        change
    }

    /// The hosts of one of the stack's sites. Those below the main host move with it.
    pub(crate) fn of_site(&mut self, hosts: &[String], is_main: bool) -> Vec<String> {
        let has_all = is_main || self.old.iter().all(|host| hosts.contains(host));
        let mut result = Vec::from_iter(self.new.iter().filter(|_| has_all).cloned());
        for host in hosts.iter().filter(|it| !has_all || !self.old.contains(it)) {
            let mains = self.old.first().zip(self.new.first());
            let below = mains.and_then(|(old, new)| {
                let label = host.strip_suffix(&format!(".{old}"))?;
                (!self.new.contains(old)).then(|| format!("{label}.{new}"))
            });
            let new = self.renamed.get(host).cloned().or(below);
            let new = new.unwrap_or_else(|| host.clone());
            self.renamed.insert(host.clone(), new.clone());
            if !result.contains(&new) {
                result.push(new);
            }
        }
        result
    }

    /// A list of allowed hosts or origins gets all new hosts, and other values the main one.
    pub(crate) fn applied(&self, name: &str, text: &str) -> String {
        let last = name.rsplit('_').next().unwrap_or(name);
        if !has_word("DOMAINS HOSTNAMES HOSTS ORIGINS", last) {
            return with_hosts(name, text, &self.renamed);
        }
        let inner = text.strip_prefix('[').and_then(|it| it.strip_suffix(']'));
        let separator = find("(, ?|; ?| )", text).unwrap_or_else(|| ",".to_owned());
        let mut items = Vec::new();
        for item in inner.unwrap_or(text).split(separator.as_str()) {
            let moved = with_hosts(name, item, &self.renamed);
            let for_each_host = self.new.iter().map(|new| {
                let main = self
                    .old
                    .iter()
                    .take(1)
                    .map(|old| (old.clone(), new.clone()));
                with_hosts(name, item, &main.collect())
            });
            let mut forms = Vec::from_iter(for_each_host);
            if forms.iter().all(|form| form == item) {
                forms = vec![moved];
            }
            for form in forms {
                if !items.contains(&form) {
                    items.push(form);
                }
            }
        }
        match inner {
            Some(_) => format!("[{}]", items.join(&separator)),
            None => items.join(&separator),
        }
    }
}

/// The text with encrypted schemes in the URLs of these hosts. A URL with a port is not the site's.
pub(super) fn secured(text: &str, hosts: &[String]) -> String {
    let is_separator = |c: char| !c.is_ascii_alphanumeric() && !"-_.:".contains(c);
    let mut result = String::new();
    for piece in text.split_inclusive(is_separator) {
        let host = piece.trim_end_matches(is_separator);
        let is_plain = result.ends_with("http://") || result.ends_with("ws://");
        if is_plain && hosts.iter().any(|own| own == host) {
            result.insert(result.len() - "://".len(), 's');
        }
        result.push_str(piece);
    }
    result
}

pub(super) struct PortChange<'a> {
    pub(super) stack: &'a Stack,
    pub(super) service: &'a str,
    pub(super) old: u16,
    pub(super) new: u16,
}

impl PortChange<'_> {
    pub(super) fn applied(&self, value: &StackValue<'_>) -> String {
        let (old, new) = (self.old.to_string(), self.new.to_string());
        let is_own = value.service == self.service;
        if value.text == old {
            let is_port = has_word("PORT PORTS", value.name) && self.names_service(value)
                || is_own && COMMANDS.contains(&value.name);
            return if is_port { new } else { old };
        }
        let by_name = format!(r"(\A|[^\w.-]){}:\z", regex::escape(self.service));
        let mut result = String::new();
        for piece in value.text.split_inclusive(|c: char| !c.is_alphanumeric()) {
            let is_port = piece.trim_end_matches(|c: char| !c.is_alphanumeric()) == old
                && (is_match(&by_name, &result) || is_own && is_match(BEFORE_OWN_PORT, &result));
            if is_port {
                result.push_str(&piece.replacen(&old, &new, 1));
            } else {
                result.push_str(piece);
            }
        }
        if is_own && self.old == 80 && value.name == "healthcheck" {
            for url in ["http://localhost", "http://127.0.0.1"] {
                let explicit = result.replace(url, &format!("{url}:{new}"));
                result = explicit.replace(&format!("{url}:{new}:"), &format!("{url}:"));
            }
        }
        result
    }

    /// `API_PORT` belongs to the server in `API_HOST`, and without that to its own service.
    fn names_service(&self, value: &StackValue<'_>) -> bool {
        let is_own = value.service == self.service;
        let service = self.stack.services.get(value.service);
        let host = service.and_then(|it| it.environment.get(&value.name.replace("PORT", "HOST")));
        match host.map(|host| host.as_str()) {
            Some(host) if value.name != "PORT" => {
                host == self.service || is_own && is_loopback(host)
            }
            _ => is_own,
        }
    }
}
