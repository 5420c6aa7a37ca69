//! Gates as components write them. Each kind has a file, with its form in YAML, the rules for its
//! keys, its texts that are templates, and the probes that follow from it on a node.

mod closed;
mod command;
mod dns;
mod entry;
mod http;
mod kind;
mod node;
mod site_probes;
mod tcp;
mod templated;
mod tls;
pub mod url;
mod watch;
mod written;

pub(crate) use entry::GateEntry;
pub(crate) use kind::ResolvedProbe;
pub(crate) use node::{GateNode, Rendering};
pub(crate) use watch::WatchEntry;
pub(crate) use written::{FilledGate, WrittenGate};
