//! Certificates with the worker as a separate process and a real pebble. There is no node: the
//! worker itself answers at the address that a node would have, and a small TLS server replaces the
//! node's.

#[cfg(test)]
mod commands;
#[cfg(test)]
mod disk;
#[cfg(test)]
mod fixture;
#[cfg(test)]
mod full;
#[cfg(test)]
mod killed;
#[cfg(test)]
#[path = "../../service/src/acme/tests/pebble.rs"]
#[expect(dead_code, reason = "the tests of orders use more of it")]
mod pebble;
#[cfg(test)]
mod provider;
