//! `windlass backup`: sets the backup components up, and chains their tasks.

pub mod commands;
pub mod coverage;
pub mod enable;
pub(crate) mod first;
pub mod kit;
pub mod kit_check;
pub mod kit_record;
pub(crate) mod offsite;
pub(crate) mod offsite_copy;
mod offsite_trial;
pub(crate) mod store;

pub(crate) use enable::has_data;
pub(crate) use windlass_report::health::backup_layout as layout;
