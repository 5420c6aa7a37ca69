//! How a missing secret is provided. A finding can carry that only as its hint.

use std::fmt;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SecretRemedy<'a> {
    Make,
    /// Only the public key is missing.
    Derive,
    Set {
        name: &'a str,
        path: &'a str,
    },
}

impl<'a> SecretRemedy<'a> {
    /// `None` for any other hint, even if it names the same command.
    pub fn parse(hint: &'a str) -> Option<Self> {
        let set = hint.strip_prefix(SET).and_then(|rest| {
            let (name, rest) = rest.split_once(INTO)?;
            let (path, _) = rest.split_once(';')?;
            Some(Self::Set { name, path })
        });
        let mut all = [Self::Make, Self::Derive].into_iter().chain(set);
        all.find(|remedy| remedy.to_string() == hint)
    }
}

const SET: &str = "run `windlass secret set ";
const INTO: &str = "`, which encrypts it into ";

impl fmt::Display for SecretRemedy<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Make => f.write_str("run `windlass secret make`, and commit what it writes"),
            Self::Derive => f.write_str(
                "run `windlass secret make`, which derives it from the secret, and commit it",
            ),
            Self::Set { name, path } => write!(
                f,
                "{SET}{name}{INTO}{path}; or put it as a file named {name} into the directory that `--secrets` or `secrets` in worker.yaml names"
            ),
        }
    }
}
