//! Nodes, sites, forwards and certificates: one small file each.

mod certificate;
mod forward;
mod node;
mod placement;
mod site;

pub use certificate::*;
pub use forward::*;
pub use node::*;
pub use placement::*;
pub use site::*;
