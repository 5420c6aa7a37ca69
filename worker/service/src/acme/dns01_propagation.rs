//! Checks what our name servers answer for a DNS-01 challenge. An authority may ask any of them,
//! and a failed validation on one that lags behind counts against its limits; here it only costs
//! time. A silent server does not delay the order, because resolvers go on to the next one.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hickory_proto::rr::{RData, RecordType};
use tokio::task::JoinSet;
use tokio::time::Instant;
use windlass_adapters::dns_client::{NoAnswer, query, value_text};
use windlass_model::acme::desired::{ChallengeTarget, Dns, Server};

use super::dns_update::Texts;
use super::resolver::{DnsLookup, Resolver};

const TRY: Duration = Duration::from_secs(5);
/// Between two queries to the same server.
const PAUSE: Duration = Duration::from_millis(300);
/// A single packet may be lost.
const SILENCES: u32 = 2;

/// The result of one query.
#[derive(Debug, Clone, PartialEq, Eq)]
enum QueryResult {
    Good,
    /// There is another record, or none.
    Wrong(String),
    /// The server did not answer for it.
    Silent(String),
}

/// Results by the name that was queried.
type Results = BTreeMap<String, Vec<QueryResult>>;

#[derive(Debug, PartialEq, Eq)]
enum Verdict {
    Good,
    Wrong(String),
    /// No server answered for at least one of the names.
    Silent(String),
}

fn judged(results: Results) -> Verdict {
    let (mut wrong, mut silent) = (BTreeSet::new(), BTreeSet::new());
    for (what, results) in results {
        let is_there = results.contains(&QueryResult::Good);
        for result in results {
            match result {
                QueryResult::Good => {}
                QueryResult::Wrong(why) => drop(wrong.insert(why)),
                QueryResult::Silent(why) if is_there => {
                    tracing::warn!(what, why, "ignoring a name server: others answer");
                }
                QueryResult::Silent(why) => drop(silent.insert(why)),
            }
        }
    }
    let listed = |all: BTreeSet<String>| all.into_iter().collect::<Vec<_>>().join("; ");
    match (wrong.is_empty(), silent.is_empty()) {
        (true, true) => Verdict::Good,
        (true, false) => Verdict::Silent(listed(silent)),
        (false, _) => Verdict::Wrong(listed(wrong.into_iter().chain(silent).collect())),
    }
}

async fn all(mut tasks: JoinSet<(String, QueryResult)>) -> Results {
    let mut results = Results::new();
    while let Some(ended) = tasks.join_next().await {
        let (what, result) = ended.unwrap_or_else(|error| {
            let why = error.to_string();
            (why.clone(), QueryResult::Wrong(why))
        });
        results.entry(what).or_default().push(result);
    }
    results
}

/// Checks that each name is an alias of its record's place.
pub(super) async fn aliases(
    names: impl Iterator<Item = &ChallengeTarget>,
    resolver: &Resolver,
) -> Result<(), String> {
    let mut asking = JoinSet::new();
    for asked in names {
        for server in asked.servers.iter().cloned() {
            asking.spawn(leads(server, asked.clone()));
        }
        if asked.servers.is_empty() {
            asking.spawn(leads_elsewhere(resolver.clone(), asked.clone()));
        }
    }
    match judged(all(asking).await) {
        Verdict::Good => Ok(()),
        Verdict::Wrong(why) | Verdict::Silent(why) => Err(why),
    }
}

/// Resolvers also skip a server that has not loaded the zone or does not know it, so it counts as
/// silent.
fn is_silent(answer: &NoAnswer) -> bool {
    match answer {
        NoAnswer::Silence | NoAnswer::Io(_) => true,
        NoAnswer::Other(message) => {
            message.starts_with("SERVFAIL") || message.starts_with("REFUSED")
        }
        NoAnswer::NoName(_) => false,
    }
}

/// Whether one of our servers has the alias.
async fn leads(server: Server, asked: ChallengeTarget) -> (String, QueryResult) {
    let owner = asked.owner.to_string();
    let mut silences = 0;
    let result = loop {
        let no = |why: String| {
            let target = &asked.target;
            QueryResult::Wrong(format!(
                "{owner} is not a CNAME to {target}. at {server}: {why}"
            ))
        };
        match query(server.socket, &owner, RecordType::CNAME, TRY).await {
            Ok(answer) if leads_to(answer.answers.iter().map(|own| &own.data), &asked) => {
                break QueryResult::Good;
            }
            Ok(_) => break no("it has no such record".to_owned()),
            Err(why) if !is_silent(&why) => break no(why.to_string()),
            Err(why) => {
                silences += 1;
                if silences == SILENCES {
                    break QueryResult::Silent(silence(&server, &owner, &why));
                }
            }
        }
    };
    (owner, result)
}

fn silence(server: &Server, name: &str, why: &NoAnswer) -> String {
    match why {
        NoAnswer::Silence => format!("{server} does not answer for {name}"),
        why => format!("{server} does not answer for {name}: {why}"),
    }
}

async fn leads_elsewhere(resolver: Resolver, asked: ChallengeTarget) -> (String, QueryResult) {
    let alias = |data: &RData| match data {
        RData::CNAME(_) => Some(data.clone()),
        _ => None,
    };
    let owner = asked.owner.to_string();
    let why = match resolver.look_up(&owner, RecordType::CNAME, alias).await {
        DnsLookup::These(found) if leads_to(found.iter(), &asked) => {
            return (owner, QueryResult::Good);
        }
        DnsLookup::These(_) => "it is something else",
        DnsLookup::Nothing => "there is no such record",
        DnsLookup::Unknown(why) => {
            let why = format!("{owner} cannot be looked up: {why}");
            return (owner, QueryResult::Silent(why));
        }
    };
    let why = format!(
        "{owner} is not a CNAME to {}. ({why}); its zone is not in this repository: add the record where that zone is maintained",
        asked.target
    );
    (owner, QueryResult::Wrong(why))
}

fn leads_to<'a>(mut records: impl Iterator<Item = &'a RData>, asked: &ChallengeTarget) -> bool {
    records.any(|data| match data {
        RData::CNAME(target) => {
            let target = target.0.to_ascii();
            target
                .trim_end_matches('.')
                .eq_ignore_ascii_case(asked.target.as_str())
        }
        _ => false,
    })
}

/// Waits until every server that answers has all the texts. The error names those that do not.
pub(super) async fn everywhere(dns: &Dns, texts: &Texts, patience: Duration) -> Result<(), String> {
    let deadline = Instant::now() + patience;
    loop {
        let mut waiting = JoinSet::new();
        for server in &dns.secondaries {
            for (target, wanted) in texts {
                let (server, target, wanted) = (server.clone(), target.clone(), wanted.clone());
                waiting.spawn(serves(server, target, wanted, deadline));
            }
        }
        match judged(all(waiting).await) {
            Verdict::Good => return Ok(()),
            Verdict::Wrong(why) => {
                let seconds = patience.as_secs();
                return Err(format!("after {seconds} s {why}"));
            }
            Verdict::Silent(why) if Instant::now() + PAUSE >= deadline => return Err(why),
            // The servers may be restarting.
            Verdict::Silent(_) => tokio::time::sleep(PAUSE).await,
        }
    }
}

/// Waits until the server has all the texts, or is silent.
async fn serves(
    server: Server,
    target: String,
    wanted: BTreeSet<String>,
    deadline: Instant,
) -> (String, QueryResult) {
    let mut silences = 0;
    loop {
        let why = match query(server.socket, &target, RecordType::TXT, TRY).await {
            Ok(answer) => {
                let seen: BTreeSet<String> = answer
                    .answers
                    .iter()
                    .map(|own| value_text(&own.data))
                    .collect();
                if wanted.is_subset(&seen) {
                    return (target, QueryResult::Good);
                }
                silences = 0;
                match seen.len() {
                    0 => "it has no such record".to_owned(),
                    _ => "it still has those of an earlier order".to_owned(),
                }
            }
            Err(why) if is_silent(&why) => {
                silences += 1;
                if silences == SILENCES {
                    let why = silence(&server, &target, &why);
                    return (target, QueryResult::Silent(why));
                }
                why.to_string()
            }
            // The server answers, though without a record.
            Err(why) => {
                silences = 0;
                why.to_string()
            }
        };
        if Instant::now() + PAUSE >= deadline && silences == 0 {
            let why = format!("{server} does not serve the record of {target}: {why}");
            return (target, QueryResult::Wrong(why));
        }
        tokio::time::sleep(PAUSE).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn silence_is_no_obstacle_where_another_server_answers() {
        let silent = || QueryResult::Silent("vps2 does not answer".to_owned());
        let old = || QueryResult::Wrong("vps2 has an old one".to_owned());
        let results = |all: &[QueryResult]| Results::from([("blog".to_owned(), all.to_vec())]);
        assert_eq!(
            judged(results(&[QueryResult::Good, silent()])),
            Verdict::Good
        );
        assert!(matches!(
            judged(results(&[silent(), silent()])),
            Verdict::Silent(_)
        ));
        for more in [QueryResult::Good, silent()] {
            let verdict = judged(results(&[old(), more]));
            assert!(matches!(verdict, Verdict::Wrong(why) if why.contains("old")));
        }
        // An answer for another name does not count for this one.
        let mut two = results(&[silent()]);
        two.insert("shop".to_owned(), vec![QueryResult::Good]);
        assert!(matches!(judged(two), Verdict::Silent(_)));
    }
}
