//! What a code is, and how a range of them is declared.

use std::fmt;

use schemars::JsonSchema;
use serde::Serialize;

/// A finding's code.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, JsonSchema)]
#[serde(into = "String")]
#[schemars(with = "String")]
pub struct Code(pub(super) &'static str);

/// What `windlass explain` says of a code.
#[derive(Debug)]
pub struct Explanation {
    pub code: Code,
    /// One line.
    pub title: &'static str,
    /// Why it is a problem and how to mend it; Markdown.
    pub text: &'static str,
}

impl Code {
    pub fn as_str(self) -> &'static str {
        self.0
    }
}

impl fmt::Display for Code {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0)
    }
}

impl From<Code> for String {
    fn from(code: Code) -> Self {
        code.0.to_owned()
    }
}

/// Declares the codes of one range: a constant for each, and `ALL` with their explanations.
macro_rules! codes {
    ($($name:ident = $code:literal, $title:literal, $text:literal;)*) => {
        $(pub const $name: crate::codes::code::Code = crate::codes::code::Code($code);)*
        pub(super) const ALL: &[crate::codes::code::Explanation] = &[
            $(crate::codes::code::Explanation { code: $name, title: $title, text: $text },)*
        ];
    };
}
pub(super) use codes;
