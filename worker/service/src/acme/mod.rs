//! Orders certificates through ACME (RFC 8555). `windlass_model::acme` decides what is due and which
//! step comes next. This module carries the steps out and stores each in the worker's database
//! before the next begins. Guards against the costliest mistakes: an order repeated instead of
//! resumed, a validation of an address that is known to fail, and a private key that is lost or
//! leaked.

mod account;
mod admin;
mod at_rest;
mod caa_monitor;
mod certificate_files;
mod cloudflare;
mod credentials;
mod dns01;
mod dns01_propagation;
mod dns01_provider;
mod dns01_steps;
mod dns_hook;
mod dns_update;
mod encrypt_existing;
mod error;
mod http01_preflight;
mod joint_journal;
mod key;
mod order_entries;
mod order_history;
mod order_journal;
mod order_record;
mod order_runner;
mod order_session;
mod order_steps;
mod prune;
mod put_in_use;
mod renewal_info;
mod renewal_request;
mod resolver;
mod revoke_by_key;
mod roots;
mod shared_orders;
mod transport;

pub(crate) use admin::roll_account_key;
pub use admin::{Reason, revoke};
pub use caa_monitor::CaaMonitor;
pub(crate) use certificate_files::CertificateFiles;
pub(crate) use credentials::AcmeCredentials;
pub(crate) use dns01::Dns01Records;
pub(crate) use http01_preflight::Http01Preflight;
pub(crate) use order_journal::OrderJournal;
pub(crate) use order_runner::{OrderResult, OrderRunner, PublishIssued};
pub(crate) use renewal_info::{NoRenewalInfo, RenewalInfo};
pub(crate) use renewal_request::RenewalRequest;
pub use resolver::{DnsLookup, Resolver};
pub(crate) use roots::named as named_roots;
pub(crate) use shared_orders::{OrderLock, SharedOrders};

#[cfg(test)]
pub(crate) mod tests;
