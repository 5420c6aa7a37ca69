//! Parses the agent's answers to `status`, `claim` and `inspect`.

use std::collections::BTreeMap;
use std::io::Read as _;
use std::net::IpAddr;

use flate2::read::GzDecoder;
use windlass_engine::observed::{
    ComponentState, DriftKind, DueMark, Found, HeldAddresses, InPlace, NodeState, StateReply,
    TurnRecord,
};
use windlass_model::ids::{ComponentName, Digest};
use windlass_model::release::{Questions, ReleaseMeta};

use super::response::{AgentResponse, bytes_of, exit_of, text_of};

/// Unpacked. A node must not be able to fill the worker's memory.
const MAX_RELEASE_MIB: u64 = 64;

/// A node's release.json as it was last sent. The agent does not send the same text again.
#[derive(Clone)]
pub(super) struct KnownRelease {
    pub(super) digest: Digest,
    packed: Vec<u8>,
}

/// Updates `known`. The error names the line that this worker cannot parse.
pub(super) fn parse(
    answer: &AgentResponse,
    known: &mut Option<KnownRelease>,
) -> Result<NodeState, String> {
    let current = answer.one("current").map(|value| release(value, known));
    let current = current.transpose()?;
    let fence = answer.all("fence").next().unwrap_or_default();
    let mut state = NodeState {
        boot_id: required(answer, "boot")?.to_owned(),
        clock: number(required(answer, "clock")?)?,
        cluster: answer.one("cluster").map(word).transpose()?,
        fence: fence.first().map_or(Ok(0), |n| number(n))?,
        holder: fence.get(1).cloned().unwrap_or_default(),
        current,
        previous: answer.one("previous").map(word).transpose()?,
        latest_turn: answer.all("attempt").next().map(turn_record).transpose()?,
        standing: answer.all("standing").next().map(turn_record).transpose()?,
        drift: BTreeMap::new(),
        rolled_back: digests(answer, "rolled-back")?,
        failed: digests(answer, "failed")?,
        components: components(answer),
        rolling_task: answer.one("rolling-task").map(str::to_owned),
        addresses: HeldAddresses {
            all: addresses(answer, "address"),
            outbound: addresses(answer, "outbound"),
        },
    };
    for values in answer.all("drift") {
        let [path, kind] = values else {
            return Err(format!("a line `drift` is malformed: {values:?}"));
        };
        let kind = match kind.as_str() {
            "missing" => DriftKind::Missing,
            "attributes" => DriftKind::Attributes,
            _ => DriftKind::Modified,
        };
        state.drift.insert(word(path)?, kind);
    }
    Ok(state)
}

/// What is not a component's name or a known mark is somebody else's file.
fn components(answer: &AgentResponse) -> BTreeMap<ComponentName, ComponentState> {
    let mut all: BTreeMap<ComponentName, ComponentState> = BTreeMap::new();
    let lines = |key| {
        answer.all(key).filter_map(|values| match values {
            [name, value] => Some((name.parse::<ComponentName>().ok()?, value)),
            _ => None,
        })
    };
    for (name, record) in lines("note") {
        all.entry(name).or_default().record = Some(bytes_of(record).unwrap_or_default());
    }
    for (name, word) in lines("due") {
        let due = [DueMark::Apply, DueMark::Once].into_iter();
        let own = all.entry(name).or_default();
        own.due.extend(due.filter(|due| due.word() == word));
    }
    all
}

/// The answer to `state`.
pub(super) fn reply(answer: &AgentResponse) -> StateReply {
    let text = |key| answer.one(key).and_then(text_of);
    StateReply {
        said: text("said").ok_or_else(|| text("silent").unwrap_or_default().trim().to_owned()),
        runs: answer.one("runs").is_some(),
        by_hand: answer.one("by-hand").is_some(),
        busy: false,
        awaits_turn: answer.one("roll").is_some(),
    }
}

/// The fence and the holder that the node had before the claim.
pub(super) fn before(answer: &AgentResponse) -> Option<(u64, String)> {
    let values = answer.all("before").next()?;
    let holder = values.get(1).cloned().unwrap_or_default();
    Some((values.first()?.parse().ok()?, holder))
}

/// The answer to `inspect`.
pub(super) fn found(answer: &AgentResponse, questions: &Questions) -> Result<Found, String> {
    let mut files = BTreeMap::new();
    for values in answer.all("found") {
        let [path, what] = values else {
            return Err(format!("a line `found` is malformed: {values:?}"));
        };
        let kind = match what.as_str() {
            "not ours" | "a symbolic link" => InPlace::File,
            _ => InPlace::Else,
        };
        files.insert(word(path)?, kind);
    }
    let said = answer.all("answer").map(|values| match values {
        [_, exit, output] => Ok((exit_of(exit), text_of(output).unwrap_or_default())),
        _ => Err(format!("a line `answer` is malformed: {values:?}")),
    });
    let said = said.collect::<Result<Vec<_>, _>>()?;
    if said.len() != questions.commands.len() {
        return Err("lines `answer` are missing".to_owned());
    }
    let texts = answer.all("text").map(|values| match values {
        [path, text] => Ok((word(path)?, bytes_of(text).unwrap_or_default())),
        _ => Err("a line `text` is malformed".to_owned()),
    });
    Ok(Found::Answers {
        files,
        texts: texts.collect::<Result<_, String>>()?,
        said,
    })
}

/// They serve a warning only, so a malformed one does not fail the answer.
fn addresses(answer: &AgentResponse, key: &'static str) -> Vec<IpAddr> {
    let all = answer.all(key).flatten();
    all.filter_map(|address| address.parse().ok()).collect()
}

fn digests(answer: &AgentResponse, key: &'static str) -> Result<Vec<Digest>, String> {
    answer
        .all(key)
        .flatten()
        .map(|digest| word(digest))
        .collect()
}

fn required<'a>(answer: &'a AgentResponse, key: &'static str) -> Result<&'a str, String> {
    answer
        .one(key)
        .ok_or_else(|| format!("the line `{key}` is missing"))
}

fn number<N: std::str::FromStr>(value: &str) -> Result<N, String> {
    value
        .parse()
        .map_err(|_| format!("{value:?} is not a number"))
}

fn word<W: std::str::FromStr>(value: &str) -> Result<W, String>
where
    W::Err: std::fmt::Display,
{
    value.parse().map_err(|error: W::Err| error.to_string())
}

fn release(value: &str, known: &mut Option<KnownRelease>) -> Result<ReleaseMeta, String> {
    let packed = match known.take() {
        Some(known) if value == "-" => known.packed,
        _ => bytes_of(value).ok_or("release.json is not base64")?,
    };
    let bytes = unpack(&packed, MAX_RELEASE_MIB)?;
    let digest = Digest::of(&bytes);
    *known = Some(KnownRelease { digest, packed });
    ReleaseMeta::from_json(&bytes).map_err(|error| format!("release.json: {error}"))
}

fn unpack(packed: &[u8], max_mib: u64) -> Result<Vec<u8>, String> {
    let limit = max_mib << 20;
    let mut bytes = Vec::new();
    GzDecoder::new(packed)
        .take(limit + 1)
        .read_to_end(&mut bytes)
        .map_err(|error| format!("release.json: {error}"))?;
    if bytes.len() as u64 > limit {
        return Err(format!("release.json exceeds the limit of {max_mib} MiB"));
    }
    Ok(bytes)
}

fn turn_record(values: &[String]) -> Result<TurnRecord, String> {
    let [token, fence, base, target, phase, reason] = values else {
        return Err(format!("a line `attempt` is malformed: {values:?}"));
    };
    Ok(TurnRecord {
        token: token.clone(),
        fence: number(fence)?,
        base: (base != "-").then(|| word(base)).transpose()?,
        target: word(target)?,
        phase: serde_json::from_value(phase.clone().into())
            .map_err(|_| format!("unknown phase {phase:?}"))?,
        reason: text_of(reason).unwrap_or_default().trim_end().to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use flate2::Compression;
    use flate2::write::GzEncoder;

    use super::unpack;

    #[test]
    fn an_oversized_release_is_refused_with_the_limit() {
        let unpacked_size = |size: usize| {
            let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
            encoder.write_all(&b" ".repeat(size)).unwrap();
            unpack(&encoder.finish().unwrap(), 1).map(|bytes| bytes.len())
        };
        assert_eq!(unpacked_size(1 << 20), Ok(1 << 20));
        assert_eq!(
            unpacked_size((1 << 20) + 1).unwrap_err(),
            "release.json exceeds the limit of 1 MiB"
        );
    }
}
