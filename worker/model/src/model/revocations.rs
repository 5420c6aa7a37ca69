//! The record of every key that `windlass revoke` has removed. It only grows, so a deliberate
//! readmission, which leaves it alone, differs from a revert, which shortens it.

use std::collections::BTreeMap;

use jiff::Timestamp;

use super::{Model, Recipient};
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings, Location};
use crate::pin::CLUSTER;
use crate::snapshot::Snapshot;

/// Markdown, which earlier releases tolerate in that folder.
pub const FILE: &str = "keys/revoked.md";
const HEADING: &str = "`windlass revoke` lists here every key that it removes. Never delete a line: see `windlass help stolen-laptop`.\n\n";
const ITEM: &str = "- ";

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct RevokedKey {
    pub time: Timestamp,
    /// An SSH key's fingerprint, or an age recipient.
    pub id: String,
}

impl RevokedKey {
    fn parse(item: &str) -> Option<Self> {
        let mut words = item.split_whitespace();
        let (time, id) = (words.next()?.parse().ok()?, words.next()?.to_owned());
        let is_key = is_fingerprint(&id) || Recipient::try_from(id.clone()).is_ok();
        is_key.then_some(Self { time, id })
    }

    pub fn is_ssh(&self) -> bool {
        is_fingerprint(&self.id)
    }
}

pub fn is_fingerprint(id: &str) -> bool {
    let is_base64 = |c: char| c.is_ascii_alphanumeric() || "+/".contains(c);
    let digest = id.strip_prefix("SHA256:");
    digest.is_some_and(|digest| digest.len() == 43 && digest.chars().all(is_base64))
}

fn text_of(snapshot: &Snapshot) -> String {
    let (text, ..) = encoding_rs::UTF_8.decode(snapshot.file(FILE).unwrap_or_default());
    text.into_owned()
}

/// Each list item with its line's number. `None` stands for one that cannot be read.
fn items(snapshot: &Snapshot) -> Vec<(u32, Option<RevokedKey>)> {
    let text = text_of(snapshot);
    let items = (1..).zip(text.lines()).filter_map(|(number, line)| {
        let line = line.trim_start();
        // An editor may have changed the list's marker.
        let item = [ITEM, "* ", "+ "]
            .iter()
            .find_map(|it| line.strip_prefix(it))?;
        Some((number, RevokedKey::parse(item)))
    });
    items.collect()
}

/// The oldest first. A key that was readmitted and revoked again occurs twice.
pub fn all(snapshot: &Snapshot) -> Vec<RevokedKey> {
    let items = items(snapshot).into_iter();
    items.filter_map(|(_, key)| key).collect()
}

/// The file's text with one more key.
pub fn with_key(snapshot: &Snapshot, key: &RevokedKey, names: &str) -> String {
    let mut text = text_of(snapshot);
    if text.trim().is_empty() {
        text = HEADING.to_owned();
    } else if !text.ends_with('\n') {
        text.push('\n');
    }
    // The names are comments from key files on the nodes.
    let names = names.replace(char::is_control, " ");
    let line = format!("{ITEM}{:.0} {} {names}", key.time, key.id);
    format!("{text}{}\n", line.trim_end())
}

/// The revocations of the earlier record that the later one neither has nor repeats.
pub fn lost(earlier: &Snapshot, later: &Snapshot) -> Vec<RevokedKey> {
    let mut newest = BTreeMap::new();
    for RevokedKey { time, id } in all(later) {
        let known = newest.entry(id).or_insert(time);
        *known = time.max(*known);
    }
    let mut keys = all(earlier);
    keys.retain(|key| newest.get(&key.id).is_none_or(|time| *time < key.time));
    keys
}

/// Reports unreadable lines, and revoked keys among the recipients.
pub(crate) fn check(snapshot: &Snapshot, model: &Model) -> Findings {
    let recipients = || {
        (*model.cluster)
            .secrets
            .iter()
            .flat_map(|it| &it.recipients)
    };
    let findings = items(snapshot).into_iter().filter_map(|(line, key)| {
        let at = Location::new(FILE, line, 1);
        let Some(key) = key else {
            let message = "this line is not a time, followed by a fingerprint or an age recipient";
            let hint = format!("restore it: `git log -p {FILE}` shows what it was");
            return Some(
                Finding::error(codes::REVOKED_KEY, message)
                    .at(at)
                    .hint(hint),
            );
        };
        let listed = recipients().find(|it| it.value.as_str() == key.id)?;
        let finding = Finding::error(codes::REVOKED_KEY, "this age key was revoked")
            .at(listed.location(CLUSTER))
            .related(at, "its revocation")
            .hint("delete it here. Its owner can create a new key with `age-keygen -o FILE`");
        Some(finding)
    });
    findings.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model;

    const SSH: &str = "SHA256:47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU";
    const AGE: &str = "age1nrn68a6mw03cxws8xp3d94dzyy3szelceslngg62hthqjsnjdqqs6ngdq9";

    fn key(second: i64, id: &str) -> RevokedKey {
        RevokedKey {
            time: Timestamp::from_second(second).unwrap(),
            id: id.to_owned(),
        }
    }

    fn record(keys: &[RevokedKey]) -> Snapshot {
        keys.iter().fold(Snapshot::default(), |before, key| {
            let text = with_key(&before, key, "mia\n- 1970-01-01T00:00:09Z forged");
            Snapshot::of_texts("a", [(FILE, text.as_str())])
        })
    }

    #[test]
    fn the_record_is_read_as_written_and_after_an_editor() {
        let keys = [key(1, SSH), key(1, AGE), key(7, SSH)];
        let written = record(&keys);
        assert_eq!(all(&written), keys);
        let edited = text_of(&written)
            .replace('\n', "\r\n")
            .replace("\n- ", "\n  * ");
        let edited = Snapshot::of_texts("b", [(FILE, format!("\u{feff}{edited}").as_str())]);
        assert_eq!(all(&edited), keys);
        assert_eq!(lost(&written, &edited), []);
    }

    #[test]
    fn reverting_a_second_revocation_loses_its_line() {
        let (first, second) = (key(1, SSH), key(7, SSH));
        let once = record(std::slice::from_ref(&first));
        let twice = record(&[first, second.clone()]);
        assert_eq!(lost(&twice, &once), [second]);
        assert_eq!(lost(&once, &twice), []);
        let revoked_again = record(&[key(9, SSH)]);
        assert_eq!(lost(&twice, &revoked_again), []);
    }

    #[test]
    fn a_revoked_recipient_and_a_damaged_line_are_errors_at_their_lines() {
        let cluster = format!(
            "name: a\ndomain: example.org\nnetworks: {{ lan: 10.0.0.0/24 }}\norder: []\n\
             edge: {{ role: edge, network: lan }}\nsecrets: {{ recipients: [{AGE}] }}\n"
        );
        let revoked = text_of(&record(&[key(1, AGE)])) + "- yesterday SHA256:short\n";
        let files = [(CLUSTER, cluster.as_str()), (FILE, revoked.as_str())];
        let findings = model::load(&Snapshot::of_texts("a", files)).findings;
        let own = findings.iter().filter(|it| it.code == codes::REVOKED_KEY);
        let places = own.map(|it| it.at.as_ref().unwrap());
        assert_eq!(
            Vec::from_iter(places.map(|at| format!("{}:{}:{}", at.file, at.line, at.column))),
            ["cluster.yaml:6:25", "keys/revoked.md:4:1"]
        );
    }
}
