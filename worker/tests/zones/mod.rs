//! Zones with the starter's components and the real programs of BIND.

mod fixture;
mod random;
mod records;
mod servers;
