//! Encrypts and decrypts with the `age` program. A program, because its plugins (hardware keys)
//! then work too, and because the crate would be every tenth that a newcomer compiles. Plain text
//! goes through pipes only, so that no argument or file shows it.

use std::ffi::OsStr;
use std::io::{ErrorKind, Write as _};
use std::path::PathBuf;
use std::process::{Command, Output, Stdio};

use windlass_model::model::Recipient;
use windlass_model::secrets::SecretText;

/// Larger than any key that a configuration needs.
pub const MAX_BYTES: usize = 64 * 1024;

#[derive(Debug, thiserror::Error)]
pub enum AgeError {
    #[error("`age` is not installed (Debian package age)")]
    Missing,
    #[error("cannot run `age`: {0}")]
    Run(#[from] std::io::Error),
    /// None of our identities is a recipient.
    #[error("no identity given here can decrypt it")]
    NotForUs,
    /// The message of age, which quotes no plain text.
    #[error("age: {0}")]
    Refused(String),
    #[error("it is not plain text, is empty, or is larger than {} KiB", MAX_BYTES / 1024)]
    Unusable,
}

/// The plain text, without the newline that editors append.
pub fn open(armored: &[u8], identities: &[PathBuf]) -> Result<SecretText, AgeError> {
    usable(open_whole(armored, identities)?.reveal())
}

/// The plain text as it was encrypted, whatever its length.
pub(crate) fn open_whole(armored: &[u8], identities: &[PathBuf]) -> Result<SecretText, AgeError> {
    let plain = run(
        std::iter::once(OsStr::new("--decrypt")).chain(identity_flags(identities)),
        armored,
    )?;
    let text = String::from_utf8(plain).map_err(|_| AgeError::Unusable)?;
    Ok(SecretText::new(&text))
}

/// Armored, to our own identities: each of them can decrypt it.
pub(crate) fn seal_for_us(
    secret: &SecretText,
    identities: &[PathBuf],
) -> Result<Vec<u8>, AgeError> {
    let flags = [OsStr::new("--encrypt"), OsStr::new("--armor")];
    run(
        flags.into_iter().chain(identity_flags(identities)),
        secret.reveal().as_bytes(),
    )
}

fn identity_flags(identities: &[PathBuf]) -> impl Iterator<Item = &OsStr> {
    identities
        .iter()
        .flat_map(|file| [OsStr::new("--identity"), file.as_os_str()])
}

/// The value as templates get it.
pub fn usable(text: &str) -> Result<SecretText, AgeError> {
    let value = text.trim_end_matches(['\n', '\r']);
    if value.is_empty() || value.len() > MAX_BYTES || value.contains('\0') {
        return Err(AgeError::Unusable);
    }
    Ok(SecretText::new(value))
}

/// Armored, to all of these recipients.
pub fn seal(secret: &SecretText, recipients: &[&Recipient]) -> Result<Vec<u8>, AgeError> {
    let flags = recipients
        .iter()
        .flat_map(|key| [OsStr::new("--recipient"), OsStr::new(key.as_str())]);
    let flags = [OsStr::new("--encrypt"), OsStr::new("--armor")]
        .into_iter()
        .chain(flags);
    run(flags, secret.reveal().as_bytes())
}

fn run<'a>(arguments: impl Iterator<Item = &'a OsStr>, input: &[u8]) -> Result<Vec<u8>, AgeError> {
    let mut command = Command::new("age");
    command.args(arguments).stdin(Stdio::piped());
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().map_err(|error| match error.kind() {
        ErrorKind::NotFound => AgeError::Missing,
        _ => AgeError::Run(error),
    })?;
    let pipe = child.stdin.take();
    // Written from another thread: if both pipes were full, neither program would continue.
    let ended = std::thread::scope(|scope| {
        scope.spawn(move || {
            // If age ends without reading everything, its own message says why.
            pipe.map(|mut pipe| pipe.write_all(input))
        });
        child.wait_with_output()
    })?;
    judge(ended)
}

fn judge(ended: Output) -> Result<Vec<u8>, AgeError> {
    if ended.status.success() {
        return Ok(ended.stdout);
    }
    let stderr = String::from_utf8_lossy(&ended.stderr);
    if stderr.contains("no identity matched any of the recipients") {
        return Err(AgeError::NotForUs);
    }
    let line = stderr
        .lines()
        .next()
        .unwrap_or("it failed without a message");
    let line = line
        .trim_start_matches("age: ")
        .trim_start_matches("error: ");
    Err(AgeError::Refused(line.to_owned()))
}
