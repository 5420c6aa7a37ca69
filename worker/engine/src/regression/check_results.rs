//! What the functions of checks.sh print, and which changes in it are regressions.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use windlass_model::model::regressions::RegressionId;

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct CheckResults(BTreeMap<RegressionId, CheckVerdict>);

#[derive(Debug, Clone, Serialize, Deserialize)]
enum CheckVerdict {
    Passed,
    /// It may be meant so, unless it passed before.
    Failed(String),
    /// Also for something new.
    Wrong(String),
}

impl CheckResults {
    /// `None` unless the output is complete.
    pub(super) fn parse(output: &str) -> Option<Self> {
        let mut results = BTreeMap::new();
        for line in output.lines() {
            if line == "end" {
                return Some(Self(results));
            }
            results.extend(parse_line(line));
        }
        None
    }

    /// Each with its reason.
    pub(super) fn worse_than<'a>(
        &'a self,
        before: &'a Self,
    ) -> impl Iterator<Item = (&'a RegressionId, &'a str)> {
        use CheckVerdict::{Failed, Passed, Wrong};
        self.0
            .iter()
            .filter_map(move |(id, now)| match (before.0.get(id), now) {
                (Some(Passed), Failed(why) | Wrong(why)) | (None, Wrong(why)) => {
                    Some((id, why.as_str()))
                }
                _ => None,
            })
    }
}

fn parse_line(line: &str) -> Option<(RegressionId, CheckVerdict)> {
    let (word, rest) = line.strip_prefix("check ")?.split_once(' ')?;
    let (entry, why) = rest.split_once(" # ").unwrap_or((rest, ""));
    let verdict = match word {
        "passed" => CheckVerdict::Passed,
        "failed" => CheckVerdict::Failed(why.to_owned()),
        "wrong" => CheckVerdict::Wrong(why.to_owned()),
        _ => return None,
    };
    let entry: String = entry
        .chars()
        .filter(|c| !c.is_control())
        .take(300)
        .collect();
    Some((entry.try_into().ok()?, verdict))
}
