//! Open pull requests while the branch and the nodes change: others are merged and pushed
//! meanwhile.

use anyhow::Result;
use windlass_tests::forge::{ForgeKind, Word};

use super::fixture::{APP, ForgeFixture, component};

/// A component for each pull request, so that they do not conflict.
fn other(name: &str, text: &str) -> (String, String) {
    let path = format!("components/{name}/component.yaml");
    let component = format!(
        "name: {name}\ndescription: Another.\non: all\nfiles:\n  - {{ path: /etc/{name}.conf, content: \"{text}\\n\" }}\n"
    );
    (path, component)
}

/// What its comment says first.
fn changes(name: &str) -> String {
    format!("Merging changes `/etc/{name}.conf` on vps1")
}

#[test]
#[ignore = "lab: needs root"]
fn open_pull_requests_follow_the_branch_and_show_only_their_own_difference() -> Result<()> {
    // Polls are rare here: the push and the roll must wake what follows.
    let place = ForgeFixture::with_poll(ForgeKind::Gitea, "on_divergence: roll", "1h")?;
    let requests = [(12, "first"), (13, "second")];
    let mut heads = Vec::new();
    for (number, name) in requests {
        let (path, text) = other(name, "mine");
        heads.push(place.fake.open(number, "alice", &[(&path, &text)]));
        assert_eq!(
            place.deliver(&format!("opened-{number}"), Word::Opened(number)),
            202
        );
        place.says(number, &changes(name))?;
    }

    // The gate takes a while, so that the previews run in the middle of the roll.
    let slow = component("2", "sleep 3").replace("deadline: 4s", "deadline: 60s");
    let moved = place.fake.push_main(&[(APP, &slow)]);
    assert_eq!(place.deliver("push", Word::Push), 202);
    let base = format!(" base={moved} ");
    for (number, name) in requests {
        place.until("its own difference alone", |state| {
            let own = state.own(number);
            own.len() == 1
                && own[0].body.contains(&base)
                && own[0].body.contains(&changes(name))
                && !own[0].body.contains("/etc/app.conf")
        })?;
    }
    place.until("the roll", |_| place.holds("2"))?;

    // One is closed, the other is merged: neither comment still says what merging would do.
    place.fake.close(12);
    assert_eq!(place.deliver("closed", Word::Closed(12)), 202);
    place.says(12, "Closed without being merged")?;
    place.fake.merge(13);
    assert_eq!(place.deliver("merged", Word::Merged(13)), 202);
    assert_eq!(place.deliver("push-13", Word::Push), 202);
    place.says(13, "Rolled out to vps1")?;
    // The closed pull request's commit may be the head of another request.
    let state = place.fake.state();
    let said = state.status(&heads[0]).map(|it| it.description.as_str());
    assert!(
        said.is_some_and(|said| !said.contains("closed")),
        "{said:?}"
    );
    Ok(())
}
