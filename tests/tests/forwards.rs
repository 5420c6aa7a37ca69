//! Forwards on real machines, as a client on the internet sees them.

mod fixture;
mod gre;
mod nat;
mod xinetd;
