//! Components that are one system on several machines, on real machines: what is done in each case, and
//! what the person reads.

mod club;
mod consul;
mod databases;
mod etcd;
mod fetched;
pub mod fixture;
mod galera;
mod gluster;
mod icinga;
mod incidents;
mod lifecycle;
mod on_call;
mod operations;
mod postgresql;
mod rabbitmq;
mod registry;
mod restarts;
mod swarm;
