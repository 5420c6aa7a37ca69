//! Health, alerts, and the text of reports and previews.
//!
//! Internal to Windlass: only what `windlass-core` re-exports is stable.

pub mod health;
pub mod preview;
pub mod report;
pub mod schema;
