//! What earlier releases stored still works: clusters from those releases, on machines with their
//! addresses and keys. tests/earlier-releases.md describes the archives in `tests/compat`.

mod applications;
mod archive;
mod baselines;
mod databases;
mod fixture;
mod followed;
mod killed;
mod lost;
mod packing;
mod queues;
mod recorded;
mod recorder;
mod renamed;
mod rest;
