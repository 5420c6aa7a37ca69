//! Has a child process commit and push one release, within limits of time and file size.

use std::fs;

use anyhow::Result;
use windlass_adapters::git::remote::access_to;
use windlass_adapters::git::transport::GitSettings;
use windlass_model::model::follow_rule::{self, FollowRule};

use super::context::{FollowContext, absolute, isolated, printed};
use super::history;
use super::order::{COMMAND, ReleaseFailure, ReleaseOrder, ReleaseTarget};
use super::problem::FollowProblem;
use super::upstream::SourceAccess;
use crate::daemon::certificates::remote_of;

/// `version` is the source's `newest` version or an ancestor of it. `queried_at` is a commit of the
/// cluster that is older than that query. Returns no failure if another push came first: the next
/// pass decides again.
pub(super) async fn run(
    context: &FollowContext,
    rule: &FollowRule,
    (version, newest, queried_at): (&str, &str, Option<&str>),
    upstream: &SourceAccess,
) -> Result<Option<ReleaseFailure>, FollowProblem> {
    let _alone = context.releasing.lock().await;
    let Some(base) = base_for(context, rule, version).await? else {
        return Ok(None);
    };
    // Another worker may have released a newer version while this one waited.
    if queried_at != Some(base.as_str()) && upstream.newest().await? != newest {
        return Ok(None);
    }
    Ok(push(context, rule, (version, base), upstream).await?)
}

/// The cluster's newest commit, if that still has the rule and lacks the version.
async fn base_for(
    context: &FollowContext,
    rule: &FollowRule,
    version: &str,
) -> Result<Option<String>> {
    let source = &context.deployer.reconciler.pipeline.source;
    let base = source.fetch_once().await?;
    let rules = follow_rule::all(&source.snapshot(&base).await?).remove(&rule.stack);
    let is_current = matches!(rules, Some(Ok(rules)) if rules.contains(rule));
    let is_due = is_current && !history::has(context, &base, rule, version).await?;
    Ok(is_due.then_some(base))
}

async fn push(
    context: &FollowContext,
    rule: &FollowRule,
    (version, base): (&str, String),
    upstream: &SourceAccess,
) -> Result<Option<ReleaseFailure>> {
    let reconciler = &context.deployer.reconciler;
    let source = &reconciler.pipeline.source;
    // A killed worker leaves its clones behind.
    drop(tokio::fs::remove_dir_all(context.scratch()).await);
    fs::create_dir_all(context.scratch())?;
    let scratch = tempfile::tempdir_in(context.scratch())?;
    let transport = access_to(&remote_of(&context.config, &context.cluster.repository)).open()?;
    let querying = move || (transport.settings_for_clone(), transport);
    // The settings name files that exist while the transport is open.
    let (settings, _transport) = tokio::task::spawn_blocking(querying).await?;
    let order = ReleaseOrder {
        rule: rule.clone(),
        version: version.to_owned(),
        application: upstream.git.clone(),
        cluster: target(context, settings),
        base,
        mirror: absolute(&source.mirror_dir()),
        scratch: scratch.path().canonicalize()?,
    };
    let file = order.scratch.join("order.json");
    fs::write(&file, serde_json::to_vec(&order)?)?;
    let mut child = isolated("prlimit", 600);
    child.args([
        "--fsize=1073741824",
        "--core=0",
        &format!("/proc/{}/exe", std::process::id()),
        COMMAND,
    ]);
    child
        .arg("-C")
        .arg(order.clone_dir().join(&order.cluster.folder));
    let reply = printed(child.arg(file)).await;
    let reply = reply.and_then(|text| Ok(serde_json::from_str::<Option<ReleaseFailure>>(&text)?));
    if matches!(reply, Ok(None)) {
        tracing::info!(cluster = %reconciler.cluster, stack = rule.stack, version, "pushed a release");
        reconciler.roller.newer_commit.poll_now();
    }
    tokio::task::spawn_blocking(|| drop(scratch)).await?;
    let Some(failure) = reply? else {
        return Ok(None);
    };
    let has_moved = source.fetch_once().await? != order.base;
    Ok((!has_moved).then_some(failure))
}

fn target(context: &FollowContext, settings: GitSettings) -> ReleaseTarget {
    let repository = &context.cluster.repository;
    ReleaseTarget {
        url: repository.url.value.clone(),
        branch: repository.branch.clone(),
        folder: repository.path.trim_matches('/').to_owned(),
        settings,
        node_key: context.config.ssh.identity_file.as_deref().map(absolute),
    }
}
