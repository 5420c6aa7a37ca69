//! What a kind of target declares about its keys, so that `notify add` commits no secret
//! unencrypted.

/// A secret's key is written without `_file`.
#[derive(Debug, Clone, Copy)]
pub struct TargetKeys {
    /// The keys that are secrets whatever their value.
    pub secrets: &'static [&'static str],
    pub needed: NeededSecret,
    pub url: TargetUrl,
}

/// The secret that `notify add` asks for, unless its key is among the settings.
#[derive(Debug, Clone, Copy)]
pub enum NeededSecret {
    Nothing,
    Key(&'static str),
    /// The password is needed only if the user is set.
    Login {
        user: &'static str,
        password: &'static str,
    },
}

/// What the key `url` names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TargetUrl {
    /// The kind has no such key.
    Absent,
    /// A server, whose credentials belong in another key.
    Server,
    /// A server, with the address that `notify add` writes unless another is given.
    ServerOr(&'static str),
    /// A whole address, whose path may be the permission to send.
    Endpoint,
}
