//! `page` of `worker.yaml`: the proxy that may say who reads the web UI.

use std::net::IpAddr;

use axum::http::HeaderName;
use schemars::JsonSchema;
use serde::Deserialize;

/// Sign-in to the web UI through an authenticating proxy.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[serde(rename = "PageConfig")]
pub struct WebUiConfig {
    /// The header with the user's name, such as `Remote-User`. The proxy must overwrite any value
    /// that a browser sends.
    pub user_header: String,
    /// The addresses or CIDR ranges that the proxy connects from. The header is ignored from all
    /// others.
    pub proxies: Vec<ProxyAddress>,
}

impl WebUiConfig {
    /// The message and the hint of a finding.
    pub(super) fn mistake(&self) -> Option<(&'static str, &'static str)> {
        if HeaderName::try_from(&self.user_header).is_err() {
            return Some((
                "`page.user_header` is not the name of a header",
                "write `user_header: Remote-User`",
            ));
        }
        self.proxies.is_empty().then_some((
            "`page.proxies` is empty, so the header would never be trusted",
            "write `proxies: [127.0.0.1]`, with the address from which the proxy connects",
        ))
    }
}

/// An address, or a network with the length of its prefix.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(try_from = "String")]
#[schemars(with = "String")]
pub struct ProxyAddress {
    address: IpAddr,
    prefix: u32,
}

impl ProxyAddress {
    pub fn contains(&self, peer: IpAddr) -> bool {
        let same_bits = match (self.address, peer.to_canonical()) {
            (IpAddr::V4(own), IpAddr::V4(peer)) => (own.to_bits() ^ peer.to_bits()).leading_zeros(),
            (IpAddr::V6(own), IpAddr::V6(peer)) => (own.to_bits() ^ peer.to_bits()).leading_zeros(),
            _ => return false,
        };
        same_bits >= self.prefix
    }
}

impl TryFrom<String> for ProxyAddress {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        const FORMS: &str = "write `127.0.0.1`, `::1` or `172.18.0.0/24`";
        let (address, prefix) = match text.split_once('/') {
            Some((address, prefix)) => (address, Some(prefix.parse().map_err(|_| FORMS)?)),
            None => (text.as_str(), None),
        };
        let address: IpAddr = address.parse().map_err(|_| FORMS)?;
        let bits = if address.is_ipv4() { 32 } else { 128 };
        match prefix.unwrap_or(bits) {
            0 => Err("any client could claim any user name; write the proxy's own address"),
            prefix if prefix > bits => Err(FORMS),
            prefix => Ok(Self { address, prefix }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proxy_is_an_address_or_a_network_but_not_the_world() {
        let read = |text: &str| ProxyAddress::try_from(text.to_owned());
        for (proxy, peer, is_in) in [
            ("127.0.0.1", "127.0.0.1", true),
            ("127.0.0.1", "::ffff:127.0.0.1", true),
            ("127.0.0.1", "127.0.0.0", false),
            ("127.0.0.1", "::1", false),
            ("192.0.2.0/25", "192.0.2.127", true),
            ("192.0.2.0/25", "192.0.2.128", false),
            ("2001:db8::/64", "2001:db8::7", true),
            ("2001:db8::/64", "2001:db8:0:1::7", false),
        ] {
            let found = read(proxy).unwrap().contains(peer.parse().unwrap());
            assert_eq!(found, is_in, "{peer} in {proxy}");
        }
        for wrong in ["0.0.0.0/0", "::/0", "192.0.2.0/33", "192.0.2.0/", "proxy"] {
            assert!(read(wrong).is_err(), "{wrong}");
        }
    }
}
