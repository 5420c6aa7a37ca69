//! Reads certificates and secrets: from the worker's two directories, or from Git, encrypted with
//! age. Reports what is wrong with them before anything is rendered, because HAProxy accepts an
//! expired certificate, or one for other names, without a warning.

pub mod age;
mod at_rest;
mod certificate;
pub mod generate;
pub mod keys;
mod load;
pub mod registry;
pub mod repository;
mod stand_in;
pub mod x509;

pub use at_rest::AtRest;
pub use certificate::{examine, fits, usable};
pub use load::{Directories, by_secret, load, ordered, shelf};
