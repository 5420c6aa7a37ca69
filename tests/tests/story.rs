//! Stories from beginning to end, on four machines: the demo's with each of its claims, and an
//! ordinary day at a forge.

mod day;
mod demo;
mod fixture;
mod mended;
mod pull_requests;
