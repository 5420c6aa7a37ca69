//! Works out what a component offers on a node. Its texts see definitions, and no files, secrets or
//! other offers.

use tera::{Context, Value};
use windlass_model::codes::definitions as codes;
use windlass_model::finding::{Finding, Location};
use windlass_model::model::clauses::single_path;
use windlass_model::model::ports::PortRange;
use windlass_model::release::{Audience, LOCAL, OfferedPort};
use windlass_model::yaml::{At, did_you_mean};

use super::context::{NodeScope, Scope, context_of};
use super::each::{EachLoop, Item};
use super::engine::Engine;
use super::inline_templates::offer;
use super::inputs::Inputs;
use super::owner_lines::{OwnerLines, ReadOnce};
use super::port_collisions::{ItemClaim, PortClaim};
use super::values::{from_json, named, object, text};
use crate::component::Folder;
use crate::component::offers::{OfferEntry, PORTS, PortEntry, port_range};
use crate::component::placed_value::PlacedValue;

/// A component that offers something.
pub(super) struct Offering<'a> {
    pub(super) folder: &'a Folder,
    pub(super) engine: &'a Engine,
    /// Of each entry of `ports`, with its value for templates.
    pub(super) audiences: Vec<(Audience, Value)>,
    /// What cluster.yaml holds, for the owner's lines.
    pub(super) cluster: ReadOnce,
}

/// Something that a component offers on a node.
pub(super) struct Offer<'a> {
    /// The name of its list.
    pub(super) list: &'a str,
    /// As templates see it.
    pub(super) value: Value,
    pub(super) port: Option<PortClaim>,
}

pub(super) struct OfferMaker<'a> {
    offering: &'a Offering<'a>,
    inputs: &'a Inputs<'a>,
    node: &'a NodeScope<'a>,
    scope: Scope,
    context: Context,
    lines: OwnerLines<'a>,
}

/// What the texts of an entry see: with `each`, also one of its items, numbered.
struct View<'s> {
    context: Context,
    item: Option<(usize, Item<'s>)>,
}

impl<'a> OfferMaker<'a> {
    pub(super) fn new(
        inputs: &'a Inputs<'a>,
        offering: &'a Offering<'a>,
        node: &'a NodeScope<'a>,
    ) -> Self {
        let scope = node.with(inputs.model, offering.folder);
        Self {
            offering,
            inputs,
            node,
            context: context_of(&scope),
            scope,
            lines: OwnerLines::new(inputs, offering.folder, &offering.cluster, node.node),
        }
    }

    /// In the order in which they are written.
    pub(super) fn offers(&self) -> Vec<Result<Offer<'a>, Finding>> {
        let own = &self.offering.folder.definition.offers;
        let mut all = Vec::new();
        let audiences = self.offering.audiences.iter();
        for (index, (entry, audience)) in own.ports.iter().zip(audiences).enumerate() {
            let name = offer(PORTS, index);
            match self.views(&name, entry.each.as_ref()) {
                Ok(views) => {
                    for view in &views {
                        let ports = self.ports(&name, entry, audience, view).into_iter();
                        all.extend(ports.map(|port| port.map_err(|it| self.blame(view, it))));
                    }
                }
                Err(finding) => all.push(Err(finding)),
            }
        }
        for (list, entries) in &own.lists {
            for (index, entry) in entries.iter().enumerate() {
                let name = offer(list.as_str(), index);
                match self.views(&name, entry.each.as_ref()) {
                    Ok(views) => {
                        let value = |view: &View<'_>| {
                            let value = self.entry(&name, entry, &view.context);
                            Ok(Offer {
                                list: list.as_str(),
                                value: value.map_err(|finding| self.blame(view, finding))?,
                                port: None,
                            })
                        };
                        all.extend(views.iter().map(value));
                    }
                    Err(finding) => all.push(Err(finding)),
                }
            }
        }
        all
    }

    fn blame(&self, view: &View<'_>, finding: Finding) -> Finding {
        match &view.item {
            Some((_, item)) => item.blame(self.inputs.snapshot, finding),
            None => finding,
        }
    }

    /// One for each item, or a single one, where the entry's `when` holds.
    fn views<'s>(
        &'s self,
        name: &str,
        each: Option<&'s At<String>>,
    ) -> Result<Vec<View<'s>>, Finding> {
        let (engine, when) = (self.offering.engine, format!("{name}.when"));
        let mut context = self.context.clone();
        let Some(each) = each else {
            let holds = engine.holds(&when, &context)?;
            return Ok(Vec::from_iter(holds.then_some(View {
                context,
                item: None,
            })));
        };
        let mut held = Vec::new();
        let snapshot = self.inputs.snapshot;
        let each_loop = EachLoop {
            scope: &self.scope,
            folder: self.offering.folder,
            engine,
            snapshot,
        };
        for (number, item) in each_loop.items(name, each)?.into_iter().enumerate() {
            item.add_to(&mut context);
            let holds = engine.holds(&when, &context);
            if holds.map_err(|finding| item.blame(snapshot, finding))? {
                let (context, item) = (context.clone(), Some((number, item)));
                held.push(View { context, item });
            }
        }
        Ok(held)
    }

    fn ports(
        &self,
        name: &str,
        entry: &PortEntry,
        audience: &(Audience, Value),
        view: &View<'_>,
    ) -> Vec<Result<Offer<'a>, Finding>> {
        let on = entry.on.as_ref();
        let on = on.map(|at| self.network(name, at, &view.context));
        let on = match on.transpose() {
            Ok(on) => on,
            Err(finding) => return vec![Err(finding)],
        };
        let addresses = &self.node.node.addresses;
        let is_here =
            |network: &String| network == LOCAL || addresses.contains_key(network.as_str());
        if !on.as_ref().is_none_or(is_here) {
            return Vec::new();
        }
        let port = |(number, written): (usize, &At<String>)| {
            let name = format!("{name}.port[{number}]");
            let read = self.offering.engine.render(&name, &view.context)?;
            let owners = self
                .lines
                .of(written, entry.each.as_ref(), view.item.as_ref());
            let item = view.item.as_ref().map(|(_, item)| item);
            let item = item.filter(|_| written.contains('{'));
            let definition = item.and_then(|item| item.definition.as_deref());
            let at = owners.or_else(|| definition.map(Location::file));
            let at = at.unwrap_or_else(|| self.offering.folder.place(written));
            let range = port_range(&read).map_err(|finding| finding.at(at.clone()))?;
            let mut offer = self.port(range, on.clone(), audience, entry, at);
            if let Some(claim) = &mut offer.port {
                claim.item = item.map(|item| ItemClaim {
                    digest: item.digest,
                    is_definition: definition.is_some(),
                    is_single_path: entry.each.iter().any(|it| single_path(it).is_some()),
                });
            }
            Ok(offer)
        };
        entry.port.iter().enumerate().map(port).collect()
    }

    /// The network of an entry, or `local`.
    fn network(&self, name: &str, at: &At<String>, context: &Context) -> Result<String, Finding> {
        let network = self
            .offering
            .engine
            .render(&format!("{name}.on"), context)?;
        let networks = &self.inputs.model.cluster.networks;
        if network == LOCAL || networks.contains_key(network.as_str()) {
            return Ok(network);
        }
        let known: Vec<&str> = networks.keys().map(|own| own.as_str()).collect();
        let known = [known, vec![LOCAL]].concat();
        let message = format!("there is no network `{network}`");
        Err(Finding::error(codes::UNKNOWN_NETWORK, message)
            .at(self.offering.folder.place(at))
            .hint(did_you_mean(&network, &known)))
    }

    fn port(
        &self,
        range: PortRange,
        on: Option<String>,
        (to, to_value): &(Audience, Value),
        entry: &PortEntry,
        at: Location,
    ) -> Offer<'a> {
        let port = if range.first == range.last {
            Value::from(range.first)
        } else {
            text(range.numbers())
        };
        let component = self.offering.folder.name();
        let mut value = object([
            ("component", text(component)),
            ("node", text(self.node.name)),
            ("port", port),
            ("protocol", text(range.protocol.as_str())),
            ("for", to_value.clone()),
        ]);
        if let Some(on) = &on {
            value.insert("on".into(), text(on));
        }
        let written = entry.port.iter().next();
        let written = written.map_or_else(|| at.clone(), |it| self.offering.folder.place(it));
        let port = OfferedPort {
            node: self.node.name.clone(),
            component: component.clone(),
            protocol: range.protocol,
            first: range.first,
            last: range.last,
            on,
            to: to.clone(),
            listens: entry.listens,
            at,
        };
        Offer {
            list: PORTS,
            value: Value::from(value),
            port: Some(PortClaim {
                port,
                written,
                item: None,
            }),
        }
    }

    fn entry(&self, name: &str, entry: &OfferEntry, context: &Context) -> Result<Value, Finding> {
        let mut value = object([
            ("component", text(self.offering.folder.name())),
            ("node", text(self.node.name)),
        ]);
        let present = entry.values.iter().filter(|(_, own)| !own.is_null());
        for (key, own) in present {
            let key = key.as_str();
            let own = self.value(&format!("{name}.{key}"), own, context)?;
            value.insert(key.to_owned().into(), own);
        }
        Ok(Value::from(value))
    }

    fn value(&self, name: &str, own: &PlacedValue, context: &Context) -> Result<Value, Finding> {
        Ok(match own {
            PlacedValue::Text(_) => Value::from(self.offering.engine.render(name, context)?),
            PlacedValue::Plain(at) => from_json(at),
            PlacedValue::List(values) => {
                let values = values.iter().enumerate();
                let value = |(index, own)| self.value(&format!("{name}[{index}]"), own, context);
                Value::from(values.map(value).collect::<Result<Vec<Value>, _>>()?)
            }
            PlacedValue::Map(values) => {
                let present = values.iter().filter(|(_, own)| !own.is_null());
                let pair = |(key, own): (&String, &PlacedValue)| {
                    let value = self.value(&format!("{name}.{key}"), own, context)?;
                    Ok((key.clone(), value))
                };
                named(present.map(pair).collect::<Result<Vec<_>, Finding>>()?)
            }
        })
    }
}
