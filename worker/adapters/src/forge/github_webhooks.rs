//! Reads, writes and tests the webhooks of GitHub, Gitea and Forgejo.

use std::time::Duration;

use reqwest::Method;
use serde::Deserialize;
use serde_json::{Value, json};
use windlass_report::preview::ForgeKind;

use super::github::GitHub;
use super::json::{all, known, plain, unseen};
use crate::ports::forge::{ForgeError, TestDelivery, Webhook};

/// GitHub needs a moment to send a ping, and another one to report the answer.
const POLLS: u32 = 10;
const POLL_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Deserialize)]
struct Hook {
    id: u64,
    #[serde(default, deserialize_with = "plain")]
    config: HookConfig,
    /// At GitHub this is the webhook's own address in the interface. Forgejo plans to leave out
    /// `config`.
    #[serde(default, deserialize_with = "plain")]
    url: String,
    #[serde(default, deserialize_with = "known")]
    active: Option<bool>,
    #[serde(default, deserialize_with = "known")]
    events: Option<Vec<String>>,
}

#[derive(Default, Deserialize)]
struct HookConfig {
    #[serde(default, deserialize_with = "plain")]
    url: String,
}

/// GitHub's report on a delivery.
#[derive(Deserialize)]
struct Sent {
    id: u64,
    #[serde(default, deserialize_with = "plain")]
    event: String,
    #[serde(default, deserialize_with = "plain")]
    status: String,
    #[serde(default, deserialize_with = "plain")]
    status_code: u16,
}

impl GitHub {
    /// The events that the worker handles. At Gitea and Forgejo, `pull_request` includes related
    /// events such as reviews.
    fn events(&self) -> &'static [&'static str] {
        match self.kind {
            ForgeKind::GitHub => &[
                "push",
                "pull_request",
                "issue_comment",
                "pull_request_review",
            ],
            _ => &[
                "push",
                "pull_request",
                "pull_request_sync",
                "issue_comment",
                "pull_request_comment",
            ],
        }
    }

    pub(super) async fn list_webhooks(&self) -> Result<Vec<Webhook>, ForgeError> {
        let hooks = all::<Hook>(self.listed(&format!("hooks?{}", self.pages())).await?)?;
        let hooks = hooks.into_iter().map(|hook| Webhook {
            id: hook.id,
            lacks: lacks(self.events(), hook.events),
            active: hook.active != Some(false),
            url: Some(hook.config.url)
                .filter(|url| !url.is_empty())
                .unwrap_or(hook.url),
        });
        Ok(hooks.collect())
    }

    pub(super) async fn hook(
        &self,
        existing: Option<u64>,
        url: &str,
        secret: &str,
    ) -> Result<(), ForgeError> {
        let body = json!({
            "active": true, "events": self.events(),
            "config": { "url": url, "content_type": "json", "secret": secret },
        });
        match existing {
            None => self.make(body).await,
            Some(id) if self.kind == ForgeKind::GitHub => {
                let path = self.at(&format!("hooks/{id}"));
                let answer = self.http.put(Method::PATCH, &path, &body).await?;
                answer.map(drop).ok_or_else(|| unseen("the webhook"))
            }
            Some(id) => self.replace(id, body).await,
        }
    }

    async fn make(&self, mut body: Value) -> Result<(), ForgeError> {
        let (key, kind) = match self.kind {
            ForgeKind::GitHub => ("name", "web"),
            ForgeKind::Forgejo => ("type", "forgejo"),
            _ => ("type", "gitea"),
        };
        body[key] = kind.into();
        let path = self.at("hooks");
        let answer = self.http.put(Method::POST, &path, &body).await?;
        answer
            .map(drop)
            .ok_or_else(|| unseen("the project's webhooks"))
    }

    /// Gitea and Forgejo never change a webhook's secret, so a new webhook replaces the old one.
    /// For a moment both deliver every event, which does no harm.
    async fn replace(&self, id: u64, mut body: Value) -> Result<(), ForgeError> {
        let path = self.at(&format!("hooks/{id}"));
        let old = self.http.get(&path).await?;
        // What the operator has set there, perhaps for a proxy in between.
        for key in ["branch_filter", "authorization_header"] {
            let kept = old.as_ref().and_then(|old| old.body[key].as_str());
            if let Some(kept) = kept.filter(|kept| !kept.is_empty()) {
                body[key] = kept.into();
            }
        }
        self.make(body).await?;
        self.http.delete(&path).await.map(drop)
    }

    pub(super) async fn test(&self, id: u64) -> Result<TestDelivery, ForgeError> {
        let gone = || unseen("the webhook");
        if self.kind != ForgeKind::GitHub {
            let path = self.at(&format!("hooks/{id}/tests"));
            let sent = self.http.once(&path, &json!({})).await?;
            return sent.map(|_| TestDelivery::Sent).ok_or_else(gone);
        }
        let before = self.sent(id).await?;
        let before = before.iter().map(|sent| sent.id).max();
        let path = self.at(&format!("hooks/{id}/pings"));
        self.http.once(&path, &json!({})).await?.ok_or_else(gone)?;
        for _ in 0..POLLS {
            let sent = self.sent(id).await?.into_iter();
            let mut new = sent.filter(|it| Some(it.id) > before && it.event == "ping");
            if let Some(ping) = new.next() {
                return Ok(match ping.status_code {
                    200..300 => TestDelivery::Yes,
                    0 => TestDelivery::No(ping.status),
                    code => TestDelivery::No(format!("the answer was {code}")),
                });
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        Ok(TestDelivery::Sent)
    }

    /// The newest deliveries.
    async fn sent(&self, hook: u64) -> Result<Vec<Sent>, ForgeError> {
        let path = self.at(&format!("hooks/{hook}/deliveries?{}", self.pages()));
        all(self.http.page(&path).await?.unwrap_or_default())
    }
}

fn lacks(needed: &[&str], events: Option<Vec<String>>) -> Vec<String> {
    let Some(events) = events.filter(|events| !events.iter().any(|it| it == "*")) else {
        return Vec::new();
    };
    let needed = needed.iter();
    let lacks = needed.filter(|needed| !events.iter().any(|event| event == *needed));
    lacks.map(|event| (*event).to_owned()).collect()
}
