//! A cluster for tests and the demo: the starter repository of `windlass init` with the lab's
//! addresses and keys, a bare repository to push to, certificates and secrets, a real worker that
//! watches it, and a real certificate authority with its name server.

mod at_forge;
mod authority;
mod bare;
pub mod button;
mod client;
mod command_output;
mod dns01;
mod files;
mod fixture;
mod keepalive;
mod keys;
mod note;
mod resolver;
mod worker;

pub use authority::Authority;
pub use bare::bare;
pub use client::Client;
pub use command_output::{PREPARED, Said, UnderWay};
pub use fixture::{Cluster, DOMAIN, program};
pub use keepalive::Kept;
pub use note::{NOTE, two_machines};
pub use resolver::Resolver;
pub use worker::{Report, Worker};
