//! Tests that repeat one trial at many places, such as killing a program at each of its steps.

/// Set when a whole suite runs: every place is tried.
const WHOLE: &str = "WINDLASS_WHOLE_SERIES";

/// The places of a series from 1 on: all of them, or each `every`th. Prints the first one, which
/// changes from run to run.
pub fn places(every: u32) -> (u32, impl Iterator<Item = u32>) {
    let (first, every) = if std::env::var_os(WHOLE).is_some() {
        (1, 1)
    } else {
        (std::process::id() % every + 1, every)
    };
    println!("place {first} and each {every} after it; {WHOLE}=1 takes all");
    (every, (first..).step_by(every as usize))
}
