//! `windlass component`, and what other commands say about the owner's copies.

mod advice;
pub(crate) mod checkout;
mod example;
mod merging;
mod pins;
mod releases;
