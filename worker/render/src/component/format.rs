//! The format of `components/<name>/component.yaml`. It has structs with optional keys instead of
//! tagged enums, because the YAML parser loses the places of values inside tagged ones.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use windlass_model::ids::ComponentName;
use windlass_model::model::clauses::{self, WrittenClauses};
use windlass_model::model::selector::Selector;
use windlass_model::yaml::At;

use super::actions::{Action, CheckEntry, QuestionEntry};
use super::definition_vars::DefinitionVars;
use super::members::MembersEntry;
use super::offers::Offers;
use super::secret_entry::{self, SecretEntry};
use super::task_entry::TaskEntry;
use super::units::{self, UnitEntry};
use crate::gates::{WatchEntry, WrittenGate};

/// One system on the nodes: its files, checks, actions and gates.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Component {
    /// The name of the component's folder.
    pub name: At<ComponentName>,
    /// A one-sentence summary.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// The nodes that get the component, unless cluster.yaml overrides it. Retired nodes keep the
    /// components for `all`.
    pub on: Selector,
    /// Components that are applied before this one, if the node has them. Otherwise components are
    /// ordered by name.
    #[serde(default)]
    pub after: Vec<At<ComponentName>>,
    /// Components that are applied after this one. They need not exist in the repository.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub precedes: Vec<At<ComponentName>>,
    /// Variables with their defaults. cluster.yaml overrides them, and a node overrides both.
    /// Overriding a variable that is not listed here is an error.
    #[serde(default)]
    pub vars: Map<String, Value>,
    /// The variables that sites, forwards and zones may set under `vars.<component>`.
    #[serde(default, skip_serializing_if = "DefinitionVars::is_empty")]
    pub definition_vars: DefinitionVars,
    /// The protocols of `routes` that the component serves. A definition that is only in `routes`
    /// is refused if no component of its nodes carries it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub carries: Vec<Carried>,
    /// Debian packages to install before anything changes. With `"docker-cli | docker.io"`, the
    /// first that apt offers is used.
    #[serde(default)]
    pub packages: Vec<At<String>>,
    /// The secrets that templates see as `secrets.<name>`. `sites.auth`, `zones.key`,
    /// `<kind>.<key>`, `stacks.*` and `offers.<list>.<key>` stand for all secrets named in those
    /// places.
    #[serde(default, deserialize_with = "secret_entry::read")]
    #[schemars(schema_with = "secret_entry::schema", extend("default" = []))]
    pub secrets: Vec<SecretEntry>,
    /// Its systemd units (templates). A stopped unit raises an alert, failure reports quote their
    /// logs, and a rollback restores their state.
    #[serde(default, deserialize_with = "units::read")]
    #[schemars(schema_with = "units::schema", extend("default" = []))]
    pub units: Vec<UnitEntry>,
    /// The files to install.
    #[serde(default)]
    pub files: Vec<FileEntry>,
    /// Commands that validate the new files before anything changes.
    #[serde(default)]
    pub checks: Vec<CheckEntry>,
    /// Commands that report what a machine already serves, before it first gets the component.
    #[serde(default)]
    pub takeover: Vec<QuestionEntry>,
    /// Actions to run, in order, when the component's files have changed.
    #[serde(default)]
    #[schemars(extend("default" = []))]
    pub apply: Vec<Action>,
    /// Actions that take the node out of service before its files change.
    #[serde(default)]
    #[schemars(extend("default" = []))]
    pub drain: Vec<Action>,
    /// Actions that put the node back into service.
    #[serde(default)]
    #[schemars(extend("default" = []))]
    pub undrain: Vec<Action>,
    /// Actions to run after the component's files were removed. They also run when its first
    /// release is rolled back, unless its units were already in use.
    #[serde(default)]
    #[schemars(extend("default" = []))]
    pub remove: Vec<Action>,
    /// Gates that must pass before a node's turn.
    #[serde(default)]
    #[schemars(extend("default" = []))]
    pub(crate) before: Vec<WrittenGate>,
    /// Gates that must pass after a node's turn.
    #[serde(default)]
    #[schemars(extend("default" = []))]
    pub(crate) gates: Vec<WrittenGate>,
    /// Gates that are probed between rolls. A failure raises an alert, but blocks no roll.
    #[serde(default)]
    pub(crate) watch: Vec<WatchEntry>,
    /// Makes the component a clustered service, which requires `units`.
    pub members: Option<MembersEntry>,
    /// Ports and custom lists that the templates of all components can read.
    #[serde(default, skip_serializing_if = "Offers::is_empty")]
    pub offers: Offers,
    /// Commands for `windlass run` and for timers, by name.
    #[serde(default)]
    pub(crate) tasks: BTreeMap<String, TaskEntry>,
    /// Like `after`, for components that the repository may lack. `windlass component add` does not add them.
    #[serde(default)]
    pub wants: Vec<At<ComponentName>>,
    /// Set this on a second carrier of a protocol. It then gets a forward without `by` only if the node has no other carrier.
    #[serde(default)]
    pub fallback: At<bool>,
    /// The type of each variable in `vars` and `definition_vars`.
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub var_types: Value,
}

impl Component {
    /// The entries of `watch`, each with its name, such as `watch[0]`.
    pub(crate) fn watch_entries(&self) -> impl Iterator<Item = (String, &WatchEntry)> {
        let entries = self.watch.iter().enumerate();
        entries.map(|(index, entry)| (format!("watch[{index}]"), entry))
    }

    /// Its lists of actions, with their keys.
    pub(crate) fn action_lists(&self) -> [(&'static str, &[Action]); 5] {
        [
            ("apply", &self.apply),
            ("drain", &self.drain),
            ("undrain", &self.undrain),
            ("remove", &self.remove),
            ("members.bootstrap", self.bootstrap()),
        ]
    }

    pub(crate) fn bootstrap(&self) -> &[Action] {
        self.members.as_ref().map_or(&[], |own| &own.bootstrap)
    }
}

/// A protocol of `routes`: `http` for sites, the others for forwards.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Carried {
    Http,
    Tcp,
    Udp,
}

/// A file on the node. Set exactly one of `template`, `content`, `source` and `url`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FileEntry {
    /// An absolute, normalised path (template) that no other entry uses. `/proc`, `/run`, `/tmp`,
    /// `/etc/passwd` and similar paths are refused.
    pub path: At<String>,
    /// A template in the component's folder.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub template: Option<At<String>>,
    /// An inline template.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub content: Option<At<String>>,
    /// A file to copy from the component's folder. A name that ends in `/` copies all files of that
    /// subfolder, up to 2,000, into `path`. Text gets LF line endings, unless `.gitattributes` marks
    /// it `-text`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<At<String>>,
    /// A download of up to 2 GiB (template), which the node fetches while staging. It requires
    /// `sha256`, and installs `curl` and `ca-certificates`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<At<String>>,
    /// The digest of the download (template). On a mismatch, nothing is changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sha256: Option<At<String>>,
    /// The file's path (template) in a downloaded zip or tar archive or Debian package. It installs
    /// `unzip`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub inside: Option<At<String>>,
    /// Four octal digits in quotes. Setuid is refused. Default: `"0644"`, or `"0600"` with
    /// `secret`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mode: Option<At<String>>,
    /// `user:group`, by name.
    #[serde(default = "owner")]
    pub owner: At<String>,
    /// Creates one file per item, as in `zone in zones`. A list of clauses nests them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(deserialize_with = "clauses::read")]
    #[schemars(with = "Option<WrittenClauses>")]
    pub each: Option<At<String>>,
    /// A condition. The entry is left out where it is false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub when: Option<At<String>>,
    /// The file is never shown, diffed, logged or world-readable. Required if it contains a secret
    /// or a certificate's key.
    #[serde(default)]
    pub secret: bool,
    /// For a zone file that calls `soa_serial()`: the node raises the serial whenever the rest of
    /// the file changes.
    #[serde(default)]
    pub serial: bool,
}

impl FileEntry {
    /// The keys that say where it is fetched, with their templates.
    pub(crate) fn fetch(&self) -> impl Iterator<Item = (&'static str, &At<String>)> {
        let all = [
            ("url", &self.url),
            ("sha256", &self.sha256),
            ("inside", &self.inside),
        ];
        all.into_iter()
            .filter_map(|(key, text)| Some((key, text.as_ref()?)))
    }
}

fn owner() -> At<String> {
    At::nowhere("root:root".to_owned())
}

#[cfg(test)]
mod tests {
    use windlass_model::yaml;

    use super::*;

    const HAPROXY: &str = r"
name: haproxy
on: { role: edge }
after: [firewall]
packages: [haproxy]
files:
  - path: /etc/haproxy/haproxy.cfg
    template: haproxy.cfg.tera
    mode: '0640'
checks:
  - run: haproxy -c -f /etc/haproxy/haproxy.cfg
    on: worker
apply:
  - when: /etc/haproxy/**
    reload: haproxy
    timeout: 30s
gates:
  - http: { site: every }
  - closed: { tcp: 3306, on: public }
    hold: 5s
";

    #[test]
    fn a_component_keeps_the_places_of_its_values() {
        let component: Component = yaml::parse("c.yaml", HAPROXY.as_bytes()).unwrap();
        assert_eq!(component.files[0].path.line, 7);
        let when = component.apply[0].when.as_ref().unwrap();
        assert_eq!(when.iter().next().unwrap().as_str(), "/etc/haproxy/**");
        let mut no_node = |_: &str, _: &At<String>| Ok(None);
        let gate = component.gates[1].fill("c.yaml", &mut no_node).unwrap();
        assert_eq!(gate.entry.closed.unwrap().tcp.get(), 3306);
    }

    #[test]
    fn all_nodes_are_one_word() {
        let text = b"name: base\non: all\n";
        let component: Component = yaml::parse("c.yaml", text).unwrap();
        assert_eq!(component.on, Selector::All);
    }

    #[test]
    fn an_unknown_key_is_refused() {
        let text = b"name: base\non: all\nfile: []\n";
        assert!(yaml::parse::<Component>("c.yaml", text).is_err());
    }
}
