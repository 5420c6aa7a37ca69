//! What an owner starts by hand: set-up, installation, drills and tasks.

pub mod app;
pub mod backup;
mod built_in;
pub mod checkout;
#[cfg(any(test, feature = "checkout-files"))]
pub mod checkout_files;
pub mod component_need;
pub mod console;
pub mod copies;
pub mod db;
pub mod drill;
pub mod examples;
mod exit;
pub mod failover;
pub mod held;
pub mod init;
pub mod node;
pub mod notify;
pub mod pins;
pub mod pull;
pub mod rebuild;
pub mod remote_worker;
pub mod revoke;
pub mod runtime;
pub mod setup;
pub mod shell_word;
pub mod task;
#[cfg(test)]
mod test_checkout;

pub use built_in::BuiltInFiles;
pub use exit::Exit;
