//! An answer of a node's name server.

use std::net::SocketAddr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use windlass_model::finding::{Finding, Location};
use windlass_model::gate::{DnsExpect, Probe};
use windlass_model::model::names::Label;
use windlass_model::model::scalars::Port;
use windlass_model::model::{RecordType, Zone, spelling};
use windlass_model::yaml::At;

use super::kind::{GateKind, ResolvedProbe};
use super::node::GateNode;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DnsGate {
    pub zone: Option<At<String>>,
    pub expect: Option<ZoneExpect>,
    pub name: Option<At<String>>,
    pub kind: Option<At<String>>,
    pub answer: Vec<String>,
    pub port: At<Port>,
    pub on: Option<At<Label>>,
}

/// What is required of the zone.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub(crate) enum ZoneExpect {
    /// A secondary has at least the primary's serial, and the primary is authoritative.
    Serial,
    /// The answer is authoritative.
    Authoritative,
}

impl GateKind for DnsGate {
    fn place(&self, file: &str) -> Option<Location> {
        let at = self.zone.as_ref().or(self.name.as_ref())?;
        Some(at.location(file))
    }

    fn broken_rule(&self) -> Option<&'static str> {
        let of_zone = self.zone.is_some() && self.expect.is_some();
        let of_name = self.name.is_some() && self.kind.is_some() && !self.answer.is_empty();
        let is_mixed = self.zone.is_some() && self.name.is_some();
        let is_broken = is_mixed || !(of_zone || of_name);
        is_broken
            .then_some("a dns gate has either `zone` and `expect`, or `name`, `type` and `answer`")
    }

    fn templates(&self) -> Vec<(&'static str, &At<String>)> {
        self.name.iter().map(|at| ("name", at)).collect()
    }

    fn expectations(&self) -> Vec<(String, At<String>)> {
        let answers = self.answer.iter().enumerate();
        let placed = answers.filter_map(|(index, answer)| {
            Some((answer_key(index), self.name.as_ref()?.with(answer.clone())))
        });
        placed.collect()
    }

    fn resolve(&self, node: &GateNode<'_>) -> Result<Vec<ResolvedProbe>, Finding> {
        if let (Some(name), Some(kind)) = (&self.name, &self.kind) {
            return Ok(vec![self.of_name(node, name, kind)?]);
        }
        let (Some(at), Some(expect)) = (&self.zone, self.expect) else {
            return Ok(Vec::new());
        };
        let zones = &node.model.zones;
        let at = &at.with(spelling::absolute(at).unwrap_or_else(|| at.value.clone()));
        let is_chosen = node.chosen("zone", at, zones.keys().map(|name| name.as_str()))?;
        let chosen = zones.iter().filter(|(name, _)| is_chosen(name.as_str()));
        chosen
            .filter_map(|(name, zone)| {
                let found = self.of_zone(node, at, name.as_str(), zone, expect);
                found.transpose()
            })
            .collect()
    }
}

fn answer_key(index: usize) -> String {
    format!("answer[{index}]")
}

impl DnsGate {
    fn of_name(
        &self,
        node: &GateNode<'_>,
        at: &At<String>,
        kind: &At<String>,
    ) -> Result<ResolvedProbe, Finding> {
        if let Err(why) = kind.parse::<RecordType>()
            && !kind.eq_ignore_ascii_case("ANY")
        {
            return Err(node.unresolved(kind, why));
        }
        let written = node.rendering.text("name")?;
        let converted = spelling::ascii(&written).filter(|_| !written.is_ascii());
        let name = converted.unwrap_or(written);
        if name.is_empty() || !name.bytes().all(|byte| byte.is_ascii_graphic()) {
            let finding = node.unresolved(at, format!("{name:?} is not a name"));
            return Err(finding.hint("write the full name, such as www.example.org"));
        }
        let label = format!("{kind} of {name}");
        let probe = Probe::Dns {
            server: node.socket(self.on.as_ref(), at, self.port.get())?,
            name,
            rtype: kind.value.clone(),
            expect: DnsExpect::Answer(self.answers(node, at)?),
        };
        Ok(ResolvedProbe::new(label, probe))
    }

    /// An item's template may give a whole list, as JSON.
    fn answers(&self, node: &GateNode<'_>, at: &At<String>) -> Result<Vec<String>, Finding> {
        let mut answers = Vec::new();
        for (index, written) in self.answer.iter().enumerate() {
            let text = node.rendering.expectation(&answer_key(index), written)?;
            let list = serde_json::from_str::<Vec<String>>(&text).ok();
            let list = list.filter(|_| text != *written);
            answers.extend(list.unwrap_or_else(|| vec![text]));
        }
        if answers.is_empty() {
            let finding = node.unresolved(at, "`answer` is an empty list here".to_owned());
            return Err(finding.hint("give the gate a `when:`"));
        }
        Ok(answers)
    }

    /// The probe for a zone that this node serves; `None` where it does not.
    fn of_zone(
        &self,
        node: &GateNode<'_>,
        at: &At<String>,
        name: &str,
        zone: &Zone,
        expect: ZoneExpect,
    ) -> Result<Option<ResolvedProbe>, Finding> {
        let (model, network) = (node.model, self.on.as_ref());
        let primary = model.nodes_of(&zone.primary).into_iter().next();
        let is_primary = primary == Some(node.name);
        let is_dynamic = model.dynamic_zone().is_some_and(|own| own.as_str() == name);
        if !is_primary && !model.nodes_of(&zone.secondaries).contains(&node.name) {
            return Ok(None);
        }
        let (label, expect, needs) = match (expect, primary) {
            // The zone for challenges changes with every order, so its secondaries lag behind for a
            // moment.
            (ZoneExpect::Serial, Some(primary)) if !is_primary && !is_dynamic => {
                let address = node.address_of(primary, network.map(|network| &network.value));
                let address = address.ok_or_else(|| {
                    node.unresolved(at, format!("the primary {primary} has no address to query"))
                })?;
                let expect = DnsExpect::Serial {
                    primary: SocketAddr::new(address, self.port.get()),
                };
                (format!("serial of {name}"), expect, vec![primary.clone()])
            }
            _ => {
                let label = format!("answers for {name}");
                (label, DnsExpect::Authoritative, Vec::new())
            }
        };
        let probe = Probe::Dns {
            server: node.socket(network, at, self.port.get())?,
            name: name.to_owned(),
            rtype: "SOA".to_owned(),
            expect,
        };
        Ok(Some(ResolvedProbe {
            hold: 0,
            label,
            probe,
            needs,
        }))
    }
}
