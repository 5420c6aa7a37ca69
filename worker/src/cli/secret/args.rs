//! The arguments of `windlass secret`, with the texts that `--help` shows.

use clap::Subcommand;

#[derive(Debug, Clone, Subcommand)]
pub enum SecretCommand {
    /// Encrypts a text as the secret NAME: asks for it, or takes a file: `windlass secret set NAME <FILE`.
    ///
    /// What is typed is not shown. It is written to secrets/NAME.age for the recipients in cluster.yaml; commit it as
    /// any other file. A line's end behind the last line is left out.
    Set {
        /// As templates name it (`secrets.NAME`): letters, digits and `_`. NAME.NODE for one of a single node.
        name: String,
    },
    /// Opens the secret NAME in $VISUAL or $EDITOR and encrypts what was saved.
    ///
    /// The text lies in a file of its own in memory meanwhile (/dev/shm, mode 0600), and is removed again.
    Edit {
        /// As templates name it; one that does not exist yet begins empty.
        name: String,
    },
    /// Makes the keys that components declare with `make` and the repository lacks; it replaces none.
    ///
    /// They are encrypted into secrets/, and their public halves are written to keys/. Commit both.
    Make,
    /// Replaces a key that `secret make` has made by a new one. Commit it: the roll brings it into use.
    Renew {
        /// NAME, or NAME.NODE for one of a single node.
        name: String,
    },
    /// Encrypts secrets anew for the recipients that cluster.yaml names now; all of them or none.
    ///
    /// Whoever was a recipient before can still read the old files in Git's history.
    Rotate {
        /// Names (default: all secrets of the repository).
        names: Vec<String>,
    },
    /// Looks whether every secret that a component names is there, and whether each can be decrypted by
    /// --age-identity and is encrypted for as many as cluster.yaml names.
    Check,
}
