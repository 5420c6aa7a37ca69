//! Exponential backoff from a stored count of failures.

use std::ops::Add;

/// Enough to take a nanosecond beyond any limit.
const MOST_DOUBLINGS: u32 = 64;

/// `first`, doubled so many `times`, and at most `longest`.
pub fn doubled<D: Copy + Ord + Add<Output = D>>(first: D, times: u32, longest: D) -> D {
    (0..times.min(MOST_DOUBLINGS)).fold(first.min(longest), |delay, _| (delay + delay).min(longest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_delay_doubles_up_to_its_limit() {
        let delays = [0, 1, 5, 6, u32::MAX].map(|times| doubled(5, times, 300));
        assert_eq!(delays, [5, 10, 160, 300, 300]);
        assert_eq!(doubled(500, 0, 300), 300);
    }
}
