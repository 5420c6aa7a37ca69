//! What a machine's system, network and firewall will keep from working. `init`, `node add` and
//! `doctor` report it before a roll meets it.

use std::fmt::Write as _;
use std::net::Ipv4Addr;

use anyhow::Result;
use windlass_model::ids::NodeName;
use windlass_model::model::Model;

use super::inspection::tagged;
use super::memory;
use crate::BuiltInFiles;
use crate::shell_word::quoted;

/// The component `firewall` runs the same script before each roll.
const FIREWALLS: &str = "components/firewall/beside.sh";
const FACTS: &str = r#"export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin"
echo; (. /etc/os-release && echo "system ${ID:-} ${VERSION_ID:-}"); echo "processor $(uname -m)"
ip -4 route show table all | sed -n 's/^default /route4 /p'
link=$({ ip -4 route show default; ip -6 route show default; } | sed -n 's/.* dev \([^ ]*\).*/\1/p' | head -n 1)
echo "uplink $(cat "/sys/class/net/$link/mtu" 2>/dev/null)"; echo "mesh $(cat /sys/class/net/wg-mesh/mtu 2>/dev/null)"
ip -o -4 address show dev "$link" dynamic 2>/dev/null | awk '{ sub("/.*", "", $4); print "leased", $4 }'
export WINDLASS_SSH_PORT="$(sshd -T 2>/dev/null | sed -n 's/^port //p' | head -n 1)"
[ ! -d /run/cloud-init ] || echo "cloud yes"
if systemctl is-active --quiet docker; then timeout 5 docker info --format 'storage {{.Driver}}'; fi 2>/dev/null"#;

/// The bytes that WireGuard adds to a packet over IPv6.
const MESH_OVERHEAD: u32 = 80;
const DNS_ROLES: &[&str] = &["dns-primary", "dns-secondary", "dns-failover"];
/// What the roles need another firewall to admit with the components' defaults, as `beside.sh`
/// takes it. An edge usually gets applications next, and their containers a database.
const NEEDS: [(&str, &[&str]); 10] = [
    ("80/tcp outside", &["edge"]),
    ("443/tcp outside", &["edge"]),
    ("53/tcp outside", DNS_ROLES),
    ("53/udp outside", DNS_ROLES),
    ("655/tcp outside", &["tinc"]),
    ("655/udp outside", &["tinc"]),
    ("51820/udp outside", &["wireguard"]),
    ("2377/tcp wg-mesh", &["wireguard"]),
    ("3306/tcp docker_gwbridge", &["edge", "swarm"]),
    ("5432/tcp docker_gwbridge", &["edge", "swarm"]),
];

/// As docs/support.md has it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum SupportLevel {
    Supported,
    Experimental,
    Unsupported,
}

#[derive(Debug)]
pub struct Suitability {
    /// The distribution and its version, as in `debian 13`.
    system: String,
    processor: String,
    memory_mib: Option<u64>,
    has_ipv4_route: bool,
    /// That of the interface with the default route.
    mtu: Option<u32>,
    /// That of WireGuard's interface, once a roll has created it.
    present_mesh_mtu: Option<u32>,
    /// A private address that a router's DHCP may give to another machine. Clouds keep theirs.
    leased: Option<Ipv4Addr>,
    /// Docker's storage driver, if Docker runs.
    storage: Option<String>,
    /// What other firewalls refuse, each with its entry of `NEEDS`. After the first roll that is
    /// empty, because the node's own rules say what it needs.
    refusals: Vec<(String, String)>,
}

/// For root. It changes nothing, and prints what [`Suitability::parse`] reads.
pub fn script(files: &BuiltInFiles) -> Result<String> {
    let firewalls = files.starter_text(FIREWALLS)?;
    let mut needs = String::new();
    for (need, _) in NEEDS {
        let _ = write!(needs, " '{need}'");
    }
    Ok(format!(
        "{FACTS}\n{}\nbeside() {{ sh -c {} beside.sh \"$@\"; }}
if [ -e /etc/windlass/firewall.v4 ]; then beside check 443 | sed 's/^/\\t/'; else beside probe{needs}; fi | sed 's/^/firewall /'",
        memory::SCRIPT,
        quoted(firewalls)
    ))
}

/// Takes `edge` for whatever the cluster calls that role.
pub fn has_role(model: &Model, node: &NodeName, role: &str) -> bool {
    let role = match role {
        "edge" => model.cluster.edge.role.as_str(),
        other => other,
    };
    model
        .nodes
        .get(node)
        .is_some_and(|node| node.has_role(role))
}

impl Suitability {
    pub fn parse(printed: &str) -> Self {
        let line = |tag: &str| Some(tagged(printed, tag).pop()?.join(" "));
        let number = |tag: &str| line(tag)?.parse().ok();
        let is_cloud = line("cloud").is_some();
        let leased = line("leased").and_then(|address| address.parse::<Ipv4Addr>().ok());
        let is_at_home = |address: &Ipv4Addr| {
            address.is_private() && (!is_cloud || matches!(address.octets(), [192, 168, ..]))
        };
        let refusals = printed.lines().filter_map(|line| {
            let (need, refusal) = line.strip_prefix("firewall ")?.split_once('\t')?;
            Some((need.to_owned(), refusal.to_owned()))
        });
        Self {
            system: line("system").unwrap_or_else(|| "an unknown system".to_owned()),
            processor: line("processor").unwrap_or_default(),
            memory_mib: memory::parse(printed),
            has_ipv4_route: line("route4").is_some(),
            mtu: number("uplink"),
            present_mesh_mtu: number("mesh"),
            leased: leased.filter(is_at_home),
            storage: line("storage"),
            refusals: refusals.collect(),
        }
    }

    fn support_level(&self) -> SupportLevel {
        match (self.system.as_str(), self.processor.as_str()) {
            ("debian 12" | "debian 13", "x86_64") => SupportLevel::Supported,
            ("debian 12" | "debian 13" | "ubuntu 24.04", "x86_64" | "aarch64") => {
                SupportLevel::Experimental
            }
            _ => SupportLevel::Unsupported,
        }
    }

    /// The largest MTU for WireGuard that this machine's link carries without fragments.
    pub(crate) fn mesh_mtu(&self) -> Option<u32> {
        self.mtu?.checked_sub(MESH_OVERHEAD)
    }

    pub fn warnings(&self, node: &str, has_role: impl Fn(&str) -> bool) -> Vec<String> {
        let level = match self.support_level() {
            SupportLevel::Supported => None,
            SupportLevel::Experimental => Some("experimental"),
            SupportLevel::Unsupported => Some("unsupported, so rolls may fail"),
        };
        let mut warnings = Vec::from_iter(level.map(|level| {
            let (system, processor) = (&self.system, &self.processor);
            format!("{node} runs {system} on {processor}, which is {level}. Debian 12 and 13 on amd64 are supported: see `windlass help support`.")
        }));
        let memory = self.memory_mib;
        warnings.extend(memory.and_then(|mib| memory::warning(node, mib, &has_role)));
        if !self.has_ipv4_route {
            warnings.push(format!("{node} has no IPv4 default route. Containers have only IPv4, so builds and applications will not reach the internet. Add an IPv4 address at your provider."));
        }
        if let Some(mtu) = self
            .mesh_mtu()
            .filter(|mtu| self.present_mesh_mtu > Some(*mtu))
        {
            warnings.push(format!("The mesh's packets may be too large for the link of {node}. Set `components.wireguard.vars.mtu` to {mtu} in cluster.yaml."));
        }
        if let Some(address) = self.leased {
            warnings.push(format!("{node} has {address} from DHCP. Unless it is reserved in your router, it may change, and the node's file would then be wrong."));
        }
        let driver = self.storage.as_deref().filter(|name| *name != "overlay2");
        if let Some(driver) = driver.filter(|_| has_role("swarm")) {
            warnings.push(format!("Docker on {node} uses the storage driver {driver}, so releases cannot be stopped from deleting data outside volumes: see `windlass help unsaved-data`."));
        }
        let is_needed = |need: &str| {
            let roles = NEEDS.iter().find(|(known, _)| *known == need);
            roles.is_none_or(|(_, roles)| roles.iter().any(|role| has_role(role)))
        };
        let refusals = self.refusals.iter().filter(|(need, _)| is_needed(need));
        warnings.extend(refusals.map(|(_, refusal)| format!("On {node}, {refusal}")));
        warnings
    }
}

/// Whether a provider has made this host name up, from an address, a size or a serial number.
pub(super) fn is_generated(label: &str) -> bool {
    let parts = Vec::from_iter(label.split('-'));
    let digits = |part: &str| part.chars().filter(char::is_ascii_digit).count();
    let is_size = |part: &&str| {
        let number = part
            .strip_suffix("gb")
            .or_else(|| part.strip_suffix("vcpu"));
        number.is_some_and(|number| number.parse::<u32>().is_ok())
    };
    let is_serial = |part: &&str| {
        let is_hex = part.len() >= 8 && part.chars().all(|it| it.is_ascii_hexdigit());
        digits(part) >= 5 || is_hex && digits(part) > 0
    };
    let numbers = parts.iter().filter(|part| part.parse::<u8>().is_ok());
    numbers.count() >= 4
        || parts.iter().any(is_size)
        || parts.iter().any(is_serial)
        || matches!(parts[..], ["scw", _, _])
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOUND: &str =
        "system debian 13\nprocessor x86_64\nroute4 dev eth0\nuplink 1500\nmemory 2147483648\n";

    #[test]
    fn each_obstacle_gets_one_warning() {
        let closed =
            "firewall 80/tcp outside\tufw refuses 80\nfirewall 53/udp outside\tufw refuses 53";
        for (replaced, line, expected) in [
            ("", "storage overlay2\nleased 203.0.113.7", None),
            ("", "leased 172.31.5.12\ncloud yes", None),
            ("system debian 13", "system debian 12", None),
            (
                "system debian 13",
                "system ubuntu 24.04",
                Some("experimental"),
            ),
            (
                "processor x86_64",
                "processor aarch64",
                Some("experimental"),
            ),
            ("system debian 13", "system debian 11", Some("unsupported")),
            ("system debian 13", "system debian", Some("unsupported")),
            ("system debian 13", "", Some("unsupported")),
            ("processor x86_64", "processor armv7l", Some("unsupported")),
            ("route4 dev eth0", "", Some("no IPv4 default")),
            ("", "mesh 1420", None),
            ("uplink 1500", "uplink 1460\nmesh 1420", Some("to 1380")),
            ("", "leased 10.0.0.5", Some("from DHCP")),
            ("", "leased 192.168.1.5\ncloud yes", Some("from DHCP")),
            ("", "storage overlayfs", Some("storage driver overlayfs")),
            ("", closed, Some("On vps1, ufw refuses 80")),
            ("", "firewall \tufw refuses 25", Some("ufw refuses 25")),
        ] {
            let printed = SOUND.replacen(replaced, "", 1) + line;
            let has_role = |role: &str| ["edge", "swarm"].contains(&role);
            let warnings = Suitability::parse(&printed).warnings("vps1", has_role);
            assert_eq!(warnings.len(), expected.iter().count(), "{warnings:?}");
            let words = expected.unwrap_or_default();
            assert!(warnings.iter().all(|it| it.contains(words)), "{warnings:?}");
        }
    }

    #[test]
    fn the_mesh_fits_the_uplink() {
        let mtu = |printed: &str| Suitability::parse(printed).mesh_mtu();
        assert_eq!(mtu(SOUND), Some(1420));
        assert_eq!(mtu("uplink 1460"), Some(1380));
        assert_eq!(mtu(""), None);
    }

    #[test]
    fn providers_host_names_are_told_from_chosen_ones() {
        let generated = "ip-172-31-5-12 debian-2gb-fsn1-1 debian-s-1vcpu-1gb-fra1-01 vps-3f9a1c2e vmi2345678 \
                         v2202601123456 instance-20270105-120000 scw-eager-bohr 203-0-113-7 srv123456";
        for label in generated.split_whitespace() {
            assert!(is_generated(label), "{label}");
        }
        for label in "vps1 web-01 db-fra1-2 homelab pi4 decadeface node2027".split(' ') {
            assert!(!is_generated(label), "{label}");
        }
    }
}
