//! `windlass worker`: watches repositories and rolls what is pushed. For each cluster some tasks
//! publish events and others handle them; the queue between them keeps events over a restart.

pub mod app_follow;
pub mod certificates;
mod deploy_handler;
mod dns_monitor;
pub mod follow;
pub mod forge_setup;
pub mod health;
mod health_history;
mod health_monitor;
mod heap;
mod history_digest;
mod keys;
mod last_pass;
mod membership_monitor;
pub mod mirror_upkeep;
pub mod notifications;
pub mod operator_requests;
mod outages;
mod pull_requests;
pub mod queue_admin;
mod queue_monitor;
mod queues;
mod rolled_commit;
mod rolling_tasks;
mod run;
mod running_code;
mod shutdown;
pub mod status_socket;
mod systemd;
mod traffic_monitor;
mod traffic_undo;
mod waiting_roll;
mod watcher;
mod webhooks;

pub use run::run;
