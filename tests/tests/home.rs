//! VPSs and a home lab behind NAT, joined by OpenVPN: the systems that span both.

pub mod fixture;
mod hidden_primary;
mod split_dns;
mod together;
mod vpn;
