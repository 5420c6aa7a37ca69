//! Delays a machine's packets, as if it were far away.

use std::net::TcpStream;
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};

use super::network;
use super::node::Node;
use super::wait::wait_until;

/// The machine is reachable until this is dropped.
#[must_use]
pub struct SlowLink(Child);

impl SlowLink {
    pub fn start(node: &Node, each_way: Duration) -> Result<Self> {
        let mut delay = network::command_in(node.lab(), "setpriv");
        delay
            .args(["--pdeathsig", "KILL"])
            .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/lab/delay.py"))
            .arg(network::interface(node.lab(), node.name()))
            .arg((each_way.as_secs_f64() * 1000.0).to_string());
        let link = Self(delay.stdin(Stdio::null()).spawn()?);
        wait_until(Duration::from_secs(60), || {
            let began = Instant::now();
            TcpStream::connect_timeout(&(node.ip(), 22).into(), Duration::from_secs(2)).is_ok()
                && began.elapsed() >= 2 * each_way
        })
        .context("the link has no delay")?;
        Ok(link)
    }
}

impl Drop for SlowLink {
    fn drop(&mut self) {
        drop(self.0.kill());
        drop(self.0.wait());
    }
}
