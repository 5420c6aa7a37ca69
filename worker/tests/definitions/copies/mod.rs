//! `windlass component`, and what other commands say about the owner's copies.

mod advice;
mod checkout;
mod merging;
mod releases;
