//! The web UI: rendered by the worker, readable without scripts.

mod certificates;
mod chart;
mod delivery;
pub mod diff;
mod diff_lines;
mod difference;
mod grid;
mod history;
pub mod html;
pub mod layout;
mod live;
mod logs;
mod node;
mod now;
mod releases;
mod roll;
mod sites;
mod top;
mod traffic;
mod view;
mod views;
mod waiting;

pub use difference::CommitSources;
pub use views::router;
