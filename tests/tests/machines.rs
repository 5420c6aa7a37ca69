//! Machines that are added, changed and removed, as docs/machines.md shows it: on real machines,
//! while clients request a site through them.

mod addresses;
mod first;
mod fixture;
mod jump;
mod once;
mod placement;
mod port;
mod remote;
mod renamed;
mod replaced;
mod retired;
mod tasks;
mod translated;
