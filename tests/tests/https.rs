//! HTTPS for sites, end to end: real machines, a real worker, a real certificate authority.

mod by_itself;
mod fixture;
mod in_place;
mod losses;
mod more_names;
mod new_site;
mod renewal;
mod two_workers;
mod wildcard;
