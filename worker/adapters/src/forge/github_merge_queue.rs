//! GitHub's merge queue makes a commit for each queued pull request, and waits for the required
//! statuses on that commit. It gets a copy of the request's status. Everything is read from GitHub,
//! so any worker can do this, also one that did not preview the request.

use reqwest::Method;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::github::GitHub;
use super::json::{all, escaped, unseen};
use crate::ports::forge::{ForgeError, ForgeReader as _, PullRequestState};

/// The queue's branches are `gh-readonly-queue/BRANCH/pr-NUMBER-BASE`.
const PREFIX: &str = "heads/gh-readonly-queue";

#[derive(Deserialize)]
struct Reference {
    r#ref: String,
    object: Commit,
}

#[derive(Deserialize)]
struct Commit {
    sha: String,
}

pub(super) struct MergeQueueEntry {
    pull_request: u64,
    commit: String,
}

#[derive(PartialEq, Deserialize, Serialize)]
struct Status {
    context: String,
    state: String,
    description: Option<String>,
    target_url: Option<String>,
}

impl GitHub {
    pub(super) async fn update_merge_queue(
        &self,
        branch: &str,
        context: &str,
    ) -> Result<(), ForgeError> {
        for entry in self.merge_queue(branch).await?.unwrap_or_default() {
            // Once the pull request is merged, the commit is the branch's, and has the roll's
            // status.
            let pull_request = self.pull_request(entry.pull_request).await?;
            let pull_request =
                pull_request.filter(|it| it.stage == PullRequestState::Open && it.branch == branch);
            let Some(pull_request) = pull_request else {
                continue;
            };
            let Some(status) = self.latest_status(&pull_request.head, context).await? else {
                continue;
            };
            if self.latest_status(&entry.commit, context).await?.as_ref() != Some(&status) {
                let path = self.at(&format!("statuses/{}", entry.commit));
                let answer = self.http.put(Method::POST, &path, &json!(status)).await?;
                answer.ok_or_else(|| unseen("the merge queue's commit"))?;
            }
        }
        Ok(())
    }

    /// `None` if the token may not list branches, which it need not where there is no queue.
    pub(super) async fn merge_queue(
        &self,
        branch: &str,
    ) -> Result<Option<Vec<MergeQueueEntry>>, ForgeError> {
        let parts: Vec<String> = branch.split('/').map(escaped).collect();
        let path = format!("git/matching-refs/{PREFIX}/{}/pr-", parts.join("/"));
        // A queue builds at most 100 commits at once.
        let path = self.at(&format!("{path}?{}", self.pages()));
        let references = match self.http.page(&path).await {
            Ok(Some(references)) => all::<Reference>(references)?,
            Ok(None) | Err(ForgeError::Denied(_)) => return Ok(None),
            Err(error) => return Err(error),
        };
        let prefix = format!("refs/{PREFIX}/{branch}/pr-");
        let entries = references.into_iter().filter_map(|reference| {
            let (number, _) = reference.r#ref.strip_prefix(&prefix)?.split_once('-')?;
            Some(MergeQueueEntry {
                pull_request: number.parse().ok()?,
                commit: reference.object.sha,
            })
        });
        Ok(Some(entries.collect()))
    }

    async fn latest_status(
        &self,
        commit: &str,
        context: &str,
    ) -> Result<Option<Status>, ForgeError> {
        let path = format!("commits/{commit}/statuses?{}", self.pages());
        // The newest comes first.
        let mut statuses = all::<Status>(self.listed(&path).await?)?.into_iter();
        Ok(statuses.find(|status| status.context == context))
    }
}
