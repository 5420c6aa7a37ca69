//! Compares the path at which a certificate authority asks for HTTP-01 challenges. No visitor uses
//! it, so a rule that blocks it would show only at the next renewal.

use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use windlass_model::model::regressions::RegressionKind;
use windlass_render::render::proven_over_http;

use super::commit::Commit;
use super::difference::Regression;
use super::expectation::ExpectedBehaviour;
use super::intent::Intents;
use super::query::{Behaviour, PageClient, ProbeAnswer, ProbeQuery, ProbeRequest};

const MOST_HOSTS: usize = 16;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct ChallengeRule {
    /// The worker answers for this host, and the roll neither moves it nor orders something new.
    keeps_responder: bool,
}

pub(super) fn url(host: &str) -> String {
    format!("http://{host}/.well-known/acme-challenge/windlass-probe")
}

/// The hosts whose challenges the worker answers, those of edited files first.
pub(super) fn proven_hosts(commit: &Commit<'_>) -> Vec<String> {
    let edited = commit.edited_files();
    let mut proven = Vec::from_iter(proven_over_http(commit.model));
    proven.sort_by_key(|(certificate, _)| !edited.contains(&*certificate.file));
    let hosts = proven.iter().map(|(_, name)| name.as_str().to_owned());
    hosts.take(MOST_HOSTS).collect()
}

pub(super) fn expectations(
    commit: &Commit<'_>,
    intents: &Intents,
) -> Vec<ExpectedBehaviour<ChallengeRule>> {
    let (model, edited) = (commit.model, commit.edited_files());
    let mut hosts = proven_hosts(commit);
    let keeps_responder = !hosts.is_empty()
        && commit.changes().all(|change| {
            commit.is_proxy(&change.component) && !change.path.as_str().ends_with("challenges.lst")
        });
    if model.cluster.acme.is_none() {
        // Another client may renew the certificates.
        let mut sites = model.sites.values().filter(|site| site.tls.is_some());
        let site = sites.find(|site| !site.is_guarded() && !edited.contains(&*site.file));
        hosts.extend(site.and_then(|site| Some(site.hosts.first()?.example().to_string())));
    }
    let mut all = Vec::new();
    for (name, intent) in intents {
        let node = model.nodes.get(name);
        let is_edge = node.is_some_and(|node| node.has_role(model.cluster.edge.role.as_str()));
        let mut addresses = intent.addresses.iter();
        let Some(address) = addresses.find(|address| is_edge && address.is_public) else {
            continue;
        };
        all.extend(hosts.iter().map(|host| ExpectedBehaviour {
            query: ProbeQuery {
                from: None,
                node: name.clone(),
                to: SocketAddr::new(address.dialled, 80),
                request: ProbeRequest::Page {
                    url: url(host),
                    client: PageClient::Plain,
                },
            },
            rule: ChallengeRule { keeps_responder },
            needs: Vec::new(),
            affected_by: Vec::new(),
        }));
    }
    all
}

impl ChallengeRule {
    pub(super) fn judge(
        &self,
        query: &ProbeQuery,
        before: &Behaviour,
        now: &ProbeAnswer,
    ) -> Option<Regression> {
        let (ProbeRequest::Page { url, .. }, ProbeAnswer::Page(was)) =
            (&query.request, before.answers.get(query)?)
        else {
            return None;
        };
        // The token is unknown, so 404 is right. A responder may listen only while it orders.
        let is_refusal = |status| matches!(status, 300..=403 | 405..=428);
        let what = match now {
            _ if is_refusal(was.status) => return None,
            ProbeAnswer::Failed(why) if was.status < 500 => format!("now fails: {why}"),
            ProbeAnswer::Page(now) if now.status != 429 => {
                let lost_responder = self.keeps_responder && was.has_date && !now.has_date;
                (lost_responder || is_refusal(now.status))
                    .then(|| format!("now gets {} instead of its ACME client", now.status))?
            }
            _ => return None,
        };
        let what = format!("certificates could not be renewed: {url} {what}");
        Some(Regression::of(
            query,
            RegressionKind::AcmeBlocked,
            url,
            &what,
        ))
    }
}
