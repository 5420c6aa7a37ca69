//! How a failed command ended. In a report its output follows, after a colon.

use std::fmt;

const EXIT: (&str, &str) = ("exit status ", "");
const GATE_TIMEOUT: (&str, &str) = ("no end within ", " s");
const STEP_TIMEOUT: (&str, &str) = ("not done within ", " seconds");

/// The agent writes `Exit` and `StepTimeout` too.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CommandEnd {
    Exit(i32),
    /// After so many seconds.
    GateTimeout(u32),
    StepTimeout(u32),
}

impl CommandEnd {
    /// Of a text that begins with it.
    pub fn parse(text: &str) -> Option<Self> {
        let start = text.split(':').next()?;
        let number =
            |(before, after): (&str, &str)| start.strip_prefix(before)?.strip_suffix(after);
        let seconds = |form| number(form)?.parse::<u32>().ok();
        let exit = number(EXIT).and_then(|status| status.parse().ok());
        exit.map(Self::Exit)
            .or_else(|| seconds(GATE_TIMEOUT).map(Self::GateTimeout))
            .or_else(|| seconds(STEP_TIMEOUT).map(Self::StepTimeout))
    }

    /// The text up to where a command's output begins; `None` if it quotes none.
    pub fn before_output(text: &str) -> Option<&str> {
        let ends = [EXIT, GATE_TIMEOUT, STEP_TIMEOUT]
            .into_iter()
            .flat_map(|(before, after)| {
                text.match_indices(before).filter_map(move |(at, _)| {
                    let number = text.get(at + before.len()..)?;
                    let rest = number.trim_start_matches(|c: char| c == '-' || c.is_ascii_digit());
                    let output = rest.strip_prefix(after)?;
                    output.starts_with(':').then(|| text.len() - output.len())
                })
            });
        text.get(..ends.min()?)
    }
}

impl fmt::Display for CommandEnd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ((before, after), number) = match *self {
            Self::Exit(status) => (EXIT, i64::from(status)),
            Self::GateTimeout(seconds) => (GATE_TIMEOUT, i64::from(seconds)),
            Self::StepTimeout(seconds) => (STEP_TIMEOUT, i64::from(seconds)),
        };
        write!(f, "{before}{number}{after}")
    }
}
