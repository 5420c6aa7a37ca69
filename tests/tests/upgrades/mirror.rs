//! The lab's own Debian mirror.

use std::net::TcpStream;
use std::process::{Child, Command, Stdio};

use anyhow::{Result, ensure};
use tempfile::TempDir;
use windlass_tests::lab::{Lab, Node};

use super::fixture::{on_all, until};

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/lab/mirror.sh");
/// At the lab's own address, so that it is free.
const PORT: u16 = 8403;

pub struct Mirror {
    folder: TempDir,
    server: Child,
}

impl Mirror {
    /// Makes it the only source of all machines.
    pub fn start(lab: &Lab) -> Result<Self> {
        let (folder, ip) = (tempfile::tempdir()?, lab.host_ip());
        let server = Command::new("python3")
            .args([
                "-m",
                "http.server",
                "--bind",
                &ip.to_string(),
                &PORT.to_string(),
            ])
            .current_dir(folder.path())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()?;
        let mirror = Self { folder, server };
        mirror.sh(r#"for suite in bookworm bookworm-security trixie-security; do "$0" index "$PWD" $suite; done"#)?;
        let url = format!("http://{ip}:{PORT}");
        // One source in each of apt's formats.
        on_all(lab, &format!(
            "echo 'deb [trusted=yes] {url} bookworm main' >/etc/apt/sources.list
             printf '%s\\n' 'Types: deb' 'URIs: {url}' 'Suites: bookworm-security' 'Components: main' 'Trusted: yes' \
                 >/etc/apt/sources.list.d/security.sources"
        ))?;
        until("the mirror listens", || {
            TcpStream::connect((ip, PORT)).is_ok()
        })?;
        Ok(mirror)
    }

    /// Offers Debian's packages that `apt-get COMMAND` needs on this machine.
    pub fn fetch(&self, suite: &str, node: &Node, command: &str) -> Result<()> {
        let status = node.root().join("var/lib/dpkg/status");
        self.sh(&format!(
            r#""$0" fetch "$PWD" {suite} {} {command}"#,
            status.display()
        ))
    }

    /// Offers a security update of an empty package, with this maintainer script.
    pub fn publish(&self, name: &str, version: u32, postinst: &str) -> Result<()> {
        self.sh(&format!(
            r#"mkdir -p tree/DEBIAN
            printf '%s\n' 'Package: {name}' 'Version: {version}' 'Architecture: all' 'Maintainer: root' 'Description: test' >tree/DEBIAN/control
            printf '%s\n' '#!/bin/sh' '{postinst}' >tree/DEBIAN/postinst
            chmod -R 755 tree
            dpkg-deb --build tree pool/bookworm-security
            "$0" index "$PWD" bookworm-security
            # The server compares times in whole seconds.
            touch -d '+{version} min' dists/bookworm-security/Release"#
        ))
    }

    fn sh(&self, script: &str) -> Result<()> {
        let mut shell = Command::new("sh");
        let output = shell
            .args(["-ec", script, SCRIPT])
            .current_dir(self.folder.path())
            .output()?;
        ensure!(output.status.success(), "{script}: {output:?}");
        Ok(())
    }
}

impl Drop for Mirror {
    fn drop(&mut self) {
        drop(self.server.kill());
        drop(self.server.wait());
    }
}
