use std::collections::BTreeMap;

use super::count;
use crate::plan::fixtures::node;
use crate::plan::{GatedSite, TrafficGate};
use crate::traffic::trial::TrialCommand;
use crate::traffic::{TrialReport, TrialStep, Trials, TurnNodes};

const WORKED: &str = "2 - POST /orders/* 200 0";

/// vps1 has its turn, and vps2 has both containers too. Rows are `ROUTE SUCCEEDED FAILED REFUSED
/// PENDING HANGING`, for one second.
struct Case {
    site: GatedSite,
    baseline: &'static str,
    new: Box<dyn Fn(u32) -> &'static str>,
    old: Box<dyn Fn(u32) -> &'static str>,
    elsewhere: &'static str,
}

fn case(new: &'static str, old: &'static str) -> Case {
    Case {
        site: GatedSite::default(),
        baseline: WORKED,
        new: Box::new(move |_| new),
        old: Box::new(move |_| old),
        elsewhere: "",
    }
}

fn report(is_open: bool, sides: &[(&str, &str)]) -> TrialReport {
    let mut text = format!(
        "trial shop_web shop\n{}\n",
        if is_open { "open" } else { "closed" }
    );
    for (side, rows) in sides {
        for row in rows.split(", ").filter(|row| !row.is_empty()) {
            text += &["row ", side, " shop ", row, "\n"].concat();
        }
    }
    TrialReport::parse(&(text + "end\n")).unwrap()
}

/// vps1's proxy, which counts every failure against the budget.
struct Proxy {
    left: u64,
    spared: Vec<String>,
    /// The new container's row with hanging requests.
    stuck: &'static str,
}

impl Proxy {
    fn second(&mut self, case: &Case, at: u32) -> TrialReport {
        if self.left == 0 {
            return report(false, &[("new", self.stuck), ("old", (case.old)(at))]);
        }
        let rows = (case.new)(at);
        for row in rows.split(", ").filter(|row| !row.is_empty()) {
            let numbers =
                Vec::from_iter(row.split(' ').skip(2).map(|it| it.parse::<u64>().unwrap()));
            if !self.spared.iter().any(|route| row.starts_with(route)) {
                self.left = self.left.saturating_sub(numbers[1] + numbers[4]);
                self.stuck = if numbers[4] > 0 { row } else { "" };
            }
        }
        report(self.left > 0, &[("new", rows)])
    }
}

impl Case {
    fn with(mut self, change: impl FnOnce(&mut Self)) -> Self {
        change(&mut self);
        self
    }

    /// Each command with its second, and the end.
    fn story(self) -> String {
        let gate = TrafficGate {
            sites: BTreeMap::from([("shop".parse().unwrap(), self.site.clone())]),
            ..TrafficGate::default()
        };
        let nodes = TurnNodes {
            new: [node("vps1")].into(),
            old: [node("vps2")].into(),
        };
        let (mut trials, mut now, mut story) = (Trials::new(&gate, &nodes, 10, 120), 0, Vec::new());
        let mut proxy = Proxy {
            left: 5,
            spared: Vec::new(),
            stuck: "",
        };
        trials.add(0, &[(node("vps1"), report(true, &[]))].into());
        loop {
            match trials.advance() {
                TrialStep::Pass => break story.push(format!("{now} passes")),
                TrialStep::Fail(found, withdrawal) => {
                    assert_eq!(
                        withdrawal.0[&node("vps1")][0].1,
                        TrialCommand::Grant(Some(0))
                    );
                    let route = found.scope.route().map_or("the site", |it| it.as_str());
                    break story.push(format!("{now} fails {route}"));
                }
                TrialStep::Baseline(sites) => {
                    trials.add_baseline(&sites, [count(self.baseline, 0)].iter());
                }
                TrialStep::Steer(steering) => {
                    for (to, commands) in steering.0 {
                        let told = commands
                            .iter()
                            .filter_map(|(_, it)| tell(&mut proxy, to.as_str(), it));
                        story.extend(told.map(|words| format!("{now} {words}")));
                    }
                }
                TrialStep::Read { at, .. } => {
                    now = at;
                    let elsewhere = match story.iter().any(|it: &String| it.ends_with("vps2")) {
                        true => report(true, &[]),
                        false => report(false, &[("old", self.elsewhere)]),
                    };
                    let mut reports = BTreeMap::from([(node("vps1"), proxy.second(&self, at))]);
                    reports.extend((!self.elsewhere.is_empty()).then(|| (node("vps2"), elsewhere)));
                    trials.add(at, &reports);
                }
            }
        }
        story.join(", ")
    }
}

fn tell(proxy: &mut Proxy, to: &str, command: &TrialCommand) -> Option<String> {
    match command {
        TrialCommand::Grant(_) if to == "vps2" => Some("switches vps2".to_owned()),
        _ if to == "vps2" => None,
        TrialCommand::Grant(budget) => {
            proxy.left = budget.unwrap_or(u64::MAX);
            Some(budget.map_or("grants all".to_owned(), |it| format!("grants {it}")))
        }
        TrialCommand::Excuse(_, route) => {
            proxy.spared.push(route.to_string());
            Some(format!("excuses {route}"))
        }
        TrialCommand::Slow(_, route) => {
            proxy.spared.push(route.to_string());
            Some(format!("awaits {route}"))
        }
    }
}

const WORKS: &str = "POST /orders/* 5 0 0 0 0";
const FAILS: &str = "POST /orders/* 0 5 0 0 0";
const HANGS: &str = "POST /orders/* 0 0 0 5 5";

#[test]
fn a_release_fails_if_the_old_container_does_better() {
    let no_history = |it: &mut Case| it.baseline = "";
    let spoilt = |it: &mut Case| it.baseline = "2 - POST /orders/* 10 900";
    let words = "POST /orders/a 0 2 0 0 0, POST /orders/b 0 2 0 0 0, POST /orders/c 0 1 0 0 0";
    let typo = "10 grants 5, 14 grants 5, 18 fails POST /orders/*";
    let stories = [
        ("a typo", case(FAILS, WORKS), typo),
        (
            "without earlier requests",
            case(FAILS, WORKS).with(no_history),
            typo,
        ),
        (
            "after other bad releases",
            case(FAILS, WORKS).with(spoilt),
            typo,
        ),
        ("a hang", case(HANGS, WORKS), "18 fails POST /orders/*"),
        (
            "one in three",
            case("POST /orders/* 4 2 0 0 0", "POST /orders/* 6 0 0 0 0"),
            "10 grants 5, 16 grants 5, 22 fails POST /orders/*",
        ),
        (
            "ids that are words",
            case(words, "POST /orders/d 5 0 0 0 0"),
            "10 grants 5, 14 grants 5, 18 fails POST /orders/*",
        ),
        (
            "after an outage",
            case(FAILS, WORKS)
                .with(|it| it.old = Box::new(|at| if at < 12 { FAILS } else { WORKS })),
            "2 grants 5, 4 grants 5, 6 grants 5, 8 grants 5, 10 grants 5, 14 grants 5, 18 fails POST /orders/*",
        ),
    ];
    check(stories);
}

#[test]
fn other_failures_neither_fail_nor_stall_a_release() {
    let scanned = "POST /orders/* 5 0 0 0 0, GET /admin.php 0 5 0 0 0";
    let added = "POST /orders/* 5 0 0 0 0, GET /boom 0 5 0 0 0";
    let repeated = "POST /orders/* 5 5 0 0 0";
    let polls = "POST /orders/* 5 0 0 0 0, GET /poll 0 0 0 9 0";
    let tolerant =
        |it: &mut Case| it.site.policy.tolerance = Some("50%".to_owned().try_into().unwrap());
    let stories = [
        ("no requests", case("", ""), "9 passes"),
        ("successes", case(WORKS, WORKS), "9 passes"),
        (
            "a warm-up",
            case("", WORKS).with(|it| it.new = Box::new(|at| if at < 10 { FAILS } else { WORKS })),
            "10 grants 5, 14 passes",
        ),
        (
            "a scanner",
            case(scanned, scanned),
            "4 excuses GET /admin.php, 4 grants 10, 9 passes",
        ),
        (
            "a new route",
            case(added, "POST /orders/* 5 0 0 0 0, GET /boom 0 0 5 0 0"),
            "4 excuses GET /boom, 4 grants 10, 9 passes",
        ),
        (
            "a visitor's nonsense",
            case(repeated, repeated),
            "4 grants 10, 5 grants 0, 8 grants 20, 16 grants 40, 20 passes",
        ),
        (
            "long polling",
            case(polls, polls).with(|it| it.baseline = "2 - GET /poll 50 0 late"),
            "1 awaits GET /poll, 9 passes",
        ),
        (
            "the owner's tolerance",
            case("POST /orders/* 8 2 0 0 0", WORKS).with(tolerant),
            "6 grants 10, 10 passes",
        ),
        (
            "a migration that breaks the old version",
            case(WORKS, FAILS).with(|it| it.elsewhere = FAILS),
            "1 switches vps2, 9 passes",
        ),
        (
            "the same with a warm-up",
            case("", FAILS).with(|it| it.new = Box::new(|at| if at < 2 { FAILS } else { WORKS })),
            "2 grants 5, 9 passes",
        ),
    ];
    check(stories);
}

#[test]
fn a_lasting_outage_ends_with_the_visitors_on_the_new_container() {
    let story = case(FAILS, FAILS).story();
    assert!(
        story.ends_with("passes") && !story.contains("grants 10"),
        "{story}"
    );
}

fn check(stories: impl IntoIterator<Item = (&'static str, Case, &'static str)>) {
    let told = stories
        .into_iter()
        .map(|(what, case, wanted)| (what, case.story(), wanted));
    let wrong = Vec::from_iter(told.filter(|(_, story, wanted)| story != wanted));
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn a_report_that_is_cut_is_no_report() {
    assert_eq!(TrialReport::parse("trial shop_web shop\nopen\n"), None);
    assert_eq!(TrialReport::parse("end\n"), Some(TrialReport::default()));
}
