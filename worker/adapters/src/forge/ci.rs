//! Reads whether a commit's CI jobs have passed on one branch. Forges also list the commit's jobs of
//! other branches, tags and schedules, and runs that a later run has replaced.

use std::collections::BTreeMap;

use serde_json::Value;
use windlass_engine::follower::{CiStatus, CiVerdict};
use windlass_report::preview::ForgeKind;

use super::github::GitHub;
use super::gitlab::GitLab;
use super::json::{escaped, unseen};
use crate::ports::forge::ForgeError;

const MOST_PAGES: u32 = 20;
const LONGEST_NAME: usize = 100;
/// GitLab's pipelines of a push, of "Run pipeline", and of statuses that another CI has set.
const PIPELINE_SOURCES: [&str; 3] = ["push", "web", "external"];

impl GitHub {
    /// Commit statuses have no branch, so all of them count.
    pub(super) async fn ci(
        &self,
        commit: &str,
        branch: Option<&str>,
    ) -> Result<CiStatus, ForgeError> {
        let mut jobs = self
            .wrapped_list(&format!("commits/{commit}/status?"), "statuses")
            .await?;
        if self.kind == ForgeKind::GitHub {
            // Actions sets no statuses, and fine-grained tokens cannot read its check runs.
            let path = format!(
                "actions/runs?head_sha={commit}&{}",
                filter("branch", branch)
            );
            jobs.extend(current_runs(
                self.wrapped_list(&path, "workflow_runs").await?,
            ));
        }
        Ok(worst(&jobs))
    }

    /// All pages of a list that is below `key` in each response.
    async fn wrapped_list(&self, path: &str, key: &str) -> Result<Vec<Value>, ForgeError> {
        let mut all = Vec::new();
        for page in 1..=MOST_PAGES {
            let path = self.at(&format!("{path}{}&page={page}", self.pages()));
            let response = self.http.get(&path).await?;
            let body = response.ok_or_else(|| unseen("the commit"))?.body;
            match body[key].as_array() {
                Some(items) if !items.is_empty() => all.extend_from_slice(items),
                _ => break,
            }
            // Gitea and Forgejo may count only this page.
            if self.kind == ForgeKind::GitHub && body["total_count"] == all.len() {
                break;
            }
        }
        Ok(all)
    }
}

impl GitLab {
    /// The pipeline's own status is of no use, because the worker's statuses are part of it.
    pub(super) async fn ci(
        &self,
        commit: &str,
        branch: Option<&str>,
    ) -> Result<CiStatus, ForgeError> {
        let query = format!("{}per_page=100", filter("ref", branch));
        let pipelines = self
            .listed(&format!("pipelines?sha={commit}&{query}"))
            .await?;
        let Some(pipeline) = pipelines
            .iter()
            .filter(|it| {
                PIPELINE_SOURCES
                    .iter()
                    .any(|source| it["source"] == *source)
            })
            .max_by_key(|it| it["id"].as_u64())
        else {
            return Ok(CiStatus::default());
        };
        let path = format!("repository/commits/{commit}/statuses?{query}");
        let mut jobs = self.listed(&path).await?;
        // The parameter of this name needs GitLab 17.9.
        jobs.retain(|job| job["pipeline_id"].is_null() || job["pipeline_id"] == pipeline["id"]);
        if jobs.is_empty() {
            // It was skipped, is being created, or has an invalid definition.
            return Ok(CiStatus {
                verdict: verdict(pipeline),
                job: format!("pipeline {}", pipeline["id"]),
            });
        }
        Ok(worst(&jobs))
    }
}

/// A part of a query, with its `&`.
fn filter(key: &str, branch: Option<&str>) -> String {
    branch.map_or_else(String::new, |name| format!("{key}={}&", escaped(name)))
}

/// The newest run of each workflow that the push has started. A manual run replaces such a run;
/// manual runs of other workflows count only if the push has started none.
fn current_runs(mut runs: Vec<Value>) -> Vec<Value> {
    runs.sort_by_key(|run| run["id"].as_u64());
    let has_push = runs.iter().any(|run| run["event"] == "push");
    let mut newest = BTreeMap::new();
    for run in runs {
        let workflow = run["workflow_id"].as_u64();
        let is_manual = run["event"] == "workflow_dispatch";
        if run["event"] == "push" || (is_manual && (!has_push || newest.contains_key(&workflow))) {
            newest.insert(workflow, run);
        }
    }
    newest.into_values().collect()
}

fn worst(jobs: &[Value]) -> CiStatus {
    let required = jobs
        .iter()
        .filter(|job| !name(job).starts_with("windlass/") && job["allow_failure"] != true);
    // A job that waits for an earlier stage explains less than one that runs.
    let worst = required.max_by_key(|job| (verdict(job), job["status"] != "created"));
    worst.map_or_else(CiStatus::default, |job| CiStatus {
        verdict: verdict(job),
        job: name(job).chars().take(LONGEST_NAME).collect(),
    })
}

fn name(job: &Value) -> &str {
    first(job, &["context", "name", "path"])
}

fn verdict(job: &Value) -> CiVerdict {
    match first(job, &["conclusion", "state", "status"]) {
        "skipped" | "neutral" => CiVerdict::Absent,
        "success" => CiVerdict::Passed,
        "action_required" | "waiting" | "manual" => CiVerdict::Blocked,
        "failure" | "failed" | "error" | "warning" | "canceled" | "cancelled" | "timed_out"
        | "startup_failure" | "stale" => CiVerdict::Failed,
        _ => CiVerdict::Running,
    }
}

fn first<'a>(job: &'a Value, keys: &[&str]) -> &'a str {
    let text = keys.iter().find_map(|key| job[*key].as_str());
    text.unwrap_or_default()
}
