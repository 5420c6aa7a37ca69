//! `POST /hooks/git`: the hook of a bare repository reports that a branch may have moved. The body
//! is read up to a limit, its signature is checked over the raw bytes, and only then is it parsed.
//! A repeated delivery id is the same event.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, Request, StatusCode};
use serde::Deserialize;
use windlass_adapters::queue::{Event, EventKind, EventQueue as _, Published, QueueBackend};
use windlass_model::ids::ClusterName;

use super::body::{Reader, Reply, refuse};
use super::rate_limit::Rate;
use super::signature::{Denied, WebhookSecrets};

/// The body names a few refs; anything larger is not from our hook.
pub(crate) const MAX_BODY_BYTES: usize = 64 * 1024;
const MAX_PER_MINUTE: u32 = 240;
const MAX_DELIVERY_BYTES: usize = 128;

/// The branch that each cluster watches.
pub(crate) type WatchedBranches = BTreeMap<ClusterName, String>;

#[derive(Debug)]
pub(crate) struct Hook {
    queue: QueueBackend,
    secrets: WebhookSecrets,
    watched: WatchedBranches,
    reader: Reader,
    rate: Rate,
}

/// The fields of the body; others are ignored.
#[derive(Debug, Deserialize)]
struct Push {
    /// Absent: every cluster that watches one of the refs.
    cluster: Option<String>,
    /// Full names, `refs/heads/main`; absent: any.
    refs: Option<Vec<String>>,
}

impl Hook {
    pub(crate) fn new(
        queue: QueueBackend,
        secrets: WebhookSecrets,
        watched: WatchedBranches,
    ) -> Self {
        Self {
            queue,
            secrets,
            watched,
            reader: Reader::new(MAX_BODY_BYTES),
            rate: Rate::per_minute(MAX_PER_MINUTE),
        }
    }

    fn woken(&self, push: &Push) -> Vec<&ClusterName> {
        let named = |cluster: &ClusterName| {
            push.cluster
                .as_deref()
                .is_none_or(|name| name == cluster.as_str())
        };
        let moved = |branch: &str| {
            let watched = format!("refs/heads/{branch}");
            push.refs
                .as_ref()
                .is_none_or(|refs| refs.contains(&watched))
        };
        self.watched
            .iter()
            .filter(|(cluster, branch)| named(cluster) && moved(branch))
            .map(|(cluster, _)| cluster)
            .collect()
    }
}

pub(crate) async fn git(State(hook): State<Arc<Hook>>, request: Request<Body>) -> Reply {
    match hook.receive(request).await {
        Ok(answer) | Err(answer) => answer,
    }
}

impl Hook {
    async fn receive(&self, request: Request<Body>) -> Result<Reply, Reply> {
        let (parts, body) = request.into_parts();
        let body = self.reader.read(body).await?;
        let signature = parts.headers.get("x-windlass-signature");
        let signature = signature.map(axum::http::HeaderValue::as_bytes);
        self.secrets
            .verify(signature, &body)
            .await
            .map_err(denied)?;
        if !self.rate.admit() {
            let words = format!("more than {MAX_PER_MINUTE} webhooks a minute");
            return Err((StatusCode::TOO_MANY_REQUESTS, words));
        }
        let delivery = delivery(&parts.headers)?;
        let push: Push = serde_json::from_slice(&body).map_err(|error| {
            refuse(
                StatusCode::BAD_REQUEST,
                &format!("the body is not as expected: {error}"),
            )
        })?;
        let woken = self.woken(&push);
        if woken.is_empty() {
            return Ok((StatusCode::OK, "no cluster here watches that\n".to_owned()));
        }
        let mut answer = String::new();
        for cluster in woken {
            answer += &self.publish(cluster, &delivery).await?;
        }
        Ok((StatusCode::ACCEPTED, answer))
    }

    async fn publish(&self, cluster: &ClusterName, delivery: &str) -> Result<String, Reply> {
        let id = format!("hook:{cluster}:{delivery}");
        let event = Event::new(EventKind::Moved, "/hooks/git", cluster, id);
        match self.queue.publish(&event).await {
            Ok(Published::New) => Ok(format!("{cluster}: woken\n")),
            Ok(Published::Duplicate) => Ok(format!("{cluster}: this delivery is known\n")),
            Err(error) => {
                tracing::error!(%cluster, %error, "cannot queue a webhook");
                let words = "the queue failed; send it again";
                Err(refuse(StatusCode::SERVICE_UNAVAILABLE, words))
            }
        }
    }
}

pub(super) fn denied(denied: Denied) -> Reply {
    let status = match denied {
        Denied::NoSecret => StatusCode::SERVICE_UNAVAILABLE,
        Denied::Missing | Denied::Malformed | Denied::Wrong | Denied::Stale => {
            StatusCode::UNAUTHORIZED
        }
    };
    tracing::warn!(%denied, "refused a webhook");
    refuse(status, &denied.to_string())
}

fn delivery(headers: &HeaderMap) -> Result<String, Reply> {
    let id = headers
        .get("x-windlass-delivery")
        .and_then(|value| value.to_str().ok())
        .filter(|id| !id.is_empty() && id.len() <= MAX_DELIVERY_BYTES);
    id.map(str::to_owned).ok_or_else(|| {
        let words =
            "the header X-Windlass-Delivery must contain 1 to 128 plain characters, new for each push";
        refuse(StatusCode::BAD_REQUEST, words)
    })
}

#[cfg(test)]
#[path = "git_hook_tests.rs"]
mod tests;
