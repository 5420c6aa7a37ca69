//! What the steps of a round tell the program that runs them, and what they ask a worker.

use futures_util::future::BoxFuture;
use windlass_model::ids::ComponentName;

/// Hears of each step, in words.
pub trait Listener: Sync {
    fn begins(&self, component: &ComponentName, step: &str);
    fn done(&self, component: &ComponentName, step: &str);
    /// `words` name the step and the reason.
    fn failed(&self, component: &ComponentName, words: &str);
}

/// A worker, whose rolls wait for the steps.
pub(crate) trait StepHost: Sync {
    fn is_roll_waiting(&self) -> bool;
    /// Whether a stalled step is to end for a commit that is not rolled out. True only once for each
    /// commit and component, because the commit may be refused, and the step may only be quiet.
    fn gives_way<'a>(&'a self, component: &'a ComponentName) -> BoxFuture<'a, bool>;
    /// Gets all running steps, whenever one begins or ends.
    fn show_running(&self, steps: &[String]);
}
