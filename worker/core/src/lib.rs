//! The pure core of Windlass. It has no I/O, no clock and no randomness: its results depend on its
//! arguments alone. Data flows one way, and a module uses only those before it:
//!
//! ```text
//! ids ─ reason ─ fence ─ finding ─ snapshot ─ (encrypted_secrets) ─ model ─ (acme) ─ gates ─ component
//!     ─ render ─► release ─ check ─ observed ─ members ─ plan ─ effects ─ regression ─ roll ─ report ─ preview, health, import
//! ```

pub mod acme;
#[doc(hidden)]
pub mod backoff;
pub mod check;
pub mod codes;
pub mod component;
pub mod effects;
pub mod encrypted_secrets;
pub mod fence;
pub mod finding;
pub mod gate;
pub mod gates;
#[doc(hidden)]
pub mod health;
pub mod ids;
#[doc(hidden)]
pub mod import;
pub mod members;
pub mod model;
pub mod observed;
pub mod outcome;
#[doc(hidden)]
pub mod percent;
pub mod plan;
pub mod preview;
#[doc(hidden)]
pub mod reason;
#[doc(hidden)]
pub mod regression;
pub mod release;
pub mod render;
pub mod report;
pub mod roll;
pub mod schema;
pub mod secrets;
pub mod snapshot;
pub mod yaml;
