//! What end-to-end tests, the demo and the [`bench`] share: the [`lab`] (real Debian machines,
//! cheaply) and the [`cluster`] (a repository of definitions for those machines, with its keys and
//! a running worker).
//!
//! A test that needs the lab is ignored unless asked for, and says why in its name's line:
//!
//! ```ignore
//! #[test]
//! #[ignore = "lab: needs root"]
//! fn a_push_reaches_every_node() -> anyhow::Result<()> {
//!     let lab = Lab::boot(&LabSpec::default())?;
//!     let vps1 = lab.node("vps1");
//!     vps1.sh("systemctl start haproxy")?;
//!     Ok(())
//! }
//! ```
//!
//! Its suite in `tests/suites.yaml` runs it as root, and reports it as skipped otherwise.

pub mod applications;
#[cfg(feature = "bench")]
pub mod bench;
pub mod broker;
pub mod browser;
pub mod cluster;
pub mod demo;
pub mod forge;
pub mod lab;
pub mod manual;
pub mod port;
pub mod series;
pub mod terminal;
pub mod vm;
pub mod whole_stack;
