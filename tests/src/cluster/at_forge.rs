//! A cluster whose repository is at a forge.

use std::process::Command;

use super::fixture::{Cluster, run};
use crate::forge::Fake;

impl Cluster {
    /// Moves the repository to a forge, where it has pull requests; returns its commit there. Call
    /// this before the worker starts.
    pub fn move_to(&mut self, forge: &Fake) -> anyhow::Result<String> {
        let archive = self.dir().join("cluster.tar");
        let output = archive.display().to_string();
        self.git(&["archive", "--output", &output, "HEAD"])?;
        run(Command::new("tar")
            .arg("-C")
            .arg(forge.work())
            .arg("-xf")
            .arg(&archive))?;
        let (token, ca) = (forge.token_file(), forge.ca_file());
        let access = format!("token_file: {}, ca_file: {}", token.display(), ca.display());
        let (url, kind) = (forge.address(), forge.flavour.word());
        self.watched = format!(
            "repository: {{ url: {url}/ops/cluster.git, {access} }}\n    \
             forge: {{ kind: {kind}, url: '{url}', project: ops/cluster, poll: 5s, {access} }}"
        );
        Ok(forge.push_main(&[]))
    }

    /// Has workers watch `ops/cluster` at a real Gitea.
    pub fn watch_gitea(&mut self, url: &str, token_file: &std::path::Path) {
        let token = format!("token_file: {}", token_file.display());
        self.watched = format!(
            "repository: {{ url: {url}/ops/cluster.git, {token} }}\n    \
             forge: {{ kind: gitea, url: '{url}', project: ops/cluster, poll: 5s, {token} }}"
        );
    }
}
