//! VPSs and a home lab behind NAT, joined by OpenVPN: the systems that span both.

mod home {
    mod fixture;
    mod vpn;
}
