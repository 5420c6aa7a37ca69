//! Decides which server has the database that the owner has named.

use anyhow::{Result, bail, ensure};
use windlass_model::ids::NodeName;
use windlass_model::model::Model;
use windlass_model::model::names::Label;

/// The database that the owner has named.
pub struct DatabaseChoice {
    /// An application, a file in `databases/`, or a restored copy whose name begins with either.
    pub name: String,
    pub service: Option<String>,
    /// Another database of the same server.
    pub database: Option<String>,
    pub node: Option<NodeName>,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct DatabaseLocation {
    pub(super) component: &'static str,
    /// Of the component's tasks.
    pub(super) arguments: Vec<String>,
    /// The client's option that opens another of the cluster's databases than the defined one.
    pub(super) client_option: Option<String>,
}

impl DatabaseChoice {
    pub(super) fn locate(&self, model: &Model) -> Result<DatabaseLocation> {
        let defined = model.definitions.get("databases");
        let stacks = model.stacks().map(|stack| stack.name.as_str());
        let names = stacks.chain(defined.into_iter().flatten().map(|(name, _)| name.as_str()));
        let (name, other) = self.resolve(&Vec::from_iter(names))?;
        let definition = |name: &str| defined?.get(&name.parse::<Label>().ok()?);
        let stack = model.stack(name);
        let of_stack = stack.and_then(|stack| stack.database.as_deref());
        let has_server = stack.is_some_and(|stack| !stack.servers.is_empty());
        let in_cluster =
            of_stack.or_else(|| definition(name).filter(|_| !has_server).map(|_| name));
        if let Some(database) = in_cluster.filter(|_| self.service.is_none()) {
            let option = match definition(database).and_then(|it| it["engine"].as_str()) {
                Some("postgresql") => "--dbname",
                _ => "--database",
            };
            return Ok(DatabaseLocation {
                component: "databases",
                arguments: vec![format!("database={database}")],
                client_option: other.map(|other| format!("{option}={other}")),
            });
        }
        ensure!(stack.is_some(), "there is no application {name} in stacks/");
        let mut arguments = vec![format!("stack={name}")];
        arguments.extend(self.service.iter().map(|it| format!("service={it}")));
        arguments.extend(other.map(|it| format!("database={it}")));
        Ok(DatabaseLocation {
            component: "stacks",
            arguments,
            client_option: None,
        })
    }

    /// Which of the `known` applications and databases is meant, and which other database of its
    /// server. Only the server knows its copies, so `shop_old` is taken for a copy of `shop`.
    fn resolve<'a>(&'a self, known: &[&'a str]) -> Result<(&'a str, Option<&'a str>)> {
        let (typed, other) = (self.name.as_str(), self.database.as_deref());
        let name = typed.replace('_', "-");
        if let Some(own) = known.iter().find(|own| **own == name) {
            return Ok((*own, other));
        }
        let is_plain = name
            .bytes()
            .all(|it| it.is_ascii_alphanumeric() || it == b'-');
        // An application's name has no underscore, so a mistyped one opens no other database.
        let is_copy = is_plain && typed.contains('_') && other.is_none();
        let originals = known
            .iter()
            .filter(|own| name.starts_with(&format!("{own}-")));
        match originals.max_by_key(|own| own.len()) {
            Some(original) if is_copy => Ok((*original, Some(typed))),
            _ => bail!(
                "there is no application {typed} in stacks/, and no databases/{typed}.yaml. For a restored copy, name its original, and add `--database {typed}`"
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_restored_copy_is_opened_through_its_original() {
        for (name, database, wanted) in [
            ("hc", None, Some(("hc", None))),
            ("hc_old", None, Some(("hc", Some("hc_old")))),
            ("hc", Some("old"), Some(("hc", Some("old")))),
            ("hc_staging", None, Some(("hc-staging", None))),
            (
                "hc_staging_old",
                None,
                Some(("hc-staging", Some("hc_staging_old"))),
            ),
            ("hc-stagign", None, None),
            ("hc_old", Some("other"), None),
            ("hc_/old", None, None),
            ("old", None, None),
        ] {
            let choice = DatabaseChoice {
                name: name.to_owned(),
                service: None,
                database: database.map(str::to_owned),
                node: None,
            };
            assert_eq!(choice.resolve(&["hc", "hc-staging"]).ok(), wanted, "{name}");
        }
    }
}
