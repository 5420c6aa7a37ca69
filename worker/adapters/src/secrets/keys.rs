//! Checks the files that keys and tokens are read from, before a bad one looks like a network
//! failure. The message says why a file cannot be used and how to correct it, and never shows its
//! content.

use std::fs::File;
use std::io::{ErrorKind, Read as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

/// No key or token is larger.
const MAX_BYTES: u64 = 64 * 1024;
const OPENSSH: &str = "-----BEGIN OPENSSH PRIVATE KEY-----";
/// The cipher's name follows it, after its length in four bytes.
const OPENSSH_MAGIC: &[u8] = b"openssh-key-v1\0";

/// Whether an SSH agent may provide a key.
pub fn has_agent() -> bool {
    std::env::var_os("SSH_AUTH_SOCK").is_some()
}

/// Whether `age` can ask for a passphrase; it checks the same way.
pub fn has_terminal() -> bool {
    File::options()
        .read(true)
        .write(true)
        .open("/dev/tty")
        .is_ok()
}

/// A private SSH key that `ssh` opens by its name. A key that only an agent can use is accepted
/// where there is one.
pub fn ssh_key(path: &Path, agent: bool) -> Result<(), String> {
    let path = &as_ssh_reads(path);
    let name = path.as_os_str().to_string_lossy();
    // ssh expands these itself, and finds an agent's key by the public half beside the name.
    let public = || PathBuf::from(format!("{name}.pub"));
    if name.contains('%') || name.contains("${") || (agent && !path.exists() && public().exists()) {
        return Ok(());
    }
    let mode = private_key(path, agent)?;
    // ssh refuses such a file only if its own user owns it. An agent has the key open already.
    if let Some(mode) = mode.filter(|mode| mode & 0o077 != 0 && !agent) {
        let shown = path.display();
        return Err(format!(
            "{shown} can be read by others (mode {mode:04o}), and ssh refuses such a key: `chmod 600 {shown}`"
        ));
    }
    Ok(())
}

/// A private SSH key that the worker reads itself. `ssh` does not check who else may read it.
pub fn deploy_key(path: &Path) -> Result<(), String> {
    private_key(path, false).map(drop)
}

/// No shell expands the `~` of `--identity=~/.ssh/key`, or that of a variable in CI.
fn as_ssh_reads(path: &Path) -> PathBuf {
    let home = our_uid().and_then(|uid| account(uid, 5));
    let home = home.or_else(|| std::env::var("HOME").ok());
    match (path.strip_prefix("~"), home) {
        (Ok(rest), Some(home)) => PathBuf::from(home).join(rest),
        _ => path.to_owned(),
    }
}

/// The mode, if this user owns the file.
fn private_key(path: &Path, agent: bool) -> Result<Option<u32>, String> {
    let (text, mode) = read(path)?;
    let shown = path.display();
    let is_public = [
        "ssh-",
        "ecdsa-",
        "sk-",
        "-----BEGIN PUBLIC",
        "---- BEGIN SSH2 PUBLIC",
    ];
    if is_public
        .iter()
        .any(|begin| text.trim_start().starts_with(begin))
    {
        if agent {
            return Ok(None);
        }
        return Err(format!(
            "{shown} is a public key: name the private one, usually the same file without `.pub`"
        ));
    }
    if text.starts_with("PuTTY-User-Key-File") {
        return Err(format!(
            "{shown} is a PuTTY key: convert it with `puttygen {shown} -O private-openssh -o FILE`"
        ));
    }
    if !text.contains("PRIVATE KEY-----") {
        return Err(format!("{shown} contains no private SSH key"));
    }
    if has_passphrase(&text) && !agent {
        return Err(format!(
            "{shown} has a passphrase, and Windlass cannot ask for it: remove it with `ssh-keygen -p -f {shown}`, or add the key to an SSH agent"
        ));
    }
    Ok(mode)
}

fn has_passphrase(text: &str) -> bool {
    if text.contains("BEGIN ENCRYPTED PRIVATE KEY") || text.contains("Proc-Type: 4,ENCRYPTED") {
        return true;
    }
    let Some((_, body)) = text.split_once(OPENSSH) else {
        return false;
    };
    let body = body.lines().take_while(|line| !line.starts_with('-'));
    let body: String = body.map(str::trim).collect();
    let Ok(bytes) = STANDARD.decode(body) else {
        return false;
    };
    let cipher = bytes.strip_prefix(OPENSSH_MAGIC);
    cipher.is_some_and(|rest| !rest.starts_with(b"\0\0\0\x04none"))
}

/// A file with age identities, or an SSH key that serves as one. At a terminal `age` asks for a
/// passphrase.
pub fn age_identity(path: &Path, terminal: bool) -> Result<(), String> {
    let (text, _) = read(path)?;
    let shown = path.display();
    let lines = || text.lines().map(str::trim);
    if lines().any(|line| line.starts_with("AGE-") || line.contains("PRIVATE KEY-----")) {
        return Ok(());
    }
    if text.starts_with("age-encryption.org/") || text.contains("BEGIN AGE ENCRYPTED FILE") {
        if terminal {
            return Ok(());
        }
        return Err(format!(
            "{shown} has a passphrase, and there is no terminal to ask for it: store it without one: `age --decrypt -o FILE {shown}`"
        ));
    }
    if lines().any(|line| line.starts_with("age1") || line.starts_with("ssh-")) {
        return Err(format!(
            "{shown} contains an age public key: name the file with AGE-SECRET-KEY-… that `age-keygen` wrote"
        ));
    }
    Err(format!(
        "{shown} contains no age identity: make one with `age-keygen -o FILE`"
    ))
}

/// A token, password or shared secret.
pub fn secret(path: &Path) -> Result<(), String> {
    read(path).map(drop)
}

/// The text, and the mode if this user owns the file.
fn read(path: &Path) -> Result<(String, Option<u32>), String> {
    let shown = path.display();
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|file| {
        let meta = file.metadata()?;
        file.take(MAX_BYTES).read_to_end(&mut bytes)?;
        Ok(meta)
    });
    let meta = read.map_err(|error| match error.kind() {
        ErrorKind::NotFound => format!("{shown} does not exist{}", credential(path)),
        ErrorKind::PermissionDenied => permission_denied(path),
        ErrorKind::IsADirectory => format!("{shown} is a folder, not a file"),
        _ => format!("{shown} cannot be read: {error}"),
    })?;
    let text = String::from_utf8_lossy(&bytes).into_owned();
    if text.trim().is_empty() {
        return Err(format!("{shown} is empty"));
    }
    let is_ours = Some(meta.uid()) == our_uid();
    Ok((text, is_ours.then_some(meta.mode() & 0o7777)))
}

/// systemd puts the credentials there that the unit names.
fn credential(path: &Path) -> String {
    let folder = std::env::var_os("CREDENTIALS_DIRECTORY");
    let name =
        folder.and_then(|folder| Some(path.strip_prefix(folder).ok()?.display().to_string()));
    name.map_or_else(String::new, |name| {
        format!(": add `LoadCredential={name}:FILE` to the unit")
    })
}

/// Under systemd the worker has a user of its own, while root made the keys.
fn permission_denied(path: &Path) -> String {
    let (shown, us) = (
        path.display(),
        our_uid().map_or_else(|| "this user".to_owned(), user),
    );
    let owner = std::fs::metadata(path).map(|meta| {
        let (owner, mode) = (user(meta.uid()), meta.mode() & 0o7777);
        format!("its owner is {owner}, its mode {mode:04o}")
    });
    let why = owner.unwrap_or_else(|_| "a folder above it is not accessible".to_owned());
    format!(
        "{us} may not read {shown}: {why}; run `chown {us} {shown}`, or let systemd pass it with `LoadCredential=`"
    )
}

fn our_uid() -> Option<u32> {
    std::fs::metadata("/proc/self").ok().map(|meta| meta.uid())
}

fn user(uid: u32) -> String {
    account(uid, 0).unwrap_or_else(|| format!("user {uid}"))
}

/// A field of the user's line in /etc/passwd.
fn account(uid: u32, field: usize) -> Option<String> {
    let all = std::fs::read_to_string("/etc/passwd").unwrap_or_default();
    let is_own = |line: &&str| line.split(':').nth(2) == Some(&uid.to_string());
    let own = all.lines().find(is_own)?.split(':').nth(field);
    own.map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;
    use std::process::Command;

    use super::*;

    /// Makes a key as an operator would.
    fn keygen(path: &Path, more: &[&str]) {
        let mut keygen = Command::new("ssh-keygen");
        let made = keygen.args(["-q", "-C", "", "-f"]).arg(path).args(more);
        assert!(made.status().unwrap().success());
    }

    fn put(path: &Path, text: &str) {
        std::fs::write(path, text).unwrap();
        std::fs::set_permissions(path, PermissionsExt::from_mode(0o600)).unwrap();
    }

    #[test]
    fn a_private_key_without_a_passphrase_is_good_in_every_form() {
        let dir = tempfile::tempdir().unwrap();
        let forms: [&[&str]; 3] = [
            &["-t", "ed25519", "-N", ""],
            &["-t", "rsa", "-m", "PEM", "-N", ""],
            &["-t", "ecdsa", "-m", "PKCS8", "-N", ""],
        ];
        for (number, form) in forms.iter().enumerate() {
            let key = dir.path().join(number.to_string());
            keygen(&key, form);
            assert_eq!(ssh_key(&key, false), Ok(()), "{form:?}");
        }
    }

    #[test]
    fn what_ssh_could_not_use_is_called_what_it_is() {
        let dir = tempfile::tempdir().unwrap();
        let at = |name: &str| dir.path().join(name);
        keygen(&at("locked"), &["-t", "ed25519", "-N", "sesame"]);
        keygen(
            &at("locked-pem"),
            &["-t", "rsa", "-m", "PEM", "-N", "sesame"],
        );
        keygen(&at("open"), &["-t", "ed25519", "-N", ""]);
        std::fs::set_permissions(at("open"), PermissionsExt::from_mode(0o644)).unwrap();
        put(&at("empty"), "\n");
        put(&at("token"), "hunter2\n");
        for (name, why) in [
            ("none", "does not exist"),
            ("locked", "has a passphrase"),
            ("locked-pem", "has a passphrase"),
            ("locked.pub", "is a public key"),
            ("open", "chmod 600"),
            ("empty", "is empty"),
            ("token", "no private SSH key"),
            ("", "is a folder"),
        ] {
            let error = ssh_key(&at(name), false).unwrap_err();
            assert!(
                error.contains(why) && !error.contains("hunter2"),
                "{name}: {error}"
            );
        }
        assert_eq!(
            ssh_key(&at("locked"), true),
            Ok(()),
            "the agent has it open"
        );
        assert_eq!(ssh_key(&at("locked.pub"), true), Ok(()));
        assert_eq!(ssh_key(&at("open"), true), Ok(()), "ssh does not read it");
        std::fs::remove_file(at("locked")).unwrap();
        assert_eq!(ssh_key(&at("locked"), true), Ok(()), "its public half does");
    }

    #[test]
    fn a_key_that_ssh_does_not_read_may_be_its_groups() {
        let dir = tempfile::tempdir().unwrap();
        let key = dir.path().join("deploy");
        keygen(&key, &["-t", "ed25519", "-N", ""]);
        std::fs::set_permissions(&key, PermissionsExt::from_mode(0o640)).unwrap();
        assert_eq!(deploy_key(&key), Ok(()));
        assert!(deploy_key(&key.with_extension("pub")).is_err());
    }

    #[test]
    fn a_name_is_read_as_ssh_reads_it() {
        let home = account(our_uid().unwrap(), 5).unwrap();
        let error = ssh_key(Path::new("~/no such/key"), false).unwrap_err();
        assert!(error.starts_with(&format!("{home}/no such/key")), "{error}");
        for filled in ["%d/.ssh/none", "${HOME}/none"] {
            assert_eq!(ssh_key(Path::new(filled), false), Ok(()));
        }
    }

    #[test]
    fn an_identity_of_age_is_told_from_what_looks_like_one() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("age");
        for (text, why) in [
            (
                "# created: today\n# public key: age1xyz\nAGE-SECRET-KEY-1ABC\n",
                None,
            ),
            ("-----BEGIN OPENSSH PRIVATE KEY-----\n", None),
            ("age1xyz\n", Some("age public key")),
            ("-----BEGIN AGE ENCRYPTED FILE-----\n", Some("passphrase")),
            ("hello\n", Some("no age identity")),
            ("", Some("is empty")),
        ] {
            put(&file, text);
            let error = age_identity(&file, false).err();
            let fits = match (&error, why) {
                (Some(error), Some(why)) => error.contains(why),
                (error, why) => error.is_none() && why.is_none(),
            };
            assert!(fits, "{text:?}: {error:?}");
            let is_asked_for = why == Some("passphrase");
            assert_eq!(
                age_identity(&file, true).is_ok(),
                why.is_none() || is_asked_for
            );
        }
        assert!(secret(&dir.path().join("none")).is_err());
    }
}
