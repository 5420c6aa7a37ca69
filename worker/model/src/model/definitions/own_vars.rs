//! `vars` of a site, forward or zone: values for one component's templates.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::ids::ComponentName;
use crate::yaml::At;

/// Component → variable → value.
pub type OwnVars = BTreeMap<ComponentName, BTreeMap<String, At<Value>>>;
