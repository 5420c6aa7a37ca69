//! The released form of `RequestCommand`.

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CommentCommand {
    /// Preview the request, whoever its author is; with a commit, only that head.
    Preview(Option<String>),
    /// Do not roll the request, merged or not.
    Hold,
    /// Allow the roll again, as the comment shows it.
    Release,
    /// Roll again what was rolled back.
    Retry,
    /// Explain a finding's code.
    Explain(String),
    /// Not a command that Windlass has.
    Unknown,
}
