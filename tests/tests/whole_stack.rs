//! The example `stack`, from empty machines through the loss of a VPS and a restore to a pull
//! request. The checks are in `lab/stack`.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use windlass_tests::forge::{Fake, ForgeKind};
use windlass_tests::lab::wait_until;
use windlass_tests::whole_stack::WholeStack;

use crate::healing::{Trial, spare_marker};

const PREVIEW: Duration = Duration::from_secs(300);

#[test]
#[ignore = "lab: needs root"]
fn one_push_takes_empty_machines_to_the_whole_stack() -> Result<()> {
    let marker = spare_marker()?;
    let mut stack = WholeStack::up()?;
    // The stack takes long to build, so a failure does not hide the next one.
    let verified = stack.show(r#". "$STACK/acceptance.sh"; accept"#);
    // vps1 has bootstrapped every clustered service, and takes the database's writes.
    let survived =
        Trial::start(&mut stack).and_then(|trial| trial.play_all(&["node vps1".to_owned()]));
    let restored = stack.show(r#". "$STACK/restore.sh"; deleted_data_is_restored"#);
    let previewed = a_pull_request_is_previewed(&stack);
    let left = stack.show(r#". "$STACK/forge.sh"; leave_forge"#);
    let failures = [verified, survived, restored, previewed, left];
    let failures: Vec<_> = failures.into_iter().filter_map(Result::err).collect();
    ensure!(failures.is_empty(), "{failures:#?}");
    // If the lab is kept, the test of healing continues in it.
    if std::env::var_os("WINDLASS_STACK_LAB").is_none() {
        std::fs::write(stack.lab.dir().join(marker), "")?;
    }
    Ok(())
}

fn a_pull_request_is_previewed(stack: &WholeStack) -> Result<()> {
    let forge = Fake::start(ForgeKind::Gitea);
    let (dir, port) = (forge.dir.path().display(), forge.port);
    let run = |script: &str| stack.show(&format!(r#". "$STACK/forge.sh"; {script}"#));
    run(&format!("move_to_forge {dir} {port}; propose {dir}/work"))?;
    let head = forge.open(1, "alice", &[]);

    let status = || forge.state().status(&head).map(|it| it.state.clone());
    let comments = || -> Vec<String> {
        let state = forge.state();
        let previews = state.previews(1, "example");
        previews.iter().map(|it| it.body.clone()).collect()
    };
    wait_until(PREVIEW, || {
        status().is_some_and(|state| state != "pending") && !comments().is_empty()
    })
    .context("the pull request has no preview")?;
    let comment = comments().concat();
    println!("{comment}");
    ensure!(status().as_deref() == Some("success"), "{:?}", status());
    std::fs::write(forge.dir.path().join("comment"), comment)?;
    run(&format!("preview_is_correct {dir}/comment"))
}
