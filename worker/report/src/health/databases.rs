//! Which clustered service holds a stack's database. No definition spells that out.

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
    let name = model.stack(stack)?.database.as_deref()?;
    let databases = model.definitions.get("databases");
    let engine = databases
        .and_then(|all| all.get(name))
        .and_then(|database| database["engine"].as_str())
        .unwrap_or(DEFAULT_ENGINE);
    let (_, service) = SERVICES.into_iter().find(|(known, _)| *known == engine)?;
    Some(service)
}
