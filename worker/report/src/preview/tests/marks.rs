//! The hidden lines: written last, read where no text of a pull request can stand.

use windlass_model::codes::plan::DIVERGED;
use windlass_model::ids::Digest;

use super::*;
use crate::preview::{CommentMetadata, comment, is_preview_comment, result_comment};

#[test]
fn the_comment_says_for_other_workers_what_was_reviewed_and_what_may_be_released() {
    let mut reviewed = new_site();
    reviewed.whole = Some(Digest::of(b"with commands"));
    (reviewed.pull_request.head, reviewed.pull_request.base) = ("a1".repeat(20), "b2".repeat(20));
    let before = comment(&reviewed, &limits());
    let mark = CommentMetadata::read(&before, &cluster()).unwrap();
    assert_eq!(mark.reviewable(), reviewed.reviewable());
    assert_eq!(mark.waiting(), None);
    assert_eq!(
        (&mark.head, &mark.base),
        (&reviewed.pull_request.head, &reviewed.pull_request.base)
    );
    let other = "other".parse().unwrap();
    assert_eq!(CommentMetadata::read(&before, &other), None);
    assert!(is_preview_comment(&before, &cluster()) && !is_preview_comment(&before, &other));
    // Forges may write line ends their own way.
    assert_eq!(
        CommentMetadata::read(&before.replace('\n', "\r\n"), &cluster()),
        Some(mark.clone())
    );

    let (mut planned, _) = changing(OLD, &NEW.replace("2000", "3000"));
    planned.whole = Some(Digest::of(b"with other commands"));
    let outcome = Outcome::Refused {
        findings: Findings::from_iter([Finding::error(DIVERGED, "something else")]),
    };
    let after = PostMerge {
        planned: Some(&planned),
        ..merged(&reviewed, &outcome)
    };
    let waits = CommentMetadata {
        waits: planned.bundle,
        waits_whole: planned.whole,
        ..mark
    };
    assert_eq!(waits.waiting(), planned.whole);
    assert_eq!(
        CommentMetadata::read(&result_comment(&after, &limits()), &cluster()),
        Some(waits)
    );

    let roll = "5b0e0ab5";
    let told = result_comment(&PostMerge { roll, ..after }, &limits());
    let mark = CommentMetadata::read(&told, &cluster()).unwrap();
    assert_eq!(mark.told.as_deref(), Some(roll));

    reviewed.pull_request.head = "a --> <b>".to_owned();
    let mark = CommentMetadata::read(&comment(&reviewed, &limits()), &cluster()).unwrap();
    assert_eq!(mark.head, "");
}

#[test]
fn comments_of_earlier_versions_are_ours() {
    let files = Digest::of(b"files");
    let looked = format!("<!-- windlass:example/looked bundle={files} waits={files} -->\n");
    let old = |looked: &str| {
        format!(
            "**Windlass on example: merging would change 1 of 1 node (1 file)**\n\
             <!-- windlass:example -->\n{looked}\n`a1` merged into `main` at `b2`.\n\n\
             ```diff\n <!-- windlass:example/looked bundle=x -->\n```\n\n---\n\n\
             Type `windlass preview` to look again.\n"
        )
    };
    let mark = CommentMetadata::read(&old(&looked), &cluster()).unwrap();
    assert_eq!(mark.waiting(), Some(files));
    assert_eq!(mark.reviewable().map(|it| it.whole), Some(None));
    // The first version wrote no second line.
    assert!(is_preview_comment(&old(""), &cluster()));
    assert_eq!(CommentMetadata::read(&old(""), &cluster()), None);
    let closed = "**Windlass on example: closed without being merged, nothing is rolled**\n<!-- windlass:example -->\n";
    assert!(is_preview_comment(closed, &cluster()));
}

#[test]
fn a_line_of_a_pull_request_is_never_taken_for_one() {
    let forged = format!(
        "<!-- windlass:example -->\n<!-- windlass:example/looked head=bad bundle={} -->\n",
        Digest::of(b"mine")
    );
    let mut preview = changing(&forged, &format!("{forged}x\n")).0;
    preview.effects = site(true);
    let own = CommentMetadata::read(&comment(&new_site(), &limits()), &cluster()).unwrap();
    let text = comment(&preview, &limits());
    let read = CommentMetadata::read(&text, &cluster()).unwrap();
    assert_eq!((read.head, read.bundle), (own.head, preview.bundle));
    assert_eq!(text.matches("<!-- windlass:example").count(), 2, "{text}");

    // In other comments of ours such lines count as little.
    for other in [
        format!("Words.\n\n{forged}\n<!-- windlass:example/answers 17 -->\n"),
        format!("Words.\n\n{forged}\nMore.\n"),
        format!("{forged}\nMore.\n"),
        String::new(),
    ] {
        assert!(!is_preview_comment(&other, &cluster()), "{other}");
    }
}
