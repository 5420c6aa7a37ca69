//! What a turn reports of its visitors' requests. A route has only plain characters, so it can stand
//! in the stored message.

use std::collections::BTreeMap;

use windlass_engine::regression::Regression;
use windlass_engine::roll::{RollEvent, TurnAction};
use windlass_engine::traffic::{Control, FailingRoute, Suspicion};
use windlass_model::ids::NodeName;
use windlass_model::reason::ExplainedFailure;

use super::failed_of;
use super::route::requests_for;
use crate::report::message::Text;
use crate::report::node_list::MOST_NAMES;

/// "23 of 23 requests for POST /orders/* of shop failed".
fn failures(found: &FailingRoute) -> String {
    let requests = requests_for(&found.scope, &found.worst, found.site.as_str());
    format!("{} {} failed", failed_of(found.after), requests.plain())
}

/// One sentence for each edge whose requests the soaks have missed.
pub(crate) fn unjudged(uncounted: &BTreeMap<NodeName, String>) -> impl Iterator<Item = Text> {
    uncounted.iter().take(MOST_NAMES).map(|(edge, why)| {
        let words =
            format!("Requests at {edge} are missing, so their failures could not stop this roll: ");
        Text::from(words).join(Text::told(why)).ended()
    })
}

/// Why a soak takes longer.
pub fn awaited(suspicion: &Suspicion) -> String {
    match suspicion {
        Suspicion::Failing(found) => failures(found),
        Suspicion::Hanging { site, requests: 1 } => {
            format!("a request for {site} has no answer yet")
        }
        Suspicion::Hanging { site, requests } => {
            format!("{requests} requests for {site} have no answer yet")
        }
    }
}

/// The turn's failure, as a regression that can be accepted. `error`: the stack, and the last error in its log.
pub fn soak_failure(
    node: &NodeName,
    found: &FailingRoute,
    error: Option<(&str, &str)>,
) -> RollEvent {
    let (after, before) = (failures(found), failed_of(found.before));
    let (place, against) = match &found.control {
        Control::Past => (node, format!("against {before} before")),
        Control::OldContainer(place) => (place, format!("against {before} with the old version")),
    };
    let message = match error {
        Some((stack, cause)) => ExplainedFailure {
            headline: &format!("{after} on {place}, {against}"),
            cause,
            command: Some(&format!("windlass app logs {stack} --failed")),
            remedy: None,
        }
        .as_fatal(),
        None => format!("{place}: {after}, {against}"),
    };
    RollEvent::Failed {
        node: node.clone(),
        act: TurnAction::Soak,
        what: Regression::FAILURE.to_owned(),
        message,
        log: vec![Regression::entry(&found.id(), &format!("{place}: {after}"))],
        culprit: None,
    }
}
