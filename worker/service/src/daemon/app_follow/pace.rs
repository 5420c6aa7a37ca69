//! Decides when a source is queried, and when its new version is released.

use std::time::{Duration, Instant};

use windlass_adapters::registry::is_docker_hub;
use windlass_model::model::compose_syntax::ImageName;

use super::rule::FollowedSource;

/// A version must stay this long, so that quick pushes make one release.
pub(super) const QUIET: Duration = Duration::from_secs(5);
/// A branch that is never quiet is released after this time.
const LONGEST_BURST: Duration = Duration::from_mins(1);
const DOCKER_HUB: Duration = Duration::from_mins(15);
const LONGEST_RETRY: Duration = Duration::from_mins(10);

/// The newest version of a source.
#[derive(Debug, Clone)]
pub(super) struct Sighting {
    pub(super) version: String,
    pub(super) first_seen: Instant,
    pub(super) last_seen: Instant,
    burst_began: Instant,
}

impl Sighting {
    pub(super) fn after(before: Option<Self>, version: String, now: Instant) -> Self {
        match before {
            Some(same) if same.version == version => Self {
                last_seen: now,
                ..same
            },
            other => Self {
                version,
                first_seen: now,
                last_seen: now,
                burst_began: other
                    .filter(|it| !it.is_settled() && now - it.first_seen < 2 * QUIET)
                    .map_or(now, |it| it.burst_began),
            },
        }
    }

    pub(super) fn is_settled(&self) -> bool {
        self.last_seen - self.first_seen >= QUIET
            || self.last_seen - self.burst_began >= LONGEST_BURST
    }
}

/// The time between two queries. `poll` is that of the cluster's own branch.
pub(super) fn interval(source: &FollowedSource, poll: Duration) -> Duration {
    match source {
        FollowedSource::Branch(_) => poll,
        FollowedSource::Image(image) if is_docker_hub(ImageName::parse(image).registry) => {
            DOCKER_HUB.max(poll)
        }
        FollowedSource::Image(_) => 5 * poll,
    }
}

/// The delay after this many failures in a row.
pub(super) fn retry(failures: u32) -> Duration {
    Duration::from_secs(2_u64.saturating_pow(failures)).min(LONGEST_RETRY)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The first second in which a branch is settled that moves every second until `last_push`.
    fn settled_at(last_push: u64) -> Option<u64> {
        let (start, mut seen) = (Instant::now(), None);
        (0..100).find(|second| {
            let now = start + Duration::from_secs(*second);
            let next = Sighting::after(seen.take(), last_push.min(*second).to_string(), now);
            seen.insert(next).is_settled()
        })
    }

    #[test]
    fn quick_pushes_make_one_release_but_cannot_delay_it_for_ever() {
        assert_eq!([0, 10, 99].map(settled_at), [5, 15, 60].map(Some));
    }
}
