//! Checks what the worker's account may do at GitLab, before the worker needs it, and reads, writes
//! and tests its webhooks.

use reqwest::Method;
use serde::Deserialize;
use serde_json::json;

use super::gitlab::GitLab;
use super::gitlab_permissions::DEVELOPER;
use super::json::{all, known, plain, unseen};
use crate::ports::forge::{Account, ForgeError, MergeRight, TestDelivery, TokenCheck, Webhook};

#[derive(Deserialize)]
struct Hook {
    id: u64,
    #[serde(default, deserialize_with = "plain")]
    url: String,
    #[serde(default, deserialize_with = "known")]
    push_events: Option<bool>,
    #[serde(default, deserialize_with = "known")]
    merge_requests_events: Option<bool>,
    #[serde(default, deserialize_with = "known")]
    note_events: Option<bool>,
    /// "executable", unless GitLab has switched the webhook off because the receiver failed too
    /// often.
    #[serde(default, deserialize_with = "plain")]
    alert_status: String,
}

impl From<Hook> for Webhook {
    fn from(hook: Hook) -> Self {
        let events = [
            ("push_events", hook.push_events),
            ("merge_requests_events", hook.merge_requests_events),
            ("note_events", hook.note_events),
        ];
        let lacks = events.iter().filter(|(_, sent)| *sent == Some(false));
        Self {
            id: hook.id,
            url: hook.url,
            active: !hook.alert_status.contains("disabled"),
            lacks: lacks.map(|(event, _)| (*event).to_owned()).collect(),
        }
    }
}

impl GitLab {
    pub(super) async fn proof(
        &self,
        me: &Account,
        branch: &str,
    ) -> Result<Vec<TokenCheck>, ForgeError> {
        let login = &me.login;
        if self.level(me).await?.unwrap_or_default() < DEVELOPER {
            return Ok(vec![TokenCheck::bad(format!(
                "{login} may not set commit statuses: it needs the role Developer at least, and the right to merge into {branch}"
            ))]);
        }
        Ok(vec![match self.rights(me, branch).await? {
            MergeRight::Yes => TokenCheck::good(format!(
                "{login} may merge into {branch}, and so set statuses there"
            )),
            MergeRight::No => TokenCheck::bad(format!(
                "{login} may not merge into {branch}, and GitLab requires that to set the status of a merged commit: give it the role that the branch's protection requires, Maintainer by default"
            )),
            MergeRight::Unseen(why) => TokenCheck::bad(why),
        }])
    }

    pub(super) async fn list_webhooks(&self) -> Result<Vec<Webhook>, ForgeError> {
        let hooks = all::<Hook>(self.listed("hooks?per_page=100").await?)?;
        Ok(hooks.into_iter().map(Webhook::from).collect())
    }

    pub(super) async fn hook(
        &self,
        existing: Option<u64>,
        url: &str,
        secret: &str,
    ) -> Result<(), ForgeError> {
        let body = json!({
            "url": url, "token": secret, "push_events": true, "merge_requests_events": true,
            "note_events": true, "enable_ssl_verification": true,
        });
        let (method, path) = match existing {
            Some(id) => (Method::PUT, self.at(&format!("hooks/{id}"))),
            None => (Method::POST, self.at("hooks")),
        };
        let answer = self.http.put(method, &path, &body).await?;
        answer
            .map(drop)
            .ok_or_else(|| unseen("the project's webhooks"))
    }

    /// GitLab answers after the receiver has answered.
    pub(super) async fn test(&self, id: u64) -> Result<TestDelivery, ForgeError> {
        let path = self.at(&format!("hooks/{id}/test/push_events"));
        match self.http.once(&path, &json!({})).await {
            Ok(Some(_)) => Ok(TestDelivery::Yes),
            Ok(None) => Err(unseen("a test of webhooks")),
            Err(ForgeError::Refused(why)) => Ok(TestDelivery::No(why)),
            Err(error) => Err(error),
        }
    }
}
