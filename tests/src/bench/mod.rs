//! `make bench`: compares Windlass with a shell script, pyinfra and Ansible on the same nodes in
//! the same minutes, and measures the core alone. Times on a shared machine vary, so the tools take
//! turns and only ratios count.

mod aims;
mod applications;
mod checks;
mod cluster;
mod content;
mod default_policy;
mod edge;
mod first_push;
mod followed;
mod hooks;
mod idle;
mod imports;
mod machine;
mod many_sites;
mod new_tag;
mod nodes;
mod numbers;
mod previews;
mod pushes;
mod report;
mod rounds;
mod scale;
mod tool;
mod views;
mod workspace;

pub use aims::aims;
pub use applications::{IdleNode, applications, idle_cluster, idle_static};
pub use checks::{CheckTime, RepositorySize, check_time};
pub use default_policy::{DefaultPolicy, default_policy};
pub use edge::{EdgeLoad, edge};
pub use first_push::{Milestone, first_push};
pub use followed::{FaultCost, TimedRelease, followed};
pub use hooks::{Hooks, hooks};
pub use idle::{Idle, idle};
pub use imports::{ImportTime, imports};
pub use machine::Machine;
pub use new_tag::{NewTag, failing_tag, new_tag};
pub use previews::{Previews, previews};
pub use pushes::{Pushes, pushes};
pub use report::{Report, markdown};
pub use rounds::{Measured, ToolRounds};
pub use scale::{SIZES, Scale, measure_here, scales};
pub use tool::Tool;
pub use views::{Views, views};
pub use workspace::Workspace;
