//! Maps errors of a forge to event errors. None is the pull request's fault, so the event is
//! retried.

use windlass_adapters::ports::forge::ForgeError;
use windlass_model::codes::git as codes;

use crate::pipeline::error::EventError;

/// Also logs what only an operator can correct.
pub(crate) fn of_forge(error: ForgeError) -> EventError {
    let words = error.to_string();
    match error {
        ForgeError::Token(_) => {
            let code = codes::FORGE_DENIED;
            tracing::error!(%code, "{words}; replace the token's file, no restart is needed");
            EventError::Retry(words)
        }
        ForgeError::Denied(_) => {
            let code = codes::FORGE_DENIED;
            tracing::error!(%code, "{words}; run `windlass forge check` to see what the account or its token lacks");
            EventError::Retry(words)
        }
        // The poller logs it, once.
        ForgeError::Moved(_) => EventError::Retry(words),
        ForgeError::Away {
            again: Some(again), ..
        } => EventError::RetryAfter(again, words),
        ForgeError::Away { again: None, .. } => EventError::Retry(words),
        ForgeError::Refused(_) => EventError::Failed(anyhow::Error::new(error)),
    }
}
