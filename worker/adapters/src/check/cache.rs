//! Results of earlier checks, under the digest of everything that the check could see, so that a
//! small change repeats only the checks that it affects. The cache keeps only results of programs
//! that ended by themselves, because a timeout or a missing program may not happen again. Its size
//! is limited, because the worker runs for months.

use std::collections::{BTreeMap, VecDeque};

use parking_lot::Mutex;
use windlass_model::ids::Digest;

const MAX_ENTRIES: usize = 2000;
const MAX_BYTES: usize = 4 * 1024 * 1024;

#[derive(Debug, Default)]
pub struct CheckCache {
    inner: Mutex<Inner>,
}

#[derive(Debug, Default)]
struct Inner {
    /// Exit status and output.
    results: BTreeMap<Digest, (i32, String)>,
    oldest_first: VecDeque<Digest>,
    bytes: usize,
}

impl CheckCache {
    pub(super) fn get(&self, key: &Digest) -> Option<(i32, String)> {
        self.inner.lock().results.get(key).cloned()
    }

    pub(super) fn put(&self, key: Digest, status: i32, output: &str) {
        let mut inner = self.inner.lock();
        let entry = (status, output.to_owned());
        if inner.results.insert(key, entry).is_some() {
            return;
        }
        inner.bytes += output.len();
        inner.oldest_first.push_back(key);
        while inner.results.len() > MAX_ENTRIES || inner.bytes > MAX_BYTES {
            let Some(oldest) = inner.oldest_first.pop_front() else {
                return;
            };
            if let Some((_, output)) = inner.results.remove(&oldest) {
                inner.bytes -= output.len();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_is_forgotten_when_there_is_too_much() {
        let cache = CheckCache::default();
        let long = "x".repeat(60 * 1024);
        let key = |n: usize| Digest::of(&n.to_be_bytes());
        for n in 0..100 {
            cache.put(key(n), 0, &long);
        }
        assert_eq!(cache.get(&key(0)), None);
        assert_eq!(cache.get(&key(99)), Some((0, long)));
        for n in 0..MAX_ENTRIES + 10 {
            cache.put(key(1000 + n), 1, "");
        }
        let inner = cache.inner.lock();
        assert!(inner.results.len() <= MAX_ENTRIES && inner.bytes <= MAX_BYTES);
    }
}
