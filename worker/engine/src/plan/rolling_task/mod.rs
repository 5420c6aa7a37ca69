//! Decides a rolling task (`turn: true`): whose turn is next, what it runs, and what must be true
//! before and after. Unlike a roll it changes no files and has no way back, so it starts a turn only
//! in a healthy cluster.

mod conditions;
mod files;
mod record;

pub use conditions::{Obstacle, TurnConditions, policy_obstacle};
pub use files::RollingRequest;
pub use record::{RollingPhase, RollingRecord, RollingStep, next_step};
