//! The client for GitLab.

use reqwest::Method;
use serde::Deserialize;
use serde_json::{Value, json};
use windlass_report::preview::{CommitState, CommitStatus};

use super::gitlab_notes::{self, Note};
use super::http::Http;
use super::json::{User, account, all, escaped, known, plain, read, unseen};
use crate::ports::forge::{
    Account, Comment, ForgeError, ForgePullRequest, ForgeReader, ForgeResult, ForgeSetup,
    ForgeWriter, ListedPullRequest, MergeRight, PullRequestState, TestDelivery, TokenCheck,
    TokenScopes, Webhook,
};

#[derive(Debug, Clone)]
pub(super) struct GitLab {
    pub(super) http: Http,
    /// `group/name` with its slashes written as `%2F`.
    pub(super) project: String,
}

#[derive(Deserialize)]
struct Merge {
    iid: u64,
    /// Empty for a moment after the pull request was opened.
    #[serde(default)]
    sha: Option<String>,
    #[serde(default, deserialize_with = "plain")]
    state: String,
    #[serde(default, deserialize_with = "known")]
    author: Option<User>,
    #[serde(default, deserialize_with = "plain")]
    target_branch: String,
    #[serde(default)]
    merge_commit_sha: Option<String>,
    #[serde(default)]
    squash_commit_sha: Option<String>,
    #[serde(default, deserialize_with = "known")]
    updated_at: Option<String>,
}

#[derive(Deserialize)]
struct Token {
    #[serde(default, deserialize_with = "plain")]
    scopes: Vec<String>,
    #[serde(default)]
    expires_at: Option<String>,
}

impl GitLab {
    pub(super) fn at(&self, rest: &str) -> String {
        format!("/projects/{}/{rest}", self.project)
    }

    pub(super) async fn listed(&self, rest: &str) -> Result<Vec<Value>, ForgeError> {
        let found = self.http.list(&self.at(rest)).await?;
        found.ok_or_else(|| unseen("the project"))
    }
}

impl From<Merge> for ForgePullRequest {
    fn from(merge: Merge) -> Self {
        let head = merge.sha.unwrap_or_default();
        let stage = match merge.state.as_str() {
            "closed" => PullRequestState::Closed,
            "merged" => {
                // A fast-forward makes no merge commit.
                let made = merge.merge_commit_sha.or(merge.squash_commit_sha);
                PullRequestState::Merged(
                    made.or_else(|| Some(head.clone()).filter(|head| !head.is_empty())),
                )
            }
            // "opened", and "locked" while it is being merged.
            _ => PullRequestState::Open,
        };
        Self {
            number: merge.iid,
            head,
            branch: merge.target_branch,
            reference: format!("refs/merge-requests/{}/head", merge.iid),
            author: account(merge.author),
            stage,
        }
    }
}

impl ForgeReader for GitLab {
    async fn whoami(&self) -> Result<Account, ForgeError> {
        self.http.whoami().await
    }

    async fn open_pull_requests(&self, branch: &str) -> Result<Vec<ListedPullRequest>, ForgeError> {
        let branch = escaped(branch);
        let path = format!("merge_requests?state=opened&target_branch={branch}&per_page=100");
        let merges = all::<Merge>(self.listed(&path).await?)?.into_iter();
        let listed = merges.map(|merge| ListedPullRequest {
            number: merge.iid,
            head: merge.sha.unwrap_or_default(),
            updated: merge.updated_at,
        });
        Ok(listed.collect())
    }

    async fn merged_pull_requests(
        &self,
        branch: &str,
    ) -> Result<Vec<ForgePullRequest>, ForgeError> {
        let branch = escaped(branch);
        let path = format!(
            "merge_requests?state=merged&target_branch={branch}&order_by=updated_at&sort=desc&per_page=100"
        );
        let page = self.http.page(&self.at(&path)).await?;
        let merges = all::<Merge>(page.ok_or_else(|| unseen("the project"))?)?;
        Ok(merges.into_iter().map(ForgePullRequest::from).collect())
    }

    async fn pull_request(&self, number: u64) -> ForgeResult<ForgePullRequest> {
        let path = self.at(&format!("merge_requests/{number}"));
        let answer = self.http.get(&path).await?;
        let merge = answer
            .map(|answer| read::<Merge>(answer.body))
            .transpose()?;
        Ok(merge.map(ForgePullRequest::from))
    }

    async fn may_merge(&self, account: &Account, branch: &str) -> Result<MergeRight, ForgeError> {
        self.rights(account, branch).await
    }

    async fn comments(&self, pull_request: u64) -> Result<Vec<Comment>, ForgeError> {
        let path = format!(
            "merge_requests/{pull_request}/notes?sort=asc&order_by=created_at&per_page=100"
        );
        let notes = all(self.listed(&path).await?)?;
        gitlab_notes::comments_of(&self.http, notes).await
    }

    async fn comment(&self, pull_request: u64, id: u64) -> ForgeResult<Comment> {
        let path = self.at(&format!("merge_requests/{pull_request}/notes/{id}"));
        let Some(answer) = self.http.get(&path).await? else {
            return Ok(None);
        };
        let notes = vec![read(answer.body)?];
        Ok(gitlab_notes::comments_of(&self.http, notes).await?.pop())
    }

    async fn hooks(&self) -> Result<Vec<Webhook>, ForgeError> {
        self.list_webhooks().await
    }

    async fn scopes(&self) -> Result<TokenScopes, ForgeError> {
        let Some(answer) = self.http.get("/personal_access_tokens/self").await? else {
            return Ok(TokenScopes::default());
        };
        let token = read::<Token>(answer.body)?;
        Ok(TokenScopes {
            granted: Some(token.scopes),
            expires: token.expires_at,
        })
    }
}

impl GitLab {
    /// `state` is GitLab's word, and replaces the status's own.
    pub(super) async fn post_status(
        &self,
        commit: &str,
        state: &str,
        status: &CommitStatus,
        link: Option<&str>,
    ) -> Result<(), ForgeError> {
        let mut body = json!({
            "state": state, "description": status.description, "name": status.context,
        });
        if let Some(link) = link {
            body["target_url"] = link.into();
        }
        let path = self.at(&format!("statuses/{commit}"));
        let set = async |body: &Value| self.http.put(Method::POST, &path, body).await;
        let answer = match set(&body).await {
            // GitLab does not change the text of a pending status. It has to end before there can
            // be another.
            Err(ForgeError::Refused(why)) if why.contains("Cannot transition status") => {
                set(&json!({ "state": "canceled", "name": status.context })).await?;
                set(&body).await?
            }
            answered => answered?,
        };
        answer.map(drop).ok_or_else(|| unseen("the commit"))
    }
}

impl ForgeWriter for GitLab {
    async fn write_comment(&self, pull_request: u64, text: &str) -> Result<u64, ForgeError> {
        let path = self.at(&format!("merge_requests/{pull_request}/notes"));
        let answer = self.http.once(&path, &json!({ "body": text })).await?;
        let answer = answer.ok_or_else(|| unseen("the pull request"))?;
        Ok(read::<Note>(answer.body)?.id)
    }

    async fn edit_comment(&self, pull_request: u64, id: u64, text: &str) -> ForgeResult<()> {
        let path = self.at(&format!("merge_requests/{pull_request}/notes/{id}"));
        let body = json!({ "body": text });
        let answer = self.http.put(Method::PUT, &path, &body).await?;
        Ok(answer.map(drop))
    }

    async fn delete_comment(&self, pull_request: u64, id: u64) -> ForgeResult<()> {
        let path = self.at(&format!("merge_requests/{pull_request}/notes/{id}"));
        Ok(self.http.delete(&path).await?.map(drop))
    }

    async fn set_status(
        &self,
        commit: &str,
        status: &CommitStatus,
        link: Option<&str>,
    ) -> Result<(), ForgeError> {
        let state = match status.state {
            CommitState::Pending => "pending",
            CommitState::Success => "success",
            CommitState::Failure | CommitState::Error => "failed",
        };
        self.post_status(commit, state, status, link).await
    }

    async fn set_hook(
        &self,
        existing: Option<u64>,
        url: &str,
        secret: &str,
    ) -> Result<(), ForgeError> {
        self.hook(existing, url, secret).await
    }
}

impl ForgeSetup for GitLab {
    async fn prove(&self, me: &Account, branch: &str) -> Result<Vec<TokenCheck>, ForgeError> {
        self.proof(me, branch).await
    }

    async fn test_hook(&self, id: u64) -> Result<TestDelivery, ForgeError> {
        self.test(id).await
    }
}
