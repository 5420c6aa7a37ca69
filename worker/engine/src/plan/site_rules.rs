//! Predicts the rollback that follows from a site's own HAProxy rules. A condition that is not
//! understood predicts nothing, and is left to the roll.

use windlass_model::codes::plan::RULE_FAILS;
use windlass_model::finding::{Finding, Location};
use windlass_model::model::regressions::{OnRegression, RegressionKind};
use windlass_model::model::{Defined, Model, Site};

use super::var_lists::texts;

const HINT: &str = "close a site with `closed: true`, or protect it with `auth` or `allow`";

pub fn find(old: &Model, new: &Model) -> Vec<Finding> {
    let sites = new
        .sites
        .iter()
        .filter(|(_, site)| !site.vars.is_empty() && !site.is_guarded() && !site.is_closed());
    let found = sites.filter_map(|(name, site)| {
        let was = old.sites.get(name);
        failed_gate(was, site).or_else(|| broken_start_page(new, was?, site))
    });
    found.collect()
}

fn failed_gate(was: Option<&Defined<Site>>, site: &Defined<Site>) -> Option<Finding> {
    let path = site.health_path();
    let (status, at) = refusal(site, path)?;
    let is_healthy = site.health.status.iter().any(|it| it.value == status)
        || site.takes_any_answer() && status < 500
        || !site.addresses().is_empty() && (502..=504).contains(&status);
    if is_healthy || was.is_some_and(|was| was.vars == site.vars && was.health == site.health) {
        return None;
    }
    let message = format!(
        "this rule answers {status} at the health path {path}, so the roll will be rolled back"
    );
    Some(Finding::warning(RULE_FAILS, message).at(at).hint(HINT))
}

fn broken_start_page(model: &Model, was: &Defined<Site>, site: &Defined<Site>) -> Option<Finding> {
    let prefix = site.paths().next().map_or("", |path| path.as_str());
    let path = format!("{}/", if site.strip_path.value { "" } else { prefix });
    let (status, at) = refusal(site, &path)?;
    let host = site.hosts.first()?;
    let scheme = if model.holder(site, host).tls.is_some() {
        "https"
    } else {
        "http"
    };
    let url = format!("{scheme}://{}{prefix}/", host.example());
    let policy = &model.cluster.policy;
    let is_accepted = policy.on_regression != OnRegression::Refuse
        || policy
            .accept
            .iter()
            .any(|it| it.kind == RegressionKind::SiteBroken && it.subject == url);
    let is_expected = status == 429 || status == 401 && expects_login(site);
    let was_open = refusal(was, &path).is_none() && !was.is_closed() && was.auth.is_none();
    (was_open && !is_accepted && !is_expected).then(|| {
        let message = format!("this rule answers {status} at {url}, so the roll will be rolled back until that is accepted");
        let hint = format!("{HINT}. To keep the rule, add `site-broken {url}` to `policy.accept`, and likewise for any other host");
        Finding::warning(RULE_FAILS, message).at(at).hint(hint)
    })
}

/// Whether the site's `health` states that its start page requires a login.
pub(crate) fn expects_login(site: &Site) -> bool {
    site.health_path() == "/" && site.health.status.iter().any(|it| it.value == 401)
}

/// The error status with which a rule answers a plain GET, and the rule's place.
fn refusal(site: &Defined<Site>, path: &str) -> Option<(u16, Location)> {
    let host = site.hosts.first()?.example();
    for key in ["frontend", "backend"] {
        let Some(lines) = site.vars.get("haproxy")?.get(key) else {
            continue;
        };
        let text = texts(Some(&lines.value)).join("\n");
        let rules = Vec::from_iter(text.lines().map(words));
        let request = Request {
            host: &host,
            path,
            rules: &rules,
        };
        for rule in &rules {
            let condition = rule.iter().position(|it| matches!(*it, "if" | "unless"));
            let (action, condition) = rule.split_at(condition.unwrap_or(rule.len()));
            match (status_of(action), request.meets(condition)) {
                (Some(status @ 400..), Some(true)) => return Some((status, site.place(lines))),
                (Some(0..400), Some(true) | None) => return None,
                _ => {}
            }
        }
    }
    None
}

/// A line's words, without its comment and quoted texts.
fn words(line: &str) -> Vec<&str> {
    let unquoted = line.split('"').step_by(2).flat_map(str::split_whitespace);
    unquoted.take_while(|word| !word.starts_with('#')).collect()
}

/// `None` for an action after which further rules apply.
fn status_of(action: &[&str]) -> Option<u16> {
    let default = match action {
        ["http-request", "allow" | "redirect" | "return", ..] => 200,
        ["http-request", "auth", ..] => 401,
        ["http-request", "deny", ..] => 403,
        ["http-request", "tarpit", ..] => 500,
        _ => return None,
    };
    let mut pairs = action.windows(2);
    let written = pairs.find(|pair| matches!(pair[0], "status" | "deny_status"));
    written.map_or(Some(default), |pair| pair[1].parse().ok())
}

/// A GET without credentials. Its methods return `None` where they cannot tell.
struct Request<'a> {
    host: &'a str,
    path: &'a str,
    rules: &'a [Vec<&'a str>],
}

fn any_true(values: impl IntoIterator<Item = Option<bool>>) -> Option<bool> {
    let values = Vec::from_iter(values);
    let is_true = values.contains(&Some(true));
    (is_true || !values.is_empty() && !values.contains(&None)).then_some(is_true)
}

impl Request<'_> {
    fn meets(&self, condition: &[&str]) -> Option<bool> {
        let Some((keyword, terms)) = condition.split_first() else {
            return Some(true);
        };
        let alternatives = terms.split(|word| matches!(*word, "||" | "or"));
        Some(any_true(alternatives.map(|terms| self.meets_all(terms)))? == (*keyword == "if"))
    }

    fn meets_all(&self, terms: &[&str]) -> Option<bool> {
        let mut words = terms.iter().copied();
        let mut failures = Vec::new();
        while let Some(word) = words.next() {
            let name = if word == "!" {
                words.next()?
            } else {
                word.trim_start_matches('!')
            };
            let value = match name {
                "{" => self.matches(&Vec::from_iter(words.by_ref().take_while(|it| *it != "}"))),
                "TRUE" | "METH_GET" => Some(true),
                "FALSE" | "acme" => Some(false),
                _ => {
                    let acls = self
                        .rules
                        .iter()
                        .filter(|rule| rule.starts_with(&["acl", name]));
                    any_true(acls.map(|rule| self.matches(&rule[2..])))
                }
            };
            failures.push(value.map(|value| value == word.starts_with('!')));
        }
        any_true(failures).map(|fails| !fails)
    }

    fn matches(&self, acl: &[&str]) -> Option<bool> {
        let acl = Vec::from_iter(acl.iter().copied().filter(|word| *word != "-i"));
        let (fetch, method, patterns) = match acl.as_slice() {
            ["path_beg", patterns @ ..] => ("path", "beg", patterns),
            [fetch, "-m", method, patterns @ ..] => (*fetch, *method, patterns),
            [fetch, patterns @ ..] => (*fetch, "str", patterns),
            [] => return None,
        };
        let sample = match fetch.to_lowercase().trim_start_matches("req.") {
            "path" => self.path,
            "var(txn.host)" | "hdr(host)" => self.host,
            "hdr(authorization)" | "fhdr(authorization)" => return Some(false),
            other if other.starts_with("http_auth") || other.starts_with("cook(") => {
                return Some(false);
            }
            _ => return None,
        };
        any_true(patterns.iter().map(|pattern| match method {
            _ if pattern.starts_with(['-', '\'']) => None,
            "str" => Some(sample == *pattern),
            "beg" => Some(sample.starts_with(pattern)),
            _ => None,
        }))
    }
}
