//! Derives a follower's settings from its rule.

use std::time::Duration;

use windlass_adapters::registry::is_docker_hub;
use windlass_engine::follower::FollowSettings;
use windlass_model::model::compose_syntax::ImageName;
use windlass_model::model::follow_rule::{FollowRule, FollowedSource};
use windlass_model::model::git_address::{is_near, server_of};

const BRANCH: Duration = Duration::from_secs(10);
/// More branches at one server share its limit. A poll is two requests, so these make 2,160 an
/// hour, of the 5,000 that GitLab.com has announced for a free account.
const BRANCHES_AT_FULL_PACE: usize = 3;
const REGISTRY: Duration = Duration::from_mins(1);
const DOCKER_HUB: Duration = Duration::from_mins(15);
/// An owner who sets a `poll` above its default wants few requests.
const DEFAULT_POLL: Duration = Duration::from_mins(1);

/// Host and port; empty for a folder.
pub(super) fn server(source: &FollowedSource) -> &str {
    match source {
        FollowedSource::Branch(branch) => server_of(&branch.url).rsplit('/').next().unwrap_or(""),
        FollowedSource::Image(image) => ImageName::parse(image).registry,
    }
}

/// `poll` is that of the cluster's own branch, and `followers` counts those of the same server.
pub(super) fn of_rule(rule: &FollowRule, poll: Duration, followers: usize) -> FollowSettings {
    let branch = rule.branch();
    FollowSettings {
        poll,
        query_interval: query_interval(server(&rule.source), branch.is_some(), poll, followers),
        waits_for_ci: branch.is_some_and(|branch| branch.wait_for_ci),
        needs_statuses: branch.is_some_and(|branch| branch.forge.is_some()),
    }
}

fn query_interval(server: &str, is_git: bool, poll: Duration, followers: usize) -> Duration {
    let shares = u32::try_from(followers.div_ceil(BRANCHES_AT_FULL_PACE)).unwrap_or(u32::MAX);
    let own = match is_git {
        _ if server.is_empty() || is_near(server) => poll.min(BRANCH),
        true => BRANCH * shares.max(1),
        false if is_docker_hub(server) => DOCKER_HUB,
        false => REGISTRY,
    };
    match poll > DEFAULT_POLL {
        true => own.max(poll),
        false => own,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_outside_source_has_its_own_interval() {
        for (server, is_git, poll, followers, seconds) in [
            ("github.com", true, 1, 1, 10),
            ("github.com", true, 60, 3, 10),
            ("gitlab.com", true, 10, 7, 30),
            ("github.com", true, 3600, 1, 3600),
            ("127.0.0.1:3000", true, 2, 9, 2),
            ("127.0.0.1:3000", true, 60, 9, 10),
            ("", true, 1, 1, 1),
            ("", true, 3600, 1, 3600),
            ("ghcr.io", false, 10, 9, 60),
            ("docker.io", false, 10, 1, 900),
        ] {
            let found = query_interval(server, is_git, Duration::from_secs(poll), followers);
            assert_eq!(found.as_secs(), seconds, "{server} at {poll}");
        }
    }
}
