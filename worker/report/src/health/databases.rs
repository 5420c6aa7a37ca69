//! Which clustered service holds a stack's database. No definition spells that out.

use serde_json::Value;
use windlass_model::model::Model;

/// For a database without `engine`.
const DEFAULT_ENGINE: &str = "mariadb";
/// Each engine with the starter's component for it.
const SERVICES: [(&str, &str); 2] = [(DEFAULT_ENGINE, "galera"), ("postgresql", "postgresql")];

pub(super) fn is_service(component: &str) -> bool {
    SERVICES.iter().any(|(_, service)| *service == component)
}

/// `None` for a stack without `x-database`.
pub(super) fn service_of(model: &Model, stack: &str) -> Option<&'static str> {
    let name = definition(model, "stacks", stack)?["database"].as_str()?;
    let engine = definition(model, "databases", name)
        .and_then(|database| database["engine"].as_str())
        .unwrap_or(DEFAULT_ENGINE);
    let (_, service) = SERVICES.into_iter().find(|(known, _)| *known == engine)?;
    Some(service)
}

fn definition<'a>(model: &'a Model, kind: &str, name: &str) -> Option<&'a Value> {
    Some(&**model.definitions.get(kind)?.get(name)?)
}
