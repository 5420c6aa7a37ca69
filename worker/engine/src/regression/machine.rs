//! What only a node itself can tell: its listeners, logins and services.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use serde::{Deserialize, Serialize};
use windlass_model::shell::shell_quote;

use super::check_results::CheckResults;

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct MachineFacts {
    /// Where the worker's connection comes from.
    pub(super) worker: Option<IpAddr>,
    /// Neither a worker's key nor its process is on the node.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    lacks_worker: bool,
    pub(super) addresses: BTreeSet<IpAddr>,
    /// TCP ports; `None` stands for every address.
    listeners: BTreeSet<(Option<IpAddr>, u16)>,
    /// The ports of the services that the firewall opens by name.
    pub(super) named_ports: BTreeSet<u16>,
    pub(super) accounts: BTreeMap<String, LocalAccount>,
    pub(super) running: BTreeSet<String>,
    /// Only enabled services.
    pub(super) failed: BTreeSet<String>,
    /// Root's files that others can change, and keys that they can read. `None`: not known.
    #[serde(default)]
    pub(super) exposed: Option<BTreeSet<String>>,
    /// They come from a script of their own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) checks: Option<CheckResults>,
}

/// `None`: the node could not tell.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct LocalAccount {
    pub(super) login: Option<KeyLogin>,
    pub(super) password: Option<bool>,
    pub(super) sudo: Option<bool>,
    /// The node's release lists the user.
    pub(super) is_managed: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum KeyLogin {
    Works,
    Denied,
    NoKey,
}

impl MachineFacts {
    pub(super) fn script(services: &[String]) -> String {
        let words = Vec::from_iter(services.iter().map(|name| shell_quote(name)));
        format!("set -- {}\n{}", words.join(" "), include_str!("machine.sh"))
    }

    /// Reports only which services run, and which have failed.
    pub(super) fn services_script() -> String {
        format!("only_services=yes\n{}", Self::script(&[]))
    }

    /// `None` unless the output is complete.
    pub fn parse(output: &str) -> Option<Self> {
        let mut facts = Self::default();
        for line in output.lines() {
            match Vec::from_iter(line.split_whitespace())[..] {
                ["end"] => return Some(facts),
                ["worker", address] => facts.worker = address.parse().ok(),
                ["no-worker"] => facts.lacks_worker = true,
                ["address", address] => facts.addresses.extend(address.parse::<IpAddr>()),
                ["named", port] => facts.named_ports.extend(port.parse::<u16>()),
                ["listen", address, port] => {
                    let address = address.parse::<IpAddr>().ok().map(|ip| ip.to_canonical());
                    let address = address.filter(|ip| !ip.is_unspecified());
                    let listener = port.parse::<u16>().map(|port| (address, port));
                    facts.listeners.extend(listener);
                }
                ["login", user, state] => {
                    facts.account(user).login = Some(match state {
                        "yes" => KeyLogin::Works,
                        "none" => KeyLogin::NoKey,
                        _ => KeyLogin::Denied,
                    });
                }
                ["password", user, state] => facts.account(user).password = Some(state == "yes"),
                ["sudo", user, state] => facts.account(user).sudo = Some(state == "yes"),
                ["managed", user] => facts.account(user).is_managed = true,
                ["exposed", ref paths @ ..] => {
                    facts.exposed = Some(paths.iter().map(|&path| path.to_owned()).collect());
                }
                ["running", unit] => facts.running.extend([unit.to_owned()]),
                ["failed", unit] => facts.failed.extend([unit.to_owned()]),
                _ => {}
            }
        }
        None
    }

    /// As `has_worker` in access.sh.
    pub(super) fn may_have_worker(&self) -> bool {
        !self.lacks_worker || self.worker.is_none_or(|ip| self.addresses.contains(&ip))
    }

    fn account(&mut self, user: &str) -> &mut LocalAccount {
        self.accounts.entry(user.to_owned()).or_default()
    }

    pub(super) fn ports_at(&self, address: IpAddr) -> BTreeSet<u16> {
        self.listeners
            .iter()
            .filter(|(bound, _)| bound.is_none_or(|bound| bound == address))
            .map(|(_, port)| *port)
            .collect()
    }
}
