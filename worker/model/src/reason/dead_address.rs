//! Why a certificate order waits: a CA may try only one address of a host, and this one is dead.

use std::fmt;
use std::net::IpAddr;

const WAITS: &str = "the order waits until ";
const LEAVES: &str = " answers or leaves the DNS records of ";

/// A clause of a failed order's reason, whose clauses are separated by semicolons.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DeadAddress<'a> {
    pub host: &'a str,
    pub address: IpAddr,
}

impl<'a> DeadAddress<'a> {
    pub fn all_in(reason: &'a str) -> Vec<Self> {
        let clauses = reason.split("; ").filter_map(|clause| {
            let (address, host) = clause.strip_prefix(WAITS)?.split_once(LEAVES)?;
            let address = address.parse().ok()?;
            Some(Self { host, address })
        });
        clauses.collect()
    }
}

impl fmt::Display for DeadAddress<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{WAITS}{}{LEAVES}{}", self.address, self.host)
    }
}
