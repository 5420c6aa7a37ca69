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

pub use admin::{Reason, revoke, roll_account_key};
pub use caa_monitor::CaaMonitor;
pub use certificate_files::CertificateFiles;
pub use credentials::AcmeCredentials;
pub use dns01::Dns01Records;
pub use http01_preflight::Http01Preflight;
pub use order_journal::{OpenOrder, OrderJournal};
pub use order_runner::{OrderResult, OrderRunner, PublishError, PublishIssued};
pub use renewal_info::{NoRenewalInfo, RenewalInfo};
pub use renewal_request::RenewalRequest;
pub use resolver::{DnsLookup, Resolver};
pub use roots::named as named_roots;
pub use shared_orders::{OrderLock, SharedOrders};
pub use windlass_adapters::secrets::x509::LeafCertificate;

#[cfg(test)]
pub(crate) mod tests;
