//! Compiled templates and rendered files, by the digest of all that they are made from. Only what
//! the last render used is kept, so the cache never grows beyond one bundle.

use std::collections::BTreeMap;
use std::sync::Arc;

use windlass_model::finding::Findings;
use windlass_model::ids::{Digest, NodePath};

use super::engine::Engine;

#[derive(Debug, Clone, Default)]
pub struct RenderCache {
    /// By the digest of a component's folder.
    pub(super) engines: BTreeMap<Digest, Arc<Compiled>>,
    pub(super) files: BTreeMap<Digest, Arc<Option<Made>>>,
    /// How many files the last render did not find here.
    pub rendered: usize,
}

#[derive(Debug)]
pub(super) struct Compiled {
    pub(super) engine: Engine,
    pub(super) findings: Findings,
}

/// Components' templates, by the components' names.
pub(super) type Engines<'a> = BTreeMap<&'a str, Arc<Compiled>>;

/// A rendered file whose `when` held.
#[derive(Debug)]
pub(super) struct Made {
    pub(super) path: NodePath,
    pub(super) content: Arc<[u8]>,
    pub(super) digest: Digest,
}
