//! Finds a stack's releases in the history of the cluster's branch.

use std::path::Path;
use std::time::Duration;

use anyhow::Result;
use jiff::Timestamp;
use windlass_engine::follower::LatestRelease;
use windlass_model::model::follow_rule::{FollowRule, FollowedSource};

use super::context::{FollowContext, absolute, isolated, printed};
use super::order::{COMPOSE_TRAILER, RELEASE_TRAILER};

/// The worker's last release by this rule.
pub(super) async fn latest(
    context: &FollowContext,
    head: &str,
    rule: &FollowRule,
) -> Result<Option<LatestRelease<String>>> {
    let trailer = format!("{RELEASE_TRAILER}{} ", rule.stack);
    let pattern = match &rule.source {
        FollowedSource::Branch(_) => format!("--grep=^{trailer}[0-9a-f]*$"),
        FollowedSource::Image(image) => format!("--grep=^{trailer}{image}@"),
    };
    let Some(mut release) = parse(&newest(context, &[&pattern, head]).await?, &trailer, rule)
    else {
        return Ok(None);
    };
    release.commit = newest(
        context,
        &[
            "--format=%H",
            &release.commit,
            "--",
            &compose_path(context, rule),
        ],
    )
    .await?;
    Ok(Some(release))
}

/// Whether the stack has ever had this version, also through `app add` or `app release`.
pub(super) async fn has(
    context: &FollowContext,
    head: &str,
    rule: &FollowRule,
    version: &str,
) -> Result<bool> {
    let trailer = format!("--grep={RELEASE_TRAILER}{} {version}", rule.stack);
    let written = match rule.source {
        FollowedSource::Branch(_) => format!("-S#{version}"),
        FollowedSource::Image(_) => format!("-S{version}"),
    };
    Ok(!newest(context, &["--fixed-strings", &trailer, head])
        .await?
        .is_empty()
        || !newest(
            context,
            &[&written, head, "--", &compose_path(context, rule)],
        )
        .await?
        .is_empty())
}

/// The newest commit that has changed the stack's folder.
pub(super) async fn last_change(
    context: &FollowContext,
    head: &str,
    rule: &FollowRule,
) -> Result<String> {
    let file = compose_path(context, rule);
    let folder = file.rsplit_once('/').map_or(".", |(folder, _)| folder);
    newest(context, &["--format=%H", head, "--", folder]).await
}

fn compose_path(context: &FollowContext, rule: &FollowRule) -> String {
    let folder = Path::new(context.cluster.repository.path.trim_matches('/'));
    folder.join(&rule.file).display().to_string()
}

async fn newest(context: &FollowContext, filter: &[&str]) -> Result<String> {
    let mirror = context.deployer.reconciler.pipeline.source.mirror_dir();
    let mut git = isolated("git", 120);
    git.arg("--git-dir").arg(absolute(&mirror));
    printed(
        git.args(["log", "--max-count=1", "--format=%H %ct%n%b"])
            .args(filter),
    )
    .await
}

fn parse(text: &str, trailer: &str, rule: &FollowRule) -> Option<LatestRelease<String>> {
    let (id, time) = text.lines().next()?.split_once(' ')?;
    let value = |key: &str| {
        text.lines()
            .find_map(|line| line.strip_prefix(key))
            .map(str::to_owned)
    };
    let time = Timestamp::from_second(time.parse().ok()?).ok()?;
    let synced = rule.branch().and_then(|it| it.compose_blob.as_ref());
    let blobs = value(COMPOSE_TRAILER).zip(synced);
    Some(LatestRelease {
        commit: id.to_owned(),
        version: value(trailer)?,
        // Another worker's clock may be ahead.
        age: Duration::try_from(Timestamp::now().duration_since(time)).unwrap_or_default(),
        changes_compose: blobs.is_some_and(|(released, synced)| released != *synced),
    })
}
