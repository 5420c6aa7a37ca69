use jiff::Timestamp;
use proptest::prelude::*;
use windlass_adapters::ports::forge::Account;

use super::PullRequestCommand::{Explain, Hold, Preview, Release, Retry, Unknown};
use super::*;

fn comment(body: &str, edited: i64) -> Comment {
    let at = |second| Some(Timestamp::from_second(second).unwrap());
    Comment {
        id: 1,
        author: Account {
            id: 1,
            login: "alice".to_owned(),
        },
        body: body.to_owned(),
        written: at(10),
        edited: at(10 + edited),
    }
}

fn of(body: &str) -> Vec<PullRequestCommand> {
    among("home", &[], body)
}

fn among(own: &str, others: &[&str], body: &str) -> Vec<PullRequestCommand> {
    let others = others.iter().map(|other| other.parse().unwrap());
    let others: Vec<ClusterName> = others.collect();
    let among = (&own.parse().unwrap(), &others[..]);
    PullRequestCommand::typed(&comment(body, 0), among).unwrap_or_default()
}

#[test]
fn a_command_is_a_line_of_its_own() {
    assert_eq!(
        of("Fine.\r\n  windlass   preview\r\nthanks"),
        [Preview(None)]
    );
    let named = Preview(Some("0123abcdef".to_owned()));
    assert_eq!(of("windlass preview 0123ABCdef"), [named]);
    assert_eq!(of("windlass preview main"), [Unknown]);
    assert_eq!(of("windlass release\nThanks"), [Release]);
    assert_eq!(of("windlass explain WL101"), [Explain("WL101".to_owned())]);
    assert_eq!(of("windlass retry everything"), [Unknown]);
    for none in [
        "I said windlass retry",
        "windlass",
        "windlass:",
        "windlassy hold",
        "windlass-bot hold",
        "~~windlass hold~~",
        "* windlass release",
        "",
    ] {
        assert_eq!(of(none), [], "{none}");
    }
}

#[test]
fn every_line_counts_a_hold_first_and_of_hold_and_release_the_last() {
    let text = "windlass preview\nwindlass explain WL101\nand\nwindlass hold";
    let explain = Explain("WL101".to_owned());
    assert_eq!(of(text), [Hold, Preview(None), explain]);
    assert_eq!(of("windlass retry\n\nwindlass retry"), [Retry]);
    assert_eq!(of("windlass release\nwindlass hold"), [Hold]);
    assert_eq!(
        of("windlass release\nwindlass hold\nwindlass release"),
        [Release]
    );
    let many: String = (0..50_000)
        .map(|n| format!("windlass explain {n}\n"))
        .collect();
    assert_eq!(of(&format!("{many}windlass hold")).len(), 11);
}

#[test]
fn a_hold_is_understood_as_people_and_telephones_write_it() {
    for hold in [
        "windlass hold until monday",
        "Windlass Hold",
        "WINDLASS HOLD!",
        "@windlass hold",
        "@Windlass, hold please",
        "windlass: hold",
        "windlass:hold",
        "windlass\thold",
        "windlass\u{a0}hold",
        "\u{a0}\u{202f}windlass\u{2009}hold.",
        "\u{feff}windlass\u{200b} hold",
        "“windlass hold”",
        "‘Windlass hold’…",
        "windlass “hold”",
        "windlass hold – don’t roll",
        "windlass — hold",
        "**windlass hold**",
        "windlass hold🙏",
    ] {
        assert_eq!(of(hold), [Hold], "{hold:?}");
    }
    assert_eq!(of("Windlass release."), [Release]);
    assert_eq!(
        of("windlass explain “WL101”."),
        of("windlass explain WL101")
    );
}

#[test]
fn code_and_quotes_are_no_commands() {
    for none in [
        "> windlass retry",
        "  > windlass hold",
        "`windlass retry`",
        "```\nwindlass hold\n```",
        "Type:\n~~~ text\nwindlass hold\n```\nwindlass hold\n~~~",
        "````\n```\nwindlass hold\n```\n````",
        "```\nwindlass hold",
        "    windlass hold",
        "Type:\n\n\twindlass hold\n\n    windlass release",
        "# Then\n    windlass hold",
        "- Type:\n\n      windlass hold",
        "- ```\n  windlass hold\n  ```",
    ] {
        assert_eq!(of(none), [], "{none}");
    }
    for hold in [
        "```\nwindlass release\n```\nwindlass hold",
        "- ```\n  windlass release\n  ```\nwindlass hold",
        "10. ```\n    windlass release\n    ```\n\nwindlass hold",
        "```windlass release```\nwindlass hold",
        "> windlass release\n\nwindlass hold",
        "Please\n    windlass hold",
        "- Please\n\n  windlass hold",
        "- one\n\nNo.\n   windlass hold",
    ] {
        assert_eq!(of(hold), [Hold], "{hold}");
    }
    let parts = format!("```\nopen{}windlass hold", Comment::APART);
    assert_eq!(of(&parts), [Hold], "each part of a review is its own text");
}

#[test]
fn of_what_was_edited_only_a_hold_counts() {
    let home = "home".parse().unwrap();
    let typed = |body| PullRequestCommand::typed(&comment(body, 1), (&home, &[]));
    assert_eq!(typed("windlass release\nwindlass retry"), None);
    let changed = "windlass hold\nwindlass retry\nwindlass release";
    assert_eq!(typed(changed), Some(vec![Hold]));
}

#[test]
fn a_command_that_names_a_cluster_is_for_that_one() {
    let explain = || vec![Explain("WL101".to_owned())];
    for (text, one, two) in [
        ("windlass hold one", vec![Hold], vec![]),
        ("windlass hold two until monday", vec![], vec![Hold]),
        ("windlass hold", vec![Hold], vec![Hold]),
        ("windlass hold one, two", vec![Hold], vec![Hold]),
        ("windlass hold two and one", vec![Hold], vec![Hold]),
        ("windlass hold tomorrow", vec![Hold], vec![Hold]),
        ("windlass release Two", vec![], vec![Release]),
        ("windlass retry: one", vec![Retry], vec![]),
        (
            "windlass preview two 0123abc",
            vec![],
            vec![Preview(Some("0123abc".to_owned()))],
        ),
        // One answer is enough.
        ("windlass explain WL101", explain(), vec![]),
        ("windlass explain two WL101", vec![], explain()),
        ("windlass dance", vec![Unknown], vec![]),
        (
            "windlass release one\nwindlass hold two",
            vec![Release],
            vec![Hold],
        ),
    ] {
        assert_eq!(among("one", &["two"], text), one, "{text}");
        assert_eq!(among("two", &["one"], text), two, "{text}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 500, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn any_text_is_read(text in "([ \t\r\n>#`~*.)0-9ßé“-]|windlass|hold|\u{1e}|\\PC){0,40}") {
        let _ = of(&text);
        let held = of(&format!("{text}\u{1e}windlass hold"));
        prop_assert!(held.contains(&Hold));
    }
}
