//! Health, alerts, and the text of reports and previews.

pub mod health;
pub mod preview;
pub mod report;
pub mod schema;
