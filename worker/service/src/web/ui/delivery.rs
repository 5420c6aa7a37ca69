//! Says why notifications do not arrive, which they cannot say themselves.

use jiff::ZonedDateTime;
use windlass_adapters::store::Store;
use windlass_report::report::times::moment;

/// Safe as HTML: a target's name has only letters, digits, `-`, `_` and `/`.
pub(super) async fn warnings(store: &Store) -> Vec<String> {
    let muted = store.muted_until().await.ok().flatten().map(|until| {
        let until = moment(until, &ZonedDateTime::now());
        format!(
            "The hourly limit mutes some notifications until {until}; urgent alerts are still sent."
        )
    });
    let dropped = store.failing_targets().into_iter().map(|target| {
        format!(
            "The last notification to {target} could not be delivered; the worker's log shows why."
        )
    });
    muted.into_iter().chain(dropped).collect()
}
