//! A row of one worker's database on its way to the other workers, as a CloudEvent. It starts no
//! work: each worker that receives it only stores the row.

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;
use windlass_model::ids::ClusterName;

use super::event::SpecVersion;
use crate::store::replication_export::ReplicatedRow;

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "ToldEvent")]
pub struct ReplicationEvent {
    pub specversion: SpecVersion,
    pub id: String,
    /// `/workers/` and the name of who says so.
    pub source: String,
    /// The cluster; absent where all are meant.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subject: Option<ClusterName>,
    #[schemars(with = "String")]
    pub time: Timestamp,
    #[serde(flatten)]
    pub row: ReplicatedRow,
}

impl ReplicationEvent {
    pub fn new(worker: &str, subject: Option<ClusterName>, row: ReplicatedRow) -> Self {
        Self {
            specversion: SpecVersion::V1,
            id: Uuid::new_v4().to_string(),
            source: format!("/workers/{worker}"),
            subject,
            time: Timestamp::now(),
            row,
        }
    }

    pub fn is_of(&self, worker: &str) -> bool {
        self.source.strip_prefix("/workers/") == Some(worker)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_has_the_shape_of_a_cloud_event_and_unknown_types_are_refused() {
        let mut asked = ReplicationEvent::new("w1", None, ReplicatedRow::Asked);
        (asked.id, asked.time) = ("7".to_owned(), Timestamp::UNIX_EPOCH);
        let text = serde_json::to_string(&asked).unwrap();
        assert_eq!(
            text,
            r#"{"specversion":"1.0","id":"7","source":"/workers/w1","time":"1970-01-01T00:00:00Z","type":"windlass.told.asked.v1"}"#
        );
        let read: ReplicationEvent = serde_json::from_str(&text).unwrap();
        assert!(read == asked && read.is_of("w1") && !read.is_of("w2"));
        let newer = text.replace("asked.v1", "asked.v9");
        assert!(serde_json::from_str::<ReplicationEvent>(&newer).is_err());
    }
}
