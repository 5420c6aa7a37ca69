//! Which pull requests keep a commit from being rolled, as the message of a finding has it.

use std::fmt;

const REQUEST: &str = "request ";
const ON_HOLD: &str = " is on hold by ";
/// Reports of 0.1.0 have this form.
const HELD: &str = " is held by ";
const MERGING: &str = "merging request ";
const DIVERGED: &str = " rolls something else than was reviewed";

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ReviewBlock<'a> {
    Held { pull_request: u64, by: &'a str },
    Diverged { pull_requests: Vec<u64> },
}

impl<'a> ReviewBlock<'a> {
    pub fn parse(text: &'a str) -> Option<Self> {
        if let Some(rest) = text.strip_prefix(MERGING) {
            let (numbers, _) = rest.split_once(" rolls ")?;
            let pull_requests = numbers.split(", ").map(|number| number.parse().ok());
            return Some(Self::Diverged {
                pull_requests: pull_requests.collect::<Option<_>>()?,
            });
        }
        let rest = text.strip_prefix(REQUEST)?;
        let (number, rest) = rest.split_at(rest.find(' ')?);
        Some(Self::Held {
            pull_request: number.parse().ok()?,
            by: rest
                .strip_prefix(ON_HOLD)
                .or_else(|| rest.strip_prefix(HELD))?,
        })
    }
}

impl fmt::Display for ReviewBlock<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Held { pull_request, by } => write!(f, "{REQUEST}{pull_request}{ON_HOLD}{by}"),
            Self::Diverged { pull_requests } => {
                let numbers: Vec<String> = pull_requests.iter().map(u64::to_string).collect();
                write!(f, "{MERGING}{}{DIVERGED}", numbers.join(", "))
            }
        }
    }
}
