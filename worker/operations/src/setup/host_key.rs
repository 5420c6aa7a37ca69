//! Decides whether to trust the host key that a new machine shows. Nothing logs in before that.

use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context as _, Result, bail, ensure};
use base64::Engine as _;
use base64::prelude::{BASE64_STANDARD, BASE64_STANDARD_NO_PAD};
use sha2::{Digest as _, Sha256};

use crate::console::Console;

/// The host keys that are trusted without asking.
pub struct HostKeyTrust {
    pub fingerprints: Vec<String>,
    /// Any key, unless the owner's known_hosts has another.
    pub accept_host_key: bool,
}

/// `known`: the keys that the owner's known_hosts has for the machine.
pub(crate) fn confirm(
    output: &dyn Console,
    host: &str,
    key: &str,
    known: &[String],
    trust: &HostKeyTrust,
) -> Result<()> {
    let (kind, blob) = key.split_once(' ').context("ssh stored no host key")?;
    let digest = BASE64_STANDARD_NO_PAD.encode(Sha256::digest(BASE64_STANDARD.decode(blob)?));
    let shown = format!("{host} shows the host key SHA256:{digest} ({kind})");
    let mut given = trust.fingerprints.iter();
    let is_given = given.any(|given| given.trim_start_matches("SHA256:") == digest);
    ensure!(
        is_given || trust.fingerprints.is_empty(),
        "{shown}, which does not match --fingerprint: check the address and the key's type"
    );
    let is_trusted = is_given || known.iter().any(|known| known == key);
    ensure!(
        is_trusted || !known.iter().any(|known| known.starts_with(kind)),
        "{shown}, but your known_hosts has another. If the machine was reinstalled, read the \
         fingerprint on its console and give it as --fingerprint"
    );
    if is_trusted || trust.accept_host_key {
        output.note(&format!("{shown}."));
        return Ok(());
    }
    let file = kind.trim_start_matches("ssh-").split('-').next();
    output.error(&format!(
        "{shown}.\nCompare it on the machine's console: ssh-keygen -lf /etc/ssh/ssh_host_{}_key.pub",
        file.unwrap_or_default()
    ));
    match output.ask("Trust this key? [y/N]") {
        Some(answer) if matches!(answer.to_lowercase().as_str(), "y" | "yes") => Ok(()),
        Some(_) => bail!("the host key of {host} was not confirmed"),
        None => bail!(
            "there is no terminal to confirm the host key: give --fingerprint or --accept-host-key"
        ),
    }
}

/// The keys that these known_hosts files have for a machine.
pub(super) fn known(files: &[PathBuf], host: &str, port: u16) -> Vec<String> {
    let name = match port {
        22 => host.to_owned(),
        _ => format!("[{host}]:{port}"),
    };
    let search = |file: &PathBuf| {
        let mut keygen = Command::new("ssh-keygen");
        keygen.args(["-F", &name, "-f"]).arg(file).output().ok()
    };
    let found = files.iter().filter_map(search);
    found
        .flat_map(|ended| listed(&String::from_utf8_lossy(&ended.stdout)))
        .collect()
}

/// The keys in lines of known_hosts, as `ssh-ed25519 AAAA…`.
pub(super) fn listed(known_hosts: &str) -> Vec<String> {
    known_hosts
        .lines()
        .filter(|line| !line.starts_with(['#', '@']))
        .map(|line| Vec::from_iter(line.split_whitespace().skip(1).take(2)).join(" "))
        .collect()
}
