//! What `windlass retry` and `windlass accept-rewind` say: the worker does the rest.

use windlass_engine::acceptance::is_implied;
use windlass_model::model::regressions::RegressionId;

use super::message::{Level, Message, Step, Text};

/// The reply to `windlass accept`.
pub fn accepted(commit: &str, entries: &[RegressionId]) -> Message {
    let headline = Text::from("Accepted for ").join(Text::commit(commit, ""));
    let message = Message::new(Level::Fine, headline.words(" only."));
    let lines = entries
        .iter()
        .filter(|entry| !is_implied(entry, entries))
        .map(|entry| Text::fill("- {}", [&entry.to_string()]));
    lines.fold(message, Message::option)
}

/// `freed`: how many bundles had gone back; `last`: the commit of the one that did last.
pub fn retried(cluster: &str, freed: usize, last: Option<(&str, &str)>) -> Message {
    let headline = match (freed, last) {
        (0, _) => {
            let text = format!("Nothing of {cluster} was quarantined. The worker checks it again.");
            return Message::new(Level::Fine, text);
        }
        (_, Some((id, subject))) => Text::commit(id, subject).words(" is retried."),
        (_, None) => format!("The newest commit of {cluster} is retried.").into(),
    };
    Message::new(Level::Fine, headline).option(follow())
}

pub fn rewind_accepted(cluster: &str, commit: &str) -> Message {
    let text = Text::from(format!("{cluster} follows its branch to ")).name(commit);
    let headline = text.words(" when the branch points there.");
    Message::new(Level::Fine, headline).option(follow())
}

/// The worker's machine may have no checkout.
fn follow() -> Step {
    Step::new("Follow it in a checkout:").command("windlass status")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_retry_names_the_commit() {
        let last = Some(("a54a0df0123", "Open the shop"));
        let said = [
            retried("example", 1, last),
            retried("example", 2, None),
            retried("example", 0, last),
        ];
        let said = said.map(|message| message.headline.plain());
        assert_eq!(
            said,
            [
                "a54a0df \"Open the shop\" is retried.",
                "The newest commit of example is retried.",
                "Nothing of example was quarantined. The worker checks it again.",
            ]
        );
    }
}
