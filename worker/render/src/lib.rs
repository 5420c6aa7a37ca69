//! Components, and the rendering of each node's release.
//!
//! Internal to Windlass: only what `windlass-core` re-exports is stable.

pub mod check;
pub mod component;
pub mod gates;
pub mod render;
