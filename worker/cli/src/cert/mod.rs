//! `windlass cert`: a cluster's certificates, on the worker's machine.

mod args;
mod run;

pub(super) use args::CertCommand;
pub(super) use run::{report_findings, run};
