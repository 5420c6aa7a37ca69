//! Events as AMQP messages, by CloudEvents' AMQP binding, structured. The body is the whole event;
//! its attributes are headers as well, so that an operator or another program can see what a
//! message is without parsing it.

use jiff::Timestamp;
use lapin::BasicProperties;
use lapin::message::Delivery;
use lapin::types::{AMQPValue, FieldTable, ShortString};
use serde::Serialize;
use serde::de::DeserializeOwned;
use windlass_model::collect::CollectMap as _;

use crate::queue::admin::{is_plain, made_up_id, named};
use crate::queue::{Event, ReplicationEvent};

const CONTENT_TYPE: &str = "application/cloudevents+json; charset=utf-8";
/// How many attempts came before, at any worker.
const TRIED: &str = "windlass-tried";
/// How many of them failed, at any worker. Messages of older versions lack it.
const BROKE: &str = "windlass-broke";
/// Why it was requeued or moved to the dead letters.
const WHY: &str = "windlass-why";
const PERSISTENT: u8 = 2;
/// The longest reason in a header, in characters; the log has the whole text.
const MAX_WHY: usize = 2000;

/// Earlier attempts at an event.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Count {
    /// How many attempts came before.
    pub(super) tried: u32,
    /// How many of them failed.
    pub(super) broke: u32,
}

/// A message to be published.
#[derive(Debug, Clone)]
pub(super) struct Outgoing {
    pub(super) body: Vec<u8>,
    pub(super) properties: BasicProperties,
}

pub(super) fn outgoing(event: &Event) -> Result<Outgoing, String> {
    to_message(event, &event.id)
}

pub(super) fn replication_message(event: &ReplicationEvent) -> Result<Outgoing, String> {
    to_message(event, &event.id)
}

fn to_message(event: &impl Serialize, id: &str) -> Result<Outgoing, String> {
    let body = serde_json::to_vec(event).map_err(|error| error.to_string())?;
    let whole = serde_json::to_value(event).map_err(|error| error.to_string())?;
    let mut headers = FieldTable::default();
    for attribute in ["specversion", "id", "type", "source", "subject", "time"] {
        if let Some(value) = whole.get(attribute).and_then(serde_json::Value::as_str) {
            insert(&mut headers, &format!("cloudEvents:{attribute}"), value);
        }
    }
    let properties = marked(BasicProperties::default(), headers, Count::default(), "")
        .with_content_type(CONTENT_TYPE.into())
        .with_delivery_mode(PERSISTENT)
        .with_app_id("windlass".into());
    // An id that is too long for this property is still in the body and the headers.
    let properties = match ShortString::try_new(id) {
        Ok(id) => properties.with_message_id(id),
        Err(_) => properties,
    };
    Ok(Outgoing { body, properties })
}

/// A row of the outbox that this version cannot read, with its body unchanged.
pub(super) fn unreadable(id: &str, body: &str, why: &str) -> Outgoing {
    let mut headers = FieldTable::default();
    insert(&mut headers, "cloudEvents:id", id);
    let properties = marked(BasicProperties::default(), headers, Count::default(), why);
    Outgoing {
        body: body.as_bytes().to_vec(),
        properties: properties
            .with_content_type(CONTENT_TYPE.into())
            .with_delivery_mode(PERSISTENT)
            .with_app_id("windlass".into()),
    }
}

/// A copy of a message with another count or reason.
pub(super) fn again(delivery: &Delivery, count: Count, why: &str) -> Outgoing {
    let mut headers = delivery.properties.headers().clone().unwrap_or_default();
    // The broker's own headers describe how it moved the original, not this copy.
    let ours = headers
        .inner()
        .iter()
        .filter(|(name, _)| !name.as_str().starts_with("x-"));
    headers = ours
        .map(|(name, value)| (name.clone(), value.clone()))
        .collect_map()
        .into();
    Outgoing {
        body: delivery.data.clone(),
        properties: marked(delivery.properties.clone(), headers, count, why),
    }
}

fn marked(
    properties: BasicProperties,
    mut headers: FieldTable,
    count: Count,
    why: &str,
) -> BasicProperties {
    headers.insert(TRIED.into(), AMQPValue::LongUInt(count.tried));
    headers.insert(BROKE.into(), AMQPValue::LongUInt(count.broke));
    let why: String = why.chars().take(MAX_WHY).collect();
    insert(&mut headers, WHY, &why);
    properties.with_headers(headers)
}

fn insert(headers: &mut FieldTable, name: &str, value: &str) {
    headers.insert(name.into(), AMQPValue::LongString(value.into()));
}

pub(super) fn parse<E: DeserializeOwned>(delivery: &Delivery) -> Result<E, String> {
    serde_json::from_slice(&delivery.data)
        .map_err(|error| format!("not an event of this version: {error}"))
}

/// The number of this attempt: 1 for the first. All redeliveries by the broker together count as
/// one attempt, because they say more about connections than about the event.
pub(super) fn attempt(delivery: &Delivery) -> u32 {
    let tried = count(delivery).tried;
    let given_out = delivery.redelivered || number(delivery, "x-delivery-count").unwrap_or(0) > 0;
    tried.saturating_add(1).saturating_add(u32::from(given_out))
}

/// The attempts that the sender of the message knew of.
pub(super) fn count(delivery: &Delivery) -> Count {
    Count {
        tried: number(delivery, TRIED).unwrap_or(0),
        broke: number(delivery, BROKE).unwrap_or(0),
    }
}

/// Why a message is among the dead letters.
pub(super) fn why(delivery: &Delivery) -> String {
    match moved_for(delivery).as_deref() {
        Some("delivery_limit") => {
            "the broker redelivered it too often; it may crash every worker that handles it"
                .to_owned()
        }
        Some(reason) => format!("the broker moved it to the dead letters: {reason}"),
        None => header(delivery, WHY).and_then(string).unwrap_or_default(),
    }
}

/// The broker's reason, if it was the broker that moved the message last.
fn moved_for(delivery: &Delivery) -> Option<String> {
    let AMQPValue::FieldArray(deaths) = header(delivery, "x-death")? else {
        return None;
    };
    let AMQPValue::FieldTable(latest) = deaths.as_slice().first()? else {
        return None;
    };
    string(latest.inner().get("reason")?)
}

/// When the event was published, even if this version cannot read it.
pub(super) fn published(delivery: &Delivery) -> Option<Timestamp> {
    let body: serde_json::Value = serde_json::from_slice(&delivery.data).ok()?;
    body.get("time")?.as_str()?.parse().ok()
}

/// The event's id, even if this version cannot read it. If there is none that a terminal can show,
/// it is made from the body.
pub(super) fn id(delivery: &Delivery) -> String {
    let of_header = || header(delivery, "cloudEvents:id").and_then(string);
    let of_property = || {
        delivery
            .properties
            .message_id()
            .as_ref()
            .map(ToString::to_string)
    };
    // Not parsed as an event: one of another version has an id all the same.
    let of_body = || {
        let body: serde_json::Value = serde_json::from_slice(&delivery.data).ok()?;
        named(&body, "id")
    };
    let given = of_body().or_else(of_header).or_else(of_property);
    given
        .filter(|id| is_plain(id))
        .unwrap_or_else(|| made_up_id(&delivery.data))
}

fn header<'a>(delivery: &'a Delivery, name: &str) -> Option<&'a AMQPValue> {
    delivery.properties.headers().as_ref()?.inner().get(name)
}

fn number(delivery: &Delivery, name: &str) -> Option<u32> {
    match header(delivery, name)? {
        AMQPValue::LongUInt(number) => Some(*number),
        AMQPValue::LongInt(number) => u32::try_from(*number).ok(),
        AMQPValue::LongLongInt(number) => u32::try_from(*number).ok(),
        _ => None,
    }
}

fn string(value: &AMQPValue) -> Option<String> {
    match value {
        AMQPValue::LongString(text) => Some(text.to_string()),
        AMQPValue::ShortString(text) => Some(text.to_string()),
        _ => None,
    }
}
