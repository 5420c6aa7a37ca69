//! The agent and its client on real nodes: what `docs/agent.md` promises.

mod bench;
mod boot;
mod foreign;
mod going_back;
mod inspected;
mod killed;
mod listening;
mod login;
mod logs;
mod packages;
mod reasons;
mod secrets;
mod serials;
mod standing;
mod starter;
mod takeover;
mod timeouts;
mod turn;
mod units;
