//! Tests against a real pebble and its DNS server. Each test has its own, on free ports.

mod authority;
mod away;
pub(crate) mod fixture;
mod forgotten;
mod killed;
mod late;
mod limits;
mod looks;
mod name_servers;
mod next_authority;
mod orders;
mod pebble;
mod renewal_info;
mod sealing;
pub(crate) mod shared_orders;
mod slow;
mod through_dns;
mod wrong_dns;
