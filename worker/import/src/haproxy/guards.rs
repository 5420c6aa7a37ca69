//! Keeps closed what an access rule covered and no site's `path` does: `path_beg /login` also
//! protects `/login.php`, whereas a site's path matches whole segments.

use std::collections::{BTreeMap, BTreeSet};

use ipnet::IpNet;

use super::route::{PathRoute, Routes};
use super::router::RequestFate;
use crate::notes::ImportNote;
use crate::sources::InputLine;

/// What happened to the paths that begin with a prefix, and the rule that refused some of them.
pub(super) type PrefixRoutes = BTreeMap<String, (PathRoute, Option<InputLine>)>;

/// HAProxy lines for the backends of the sites, by each site's path.
pub(super) fn guard_lines(
    sites: &Routes,
    prefixes: &PrefixRoutes,
    notes: &mut BTreeSet<ImportNote>,
) -> BTreeMap<String, Vec<String>> {
    let mut guards: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (prefix, (before, rule)) in prefixes {
        // The edge chooses a site whatever the case of the path.
        let lower = prefix.to_ascii_lowercase();
        let site = sites
            .iter()
            .filter(|(path, _)| lower.starts_with(&format!("{}/", path.to_ascii_lowercase())))
            .max_by_key(|(path, _)| path.len());
        let (Some(rule), Some((path, site))) = (rule, site) else {
            continue;
        };
        if let (RequestFate::Redirect { .. }, RequestFate::Backend(_)) = (&before.fate, &site.fate)
        {
            notes.insert(rule.review(format!("paths such as `{prefix}.php` are no longer redirected; if this is an ACCESS RULE, they become PUBLIC")));
        }
        let Some(allow) = still_allowed(before, site) else {
            continue;
        };
        notes.insert(note(rule, prefix, loses_password(before, site)));
        if !is_plain(prefix) {
            continue;
        }
        // `strip_path` rewrites the path before these lines run.
        let fetch = if path.is_empty() {
            "path"
        } else {
            "var(txn.path)"
        };
        let lines = guards.entry(path.clone()).or_default();
        let exempt = format!("exempt{}", lines.len());
        let mut deny = format!("http-request deny if {{ {fetch} -i -m beg {prefix} }}");
        let longer = prefixes.iter().filter(|(longer, (route, _))| {
            longer.starts_with(prefix) && is_plain(longer) && route != before
        });
        let exemptions: Vec<String> = longer
            .map(|(longer, _)| format!("acl {exempt} {fetch} -m beg {longer}"))
            .chain(
                allow
                    .iter()
                    .map(|network| format!("acl {exempt} src {network}")),
            )
            .collect();
        if !exemptions.is_empty() {
            deny = format!("{deny} !{exempt}");
        }
        lines.extend(exemptions);
        lines.push(deny);
    }
    guards
}

/// The clients that a guard must let through; `None` if the site admits nobody new.
fn still_allowed<'a>(before: &'a PathRoute, site: &PathRoute) -> Option<&'a [IpNet]> {
    if !matches!(site.fate, RequestFate::Backend(_)) {
        return None;
    }
    if !before.is_served() || loses_password(before, site) {
        return Some(&[]);
    }
    let was_allowed = |client: &IpNet| before.allow.iter().any(|network| network.contains(client));
    let is_as_strict = !site.allow.is_empty() && site.allow.iter().all(was_allowed);
    (!before.allow.is_empty() && !is_as_strict).then_some(&before.allow[..])
}

fn loses_password(before: &PathRoute, site: &PathRoute) -> bool {
    before.is_served() && !before.logins.is_subset(&site.logins)
}

fn is_plain(prefix: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "/-._~@+=:".contains(c);
    prefix.chars().all(is_allowed) && !prefix.contains("//")
}

fn note(rule: &InputLine, prefix: &str, loses_password: bool) -> ImportNote {
    let example = match prefix.ends_with(['/', '.']) {
        true => format!("{prefix}x"),
        false => format!("{prefix}.php"),
    };
    if !is_plain(prefix) {
        rule.not_imported(format!(
            "this ACCESS RULE is not fully enforced: paths such as `{example}` become PUBLIC"
        ))
    } else if loses_password {
        rule.not_imported(format!(
            "this ACCESS RULE also covered paths such as `{example}`, which now get 403; \
             add those that you need to `path` of a site with `auth`"
        ))
    } else {
        rule.review(format!(
            "this ACCESS RULE also covers paths such as `{example}`; lines in `vars.haproxy.backend` enforce it there"
        ))
    }
}
