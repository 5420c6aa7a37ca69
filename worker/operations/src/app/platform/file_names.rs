//! The files in which an application declares what it needs.

pub(crate) const PROCFILE: &str = "Procfile";
pub(crate) const APP_JSON: &str = "app.json";
pub(crate) const FLY_TOML: &str = "fly.toml";
