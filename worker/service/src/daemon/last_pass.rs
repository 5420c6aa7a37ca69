//! Folds a burst of webhooks. While the newest commit is refused, each of them would otherwise
//! plan it again, and wait again for every unreachable node.

use jiff::Timestamp;
use windlass_adapters::queue::{Event, EventKind};

/// The latest reconciliation after a push that ended in a report.
#[derive(Debug, Clone)]
pub(super) struct LastPass {
    pub(super) started: Timestamp,
    pub(super) commit: String,
}

impl LastPass {
    /// Whether this is a webhook that was already waiting when the pass began.
    pub(super) fn covers(&self, event: &Event) -> bool {
        event.kind == EventKind::Moved
            && event.source.starts_with("/hooks/")
            && event.time < self.started
    }
}

#[cfg(test)]
mod tests {
    use windlass_model::ids::ClusterName;

    use super::*;

    #[test]
    fn a_pass_covers_only_earlier_webhooks() {
        let cluster: ClusterName = "example".parse().unwrap();
        let pass = LastPass {
            started: Timestamp::from_second(10).unwrap(),
            commit: String::new(),
        };
        for (kind, source, second, expected) in [
            (EventKind::Moved, "/hooks/git", 9, true),
            (EventKind::Moved, "/hooks/git", 11, false),
            (EventKind::Moved, "/cli", 9, false),
            (EventKind::Sweep, "/hooks/git", 9, false),
        ] {
            let mut event = Event::new(kind, source, &cluster, "1");
            event.time = Timestamp::from_second(second).unwrap();
            assert_eq!(pass.covers(&event), expected, "{event:?}");
        }
    }
}
