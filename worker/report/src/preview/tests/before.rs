//! The comment and the status before the merge, case by case.

use windlass_engine::plan::RETRIED;
use windlass_model::codes::checks::{CHECK_REFUSED, CHECK_WARNED};
use windlass_model::codes::plan::{DRIFT, QUARANTINED};

use super::*;
use crate::preview::{Blocked, ClosedReason, closed_comment, comment, status};

fn refused_for(finding: Finding) -> Preview {
    let mut preview = changing(OLD, NEW).0;
    preview.verdict = Verdict::Refused;
    preview.findings = RenderedFinding::all(&[finding].into_iter().collect(), &Snapshot::default());
    preview
}

fn with(mut preview: Preview, change: impl FnOnce(&mut Preview)) -> Preview {
    change(&mut preview);
    preview
}

fn in_conflict(preview: Preview) -> Preview {
    let (branch, pull_request) = ("a: 1\nport: 8085\n", "a: 1\nport: 8086\n");
    let diff = ConflictDiff::between("sites/blog.yaml".to_owned(), branch, pull_request);
    with(preview, |preview| preview.conflicts.extend(diff))
}

fn changed_by_hand() -> Finding {
    let finding = Finding::error(DRIFT, format!("{CFG} on vps1 was changed by hand"));
    let finding = finding.on(&node("vps1"));
    finding.hint("bring the change into the repository")
}

/// Pull requests that can be merged.
fn good() -> Vec<(&'static str, Preview)> {
    let changing = || changing(OLD, NEW).0;
    let alone = || {
        let mut alone = with_a_command(Preview::new(cluster(), pull_request(), Verdict::NoChange));
        alone.verdict = alone.verdict.clone().with(&alone.commands, 3);
        alone
    };
    let port = PublicChange {
        added: true,
        what: PublicThing::Port {
            port: "5432/tcp".to_owned(),
        },
        nodes: vec![node("vps1"), node("vps2")],
        extent: Extent::default(),
        at: None,
    };
    vec![
        ("new_site", new_site()),
        (
            "site_removed",
            with(changing(), |it| it.effects = site(false)),
        ),
        (
            "port_opened",
            with(changing(), |it| it.effects = vec![port]),
        ),
        ("file_alone", changing()),
        ("changed_command", alone()),
        ("command_with_a_site", with_a_command(new_site())),
        (
            "no_change",
            Preview::new(cluster(), pull_request(), Verdict::NoChange),
        ),
    ]
}

/// Pull requests that can be merged, and with which a person should know more.
fn noted() -> Vec<(&'static str, Preview)> {
    let changing = || changing(OLD, NEW).0;
    vec![
        ("against_base", against_base(changing())),
        (
            "changed_by_hand",
            with(changing(), |it| {
                let turns = &mut it.roll.as_mut().unwrap().turns;
                turns[0].replaced = vec![CFG.parse().unwrap()];
            }),
        ),
        (
            "held",
            with(new_site(), |it| it.held = Some("alice".to_owned())),
        ),
        (
            "branch_cannot_be_rolled",
            with(new_site(), |it| {
                it.blocked = Some(Blocked {
                    why: format!("{CFG} on vps1 was changed by hand"),
                    since: Some(11),
                    finding: Some(Box::new(changed_by_hand())),
                });
            }),
        ),
        (
            "held_and_branch_cannot_be_rolled",
            with(new_site(), |it| {
                it.held = Some("alice".to_owned());
                it.blocked = Some(Blocked {
                    why: "vps2 cannot be reached (and 1 more error)".to_owned(),
                    since: None,
                    finding: None,
                });
            }),
        ),
        (
            "branch_is_broken",
            with(new_site(), |it| {
                it.broken = Some("sites/blog.yaml:3: port 8080 is taken".to_owned());
            }),
        ),
        (
            "branch_is_broken_and_nothing_is_known",
            with(changing(), |it| {
                it.broken = Some("cluster.yaml:1: it cannot be read".to_owned());
                (it.roll, it.diffs, it.alike) = (None, vec![], vec![]);
            }),
        ),
        (
            "warned",
            with(changing(), |it| {
                let warning =
                    Finding::warning(CHECK_WARNED, "haproxy -c: option 'x' is deprecated");
                it.findings =
                    RenderedFinding::all(&[warning].into_iter().collect(), &Snapshot::default());
            }),
        ),
    ]
}

/// Pull requests that cannot, or that nobody knows enough of.
fn others() -> Vec<(&'static str, Preview)> {
    let rejected = Finding::error(
        CHECK_REFUSED,
        "haproxy -c: 'timeout client' : unexpected extra argument 's' after value '60'.",
    );
    let why = |why: &str| why.to_owned();
    let alone = |verdict| Preview::new(cluster(), pull_request(), verdict);
    vec![
        ("refused", refused()),
        (
            "refused_by_a_program",
            refused_for(
                rejected
                    .in_component(&"haproxy".parse().unwrap())
                    .at(Location::new("cluster.yaml", 39, 16))
                    .quoting(CFG, 35, "    timeout client 60 s"),
            ),
        ),
        (
            "refused_for_a_change_by_hand",
            refused_for(changed_by_hand()),
        ),
        (
            "conflict",
            in_conflict(alone(Verdict::Conflicted {
                files: vec![why("sites/blog.yaml"), why("sites/shop.yaml")],
            })),
        ),
        ("checking", alone(Verdict::Checking)),
        (
            "no_sandbox",
            alone(Verdict::NotRun {
                why: why("bubblewrap is not installed"),
            }),
        ),
        (
            "stranger",
            alone(Verdict::Withheld {
                why: why("its author gets previews only on request"),
            }),
        ),
        (
            "failed",
            alone(Verdict::Failed {
                why: why("the forge's Git server does not answer"),
            }),
        ),
    ]
}

#[test]
fn each_case_before_the_merge() {
    for (name, preview) in good().into_iter().chain(noted()).chain(others()) {
        let text = comment(&preview, &limits());
        insta::assert_snapshot!(name, told(&status(&preview), &text));
    }
}

#[test]
fn what_was_not_kept_is_counted() {
    let mut preview = changing(OLD, NEW).0;
    preview.left_out = 3;
    let text = comment(&preview, &limits());
    assert!(
        text.contains("\n3 differences are left out here.\n"),
        "{text}"
    );
    // As it is stored where it is too long.
    preview.diffs.clear();
    let text = comment(&preview, &limits());
    assert!(
        text.contains("\n3 differences are left out here.\n"),
        "{text}"
    );
}

#[test]
fn what_is_not_looked_at_any_more_says_why() {
    for (why, words) in [
        (ClosedReason::Closed, "**Closed without being merged"),
        (ClosedReason::Elsewhere, "**Targets another branch"),
    ] {
        let text = closed_comment(&cluster(), why, &limits());
        assert!(text.starts_with(words), "{text}");
        assert!(
            crate::preview::is_preview_comment(&text, &cluster()),
            "{text}"
        );
    }
}

#[test]
fn five_megabytes_are_cut_at_whole_files_and_the_first_sentences_survive() {
    let mut preview = new_site();
    let long = "a line that is neither short nor long, and there are many";
    preview
        .diffs
        .extend(changing("", &lines(90_000, long)).0.diffs);
    preview.diffs.extend(changing(OLD, NEW).0.diffs);
    preview.alike = vec![vec![0], vec![1], vec![2]];
    for kind in ForgeKind::ALL {
        let text = comment(&preview, &CommentLimits::for_forge(kind));
        assert!(text.len() < 3000, "{}", text.len());
        assert!(
            text.starts_with("**Merging puts `blog.example.org` online"),
            "{text}"
        );
        for part in [
            "Start the application first",
            "maxconn 2000",
            "2 differences are left out here",
            "windlass hold",
            &preview.bundle.unwrap().to_string(),
        ] {
            assert!(text.contains(part), "{part}: {text}");
        }
    }
}

#[test]
fn a_thousand_sites_give_a_short_comment() {
    let mut preview = new_site();
    for number in 0..1000 {
        let mut effects = site(true);
        effects[0].what = PublicThing::Site {
            url: format!("https://site-{number}.example.org/"),
        };
        preview.effects.extend(effects);
        preview.alike.push(vec![preview.diffs.len()]);
        let mut file = changing(OLD, NEW).0.diffs.remove(0);
        file.file.path = format!("/etc/haproxy/errors/{number}.html")
            .parse()
            .unwrap();
        preview.diffs.push(file);
        preview.silent.push(preview.silent[0].clone());
    }
    let text = comment(&preview, &limits());
    assert!(text.len() < 20_500, "{}", text.len());
    let (open, _) = text.split_once("<details>").unwrap();
    assert!(open.len() < 2000, "{open}");
}

#[test]
fn a_status_is_one_short_line() {
    let mut preview = new_site();
    preview.effects[0].what = PublicThing::Site {
        url: format!("https://{}.example.org/", "long".repeat(40)),
    };
    let status = status(&preview);
    assert_eq!(status.description.chars().count(), 140);
    assert_eq!(status.context, "windlass/example");
}

#[test]
fn a_preview_is_stored_and_read_again() {
    for (_, preview) in good().into_iter().chain(noted()).chain(others()) {
        let stored = serde_json::to_string(&preview).unwrap();
        assert_eq!(serde_json::from_str::<Preview>(&stored).unwrap(), preview);
    }
}

/// Earlier versions knew neither effects nor equal differences.
#[test]
fn a_preview_of_an_earlier_version_claims_nothing_that_was_not_found_out() {
    let mut preview = changing(OLD, NEW).0;
    preview.alike.clear();
    let text = comment(&preview, &limits());
    let first = "**Merging changes `/etc/haproxy/haproxy.cfg` on vps1 and vps2.**\n";
    assert!(text.starts_with(first), "{text}");
}

#[test]
fn where_a_project_feeds_several_clusters_comment_and_commands_name_theirs() {
    let named = CommentLimits {
        named: true,
        ..limits()
    };
    let mut preview = new_site();
    let text = comment(&preview, &named);
    assert!(text.starts_with("**example: Merging puts "), "{text}");
    assert!(text.contains("`windlass hold example`"), "{text}");
    preview.held = Some("alice".to_owned());
    let text = comment(&preview, &named);
    assert!(text.contains("`windlass release example`"), "{text}");
}

#[test]
fn each_forge_has_its_own_address_for_the_line_to_correct() {
    for (kind, view) in [
        (ForgeKind::Gitea, "src/commit"),
        (ForgeKind::Forgejo, "src/commit"),
        (ForgeKind::GitHub, "blob"),
        (ForgeKind::GitLab, "-/blob"),
    ] {
        let limits = CommentLimits {
            folder: "clusters/example".to_owned(),
            ..limits_of(kind)
        };
        let commit = format!("{PROJECT}/{view}/{}", pull_request().head);
        let file = "clusters/example/sites/blog.yaml";
        let link = format!("\n\n[`sites/blog.yaml`, line 2](<{commit}/{file}#L2>)\n\n");
        let text = comment(&refused(), &limits);
        assert!(text.contains(&link), "{text}");
    }
}

#[test]
fn what_went_back_is_tried_again_by_a_comment_in_the_pull_request() {
    let advice = format!("change it. Else {RETRIED}");
    let finding = Finding::error(QUARANTINED, "the same release was rolled back").hint(advice);
    let shown = RenderedFinding::from_finding(&finding, &Snapshot::default()).text;
    assert!(shown.contains("Else comment `windlass retry`"), "{shown}");
}
