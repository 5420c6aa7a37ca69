//! The test `within` and the filter `host`.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use ipnet::IpNet;
use tera::{Error, Kwargs, State, TeraResult, Value};

/// An address counts as a network of one.
fn network(text: &str) -> Option<IpNet> {
    let single = text.parse::<IpAddr>().map(IpNet::from);
    single.or_else(|_| text.parse()).ok()
}

fn no_network(value: impl std::fmt::Display) -> Error {
    let shown: String = value.to_string().chars().take(80).collect();
    Error::message(format!("`{shown}` is not a network such as 10.0.0.0/24"))
}

/// Whether an address or a whole network lies in one of `cidrs`. A host name lies in none.
pub(super) fn within(text: &str, kwargs: Kwargs, _: &State) -> TeraResult<bool> {
    let cidrs = kwargs.must_get::<Value>("cidrs")?;
    let inner = network(text);
    let mut is_within = false;
    let single = std::slice::from_ref(&cidrs);
    for cidr in cidrs.as_array().unwrap_or(single) {
        let outer = cidr.as_str().and_then(network);
        let outer = outer.ok_or_else(|| no_network(cidr))?;
        is_within |= inner.is_some_and(|inner| outer.contains(&inner));
    }
    Ok(is_within)
}

/// The address with the number `n` in a network, counted from the network's own.
pub(super) fn host(text: &str, kwargs: Kwargs, _: &State) -> TeraResult<String> {
    let network = network(text).ok_or_else(|| no_network(text))?;
    let given = kwargs.must_get::<Value>("n")?;
    let address = given.as_i128().and_then(|number| match network.network() {
        IpAddr::V4(first) => {
            let bits = first.to_bits().checked_add(number.try_into().ok()?)?;
            Some(IpAddr::V4(Ipv4Addr::from_bits(bits)))
        }
        IpAddr::V6(first) => {
            let bits = first.to_bits().checked_add(number.try_into().ok()?)?;
            Some(IpAddr::V6(Ipv6Addr::from_bits(bits)))
        }
    });
    match address {
        Some(address) if network.contains(&address) => Ok(address.to_string()),
        _ => Err(Error::message(format!(
            "the network {network} has no address number {given}"
        ))),
    }
}

#[cfg(test)]
mod tests {
    use tera::{Context, Tera};

    fn value(expression: &str) -> Option<String> {
        let mut tera = Tera::default();
        tera.register_test("within", super::within);
        tera.register_filter("host", super::host);
        let text = format!("{{{{ {expression} }}}}");
        tera.render_str(&text, &Context::new(), false).ok()
    }

    #[test]
    fn within_takes_addresses_and_networks_of_both_families() {
        for (text, cidrs, expected) in [
            ("10.0.0.255", "'10.0.0.0/24'", Some("true")),
            ("10.0.1.0", "'10.0.0.0/24'", Some("false")),
            ("10.0.0.0/25", "['fd00::/8', '10.0.0.0/24']", Some("true")),
            ("10.0.0.0/23", "['10.0.0.0/24']", Some("false")),
            ("fd00::1", "['0.0.0.0/0']", Some("false")),
            ("fd00::1", "['fd00::1']", Some("true")),
            ("nas.example.org", "['0.0.0.0/0']", Some("false")),
            ("10.0.0.1", "[]", Some("false")),
            ("10.0.0.1", "['10.0.0.0/8', 'home']", None),
            ("10.0.0.1", "8", None),
        ] {
            let found = value(&format!("'{text}' is within(cidrs={cidrs})"));
            assert_eq!(found.as_deref(), expected, "{text} in {cidrs}");
        }
    }

    #[test]
    fn host_counts_within_the_network() {
        for (network, number, expected) in [
            ("10.85.0.0/24", "5", Some("10.85.0.5")),
            ("10.85.0.9/16", "257", Some("10.85.1.1")),
            ("10.85.0.0/24", "0", Some("10.85.0.0")),
            ("fd00::/64", "65537", Some("fd00::1:1")),
            ("10.85.0.0/24", "256", None),
            ("10.85.0.0/24", "-1", None),
            ("10.85.0.0/24", "1.5", None),
            ("255.255.255.0/24", "4294967295", None),
            ("home", "1", None),
        ] {
            let found = value(&format!("'{network}' | host(n={number})"));
            assert_eq!(found.as_deref(), expected, "{number} of {network}");
        }
    }
}
