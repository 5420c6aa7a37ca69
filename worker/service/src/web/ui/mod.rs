//! The web UI: rendered by the worker, readable without scripts.

mod certificates;
mod chart;
mod delivery;
pub(crate) mod diff;
mod diff_lines;
mod difference;
mod grid;
mod history;
pub(crate) mod html;
pub(crate) mod layout;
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

pub(crate) use difference::CommitSources;
pub(crate) use views::router;
