//! A DNS provider, at which the owner enters exactly the records that a command has printed.

use std::net::{SocketAddr, TcpStream};
use std::process::{Child, Stdio};
use std::time::Duration;

use anyhow::Result;
use serde_json::json;
use windlass_tests::lab::wait_until;

use super::owner::Owner;

pub(super) struct Provider<'a> {
    owner: &'a Owner,
    server: Child,
    pub(super) dns: SocketAddr,
    api: SocketAddr,
}

impl<'a> Provider<'a> {
    pub(super) fn start(owner: &'a Owner) -> Result<Self> {
        let [dns, api] = [53, 8055].map(|port| SocketAddr::from((owner.lab.outside_ip(), port)));
        let mut server = owner.lab.run_in_net("setpriv");
        server
            .args(["--pdeathsig", "KILL", "pebble-challtestsrv"])
            .args([format!("-dns01={dns}"), format!("-management={api}")])
            .args(["-http01=", "-https01=", "-tlsalpn01="])
            .args(["-defaultIPv4=", "-defaultIPv6="]);
        let server = server.stdout(Stdio::null()).spawn()?;
        let provider = Self {
            owner,
            server,
            dns,
            api,
        };
        let listens = || [dns, api].iter().all(|at| TcpStream::connect(at).is_ok());
        wait_until(Duration::from_secs(60), listens)?;
        Ok(provider)
    }

    /// `delete` removes all records of that name and type.
    pub(super) fn enter(&self, printed: &str) -> Result<()> {
        let api = self.api;
        for line in printed.lines() {
            let words: Vec<&str> = line.split_whitespace().collect();
            let [action @ ("add" | "delete"), host, kind, address] = words[..] else {
                continue;
            };
            let route = format!("{}-{kind}", action.replace("delete", "clear")).to_lowercase();
            let body = json!({ "host": host, "addresses": [address] });
            self.owner
                .succeeds(&format!("curl -fsS -d '{body}' http://{api}/{route}"))?;
        }
        Ok(())
    }
}

impl Drop for Provider<'_> {
    fn drop(&mut self) {
        drop(self.server.kill());
        drop(self.server.wait());
    }
}
