//! Caches the token's account, which is needed often and changes only with the token's file.

use std::fmt;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::ports::forge::Account;

/// An account may be renamed, so it is read again after this time.
const MAX_AGE: Duration = Duration::from_secs(600);

#[derive(Default)]
pub(super) struct KnownAccount(Mutex<Option<(u64, Instant, Account)>>);

impl fmt::Debug for KnownAccount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Known").finish_non_exhaustive()
    }
}

impl KnownAccount {
    pub(super) fn get(&self, token: &str) -> Option<Account> {
        let known = self.0.lock();
        let (of, at, account) = known.as_ref()?;
        (*of == hash(token) && at.elapsed() < MAX_AGE).then(|| account.clone())
    }

    pub(super) fn remember(&self, token: &str, account: Account) {
        *self.0.lock() = Some((hash(token), Instant::now(), account));
    }
}

/// Only a hash of the token is kept.
fn hash(token: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    token.hash(&mut hasher);
    hasher.finish()
}
