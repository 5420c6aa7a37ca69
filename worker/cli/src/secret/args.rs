//! The arguments of `windlass secret`, with the texts that `--help` shows.

use clap::Subcommand;

#[derive(Debug, Clone, Subcommand)]
pub(crate) enum SecretCommand {
    /// Encrypts a value as the secret NAME: prompts for it, or reads a file: `windlass secret set NAME <FILE`.
    ///
    /// What is typed is not shown. It is written to secrets/NAME.age for the recipients in cluster.yaml; commit it as
    /// any other file. A trailing newline is removed.
    Set {
        /// As templates name it (`secrets.NAME`): letters, digits and `_`. NAME.NODE for one of a single node.
        name: String,
    },
    /// Opens the secret NAME in $VISUAL or $EDITOR and encrypts what was saved.
    ///
    /// Meanwhile the plain text is in a temporary file in memory (/dev/shm, mode 0600).
    Edit {
        /// As templates name it; one that does not exist yet begins empty.
        name: String,
    },
    /// Generates the missing keys that components declare with `make`; never replaces a key.
    ///
    /// Private keys are encrypted into secrets/, and public keys are written to keys/. Commit both.
    Make,
    /// Replaces a key that `secret make` generated. Commit it: the next roll installs it.
    Renew {
        /// NAME, or NAME.NODE for one of a single node.
        name: String,
    },
    /// Re-encrypts secrets for the current recipients in cluster.yaml; all of them or none.
    ///
    /// Former recipients can still read the old files in Git's history.
    Rotate {
        /// Names (default: all secrets of the repository).
        names: Vec<String>,
    },
    /// Checks that every secret that a component names exists, can be decrypted with
    /// --age-identity, and is encrypted for as many recipients as cluster.yaml lists.
    Check,
}
