//! Takes over the routes that a project's proxy had besides the main one.

use super::project_service::ProjectService;
use super::site_port::routed_port;
use super::{AppProject, AppProposal};
use crate::app::description::FurtherSite;
use crate::app::words::{find, is_match};

/// `routes` is the configuration of the proxy that was removed.
pub(super) fn propose(
    project: &AppProject,
    views: &[ProjectService],
    routes: &str,
    proposal: &mut AppProposal,
) {
    for view in views.iter().filter(|view| !view.is_tool()) {
        let Some(port) =
            routed_port(project, view, routes).filter(|_| view.name != proposal.app.site.service)
        else {
            continue;
        };
        // Any other route may be private, so only these two are opened by a guess.
        let labels = view.line(project, "labels").unwrap_or_default();
        let subdomain = find(r"Host\(`(api\.)", &labels)
            .filter(|_| !is_match("(?i)auth|allowlist|whitelist", &labels));
        let path = find(r"PathPrefix\(`(/media)/?`", routes)
            .filter(|_| view.base.contains("nginx") && !is_match("(?i)auth", routes));
        if proposal.app.guesses && (subdomain.is_some() || path.is_some()) {
            let subdomain = subdomain.unwrap_or_default();
            let place = format!(
                "{subdomain}{}{}",
                proposal.host(),
                path.as_deref().unwrap_or_default()
            );
            proposal.row(
                "further site",
                format!("{place} at {port} of {}", view.name),
                "the proxy's settings",
            );
            proposal.app.further_sites.push(FurtherSite {
                service: view.name.clone(),
                port,
                subdomain,
                path,
            });
        } else {
            let words = "A proxy also led to port {} of {}, which visitors cannot reach yet. Give it `ports`, and a site with its host or path.";
            proposal.warn(words, [&port.to_string(), &view.name]);
        }
    }
}
