//! The format of `components/<name>/component.yaml`. It has structs with optional keys instead of
//! tagged enums, because the YAML parser loses the places of values inside tagged ones.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::actions::{Action, CheckEntry, QuestionEntry};
use super::definition_vars::DefinitionVars;
use super::members::MembersEntry;
use super::offers::Offers;
use super::secret_entry::SecretEntry;
use crate::gates::{GateEntry, WrittenGate};
use crate::ids::ComponentName;
use crate::model::clauses::{self, WrittenClauses};
use crate::yaml::At;

pub use crate::model::selector::Selector;

/// One system on the nodes: its files, checks, actions and gates.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Component {
    /// The name of its folder.
    pub name: At<ComponentName>,
    /// What it is, in a sentence, for people.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// The nodes that have it.
    pub on: Selector,
    /// Components that come before it on a node. Those that the node does not have do not matter.
    #[serde(default)]
    pub after: Vec<At<ComponentName>>,
    /// Components that come after it on a node, without naming it. Those that do not exist do not matter.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub precedes: Vec<At<ComponentName>>,
    /// Values for its templates (`vars`). `components.<name>.vars` of cluster.yaml and `vars.<name>` of a node
    /// override them, key by key.
    #[serde(default)]
    pub vars: Map<String, Value>,
    /// The variables that sites, forwards and zones may set below `vars.<name>`.
    #[serde(default, skip_serializing_if = "DefinitionVars::is_empty")]
    pub definition_vars: DefinitionVars,
    /// The protocols of `routes` that it serves, with all their keys.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub carries: Vec<Carried>,
    /// Debian packages that are installed where they are missing.
    #[serde(default)]
    pub packages: Vec<At<String>>,
    /// Secrets that its templates may see as `secrets.<name>`; the worker is given them as files, never by Git.
    /// `sites.auth`, `zones.key` and `<kind>.<key>` stand for all that definitions name there, `offers.<list>.<key>` for
    /// those in an offered list.
    #[serde(default)]
    pub secrets: Vec<SecretEntry>,
    /// systemd units: their last log lines explain a failure, and going back restores their state.
    #[serde(default)]
    pub units: Vec<At<String>>,
    /// The files it puts on a node.
    #[serde(default)]
    pub files: Vec<FileEntry>,
    /// Programs asked whether the candidate is good, before anything live is touched.
    #[serde(default)]
    pub checks: Vec<CheckEntry>,
    /// Questions to a machine that does not have the component yet: what it does already, and would do no more.
    #[serde(default)]
    pub takeover: Vec<QuestionEntry>,
    /// What to do when its files have changed, in this order.
    #[serde(default)]
    pub apply: Vec<Action>,
    /// Takes the node out of service before its files change.
    #[serde(default)]
    pub drain: Vec<Action>,
    /// Puts it back into service.
    #[serde(default)]
    pub undrain: Vec<Action>,
    /// What to do after its files are gone, because the node no longer has the component.
    #[serde(default)]
    pub remove: Vec<Action>,
    /// Conditions that must hold before a node's turn begins.
    #[serde(default)]
    #[schemars(with = "Vec<WrittenGate>")]
    pub before: Vec<GateEntry>,
    /// Conditions that must hold after a node's turn.
    #[serde(default)]
    #[schemars(with = "Vec<WrittenGate>")]
    pub gates: Vec<GateEntry>,
    /// Conditions that are asked between rolls. One that does not hold is reported, and takes nothing back.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(with = "Vec<WrittenGate>")]
    pub watch: Vec<GateEntry>,
    /// Makes it one system on all its nodes, which is founded once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub members: Option<MembersEntry>,
    /// What it has for others on each of its nodes: ports, and lists of your own. All templates see it.
    #[serde(default, skip_serializing_if = "Offers::is_empty")]
    pub offers: Offers,
}

impl Component {
    /// Its lists of gates, with their keys.
    pub(crate) fn gate_lists(&self) -> [(&'static str, &[GateEntry]); 3] {
        [
            ("before", &self.before),
            ("gates", &self.gates),
            ("watch", &self.watch),
        ]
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

    /// Whether something of it may be asked or run between rolls, whatever it comes after.
    pub fn needs_looks(&self) -> bool {
        let has_once = self.apply.iter().any(|action| action.once.value);
        self.members.is_some() || has_once || !self.watch.is_empty()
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

/// A file, or with `each` one file an item. Its text comes from exactly one of `template`, `content`, `source` and `url`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FileEntry {
    /// Where it goes on the node; may hold template expressions.
    pub path: At<String>,
    /// A template in the component's folder.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub template: Option<At<String>>,
    /// A template written here.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub content: Option<At<String>>,
    /// A file of the component's folder. A text gets LF line ends, unless `.gitattributes` marks it `-text`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<At<String>>,
    /// Where the node fetches it, with `sha256`; may hold template expressions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<At<String>>,
    /// The digest of what `url` gives; may hold template expressions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sha256: Option<At<String>>,
    /// The file's path in the archive that `url` gives: zip, tar, or a Debian package; may hold template expressions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub inside: Option<At<String>>,
    /// Four octal digits; absent: `0644`, or `0600` for a secret file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mode: Option<At<String>>,
    /// `user:group`, by name.
    #[serde(default = "owner")]
    pub owner: At<String>,
    /// `zone in zones`: one file an item, which the path and the template see under that name.
    /// A list of such clauses nests them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(deserialize_with = "clauses::read")]
    #[schemars(with = "Option<WrittenClauses>")]
    pub each: Option<At<String>>,
    /// A template condition; where it is false there is no such file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub when: Option<At<String>>,
    /// Never shown, diffed or logged.
    #[serde(default)]
    pub secret: bool,
    /// A zone file whose SOA serial (`soa_serial()`) is set by the node, higher with every change.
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
    use super::*;
    use crate::yaml;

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
        assert_eq!(component.gates[1].closed.as_ref().unwrap().tcp.get(), 3306);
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
