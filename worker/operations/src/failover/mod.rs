//! `windlass failover enable`.

#[allow(dead_code)]
mod dns;
