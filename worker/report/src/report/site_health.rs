//! Says whether a site is down, from what each node answered for it.

use std::collections::BTreeMap;

use windlass_model::gate::ProbeResult;
use windlass_model::ids::NodeName;

use super::message::Text;

/// Further sites and nodes are counted, not named.
const MOST_NAMED: usize = 3;

/// The sites of a cluster as visitors find them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SiteHealth {
    /// How many are served well by at least one node.
    pub answered: usize,
    /// Those that no node serves well.
    pub down: Vec<DownSite>,
    /// For each node that does not serve them well: sites that another node does.
    pub failing: BTreeMap<NodeName, Vec<DownSite>>,
    /// Some nodes did not say what they serve, which may be further sites.
    pub incomplete: bool,
    /// How many were not asked for: there was no time, or no address to ask at.
    pub unasked: usize,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DownSite {
    pub url: String,
    /// "503 Service Unavailable", "refused".
    pub seen: String,
}

/// What one node answered for one site.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SiteAnswer {
    pub node: NodeName,
    pub url: String,
    /// `None` where it was not asked.
    pub result: Option<ProbeResult>,
}

impl SiteHealth {
    /// `complete`: every node said what it serves.
    pub fn of(answers: Vec<SiteAnswer>, complete: bool) -> Self {
        let mut sites: BTreeMap<String, Vec<(NodeName, Option<ProbeResult>)>> = BTreeMap::new();
        for SiteAnswer { node, url, result } in answers {
            sites.entry(url).or_default().push((node, result));
        }
        let mut health = Self {
            incomplete: !complete,
            ..Self::default()
        };
        for (url, answers) in sites {
            let is_well = |result: &Option<ProbeResult>| result.as_ref().is_some_and(|it| it.ok);
            if answers.iter().any(|(_, result)| is_well(result)) {
                health.answered += 1;
                for (node, result) in answers {
                    if let Some(ProbeResult { ok: false, seen }) = result {
                        let url = url.clone();
                        let failing = health.failing.entry(node).or_default();
                        failing.push(DownSite { url, seen });
                    }
                }
            } else if let Some(seen) = worst(&answers) {
                health.down.push(DownSite { url, seen });
            } else {
                health.unasked += 1;
            }
        }
        health
    }

    /// Whether a site is down, in a sentence. `None` where no node was asked.
    pub fn sentence(&self) -> Option<Text> {
        let asked = self.answered + self.down.len();
        if asked == 0 {
            return None;
        }
        let text: Text = match self.down.as_slice() {
            [] if self.unasked > 0 && self.failing.is_empty() => match asked {
                1 => "1 site answers.".into(),
                _ => format!("{asked} sites answer.").into(),
            },
            [] => self.well(),
            [site] => Text::fill("{} is down: {}.", [&site.url, &site.seen]),
            sites => {
                let text = Text::from(format!("{} sites are down: ", sites.len()));
                text.join(list(sites)).words(".")
            }
        };
        Some(match self.unasked {
            0 => text,
            1 => text.words(" 1 more was not checked."),
            more => text.words(format!(" {more} more were not checked.")),
        })
    }

    /// No site is down, as far as that is known.
    fn well(&self) -> Text {
        if let Some((node, sites)) = self.failing.first_key_value() {
            let text = Text::from(format!("Degraded: {node} does not serve "));
            let text = text.join(list(sites)).words(".");
            return match self.failing.len() - 1 {
                0 => text,
                1 => text.words(" The same goes for 1 more node."),
                more => text.words(format!(" The same goes for {more} more nodes.")),
            };
        }
        if self.incomplete {
            return "All sites are up on the remaining nodes.".into();
        }
        "No site is down.".into()
    }
}

/// What was seen of a site that no node serves well. An answer says more than silence. `None` where
/// a node was not asked, which may serve it.
fn worst(answers: &[(NodeName, Option<ProbeResult>)]) -> Option<String> {
    let results = answers.iter().map(|(_, result)| result.as_ref());
    let results = results.collect::<Option<Vec<_>>>()?;
    let answer = results.iter().find(|result| !result.is_silent());
    let first = results.first();
    answer.or(first).map(|result| result.seen.clone())
}

fn list(sites: &[DownSite]) -> Text {
    let mut text = Text::default();
    for (index, DownSite { url, seen }) in sites.iter().take(MOST_NAMED).enumerate() {
        let between = if index == 0 { "" } else { ", " };
        let site = Text::fill("{} ({})", [url, seen]);
        text = text.words(between).join(site);
    }
    match sites.len().saturating_sub(MOST_NAMED) {
        0 => text,
        more => text.words(format!(" and {more} more")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(node: &str, site: &str, seen: &str) -> SiteAnswer {
        SiteAnswer {
            node: node.parse().unwrap(),
            url: format!("http://{site}.example.org/"),
            result: (!seen.is_empty()).then(|| ProbeResult {
                ok: seen == "200 OK",
                seen: seen.to_owned(),
            }),
        }
    }

    fn told(answers: &[(&str, &str, &str)], complete: bool) -> String {
        let answers = answers.iter();
        let answers = answers.map(|(node, site, seen)| answer(node, site, seen));
        let sentence = SiteHealth::of(answers.collect(), complete).sentence();
        sentence.map_or_else(|| "-".to_owned(), |text| text.plain())
    }

    #[test]
    fn whether_a_site_is_down_is_one_sentence() {
        let (well, bad) = ("200 OK", "503 Service Unavailable");
        let all_well = [("a", "x", well), ("b", "x", well), ("b", "y", well)];
        let both = [("a", "x", well), ("a", "y", well), ("b", "x", well)];
        let told = [
            told(&[], true),
            told(&[("a", "x", "")], true),
            told(&all_well, true),
            told(&all_well, false),
            told(&both, false),
            told(&all_well[..2], false),
            told(&[("a", "x", "refused"), ("b", "x", bad)], true),
            told(&[("a", "x", bad), ("a", "y", "refused")], true),
            told(
                &["v", "w", "x", "y", "z"].map(|site| ("a", site, bad)),
                true,
            ),
            told(&[("a", "x", well), ("b", "x", bad), ("c", "x", bad)], true),
            told(&[("a", "x", well), ("a", "y", ""), ("b", "z", "")], true),
            told(&[("a", "x", bad), ("a", "y", bad), ("b", "y", "")], true),
        ];
        insta::assert_snapshot!(told.join("\n"));
    }

    #[test]
    fn what_a_server_answers_reaches_no_terminal_raw() {
        let told = told(&[("a", "x", "302 Found to \u{1b}[2J")], true);
        assert!(told.ends_with("302 Found to \\u{1b}[2J."), "{told}");
    }
}
