//! How an operation tells and asks the owner. The command line implements it.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use windlass_report::report::message::Text;
use windlass_report::report::terminal::Layout;

/// Runs `step`, and prints the note if that takes longer than `usual`.
pub(crate) fn note_if_slow<T>(
    console: &dyn Console,
    usual: Duration,
    note: &str,
    step: impl FnOnce() -> T,
) -> T {
    std::thread::scope(|scope| {
        let (_running, ended) = mpsc::channel::<()>();
        scope.spawn(move || {
            if ended.recv_timeout(usual) == Err(RecvTimeoutError::Timeout) {
                console.note(note);
            }
        });
        step()
    })
}

pub trait Console: Send + Sync {
    /// How results are laid out.
    fn layout(&self) -> Layout;

    /// The same for notes and errors.
    fn layout_of_errors(&self) -> Layout;

    /// A result that is text in every format.
    fn text(&self, text: &str);

    /// Progress and hints, which `--quiet` hides.
    fn note(&self, text: &str);

    /// What must be seen, also with `--quiet`.
    fn error(&self, text: &str);

    /// Prints a step that is over, with the time. `column`: whom it concerns.
    fn step(&self, column: &str, text: &Text);

    /// Shows what is waited for until something is printed as a result, or `settle` is called.
    fn wait_for(&self, words: &str);

    /// Nothing is waited for.
    fn settle(&self);

    /// The answer is no if nobody can be asked.
    fn confirm(&self, question: &str) -> bool;

    /// `None` if nobody can be asked.
    fn ask(&self, question: &str) -> Option<String>;

    /// The same without showing the answer.
    fn ask_secret(&self, question: &str) -> Option<String>;

    /// Whether a program on a node can talk to the owner directly.
    fn is_interactive(&self) -> bool;
}
