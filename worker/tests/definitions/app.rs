//! `windlass app` on the files that owners bring. The cases are in app.sh.

use std::process::Command;

fn run(group: &str) {
    let home = tempfile::tempdir().unwrap();
    let status = Command::new("bash")
        .arg(concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/tests/definitions/app.sh"
        ))
        .args([env!("CARGO_BIN_EXE_windlass"), group])
        .current_dir(home.path())
        .status();
    assert!(status.unwrap().success());
}

#[test]
fn images_folders_and_git_urls_become_applications() {
    run("source");
}

#[test]
fn compose_files_keep_their_comments_and_lose_their_passwords() {
    run("compose");
}

#[test]
fn an_application_s_files_complete_the_options() {
    run("guess");
}

#[test]
fn an_application_from_another_platform_needs_one_command() {
    run("platform");
}

#[test]
fn a_doubtful_guess_is_corrected_or_reported() {
    run("doubt");
}

#[test]
fn a_printed_command_does_what_it_is_printed_for() {
    run("advice");
}

#[test]
fn a_commit_reaches_the_remote_exactly() {
    run("stored");
}

#[test]
fn only_what_the_owner_meant_is_released() {
    run("withheld");
}

#[test]
fn an_application_that_would_lose_data_or_show_secrets_is_corrected() {
    run("unsafe");
}

#[test]
fn a_worker_follows_branches_and_tags() {
    run("follow");
}

#[test]
fn a_developer_waits_for_a_commit_in_its_checkout() {
    run("wait");
}

#[test]
fn following_has_credentials_paths_and_tags() {
    run("keys");
}

#[test]
fn a_refusal_changes_nothing() {
    run("refusal");
}

#[test]
fn a_release_changes_only_the_application() {
    run("release");
}

#[test]
fn everyday_commands_change_one_application() {
    run("everyday");
}

#[test]
fn settings_change_with_what_was_derived_from_them() {
    run("settings");
}

#[test]
fn a_staging_copy_shares_nothing_unasked() {
    run("staging");
}

#[test]
fn a_copy_gets_neither_outside_servers_nor_keys() {
    run("copy");
}

#[test]
fn a_changed_compose_file_is_merged_into_the_stack() {
    run("sync");
}

#[test]
fn commands_see_the_remote_s_newest_commits() {
    run("pull");
}

#[test]
fn one_command_enables_backups() {
    run("backup");
}

#[test]
fn a_new_cluster_s_first_data_brings_backups() {
    run("first");
}

#[test]
fn a_revocation_is_planned_and_continued() {
    run("revoke");
}
