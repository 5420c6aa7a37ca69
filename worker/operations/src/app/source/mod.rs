//! Reads an application's own files: from a folder, from Git, or from the sources that the cluster stores.

pub(super) mod code_fault;
pub(super) mod copy;
pub(super) mod django;
pub(super) mod dockerfile;
pub(super) mod flask;
pub(super) mod folder;
pub(super) mod follow_address;
pub(super) mod git_context;
pub(super) mod given;
pub(super) mod locate;
pub(super) mod omitted;
pub(super) mod paths;
pub(super) mod provenance;
pub(super) mod sensitive;
pub(super) mod stored;
pub(super) mod without_compose;
