use jiff::Timestamp;
use windlass_model::ids::Digest;

use super::*;

/// A capital letter is a version, and what follows it are its settings. Both are also the commit.
fn files(text: &str) -> AppFiles {
    let name = text[..1].to_owned();
    AppFiles {
        digest: Digest::of(text.as_bytes()),
        registries: None,
        version: AppVersion {
            origins: [("web".to_owned(), name.clone())].into(),
            name,
            ..AppVersion::default()
        },
        commit: text.to_owned(),
        subject: String::new(),
        author: "author".to_owned(),
    }
}

/// Each roll is a sign for its ending, its files, and after `@` a later commit that it is named
/// after. A final `^` means that the files are known, and `*` a renewal. Roll N ends in second N.
/// `nodes:A` is what the nodes run.
fn history(script: &str) -> AppHistory {
    let (script, live) = script.split_once("nodes:").unwrap_or((script, ""));
    let rolls = script.split_whitespace().zip(1..).map(|(word, number)| {
        let (sign, rest) = word.trim_end_matches(['^', '*']).split_at(1);
        let (own, commit) = rest.split_once('@').unwrap_or((rest, rest));
        let ended = Timestamp::from_second(number).unwrap();
        AppRoll {
            roll: ReleaseRoll {
                report: number,
                name: None,
                commit: commit.to_owned(),
                by: Some("asker".to_owned()),
                started: ended,
                ended,
            },
            ending: match sign {
                "+" => RollEnding::RolledOut,
                "=" => RollEnding::Unchanged,
                "-" => RollEnding::TakenBack,
                "!" => RollEnding::Failed,
                "#" => RollEnding::Stopped,
                "~" => RollEnding::Waiting,
                "?" => RollEnding::Refused,
                _ => RollEnding::CalledOff,
            },
            has_known_files: word.ends_with('^'),
            is_renewal: word.ends_with('*'),
            files: (!own.is_empty()).then(|| files(own)),
        }
    });
    let live = (!live.is_empty()).then(|| files(live));
    AppHistory::derive(&Vec::from_iter(rolls), live.as_ref())
}

fn listed(history: &AppHistory) -> String {
    let releases = history.releases.iter().map(|release| {
        let second = |time: Option<Timestamp>| time.map(|it| it.as_second().to_string());
        let period = release.served.map(|it| {
            let [from, until] = [it.from, it.until].map(|it| second(it).unwrap_or_default());
            format!(" {from}-{until}")
        });
        let (commit, fate) = (&release.files.commit, release.fate);
        format!("{commit} {fate:?}{}", period.unwrap_or_default())
    });
    Vec::from_iter(releases).join(", ")
}

#[test]
fn a_rollback_returns_to_the_version_that_served_before() {
    for (case, script, running, previous) in [
        ("a first release", "+A", "A", ""),
        ("a failed first release", "!A", "", ""),
        ("two releases", "+A +B", "B", "A"),
        ("a build has failed in between", "+A !B +C", "C", "A"),
        ("right after a failure", "+A +B !C", "B", "A"),
        ("right after the second release's failure", "+A !B", "A", ""),
        ("a second rollback", "+A +B +C +B", "B", "A"),
        ("a third rollback", "+A +B +C +B +A", "A", ""),
        ("a release after a rollback", "+A +B +A +C", "C", "A"),
        ("a release after the button", "+A +B -B +C", "C", "A"),
        ("a version that is released again", "+A +B +A +B", "B", "A"),
        ("variables and maintenance", "+A +B +B1 +B2", "B2", "A"),
        ("a failed rollback", "+A +B +C !B1", "C", "B"),
        ("a refused commit", "+A ?B +C", "C", "A"),
        ("an overtaken roll", "+A >B +C", "C", "A"),
        ("a roll that has stopped halfway", "+A #B +C", "C", "A"),
        ("a retry", "+A !B +B^ +C", "C", "B"),
        ("a retry of a later commit", "+A !B +A@x +B@x^ +C", "C", "B"),
        ("failed together, then alone", "+A !B@x +B +C", "C", "B"),
        (
            "a worker has missed what was left out",
            "+A !B +B@x +C",
            "C",
            "A",
        ),
        ("the same after the button", "+A +B -B +B@x +C", "C", "A"),
        ("another file has corrected it", "+A !B +B@x^ +C", "C", "B"),
        ("a new worker", "=A +B", "B", "A"),
        ("a roll from another machine", "+A +B nodes:C", "C", "B"),
        (
            "a rollback from another machine",
            "+A +B +C nodes:B",
            "B",
            "A",
        ),
        ("only the nodes answer", "nodes:A", "A", ""),
    ] {
        let history = history(script);
        let target = history
            .running()
            .and_then(|it| history.rollback_target(&it.files.version));
        let found = [history.running(), target];
        let found = found.map(|it| it.map_or("", |it| it.files.commit.as_str()));
        assert_eq!(found, [running, previous], "{case}");
    }
}

#[test]
fn only_a_change_of_the_application_is_a_release() {
    for (case, script, expected) in [
        ("before it was added", "+@x +A", "A RolledOut 2-"),
        ("a renewed certificate", "+A +A nodes:A", "A RolledOut 1-"),
        ("another application fails", "+A !A@x", "A RolledOut 1-"),
        ("a comment", "+A =A1 +A1", "A RolledOut 1-"),
        (
            "a renewal is rolled back",
            "+A +B +B -B",
            "A RolledOut 1-2, B RolledOut 2-",
        ),
        (
            "the button, and then a renewal",
            "+A +X -X +A ?X",
            "A RolledOut 1-2, X Undone 2-3, A Restored 3-",
        ),
        (
            "the button, a renewal, and Retry",
            "+A +X -X +A +X^",
            "A RolledOut 1-2, X Undone 2-3, A Restored 3-5, X RolledOut 5-",
        ),
        (
            "a revert, another release, and an unrelated push",
            "+O +A +O +B +B@x",
            "O RolledOut 1-2, A RolledOut 2-3, O RolledOut 3-4, B RolledOut 4-",
        ),
        (
            "maintenance after a failed build",
            "+A !B +A ?B +A1",
            "A RolledOut 1-5, B Failed, A1 RolledOut 5-",
        ),
        (
            "a repeated failure",
            "+A !B !B^",
            "A RolledOut 1-, B Failed",
        ),
        (
            "a late image",
            "+A ~B ~B +B",
            "A RolledOut 1-4, B RolledOut 4-",
        ),
        ("a hold", "+A ?B +B", "A RolledOut 1-3, B RolledOut 3-"),
        (
            "a stopped roll is rolled back",
            "+A #B -B",
            "A RolledOut 1-, B Stopped",
        ),
        ("a first release is rolled back", "+A -A", "A Undone"),
        ("no report", "+A nodes:B", "A RolledOut 1-, B RolledOut -"),
    ] {
        assert_eq!(listed(&history(script)), expected, "{case}");
    }
}

#[test]
fn the_oldest_reports_count_only_for_the_application_that_they_have_changed() {
    for (script, expected) in [
        ("!A@w +A@x +B", "A RolledOut -3, B RolledOut 3-"),
        ("!A@w nodes:A", "A RolledOut -"),
        ("!A@w", "A Failed"),
        ("!B +B@x +C", "B Failed, C RolledOut 3-"),
        ("!B +B^", "B Failed, B RolledOut 2-"),
        ("+A@x", "A RolledOut -"),
        ("+A*", "A RolledOut -"),
        ("+@w +A@x", "A RolledOut 2-"),
    ] {
        assert_eq!(listed(&history(script)), expected, "{script}");
    }
}

#[test]
fn a_restored_release_names_who_asked_for_the_rollback() {
    let history = history("+A +B -B");
    let authors = Vec::from_iter(history.releases.iter().filter_map(PastRelease::author));
    assert_eq!(authors, ["author", "author", "asker"]);
}

#[test]
fn a_release_is_unsuccessful_until_another_is_rolled_out() {
    for (script, expected) in [
        ("+A", None),
        ("+A !B", Some("B")),
        ("+A !B +A@x", Some("B")),
        ("+A !B !B1", Some("B1")),
        ("+A !B +C", None),
    ] {
        let history = history(script);
        let found = history.unsuccessful().map(|it| it.files.commit.as_str());
        assert_eq!(found, expected, "{script}");
    }
}

#[test]
fn a_rollback_that_is_only_committed_counts() {
    let history = history("+A +B !C +D");
    for (committed, expected) in [("D", "B"), ("B", "A"), ("A", ""), ("C", "D"), ("E", "D")] {
        let target = history.rollback_target(&files(committed).version);
        let found = target.map_or("", |it| it.files.commit.as_str());
        assert_eq!(found, expected, "{committed}");
    }
}

#[test]
fn the_nodes_previous_release_fills_a_gap_in_the_reports() {
    for (case, script, previous, expected) in [
        ("no reports", "nodes:C", "B", "B C"),
        ("a new worker", "+C", "B", "B C"),
        ("a colleague's rolls", "+A nodes:C", "B", "A B C"),
        ("the last turn renewed a certificate", "nodes:C", "C1", "C"),
        ("it is known", "+B nodes:C", "B", "B C"),
        ("the reports are complete", "+A +B +C", "B", "A B C"),
        ("a colleague's rollback", "+A +B +C", "A", "A B A C"),
        ("nothing runs", "!C", "B", "C"),
    ] {
        let mut history = history(script);
        history.add_predecessor(files(previous));
        let commits = Vec::from_iter(history.releases.iter().map(|it| it.files.commit.as_str()));
        assert_eq!(commits.join(" "), expected, "{case}");
    }
}

#[test]
fn a_rollback_skips_the_version_that_a_colleague_has_undone() {
    let mut history = history("+A +B +C");
    history.add_predecessor(files("A"));
    let target = history.rollback_target(&files("C").version).unwrap();
    assert_eq!(target.files.commit, "A");
}

#[test]
fn a_commit_repeats_a_failure_until_it_is_reverted_or_replaced() {
    // The commits since the running release, and the last of them is the checkout's.
    for (case, script, committed, expected) in [
        ("a failed build", "+A !B", "B", true),
        ("a variable after it", "+A !B", "B B1", true),
        (
            "a variable that has failed with it",
            "+A !B !B1",
            "B1",
            true,
        ),
        ("a failed variable", "+A !A1", "A1", true),
        ("another variable after it", "+A !A1", "A1 A2", true),
        ("a variable after its revert", "+A !A1", "A2", false),
        ("a newer version", "+A !B", "B C", false),
        ("a revert", "+A !B", "A", false),
        ("a revert, and maintenance", "+A !B", "A1", false),
        ("the button", "+A +B -B", "B", true),
        ("a hold", "+A ?B", "B", false),
        ("a retry", "+A !B +B^", "B", false),
    ] {
        let history = history(script);
        let running = &history.running().unwrap().files;
        let failed = history.rolled_back();
        let changes = Vec::from_iter(committed.split(' ').map(files));
        let committed = changes.last().unwrap();
        let repeats = failed.is_some_and(|it| committed.repeats(&it.files, running, &changes));
        assert_eq!(repeats, expected, "{case}");
    }
}

#[test]
fn a_release_revives_the_failed_settings_that_are_still_committed() {
    for (case, script, commits, expected) in [
        ("a failed variable", "+A !A1 +B1", "A1 B1", "A1"),
        (
            "it has failed with a version",
            "+A !B1 +C1",
            "A1 B1 C1",
            "A1",
        ),
        ("the button", "+A +A1 -A1 +B1", "A1 B1", "A1"),
        ("it was reverted", "+A !A1 +B", "B", ""),
        ("a failed build", "+A !B +C", "B C", ""),
        ("nothing has failed", "+A +B1", "A1 B1", ""),
        ("a first release", "!A +B", "A B", ""),
    ] {
        let revived =
            history(script).revived_settings(|_, _| commits.split(' ').map(files).collect());
        let found = Vec::from_iter(revived.into_iter().map(|it| it.commit));
        assert_eq!(found.join(" "), expected, "{case}");
    }
}
