//! What an owner starts by hand: set-up, installation, drills and tasks.
//!
//! Internal to Windlass: only what `windlass` re-exports is stable.

pub mod copies;
