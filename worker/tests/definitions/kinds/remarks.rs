//! `offers.shows` and `offers.cautions`.

use windlass_engine::effects::shown_between;
use windlass_report::preview::{CommentLimits, ForgeKind, Preview, PullRequest, Verdict, comment};

use super::{COMPONENT, SCHEMA, findings, repository};
use crate::definitions::copies::checkout::Checkout;

const KEYS: &str = "files:
  - { each: app in definitions.apps, path: '/etc/apps/{{ app.key }}', content: '{{ app.value | json }}' }
offers:
  shows:
    - each: app in definitions.apps
      what: app {{ app.key }}
      value: \"{{ app.value.version | default(value='') }}\"
      removed: its data stays
  cautions:
    - { each: app in definitions.apps, path: '/etc/apps/{{ app.key }}', text: 'Meanwhile {{ app.key }} is down' }
";

#[test]
fn diff_says_what_comes_changes_and_goes() {
    let checkout = Checkout::today();
    checkout.sh("mkdir -p apps components/apps/kinds");
    checkout.write(SCHEMA, "{}");
    checkout.write(COMPONENT, &super::component(KEYS));
    for name in ["shop", "blog", "same"] {
        checkout.write(&format!("apps/{name}.yaml"), "version: 1.4.1");
    }
    checkout.commit();
    checkout.write("apps/shop.yaml", "version: 1.4.2");
    let said = checkout.run("diff", 0);
    assert!(
        said.contains("Merging changes app shop 1.4.1 → 1.4.2."),
        "{said}"
    );
    assert!(!said.contains("No site"), "{said}");

    checkout.sh("rm apps/blog.yaml; echo 'a: 1' >apps/wiki.yaml");
    let said = checkout.run("diff", 0);
    let lines = "- app blog (its data stays)\n~ app shop 1.4.1 → 1.4.2\n+ app wiki\n\n";
    assert!(said.contains(lines), "{said}");
    assert!(
        said.contains("Merging removes app blog (its data stays), and 2 more"),
        "{said}"
    );
    assert!(
        said.matches("Meanwhile shop is down").count() == 1,
        "{said}"
    );
    assert!(
        !said.contains("wiki is down") && !said.contains("same is down"),
        "{said}"
    );
}

#[test]
fn a_stored_preview_has_them_under_a_key_of_their_own_and_a_comment_as_text() {
    let [base, result] = ["version: 1", "version: '``` <b>@all</b>'"].map(|text| {
        repository("{}", KEYS, &[("apps/shop.yaml", text)])
            .bundle()
            .remarks
    });
    let pull_request = PullRequest {
        number: 1,
        head: "a".repeat(40),
        base: "b".repeat(40),
        branch: "main".to_owned(),
    };
    let verdict = Verdict::WouldChange {
        nodes: 3,
        of: 3,
        files: 3,
    };
    let mut preview = Preview::new("example".parse().unwrap(), pull_request, verdict);
    preview.effects = shown_between(&base, &result);
    let json = serde_json::to_value(&preview).unwrap();
    assert!(json.get("effects").is_none(), "{json}");
    assert_eq!(json["shows"][0]["change"], "changed");
    assert_eq!(serde_json::from_value::<Preview>(json).unwrap(), preview);
    let text = comment(&preview, &CommentLimits::for_forge(ForgeKind::Gitea));
    assert!(
        text.contains("````diff\n~ app shop 1 → ``` <b>@all</b>\n````"),
        "{text}"
    );
}

#[test]
fn an_incomplete_entry_gets_a_warning() {
    let found = findings(&repository(
        "{}",
        "offers: { cautions: [{ text: down }] }",
        &[],
    ));
    assert!(
        found.starts_with("warning") && found.contains("it has no `path`"),
        "{found}"
    );
}
