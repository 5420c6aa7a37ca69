//! Order records that the workers of a cluster share: by key, encrypted by the worker that writes
//! them. One worker at a time has the store open, so that no two begin the same order.

use std::collections::BTreeMap;
use std::fmt;

use futures_util::future::BoxFuture;

pub trait SharedStore: Send + Sync + fmt::Debug {
    /// `None`: another worker has it open.
    fn open(&self) -> BoxFuture<'_, Result<Option<Box<dyn LockedStore>>, String>>;
}

/// Dropping it closes it. Once its connection is lost it accepts no records: another worker may
/// have the store open.
pub trait LockedStore: Send {
    fn records(&self) -> &BTreeMap<String, Vec<u8>>;

    /// Replaces the record with this key. When it returns, the next worker that opens the store
    /// finds the record.
    fn put<'a>(&'a mut self, key: &'a str, encrypted: Vec<u8>)
    -> BoxFuture<'a, Result<(), String>>;

    /// Lets other workers open the store at once.
    fn close(self: Box<Self>) -> BoxFuture<'static, ()>;
}
