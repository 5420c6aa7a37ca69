//! Components, and the rendering of each node's release.

pub mod check;
pub mod component;
pub mod gates;
pub mod render;
