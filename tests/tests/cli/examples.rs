//! The starter's nodes have addresses for documentation. The program sends nothing there, and says
//! at once what to change.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;

use windlass_tests::cluster::{Said, program};

use super::{commit_all, windlass};

/// Replaces the real `ssh`: notes the addresses, and connects to none.
struct Ssh<'a>(&'a Path);

impl Ssh<'_> {
    fn put(&self) -> anyhow::Result<()> {
        let ssh = self.0.join("ssh");
        let log = self.0.join("log");
        let text = format!("#!/bin/sh\necho \"$@\" >>'{}'\nexit 255\n", log.display());
        fs::write(&ssh, text)?;
        fs::set_permissions(&ssh, Permissions::from_mode(0o755))?;
        fs::write(log, "")?;
        Ok(())
    }

    /// The program's output, and the addresses that it tried to reach.
    fn asked(&self, repo: &Path, arguments: &[&str]) -> anyhow::Result<(Said, String)> {
        let log = self.0.join("log");
        fs::write(&log, "")?;
        let path = std::env::var("PATH")?;
        let mut command = Command::new(program()?);
        command
            .env("PATH", format!("{}:{path}", self.0.display()))
            .env("WINDLASS_STATE", self.0.join("state"))
            .arg("-C")
            .arg(repo)
            .args(arguments);
        Ok((Said::of(&mut command)?, fs::read_to_string(log)?))
    }
}

const ASKING: [&[&str]; 6] = [
    &["status"],
    &["drift"],
    &["plan"],
    &["doctor", "--nodes"],
    &["roll", "--yes"],
    &["rollback", "--yes"],
];

#[test]
fn examples_are_named_and_not_asked_and_real_nodes_are() -> anyhow::Result<()> {
    let dir = tempfile::tempdir()?;
    let (repo, ssh) = (dir.path().join("repo"), Ssh(dir.path()));
    ssh.put()?;
    windlass(dir.path(), &["init", &repo.display().to_string()])?.ended(0);
    fs::create_dir(repo.join("certificates"))?;
    fs::write(
        repo.join("certificates/own.yaml"),
        "names: [www.example.org, example.org]\n",
    )?;
    let site = repo.join("sites/www.yaml");
    let text = fs::read_to_string(&site)?;
    fs::write(site, format!("{text}\ntls: {{ certificate: own }}\n"))?;
    commit_all(&repo)?;
    for arguments in ASKING {
        let (said, reached) = ssh.asked(&repo, arguments)?;
        said.ended(1).names(&[
            "192.0.2.11 is an example address",
            "nodes/vps1.yaml",
            "nodes/homelab.yaml",
        ]);
        assert_eq!(reached, "", "{arguments:?}");
    }
    let (status, _) = ssh.asked(&repo, &["status", "--format", "json"])?;
    let served = &status.json()?["certificates"][0]["served"];
    assert_eq!(*served, serde_json::json!([]), "it was asked over TLS");

    for (file, old, new) in [
        ("nodes/homelab.yaml", "203.0.113.50", "127.0.0.50"),
        (
            "cluster.yaml",
            "203.0.113.0/24]",
            "203.0.113.0/24, 127.0.0.0/8]",
        ),
    ] {
        let text = fs::read_to_string(repo.join(file))?;
        fs::write(repo.join(file), text.replace(old, new))?;
    }
    commit_all(&repo)?;
    // The last roll's report names all of them.
    fs::remove_dir_all(dir.path().join("state"))?;
    for arguments in ASKING {
        let (said, reached) = ssh.asked(&repo, arguments)?;
        said.ended(1)
            .names(&["nodes/vps1.yaml"])
            .hides("into nodes/homelab.yaml");
        assert!(reached.contains("127.0.0.50"), "{arguments:?}: {reached}");
        for example in ["192.0.2.", "198.51.100.", "203.0.113."] {
            assert!(!reached.contains(example), "{arguments:?}: {reached}");
        }
    }
    Ok(())
}
