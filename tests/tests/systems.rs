//! The components of the starter repository on real machines: the tests check from outside what
//! their templates promise, and that files and rules of other programs stay.

mod edge;
mod fail2ban;
mod firewall;
mod firewall_before;
mod firewall_private;
mod fixture;
mod manual;
mod mesh;
mod people;
mod reload;
mod request_log;
mod router;
mod secrets;
mod takeover;
