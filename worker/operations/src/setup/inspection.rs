//! Reads what a node's file must say from the machine itself, and changes nothing there.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use anyhow::{Context as _, Result, ensure};
use ipnet::IpNet;
use windlass_model::collect::CollectMap as _;

use super::login::Login;
use super::platform::{self, LinuxPlatform};

/// Each line starts with a tag, because the user's shell may print something too.
const SCRIPT: &str = r#"export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin"
[ "$(id -u)" = 0 ] && sudo= || sudo="sudo -n"
echo; echo "connection $SSH_CONNECTION"; echo "hostname $(uname -n)"
for program in systemctl apt-get ip ss; do command -v $program >/dev/null || echo "missing $program"; done
$sudo cat /var/lib/windlass/cluster 2>/dev/null | sed 's/^/cluster /'; echo
ip -o address show scope global | sed 's/^/address /'
ip -o -4 route show table all | sed 's/^/route4 /'
ip -o -6 route show default | sed 's/^/route6 /'
$sudo ss -Hlntp | sed 's/^/socket /'"#;

pub(crate) struct Inspection {
    pub(super) hostname: String,
    pub(super) platform: Option<LinuxPlatform>,
    /// The cluster that has rolled to it.
    pub(super) cluster: Option<String>,
    /// Where our SSH connection arrived.
    pub(super) arrival: SocketAddr,
    /// Its lasting addresses.
    pub(crate) held: Vec<IpAddr>,
    /// Those of them on an interface with a default route of their family.
    pub(super) outward: Vec<IpAddr>,
    pub(crate) routes: Vec<IpNet>,
    /// TCP ports that other machines can connect to, each with its program. Without SSH.
    pub(super) services: BTreeMap<u16, String>,
}

impl Inspection {
    pub(crate) fn of(login: &Login) -> Result<Self> {
        let script = [SCRIPT, platform::SCRIPT].join("\n");
        Self::parse(&login.as_user(&script, b"")?)
            .with_context(|| format!("{} cannot become a node", login.target.host))
    }

    pub(super) fn parse(printed: &str) -> Result<Self> {
        let missing = tagged(printed, "missing").concat().join(", ");
        ensure!(
            missing.is_empty(),
            "it lacks {missing}; nodes need systemd, APT and iproute2"
        );
        let word = |tag: &str, index: usize| tagged(printed, tag).pop()?.get(index).copied();
        let address = word("connection", 2).and_then(|word| word.parse::<IpAddr>().ok());
        let port = word("connection", 3).and_then(|word| word.parse::<u16>().ok());
        let arrival = address
            .zip(port)
            .context("its sshd sets no SSH_CONNECTION")?;
        let addresses = tagged(printed, "address");
        let lasting = || addresses.iter().filter_map(|words| lasting_address(words));
        let leads_out = |(interface, address): &(&str, IpAddr)| {
            let routes = tagged(
                printed,
                if address.is_ipv4() {
                    "route4"
                } else {
                    "route6"
                },
            );
            let mut defaults = routes
                .iter()
                .filter(|words| words.first() == Some(&"default"));
            defaults.any(|words| words.contains(interface))
        };
        let (routes, sockets) = (tagged(printed, "route4"), tagged(printed, "socket"));
        let routes = routes
            .iter()
            .filter_map(|words| words.first()?.parse::<IpNet>().ok());
        let services = sockets.iter().filter_map(|words| service(words));
        Ok(Self {
            hostname: word("hostname", 0).unwrap_or_default().to_lowercase(),
            platform: LinuxPlatform::of_machine(printed),
            cluster: word("cluster", 0).map(str::to_owned),
            arrival: SocketAddr::from(arrival),
            held: lasting().map(|(_, address)| address).collect(),
            outward: lasting()
                .filter(leads_out)
                .map(|(_, address)| address)
                .collect(),
            // A VPN's two halves of the default route are no networks in use.
            routes: routes.filter(|route| route.prefix_len() >= 8).collect(),
            services: services
                .filter(|(port, _)| *port != arrival.1)
                .collect_map(),
        })
    }
}

/// The words of each line with this tag.
pub(super) fn tagged<'a>(printed: &'a str, tag: &str) -> Vec<Vec<&'a str>> {
    printed
        .lines()
        .filter_map(|line| line.strip_prefix(tag)?.strip_prefix(' '))
        .map(|rest| rest.split_whitespace().collect())
        .collect()
}

fn lasting_address<'a>(words: &[&'a str]) -> Option<(&'a str, IpAddr)> {
    let passing = ["temporary", "deprecated", "dadfailed"];
    if words.iter().any(|word| passing.contains(word)) {
        return None;
    }
    let address = words.get(3)?.split('/').next()?.parse().ok()?;
    Some((*words.get(1)?, address))
}

fn service(words: &[&str]) -> Option<(u16, String)> {
    let (address, port) = words.get(3)?.rsplit_once(':')?;
    let address = address.split('%').next()?.trim_matches(['[', ']']);
    let address = address.parse::<IpAddr>();
    let program = words.get(5).and_then(|users| users.split('"').nth(1));
    let is_local = address.is_ok_and(|address| address.to_canonical().is_loopback());
    if is_local || matches!(program, Some("sshd" | "systemd-resolve")) {
        return None;
    }
    Some((
        port.parse().ok()?,
        program.unwrap_or("a program").to_owned(),
    ))
}
