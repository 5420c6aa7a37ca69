//! Nodes, sites, forwards and certificates: one small file each.

mod access;
mod certificate;
mod forward;
mod node;
mod own_vars;
mod placement;
mod redirect;
mod site;

pub use access::{Auth, Client};
pub use certificate::*;
pub use forward::*;
pub use node::*;
pub use own_vars::OwnVars;
pub use placement::*;
pub use redirect::Redirect;
pub use site::*;
