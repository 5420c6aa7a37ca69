//! The addresses of `bind` and `server` lines.

use std::net::IpAddr;

use super::config::{CfgLine, CfgSection};
use crate::sources::InputLine;

pub(super) struct ProxyEndpoint {
    pub(super) at: InputLine,
    /// An address, a name or a socket's path.
    pub(super) host: String,
    /// As it is written: it may be empty, a range or an offset.
    pub(super) ports: String,
    pub(super) options: Vec<String>,
}

impl ProxyEndpoint {
    fn new(line: &CfgLine, address: &str, options: &[&str]) -> Self {
        let plain = ["ipv4@", "ipv6@", "unix@"]
            .iter()
            .find_map(|prefix| address.strip_prefix(*prefix));
        let address = plain.unwrap_or(address);
        let (host, ports) = address.rsplit_once(':').unwrap_or((address, ""));
        let host = match host.trim_matches(['[', ']']) {
            "localhost" => "127.0.0.1",
            host => host,
        };
        Self {
            at: line.at.clone(),
            host: host.to_owned(),
            ports: ports.to_owned(),
            options: options.iter().map(|word| (*word).to_owned()).collect(),
        }
    }

    pub(super) fn binds(section: &CfgSection) -> Vec<Self> {
        let mut binds = Vec::new();
        if section.setting("disabled").is_some() {
            return binds;
        }
        for line in std::iter::once(&section.header).chain(&section.lines) {
            let words = line.words();
            let (addresses, options) = match words.as_slice() {
                ["bind", addresses, options @ ..] => (addresses, options),
                // Before HAProxy 1.6.
                ["listen" | "frontend", _, addresses, options @ ..] if *addresses != "from" => {
                    (addresses, options)
                }
                _ => continue,
            };
            binds.extend(
                addresses
                    .split(',')
                    .map(|address| Self::new(line, address, options)),
            );
        }
        binds
    }

    pub(super) fn servers(section: &CfgSection) -> Vec<Self> {
        let mut defaults: Vec<&str> = Vec::new();
        let mut servers = Vec::new();
        for line in section.with_defaults() {
            match line.words().as_slice() {
                ["default-server", options @ ..] => defaults.extend_from_slice(options),
                ["server", _, address, options @ ..] => {
                    let mut all = defaults.clone();
                    all.extend_from_slice(options);
                    servers.push(Self::new(line, address, &all));
                }
                _ => {}
            }
        }
        servers
    }

    pub(super) fn port(&self) -> Option<u16> {
        self.ports
            .parse()
            .ok()
            .filter(|_| !self.ports.starts_with('+'))
    }

    /// A later `no-OPTION` cancels it.
    pub(super) fn has(&self, option: &str) -> bool {
        let last = self
            .options
            .iter()
            .rfind(|word| word.trim_start_matches("no-") == option);
        last.is_some_and(|word| word == option)
    }

    pub(super) fn has_value(&self, option: &str, value: &str) -> bool {
        self.options
            .windows(2)
            .rfind(|pair| pair[0] == option)
            .is_some_and(|pair| pair[1] == value)
    }

    pub(super) fn is_wildcard(&self) -> bool {
        matches!(self.host.as_str(), "" | "*" | "0.0.0.0" | "::")
    }

    pub(super) fn is_loopback(&self) -> bool {
        self.host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
    }

    pub(super) fn is_local(&self) -> bool {
        self.is_loopback() || self.host.contains(['/', '@'])
    }

    /// Whether the internet cannot reach the address, except through NAT.
    pub(super) fn is_private(&self) -> bool {
        self.is_local()
            || match self.host.parse::<IpAddr>() {
                Ok(IpAddr::V4(ip)) => ip.is_private() || matches!(ip.octets(), [100, 64..=127, ..]),
                Ok(IpAddr::V6(ip)) => ip.is_unique_local(),
                Err(_) => false,
            }
    }

    /// Whether this server is HAProxy itself, at that `bind`.
    pub(super) fn connects_to(&self, bind: &Self) -> bool {
        self.ports == bind.ports
            && self.is_local()
            && (self.host == bind.host || self.is_loopback() && bind.is_wildcard())
    }
}
