//! The files that a worker's machine is sent.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use serde_json::json;
use windlass_adapters::git::checkout;
use windlass_adapters::node::{SshTarget, own_node};
use windlass_model::model::Model;
use windlass_model::pin::ComponentPin;
use windlass_service::config;

use super::options::InstallOptions;
use super::workers::{ACME_PORT, BARE_REPOSITORY, WorkerHost};
use crate::checkout::Checkout;
use crate::copies::builds;
use crate::copies::set::ComponentSet;

pub(super) const REPLICATE: &str = include_str!("../../packaging/replicate.sh");

const PACKAGED: [(&str, &str); 4] = [
    (
        "windlass.service",
        include_str!("../../packaging/windlass.service"),
    ),
    (
        "windlass.sysusers",
        include_str!("../../packaging/windlass.sysusers"),
    ),
    ("replicate.sh", REPLICATE),
    ("repack.sh", windlass_service::daemon::mirror_upkeep::REPACK),
];

const SSH_OPTIONS: &str = "\
BatchMode yes
ConnectTimeout 10
ServerAliveInterval 5
IdentityFile /etc/windlass/ssh-key
IdentitiesOnly yes
StrictHostKeyChecking yes
UpdateHostKeys no
GlobalKnownHostsFile /dev/null
UserKnownHostsFile /usr/local/lib/windlass/stage/known_hosts
";

pub(super) struct WorkerPayload {
    files: BTreeMap<String, Vec<u8>>,
}

impl WorkerPayload {
    pub(super) fn gather(
        session: &Checkout,
        args: &InstallOptions,
        model: &Model,
        branch: &str,
    ) -> Result<Self> {
        let mut payload = Self {
            files: BTreeMap::new(),
        };
        for (name, text) in PACKAGED {
            payload.add(name, text);
        }
        let hook = session.built_in().starter.get_file("hooks/post-receive");
        payload.add(
            "post-receive",
            hook.context("the starter has no hook")?.contents(),
        );
        let folder = checkout::within(session.repo());
        payload.add("worker.yaml", worker_yaml(args, model, branch, &folder)?);
        payload.add(
            "forge_hosts",
            known_hosts("forge", &args.repository_host_key),
        );
        payload.add_ssh_config(model)?;
        payload.add_saved_build(session)?;
        if let Some(file) = &args.token_file {
            payload.add("replacing/git-token", read(file)?);
        }
        if let Some(file) = session.ca_file() {
            payload.add("replacing/ca.pem", read(file)?);
        }
        let given = session.directories();
        for (name, folder) in [
            ("secrets", given.secrets),
            ("certificates", given.certificates),
        ] {
            if let Some(folder) = folder {
                let added = payload.add_folder(name, &folder);
                added.with_context(|| format!("cannot copy {}", folder.display()))?;
            }
        }
        Ok(payload)
    }

    /// The pinned components, if they come from an earlier build, which a new worker would lack.
    fn add_saved_build(&mut self, session: &Checkout) -> Result<()> {
        let catalog = session.built_in().components()?;
        let pin = ComponentPin::of(&*session.snapshot(None)?);
        let set = pin.and_then(|pin| ComponentSet::pinned(&catalog, &pin));
        if let Some(set) = set.filter(ComponentSet::is_saved_build) {
            let archive = builds::archive(&catalog, &set.digest)
                .context("cannot read the pinned components")?;
            self.add(&builds::file_name(&set.digest), archive);
        }
        Ok(())
    }

    pub(super) fn add(&mut self, name: &str, content: impl Into<Vec<u8>>) {
        self.files.insert(name.to_owned(), content.into());
    }

    pub(super) fn archive(&self) -> Result<Vec<u8>> {
        let mut archive = tar::Builder::new(Vec::new());
        for (name, content) in &self.files {
            let mut header = tar::Header::new_gnu();
            header.set_size(content.len() as u64);
            header.set_mode(0o600);
            header.set_uid(0);
            header.set_gid(0);
            archive.append_data(&mut header, name, content.as_slice())?;
        }
        Ok(archive.into_inner()?)
    }

    fn add_folder(&mut self, name: &str, folder: &Path) -> Result<()> {
        for entry in fs::read_dir(folder)? {
            let entry = entry?;
            if entry.path().is_file() {
                let target = format!("adding/{name}/{}", entry.file_name().display());
                self.add(&target, read(&entry.path())?);
            }
        }
        Ok(())
    }

    /// For the login test, and for Git between workers.
    fn add_ssh_config(&mut self, model: &Model) -> Result<()> {
        let (mut text, mut hosts) = (SSH_OPTIONS.to_owned(), String::new());
        for (name, target) in SshTarget::all(model) {
            writeln!(
                text,
                "Host {name}\n  HostKeyAlias {name}\n  HostName {}\n  Port {}\n  User {}",
                target.host, target.port, target.user
            )?;
            if let Some(jump) = &target.jump {
                writeln!(text, "  ProxyJump {}", jump.name)?;
            }
            hosts += &known_hosts(name.as_str(), &target.host_keys);
        }
        self.add("ssh_config", text);
        self.add("known_hosts", hosts);
        Ok(())
    }
}

/// The lines of ssh_config with which a worker behind NAT reaches its own node.
pub(super) fn own_host(model: &Model, host: &WorkerHost) -> String {
    let node = host.node.as_ref().and_then(|name| model.nodes.get(name));
    let lines = node
        .and_then(|node| own_node::local_sshd(node))
        .map(|local| {
            let (name, address, port) = (host.name(), local.ip(), local.port());
            format!("Host {name}\n  HostName {address}\n  Port {port}\nHost *")
        });
    lines.unwrap_or_default()
}

fn read(path: &Path) -> Result<Vec<u8>> {
    fs::read(path).with_context(|| format!("cannot read {}", path.display()))
}

fn known_hosts(alias: &str, keys: &[String]) -> String {
    let line = |key: &String| {
        let words: Vec<&str> = key.split_whitespace().take(2).collect();
        format!("{alias} {}\n", words.join(" "))
    };
    keys.iter().map(line).collect()
}

/// The first configuration. The worker's own parser checks it before any option reaches a machine.
fn worker_yaml(args: &InstallOptions, model: &Model, branch: &str, folder: &str) -> Result<String> {
    let url = args.repository.as_deref().unwrap_or(BARE_REPOSITORY);
    let is_ssh = url.starts_with("ssh://") || (url.contains(':') && !url.contains("://"));
    ensure!(
        !is_ssh || !args.repository_host_key.is_empty(),
        "give the Git server's host key, as the forge publishes it: --repository-host-key 'ssh-ed25519 AAAA…'"
    );
    let mut text = format!(
        "# This file is yours: upgrades keep it. `windlass help keys-worker` has every key.
listen: 127.0.0.1:8320
ssh: {{ identity_file: $CREDENTIALS_DIRECTORY/ssh-key }}
hook: {{ secret_files: [worker/hook.secret] }}
api: {{ token_file: worker/api.token }}
age_identities: [worker/age.key]
secrets: worker/secrets
certificates: worker/certificates
acme: {{ listen: \"[::]:{ACME_PORT}\", resolvers: {} }}
clusters:
  - name: {}
    repository:
      url: {}
      branch: {}
      path: {}
",
        json!(args.acme_resolver.as_slice()),
        json!(model.cluster.name.as_str()),
        json!(url),
        json!(branch),
        json!(folder.trim_matches('/')),
    );
    if args.token_file.is_some() {
        text += "      token_file: worker/git-token\n";
    }
    if is_ssh {
        text += "      key_file: worker/git-key\n";
        writeln!(text, "      host_keys: {}", json!(args.repository_host_key))?;
    }
    if args.repository.is_none() {
        // Of several workers, those that do not roll learn of a commit only by polling.
        text += "    poll: 10s\n";
    }
    let dir = tempfile::tempdir()?;
    let file = dir.path().join("worker.yaml");
    fs::write(&file, &text)?;
    config::read(&file, Some(dir.path())).context("these options give no valid worker.yaml")?;
    Ok(text)
}
