//! Explains a variable without a value. What follows a `$` in a password is no variable, and must not be shown.

use super::text::is_sensitive;
use crate::codes::definitions as codes;
use crate::finding::Finding;

pub(super) const QUOTE: &str = "put the value in single quotes if the `$` is part of it";

/// The value in which a variable is used.
#[derive(Default)]
pub(super) struct Usage<'a> {
    pub(super) text: &'a str,
    pub(super) in_env_file: bool,
    pub(super) is_confidential: bool,
}

impl Usage<'_> {
    pub(super) fn may_be_literal(&self, name: &str) -> bool {
        let Some((before, after)) = self.text.split_once(&format!("${name}")) else {
            return false;
        };
        let is_conventional =
            !name.contains(char::is_lowercase) && !before.ends_with(char::is_alphanumeric);
        let is_whole = after.is_empty() && (before.is_empty() || before.ends_with('='));
        if self.is_confidential {
            return !(is_conventional && (is_sensitive(name) || is_whole && name.contains('_')));
        }
        self.in_env_file && !is_conventional
    }

    pub(super) fn literal_dollar(&self) -> Finding {
        let edit = if self.in_env_file {
            QUOTE
        } else {
            "write `$$` for each `$` that is part of the value"
        };
        let message = "a `$` in this value begins a variable that has no value";
        Finding::error(codes::STACK_VARIABLE, message).hint(format!(
            "{edit}; if a variable is meant, write it as `${{NAME}}`"
        ))
    }

    /// `is_empty`: `.env` has the variable, without a value.
    pub(super) fn unset(&self, name: &str, why: &str, folder: &str, is_empty: bool) -> Finding {
        let colon = if why.is_empty() { "" } else { ": " };
        let message = format!("the variable `{name}` has no value{colon}{why}");
        let lower = name.to_ascii_lowercase();
        let mut hint = if is_empty {
            format!(
                "give `{name}` a value in {folder}/.env, or remove it there to use the secret `{lower}`"
            )
        } else if is_sensitive(name) {
            format!(
                "list `{lower}` in `x-secrets: [{lower}]` at the top of the file and run `windlass secret make`, \
                 or run `windlass secret set {lower}` if it must be longer than 32 characters or have a certain form"
            )
        } else if name == "PWD" {
            "write `.` for the stack's folder".to_owned()
        } else if self.in_env_file {
            format!("add the line `{name}=VALUE` at the top of {folder}/.env")
        } else {
            format!(
                "add the line `{name}=VALUE` to {folder}/.env, which Git must not ignore; \
                 write `$${name}` if the container is to expand it"
            )
        };
        if self.in_env_file && self.text.trim_matches(['$', '{', '}']) != name {
            hint = format!("{QUOTE}; otherwise {hint}");
        }
        Finding::error(codes::STACK_VARIABLE, message).hint(hint)
    }
}
