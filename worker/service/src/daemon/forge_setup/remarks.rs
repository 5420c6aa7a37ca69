//! What the checks of a forge's setup found, beside what is as it must be.

use windlass_adapters::ports::forge::ForgeError;
use windlass_report::report::message::{Step, Text};

#[derive(Debug, Default)]
pub(super) struct SetupRemarks {
    /// What a person must correct.
    pub(super) wrong: Vec<Step>,
    /// Whole sentences that are good to know.
    pub(super) about: Vec<Text>,
    /// What a person may do.
    pub(super) options: Vec<Step>,
}

impl SetupRemarks {
    /// A question that the forge did not answer.
    pub(super) fn failed(&mut self, what: &str, error: &ForgeError) {
        let why = Text::told(&error.to_string());
        let text = Text::from(format!("{what} failed: ")).join(why);
        self.wrong.push(Step::new(text.ended()));
    }
}
