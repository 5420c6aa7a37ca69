//! The runtime of the worker, and of the commands that talk to it.

use anyhow::Context as _;

/// The worker mostly waits for the network, so that few threads are enough and keep it small.
const THREADS: usize = 2;

pub fn runtime() -> anyhow::Result<tokio::runtime::Runtime> {
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(THREADS)
        .enable_all()
        .build()
        .context("cannot start the runtime")
}
