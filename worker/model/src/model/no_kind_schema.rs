//! In the place of `kind_schema`, in a build without the feature `json-schema`.

use serde_json::Value;

use super::Defined;
use super::references::References;
use crate::codes::definitions as codes;
use crate::finding::{Finding, Location};
use crate::snapshot::Snapshot;

pub(super) enum KindSchema {}

impl KindSchema {
    pub(super) fn read(
        _: &Snapshot,
        kind: &str,
        path: &str,
        _: &References,
    ) -> Result<Self, Box<Finding>> {
        let message = format!("this program was built without JSON Schema, which `{kind}` needs");
        let finding = Finding::error(codes::BROKEN_SCHEMA, message).at(Location::file(path));
        Err(Box::new(finding.hint("build it with its default features")))
    }

    pub(super) fn fit(&self, _: &mut Defined<Value>, _: &[u8]) -> Vec<Finding> {
        match *self {}
    }
}
