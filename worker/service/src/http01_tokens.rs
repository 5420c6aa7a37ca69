//! The answers to HTTP-01 challenges, for `GET /.well-known/acme-challenge/<token>`. Kept in memory
//! only: after a restart the worker reads them from the entries of its active orders.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;

/// Token → answer. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub(crate) struct Http01Tokens(Arc<Mutex<BTreeMap<String, String>>>);

impl Http01Tokens {
    pub(crate) fn key_authorization(&self, token: &str) -> Option<String> {
        self.0.lock().get(token).cloned()
    }

    /// Serves these answers until the returned guard is dropped.
    #[must_use]
    pub(crate) fn give(&self, answers: impl IntoIterator<Item = (String, String)>) -> TokenGuard {
        let answers: Vec<(String, String)> = answers.into_iter().collect();
        let tokens = answers.iter().map(|(token, _)| token.clone()).collect();
        self.0.lock().extend(answers);
        TokenGuard {
            all: self.clone(),
            tokens,
        }
    }
}

/// Answers that are served while this lives.
#[derive(Debug)]
pub(crate) struct TokenGuard {
    all: Http01Tokens,
    tokens: Vec<String>,
}

impl Drop for TokenGuard {
    fn drop(&mut self) {
        let mut all = self.all.0.lock();
        for token in &self.tokens {
            all.remove(token);
        }
    }
}
