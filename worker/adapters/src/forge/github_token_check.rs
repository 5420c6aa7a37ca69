//! Checks what the token and its account may do at GitHub, Gitea and Forgejo, before the worker
//! needs it. These forges check scope and access before they look for the object, so each right is
//! tried on an object that cannot exist.

use reqwest::Method;
use serde_json::json;
use windlass_report::preview::ForgeKind;

use super::gitea_permissions::{Whitelist, unseen};
use super::github::GitHub;
use super::github_permissions::WRITES;
use crate::ports::forge::{Account, ForgeError, MergeRight, TokenCheck};

const NO_COMMIT: &str = "0000000000000000000000000000000000000000";
/// The type of a ruleset's rule. REST does not report a queue that a classic protection requires.
const MERGE_QUEUE: &str = "merge_queue";

impl GitHub {
    pub(super) async fn proof(
        &self,
        me: &Account,
        branch: &str,
    ) -> Result<Vec<TokenCheck>, ForgeError> {
        let mut checks = vec![self.writes(me).await?, self.may_comment().await?];
        match self.kind {
            ForgeKind::GitHub => {
                checks.push(self.may_set_statuses().await?);
                if self.has_rule(branch, MERGE_QUEUE).await?
                    && self.merge_queue(branch).await?.is_none()
                {
                    checks.push(TokenCheck::bad(
                        "the token may not list the branches of the merge queue, whose commits therefore get no status: it needs *Contents*, read",
                    ));
                }
                if let MergeRight::Unseen(why) = self.rights(me, branch).await? {
                    checks.push(TokenCheck::bad(why));
                }
            }
            _ => {
                checks.push(self.administers(me).await?);
                if let Whitelist::Unseen(why) = self.whitelist(branch).await? {
                    checks.push(TokenCheck::bad(why));
                }
                let hidden = self.hidden(branch).await?;
                checks.extend(unseen(&hidden).map(TokenCheck::bad));
            }
        }
        Ok(checks)
    }

    /// What the operator should know about the branch's settings, although the worker can work.
    pub(super) async fn notices(&self, branch: &str) -> Result<Vec<String>, ForgeError> {
        let mut notices = Vec::new();
        if self.hides_restrictions(branch).await? {
            notices.push(format!(
                "the protection of {branch} cannot be read, so everyone with write access can give commands, even if it restricts who may push. To read it, the account needs the role Admin, and a fine-grained token *Administration*, read"
            ));
        }
        if self.has_rule(branch, MERGE_QUEUE).await? {
            notices.push(format!(
                "the branch {branch} has a merge queue. At each `forge.poll`, the worker copies the status of a queued pull request to the queue's commit; the queue's timeout must allow for that"
            ));
        }
        Ok(notices)
    }

    async fn writes(&self, me: &Account) -> Result<TokenCheck, ForgeError> {
        let (login, project) = (&me.login, &self.project);
        let permission = self.permission(me).await?.unwrap_or_default();
        Ok(if WRITES.contains(&permission.as_str()) {
            TokenCheck::good(format!("{login} may write to {project}"))
        } else {
            TokenCheck::bad(format!(
                "{login} may not write to {project}, so that statuses will be refused: give it write access"
            ))
        })
    }

    async fn may_comment(&self) -> Result<TokenCheck, ForgeError> {
        let path = self.at("issues/comments/0");
        let text = json!({ "body": "x" });
        let result = self.http.put(Method::PATCH, &path, &text).await;
        let needed = match self.kind {
            ForgeKind::GitHub => "*Pull requests*, read and write",
            _ => "write:issue",
        };
        evaluate(result.map(drop), "comments", needed)
    }

    async fn may_set_statuses(&self) -> Result<TokenCheck, ForgeError> {
        let path = self.at(&format!("statuses/{NO_COMMIT}"));
        let status = json!({ "state": "pending", "context": "windlass" });
        let result = match self.http.put(Method::POST, &path, &status).await {
            // The right is there: only the commit does not exist.
            Err(ForgeError::Refused(_)) => Ok(()),
            Ok(None) => Err(ForgeError::Denied("404 Not Found".to_owned())),
            result => result.map(drop),
        };
        evaluate(
            result,
            "commit statuses",
            "*Commit statuses*, read and write",
        )
    }

    /// Setting a status requires the same scope.
    async fn administers(&self, me: &Account) -> Result<TokenCheck, ForgeError> {
        let path = self.at("hooks/0");
        let result = self.http.put(Method::PATCH, &path, &json!({})).await;
        let (login, project) = (&me.login, &self.project);
        Ok(match result {
            Ok(_) => TokenCheck::good(format!(
                "{login} administers {project}, and its token may set statuses"
            )),
            Err(ForgeError::Denied(why)) => TokenCheck::bad(format!(
                "the token lacks write:repository, or {login} administrator access to {project}; without them there are no statuses, or nobody else's commands: {why}"
            )),
            Err(error) => return Err(error),
        })
    }
}

fn evaluate(
    result: Result<(), ForgeError>,
    what: &str,
    needed: &str,
) -> Result<TokenCheck, ForgeError> {
    match result {
        Ok(()) => Ok(TokenCheck::good(format!("the token may write {what}"))),
        Err(ForgeError::Denied(why)) => Ok(TokenCheck::bad(format!(
            "the token may not write {what}: it needs {needed} ({why})"
        ))),
        Err(error) => Err(error),
    }
}
