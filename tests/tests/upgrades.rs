//! Rolling tasks, and the component `upgrades` with real packages and real reboots.

mod fixture;
mod load;
mod mirror;
mod packages;
mod postgresql;
mod release;
mod schedule;
mod turns;
