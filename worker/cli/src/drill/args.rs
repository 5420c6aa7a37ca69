//! The arguments of `windlass drill`.

use std::time::Duration;

use clap::Args;
use jiff::SignedDuration;
use windlass_model::ids::NodeName;

#[derive(Debug, Args)]
pub(crate) struct DrillArgs {
    /// The node to isolate.
    #[arg(required_unless_present = "plan")]
    pub(super) node: Option<NodeName>,
    /// List the single points of failure in the definitions, and connect to no node.
    #[arg(long, conflicts_with_all = ["duration", "yes"])]
    pub(super) plan: bool,
    /// How long the node is isolated, from 20s to 10m.
    #[arg(long, default_value = "60s", value_parser = duration)]
    pub(super) duration: Duration,
    /// Do not ask for confirmation.
    #[arg(long, short)]
    pub(super) yes: bool,
}

/// In less time, services do not even notice the loss.
fn duration(text: &str) -> Result<Duration, &'static str> {
    match text.parse::<SignedDuration>().map(|time| time.as_secs()) {
        Ok(seconds @ 20..=600) => Ok(Duration::from_secs(seconds.unsigned_abs())),
        _ => Err("write a duration from `20s` to `10m`"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_duration_is_bounded() {
        assert_eq!(duration("1m 30s"), Ok(Duration::from_secs(90)));
        for text in ["19s", "601s", "-1m", "60", "1h", ""] {
            assert!(duration(text).is_err(), "{text}");
        }
    }
}
