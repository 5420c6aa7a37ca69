//! `POST /hooks/{gitea,forgejo,github,gitlab}`: a forge reports that a branch moved or that a pull
//! request may have changed. This wakes the clusters that watch the project. What the delivery says
//! is not passed on, except for the numbers of the pull request and the comment to read.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, Request, StatusCode, header};
use jiff::Timestamp;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use windlass_adapters::queue::{Event, EventKind, EventQueue as _, Published, QueueBackend};
use windlass_model::ids::ClusterName;
use windlass_report::preview::ForgeKind;

use super::body::{Reader, Reply, refuse};
use super::delivery::{DeliveryEvent, Project, PullRequestRef};
use super::git_hook::denied;
use super::rate_limit::Rate;
use super::signature::{Denied, SenderProof, WebhookSecrets};
use super::{github, gitlab};
use crate::announced_pushes::AnnouncedPushes;

/// A push of two thousand commits has megabytes. Polling finds what is larger.
pub(crate) const MAX_BODY_BYTES: usize = 4 * 1024 * 1024;
const MAX_PER_MINUTE: u32 = 240;
const MAX_DELIVERY_BYTES: usize = 128;

/// A watched cluster, with everything by which a delivery may name it.
#[derive(Debug, Clone)]
pub struct Watch {
    pub cluster: ClusterName,
    pub branch: String,
    /// The repository's URL as the worker fetches it.
    pub url: String,
    /// Its project, if a forge is configured: only then pull requests are handled.
    pub project: Option<String>,
}

/// Receives the deliveries of one kind of forge.
#[derive(Debug)]
pub struct ForgeHook {
    sender: ForgeKind,
    shared: Arc<WebhookContext>,
}

/// What the webhooks of all forges share.
#[derive(Debug)]
pub struct WebhookContext {
    queue: QueueBackend,
    secrets: WebhookSecrets,
    watched: Vec<Watch>,
    reader: Reader,
    rate: Rate,
    /// The directory that stores when the last delivery came.
    state: Option<PathBuf>,
    pushes: AnnouncedPushes,
}

impl WebhookContext {
    pub fn new(queue: QueueBackend, secrets: WebhookSecrets, watched: Vec<Watch>) -> Self {
        Self {
            queue,
            secrets,
            watched,
            reader: Reader::new(MAX_BODY_BYTES),
            rate: Rate::per_minute(MAX_PER_MINUTE),
            state: None,
            pushes: AnnouncedPushes::default(),
        }
    }

    pub(crate) fn announcing(self, pushes: AnnouncedPushes) -> Self {
        Self { pushes, ..self }
    }

    /// Stores in this directory when a delivery came. `windlass forge check` reads it, because not
    /// every forge reports what became of a delivery.
    pub fn noting_in(mut self, state: &Path) -> Self {
        self.state = Some(state.to_owned());
        self
    }
}

impl ForgeHook {
    pub fn new(sender: ForgeKind, shared: Arc<WebhookContext>) -> Self {
        Self { sender, shared }
    }
}

pub async fn receive(State(hook): State<Arc<ForgeHook>>, request: Request<Body>) -> Reply {
    match hook.receive_delivery(request).await {
        Ok(answer) | Err(answer) => answer,
    }
}

/// The file with the time of the last genuine delivery.
pub fn mark(sender: ForgeKind, state: &Path) -> PathBuf {
    let kind = sender.path().trim_start_matches("/hooks/");
    state.join(format!("delivered-{kind}"))
}

fn proof(sender: ForgeKind, headers: &HeaderMap, now: Timestamp) -> Result<SenderProof, Denied> {
    let field = |names: &[&str]| {
        let found = names.iter().find_map(|name| headers.get(*name));
        found.map(|value| value.as_bytes().to_vec())
    };
    match sender {
        ForgeKind::GitHub => SenderProof::prefixed(field(&["x-hub-signature-256"]).as_deref()),
        ForgeKind::Gitea => SenderProof::hex(field(&["x-gitea-signature"]).as_deref()),
        // The newer header counts: the older one does not make up for a wrong one.
        ForgeKind::Forgejo => {
            SenderProof::hex(field(&["x-forgejo-signature", "x-gitea-signature"]).as_deref())
        }
        ForgeKind::GitLab => gitlab::proof(headers, now),
    }
}

/// Names of headers with the delivery's id, the best first. GitLab's event id is the same for every
/// hook.
fn delivery_headers(sender: ForgeKind) -> &'static [&'static str] {
    match sender {
        ForgeKind::GitHub => &["x-github-delivery"],
        ForgeKind::Gitea => &["x-gitea-delivery"],
        ForgeKind::Forgejo => &["x-forgejo-delivery", "x-gitea-delivery"],
        ForgeKind::GitLab => &["webhook-id", "idempotency-key", "x-gitlab-event-uuid"],
    }
}

fn read_delivery(sender: ForgeKind, headers: &HeaderMap, body: &Value) -> (Project, DeliveryEvent) {
    let names: &[&str] = match sender {
        ForgeKind::GitLab => return (gitlab::about(body), gitlab::parse_delivery(body)),
        ForgeKind::GitHub => &["x-github-event"],
        ForgeKind::Gitea => &["x-gitea-event"],
        ForgeKind::Forgejo => &["x-forgejo-event", "x-gitea-event"],
    };
    let event = header_of(headers, names).unwrap_or_default();
    (github::about(body), github::parse_delivery(event, body))
}

impl ForgeHook {
    async fn receive_delivery(&self, request: Request<Body>) -> Result<Reply, Reply> {
        let shared = &self.shared;
        let (parts, body) = request.into_parts();
        // A request without any proof is refused before a byte of its body is read.
        let proof = proof(self.sender, &parts.headers, Timestamp::now());
        let proof = proof.map_err(denied)?;
        let body = shared.reader.read(body).await?;
        shared.secrets.accept(&proof, &body).await.map_err(denied)?;
        if let Some(state) = &shared.state {
            let noted = tokio::fs::write(mark(self.sender, state), Timestamp::now().to_string());
            // A failure does no harm: only an operator who sets up the webhook needs the time.
            _ = noted.await;
        }
        if !shared.rate.admit() {
            let words = format!("more than {MAX_PER_MINUTE} webhooks a minute");
            return Err(refuse(StatusCode::TOO_MANY_REQUESTS, &words));
        }
        let form = header_of(&parts.headers, &[header::CONTENT_TYPE.as_str()])
            .is_some_and(|kind| kind.starts_with("application/x-www-form-urlencoded"));
        if form {
            let words = "set the webhook's content type to application/json";
            return Err(refuse(StatusCode::UNSUPPORTED_MEDIA_TYPE, words));
        }
        let read: Value = serde_json::from_slice(&body)
            .map_err(|_| refuse(StatusCode::BAD_REQUEST, "the body is not JSON"))?;
        let id = self.delivery(&parts.headers, &body)?;
        let (project, delivered) = read_delivery(self.sender, &parts.headers, &read);
        self.publish_events(&project, &delivered, &id).await
    }

    fn delivery(&self, headers: &HeaderMap, body: &[u8]) -> Result<String, Reply> {
        let names = delivery_headers(self.sender);
        match header_of(headers, names) {
            Some(id) if !id.is_empty() && id.len() <= MAX_DELIVERY_BYTES => Ok(id.to_owned()),
            // Old versions of GitLab give none; the same body is then the same event.
            None if self.sender == ForgeKind::GitLab => Ok(hex::encode(Sha256::digest(body))),
            _ => {
                let words = format!("the header {} must contain 1 to 128 characters", names[0]);
                Err(refuse(StatusCode::BAD_REQUEST, &words))
            }
        }
    }

    async fn publish_events(
        &self,
        project: &Project,
        delivered: &DeliveryEvent,
        id: &str,
    ) -> Result<Reply, Reply> {
        let mut answer = String::new();
        for watch in &self.shared.watched {
            if let Some(event) = self.event(watch, project, delivered, id) {
                answer += &self.publish(&event).await?;
            }
        }
        if matches!(delivered, DeliveryEvent::Push(_))
            && self.shared.pushes.announce(|url| project.is_at(url))
        {
            answer += "an application follows this repository: woken\n";
        }
        if answer.is_empty() {
            return Ok((StatusCode::OK, "no cluster here watches that\n".to_owned()));
        }
        Ok((StatusCode::ACCEPTED, answer))
    }

    fn event(
        &self,
        watch: &Watch,
        project: &Project,
        delivered: &DeliveryEvent,
        id: &str,
    ) -> Option<Event> {
        let named = watch.project.as_deref();
        let named = named.is_some_and(|name| name.eq_ignore_ascii_case(&project.name));
        if !named && !project.is_at(&watch.url) {
            return None;
        }
        let (source, cluster) = (self.sender.path(), &watch.cluster);
        let id = format!("hook:{cluster}:{id}");
        match delivered {
            DeliveryEvent::Push(moved) if *moved == format!("refs/heads/{}", watch.branch) => {
                Some(Event::new(EventKind::Moved, source, cluster, id))
            }
            DeliveryEvent::PullRequest(asked)
                if watch.project.is_some() && asked.concerns(&watch.branch) =>
            {
                let event = Event::new(EventKind::PullRequest, source, cluster, id);
                Some(event.with(asked.data()))
            }
            DeliveryEvent::Nothing | DeliveryEvent::Push(_) | DeliveryEvent::PullRequest(_) => None,
        }
    }

    async fn publish(&self, event: &Event) -> Result<String, Reply> {
        let cluster = &event.subject;
        match self.shared.queue.publish(event).await {
            Ok(Published::New) => Ok(format!("{cluster}: woken\n")),
            Ok(Published::Duplicate) => Ok(format!("{cluster}: this delivery is known\n")),
            Err(error) => {
                tracing::error!(%cluster, %error, "cannot queue a forge's webhook");
                let words = "the queue failed; send it again";
                Err(refuse(StatusCode::SERVICE_UNAVAILABLE, words))
            }
        }
    }
}

impl PullRequestRef {
    fn concerns(&self, branch: &str) -> bool {
        self.branches.is_empty() || self.branches.iter().any(|named| named == branch)
    }

    fn data(&self) -> Value {
        match self.comment {
            Some(comment) => json!({ "request": self.number, "comment": comment }),
            None => json!({ "request": self.number }),
        }
    }
}

fn header_of<'a>(headers: &'a HeaderMap, names: &[&str]) -> Option<&'a str> {
    let found = names.iter().find_map(|name| headers.get(*name));
    found.and_then(|value| value.to_str().ok())
}

#[cfg(test)]
#[path = "forge_webhooks_payloads.rs"]
mod payloads;
#[cfg(test)]
#[path = "forge_webhooks_tests.rs"]
mod tests;
