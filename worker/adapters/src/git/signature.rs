//! Checks that an allowed signer signed a commit. The signature covers the commit and with it its
//! whole tree, so that neither the forge nor a thief of the push token can decide what nodes run.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context as _, bail};
use git2::{Oid, Repository};

/// The namespace of Git's signatures.
const NAMESPACE: &str = "git";

/// An error says why the commit is not trusted. `allowed` has lines of ssh-keygen's ALLOWED
/// SIGNERS.
pub(super) fn verify(repository: &Repository, commit: &str, allowed: &Path) -> anyhow::Result<()> {
    fs::metadata(allowed).with_context(|| format!("cannot read {}", allowed.display()))?;
    let Ok((signature, content)) = repository.extract_signature(&Oid::from_str(commit)?, None)
    else {
        bail!("it is not signed");
    };
    if !signature.starts_with(b"-----BEGIN SSH SIGNATURE-----") {
        bail!("it is not signed with an SSH key");
    }
    let dir = tempfile::tempdir()?;
    let (signed, text) = (dir.path().join("signature"), dir.path().join("content"));
    fs::write(&signed, &*signature)?;
    fs::write(&text, &*content)?;
    let keygen = |what: &str| {
        let mut command = Command::new("ssh-keygen");
        command.args(["-Y", what, "-n", NAMESPACE, "-f"]);
        command.arg(allowed).arg("-s").arg(&signed);
        command
    };
    let found = output_of(keygen("find-principals").stdin(Stdio::null()))
        .context("no allowed signer has signed it")?;
    let signer = found.lines().next().unwrap_or_default();
    let content = fs::File::open(&text)?;
    output_of(keygen("verify").args(["-I", signer]).stdin(content))
        .with_context(|| format!("the signature of {signer} is not valid"))
        .map(drop)
}

fn output_of(command: &mut Command) -> anyhow::Result<String> {
    let output = command.output().context("cannot start ssh-keygen")?;
    if !output.status.success() {
        bail!("{}", String::from_utf8_lossy(&output.stderr).trim());
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}
