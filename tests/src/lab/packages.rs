//! Debian packages that a machine's image lacks.

use std::process::Command;

use anyhow::{Result, ensure};

use super::node::Node;

impl Node {
    /// Lets apt on this machine install them.
    pub fn offer_packages(&self, packages: &[&str]) -> Result<()> {
        let script = concat!(env!("CARGO_MANIFEST_DIR"), "/lab/packages.sh");
        let ended = Command::new(script)
            .arg(self.root())
            .args(packages)
            .output()?;
        ensure!(
            ended.status.success(),
            "{}",
            String::from_utf8_lossy(&ended.stderr)
        );
        Ok(())
    }
}
