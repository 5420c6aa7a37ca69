//! Judges a new container by the old one beside it. The node sends visitors to the new container
//! until its failures have spent a budget, and then to the old one. So no verdict is urgent.

mod protocol;
mod round;
mod service_trial;
mod suspect;
mod trials;

#[cfg(test)]
pub(super) use protocol::{Answers, ProxyReport, TrialCommand, TrialRow};
pub use protocol::{Steering, TrialReport};
pub(super) use round::BUDGET;
pub use trials::{TrialStep, Trials};
