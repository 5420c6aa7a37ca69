//! `agent.sh` and its client on real nodes: what `docs/agent.md` promises.

#[path = "agent/bench.rs"]
mod bench;
#[path = "agent/boot.rs"]
mod boot;
#[path = "agent/foreign.rs"]
mod foreign;
#[path = "agent/going_back.rs"]
mod going_back;
#[path = "agent/inspected.rs"]
mod inspected;
#[path = "agent/killed.rs"]
mod killed;
#[path = "agent/listening.rs"]
mod listening;
#[path = "agent/login.rs"]
mod login;
#[path = "agent/logs.rs"]
mod logs;
#[path = "agent/packages.rs"]
mod packages;
#[path = "agent/reasons.rs"]
mod reasons;
#[path = "agent/secrets.rs"]
mod secrets;
#[path = "agent/serials.rs"]
mod serials;
#[path = "agent/standing.rs"]
mod standing;
#[path = "agent/starter.rs"]
mod starter;
#[path = "agent/takeover.rs"]
mod takeover;
#[path = "agent/turn.rs"]
mod turn;
#[path = "agent/units.rs"]
mod units;
