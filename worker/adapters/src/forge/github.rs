//! The client for GitHub, and for Gitea and Forgejo, whose interface follows GitHub's.

use reqwest::Method;
use serde::Deserialize;
use serde_json::{Value, json};
use windlass_report::preview::{CommitState, CommitStatus, ForgeKind};

use super::http::Http;
use super::json::{User, account, all, known, plain, read, unseen};
use crate::ports::forge::{
    Account, Comment, ForgeError, ForgePullRequest, ForgeReader, ForgeResult, ForgeSetup,
    ForgeWriter, ListedPullRequest, MergeRight, PullRequestState, TestDelivery, TokenCheck,
    TokenScopes, Webhook,
};

#[derive(Debug, Clone)]
pub(super) struct GitHub {
    pub(super) http: Http,
    /// `owner/name`
    pub(super) project: String,
    pub(super) kind: ForgeKind,
}

#[derive(Deserialize)]
struct Pull {
    number: u64,
    #[serde(default, deserialize_with = "plain")]
    state: String,
    #[serde(default, deserialize_with = "known")]
    user: Option<User>,
    #[serde(default, deserialize_with = "plain")]
    head: Side,
    #[serde(default, deserialize_with = "plain")]
    base: Side,
    #[serde(default)]
    merged: Option<bool>,
    /// In a list, the only sign of a merge.
    #[serde(default)]
    merged_at: Option<String>,
    #[serde(default)]
    merge_commit_sha: Option<String>,
    #[serde(default, deserialize_with = "known")]
    updated_at: Option<String>,
}

#[derive(Default, Deserialize)]
struct Side {
    #[serde(default, deserialize_with = "plain")]
    sha: String,
    #[serde(default, deserialize_with = "plain")]
    r#ref: String,
}

/// A comment that the worker has written.
#[derive(Deserialize)]
struct Written {
    id: u64,
}

impl GitHub {
    pub(super) fn at(&self, rest: &str) -> String {
        format!("/repos/{}/{rest}", self.project)
    }

    /// Each forge's parameter for long pages.
    pub(super) fn pages(&self) -> &'static str {
        match self.kind {
            ForgeKind::GitHub => "per_page=100",
            _ => "limit=50",
        }
    }

    pub(super) async fn listed(&self, rest: &str) -> Result<Vec<Value>, ForgeError> {
        let found = self.http.list(&self.at(rest)).await?;
        found.ok_or_else(|| unseen(&self.project))
    }

    /// Before the first push, Forgejo answers for pull requests as if the repository were not
    /// visible. The repository itself tells whether it is only empty.
    async fn or_none(&self, pulls: Option<Vec<Value>>) -> Result<Vec<Value>, ForgeError> {
        if let Some(pulls) = pulls {
            return Ok(pulls);
        }
        let repository = self.http.get(&format!("/repos/{}", self.project)).await?;
        let is_empty = repository.is_some_and(|it| it.body["empty"] == true);
        is_empty.then(Vec::new).ok_or_else(|| unseen(&self.project))
    }
}

impl From<Pull> for ForgePullRequest {
    fn from(pull: Pull) -> Self {
        let merged = pull.merged.unwrap_or_else(|| pull.merged_at.is_some());
        let stage = match pull.state.as_str() {
            _ if merged => {
                PullRequestState::Merged(pull.merge_commit_sha.filter(|it| !it.is_empty()))
            }
            "closed" => PullRequestState::Closed,
            _ => PullRequestState::Open,
        };
        Self {
            number: pull.number,
            head: pull.head.sha,
            branch: pull.base.r#ref,
            reference: format!("refs/pull/{}/head", pull.number),
            author: account(pull.user),
            stage,
        }
    }
}

impl ForgeReader for GitHub {
    async fn whoami(&self) -> Result<Account, ForgeError> {
        self.http.whoami().await
    }

    async fn open_pull_requests(&self, branch: &str) -> Result<Vec<ListedPullRequest>, ForgeError> {
        // Gitea cannot filter by base branch, so pull requests against other branches are left out
        // here.
        let path = self.at(&format!("pulls?state=open&{}", self.pages()));
        let pulls = self.or_none(self.http.list(&path).await?).await?;
        let pulls = all::<Pull>(pulls)?.into_iter();
        let ours = pulls.filter(|pull| pull.base.r#ref == branch);
        let listed = ours.map(|pull| ListedPullRequest {
            number: pull.number,
            head: pull.head.sha,
            updated: pull.updated_at,
        });
        Ok(listed.collect())
    }

    async fn merged_pull_requests(
        &self,
        branch: &str,
    ) -> Result<Vec<ForgePullRequest>, ForgeError> {
        let order = match self.kind {
            ForgeKind::GitHub => "sort=updated&direction=desc",
            _ => "sort=recentupdate",
        };
        let path = self.at(&format!("pulls?state=closed&{order}&{}", self.pages()));
        let pulls = self.or_none(self.http.page(&path).await?).await?;
        let pulls = all::<Pull>(pulls)?;
        let ours = pulls.into_iter().filter(|pull| pull.base.r#ref == branch);
        let ours = ours.map(ForgePullRequest::from);
        Ok(ours
            .filter(|it| matches!(it.stage, PullRequestState::Merged(_)))
            .collect())
    }

    async fn pull_request(&self, number: u64) -> ForgeResult<ForgePullRequest> {
        let answer = self.http.get(&self.at(&format!("pulls/{number}"))).await?;
        let pull = answer.map(|answer| read::<Pull>(answer.body)).transpose()?;
        Ok(pull.map(ForgePullRequest::from))
    }

    async fn may_merge(&self, account: &Account, branch: &str) -> Result<MergeRight, ForgeError> {
        self.rights(account, branch).await
    }

    async fn comments(&self, pull_request: u64) -> Result<Vec<Comment>, ForgeError> {
        self.comments_of(pull_request).await
    }

    async fn comment(&self, pull_request: u64, id: u64) -> ForgeResult<Comment> {
        self.find_comment(pull_request, id).await
    }

    async fn hooks(&self) -> Result<Vec<Webhook>, ForgeError> {
        self.list_webhooks().await
    }

    async fn scopes(&self) -> Result<TokenScopes, ForgeError> {
        let answer = self.http.get("/user").await?;
        let answer = answer.ok_or_else(|| unseen("the token's account"))?;
        let header = |name: &str| {
            let value = answer.headers.get(name)?.to_str().ok()?;
            Some(value.to_owned())
        };
        let scopes = header("x-oauth-scopes").map(|scopes| {
            let scopes = scopes.split(',').map(str::trim);
            scopes
                .filter(|scope| !scope.is_empty())
                .map(str::to_owned)
                .collect()
        });
        Ok(TokenScopes {
            granted: scopes,
            expires: header("github-authentication-token-expiration"),
        })
    }
}

impl ForgeWriter for GitHub {
    async fn write_comment(&self, pull_request: u64, text: &str) -> Result<u64, ForgeError> {
        let path = self.at(&format!("issues/{pull_request}/comments"));
        let answer = self.http.once(&path, &json!({ "body": text })).await?;
        let answer = answer.ok_or_else(|| unseen("the pull request"))?;
        Ok(read::<Written>(answer.body)?.id)
    }

    async fn edit_comment(&self, _request: u64, id: u64, text: &str) -> ForgeResult<()> {
        let path = self.at(&format!("issues/comments/{id}"));
        let body = json!({ "body": text });
        let answer = self.http.put(Method::PATCH, &path, &body).await?;
        Ok(answer.map(drop))
    }

    async fn delete_comment(&self, _request: u64, id: u64) -> ForgeResult<()> {
        let path = self.at(&format!("issues/comments/{id}"));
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
            CommitState::Failure => "failure",
            CommitState::Error => "error",
        };
        let mut body = json!({
            "state": state, "description": status.description, "context": status.context,
        });
        if let Some(link) = link {
            body["target_url"] = link.into();
        }
        let path = self.at(&format!("statuses/{commit}"));
        let answer = self.http.put(Method::POST, &path, &body).await?;
        answer.map(drop).ok_or_else(|| unseen("the commit"))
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

impl ForgeSetup for GitHub {
    async fn prove(&self, me: &Account, branch: &str) -> Result<Vec<TokenCheck>, ForgeError> {
        self.proof(me, branch).await
    }

    async fn test_hook(&self, id: u64) -> Result<TestDelivery, ForgeError> {
        self.test(id).await
    }
}
