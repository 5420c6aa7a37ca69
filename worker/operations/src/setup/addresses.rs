//! Chooses a machine's public addresses. NAT shows as a difference between the address that we
//! dialled and those that the machine has, so no outside service is asked.

use std::net::IpAddr;

use ipnet::IpNet;

use super::inspection::Inspection;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct PublicAddress {
    pub(crate) dialled: IpAddr,
    /// The machine's own address, behind NAT.
    pub(crate) listen: Option<IpAddr>,
}

/// At most one address of each family, IPv4 first. `resolved`: what the SSH host resolves to.
pub(crate) fn choose(
    machine: &Inspection,
    resolved: &[IpAddr],
    given: &[IpAddr],
) -> Vec<PublicAddress> {
    let of_family = |ipv4: bool| {
        let first = |all: &[IpAddr], fits: &dyn Fn(&IpAddr) -> bool| {
            let mut all = all.iter().copied();
            all.find(|address| address.is_ipv4() == ipv4 && !address.is_loopback() && fits(address))
        };
        let arrival = first(&[machine.arrival.ip()], &|_| true);
        let global = first(&machine.outward, &is_global);
        // A record of the family that we did not connect with may be stale.
        let may_be_nat = arrival.is_some() || (ipv4 && global.is_none());
        let reached = first(resolved, &|address| machine.held.contains(address))
            .or_else(|| first(resolved, &|_| may_be_nat));
        let dialled = first(given, &|_| true)
            .or_else(|| reached.filter(is_global))
            .or(global)
            .or(reached)?;
        let listen = arrival
            .filter(|_| reached == Some(dialled))
            .or_else(|| first(&machine.outward, &|_| true))
            .filter(|_| !machine.held.contains(&dialled));
        Some(PublicAddress { dialled, listen })
    };
    [true, false].into_iter().filter_map(of_family).collect()
}

/// Its private IPv4 address on the way out, and that network. We may have come through a VPN.
pub(crate) fn in_lan(machine: &Inspection) -> Option<(IpAddr, IpNet)> {
    let outward = machine.outward.iter().copied();
    let address = outward
        .filter(|address| address.is_ipv4() && !is_global(address))
        .min_by_key(|address| *address != machine.arrival.ip())?;
    let routes = machine.routes.iter().copied();
    let network = routes
        .filter(|route| route.contains(&address))
        .max_by_key(IpNet::prefix_len)?;
    Some((address, network))
}

/// Whether it is outside the ranges of LANs, VPNs and carrier-grade NAT.
pub(crate) fn is_global(address: &IpAddr) -> bool {
    match address {
        IpAddr::V4(address) => {
            let is_shared = matches!(address.octets(), [100, 64..=127, ..]);
            !(is_shared || address.is_private() || address.is_link_local() || address.is_loopback())
        }
        IpAddr::V6(address) => matches!(address.segments(), [0x2000..=0x3fff, ..]),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `held` lists interfaces with an address and its flags; eth0 has the default routes.
    fn chosen(dialled: &str, arrival: &str, held: &[(&str, &str)]) -> String {
        let mut printed = format!(
            "connection 198.51.100.9 4000 {arrival} 22\nroute4 default dev eth0\nroute6 default dev eth0\n"
        );
        for (interface, address) in held {
            printed += &format!("address 2: {interface} inet {address}\n");
        }
        let machine = Inspection::parse(&printed).unwrap();
        let resolved: Vec<IpAddr> = dialled.split(' ').map(|it| it.parse().unwrap()).collect();
        let shown = |address: PublicAddress| match address.listen {
            Some(held) => format!("{}>{held}", address.dialled),
            None => address.dialled.to_string(),
        };
        Vec::from_iter(choose(&machine, &resolved, &[]).into_iter().map(shown)).join(" ")
    }

    #[test]
    fn nat_is_found_over_either_family() {
        let held = [
            ("eth0", "10.0.0.5/24"),
            ("eth0", "2001:db8::99/64 temporary"),
            ("eth0", "2001:db8::5/64"),
        ];
        let both = "192.0.2.5>10.0.0.5 2001:db8::5";
        assert_eq!(chosen("192.0.2.5", "10.0.0.5", &held), both);
        assert_eq!(chosen("2001:db8::5 192.0.2.5", "2001:db8::5", &held), both);
        assert_eq!(chosen("2001:db8::5", "2001:db8::5", &held), "2001:db8::5");
    }

    #[test]
    fn the_lan_is_found_also_through_a_vpn() {
        let lan = |address: &str, network: &str| {
            let printed = format!(
                "connection 100.64.0.9 4000 100.64.0.5 22\naddress 1: vpn0 inet 100.64.0.5/32
address 2: eth0 inet {address}/22\nroute4 default dev eth0\nroute4 10.0.0.0/8 dev vpn0\nroute4 {network} dev eth0"
            );
            let (address, lan) = in_lan(&Inspection::parse(&printed).unwrap())?;
            Some(format!("{address} {lan}"))
        };
        assert_eq!(
            lan("10.1.5.9", "10.1.4.0/22").unwrap(),
            "10.1.5.9 10.1.4.0/22"
        );
        assert_eq!(lan("192.0.2.5", "192.0.0.0/22"), None);
    }

    #[test]
    fn a_vpn_and_a_stale_record_are_not_published() {
        let held = [("vpn0", "100.64.0.5/32"), ("eth0", "192.0.2.5/24")];
        assert_eq!(chosen("100.64.0.5", "100.64.0.5", &held), "192.0.2.5");
        assert_eq!(
            chosen("192.0.2.5 2001:db8::7", "192.0.2.5", &held),
            "192.0.2.5"
        );
    }
}
