//! Whoever has only the program can read what it points to.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::{Command, Output};

use anyhow::Result;

fn windlass(dir: &Path, words: &[&str]) -> Result<Output> {
    let mut command = Command::new(env!("CARGO_BIN_EXE_windlass"));
    Ok(command.args(words).current_dir(dir).output()?)
}

fn printed(dir: &Path, words: &[&str]) -> Result<String> {
    let output = windlass(dir, words)?;
    assert!(output.status.success(), "{words:?}: {output:?}");
    Ok(String::from_utf8(output.stdout)?)
}

#[test]
fn every_topic_that_is_listed_is_printed_whole() -> Result<()> {
    let empty = tempfile::tempdir()?;
    let list = printed(empty.path(), &["help", "topics"])?;
    let lines = list.lines().filter_map(|line| line.strip_prefix("  "));
    let topics: Vec<_> = lines.filter_map(|line| line.split_once(' ')).collect();
    assert!(topics.len() > 30, "{list}");
    for (topic, title) in topics {
        let page = printed(empty.path(), &["help", topic])?;
        assert!(
            page.starts_with(&format!("# {}\n", title.trim())),
            "{topic}"
        );
    }
    let guide = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/guide.md");
    let shown = printed(empty.path(), &["help", "guide"])?;
    assert_eq!(shown, fs::read_to_string(guide)?);
    assert!(
        printed(empty.path(), &["help", "cert", "list"])?.contains("Usage: windlass cert list")
    );

    let unknown = windlass(empty.path(), &["help", "guid"])?;
    assert_eq!(unknown.status.code(), Some(2));
    assert!(String::from_utf8(unknown.stderr)?.contains("windlass help topics"));
    Ok(())
}

#[test]
fn a_word_that_is_no_topic_is_searched_for() -> Result<()> {
    let empty = tempfile::tempdir()?;
    for (words, topic) in [
        (&["help", "cron"][..], "background-jobs"),
        (&["help", "full", "outage", "--quiet"], "members"),
    ] {
        let list = printed(empty.path(), words)?;
        let mut best = list.lines().take(5);
        let command = format!("  windlass help {topic} ");
        assert!(best.any(|line| line.starts_with(&command)), "{list}");
        printed(empty.path(), &["help", topic])?;
    }
    Ok(())
}

#[test]
fn explanations_help_and_starter_point_only_to_what_the_program_has() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let dir = dir.path();
    printed(dir, &["init", "starter"])?;
    printed(dir, &["man", "--out", "man"])?;
    let mut text = printed(dir, &["--format", "json", "explain"])?;
    for page in fs::read_dir(dir.join("man"))? {
        text += &fs::read_to_string(page?.path())?.replace("\\-", "-");
    }
    text += &fs::read_to_string(dir.join("starter/cluster.yaml"))?;
    for folder in ["docs/", "`schemas/", "packaging/"] {
        assert_eq!(text.split(folder).nth(1), None, "{folder}");
    }
    text += &fs::read_to_string(dir.join("starter/README.md"))?;

    let pointed = text.split("`windlass help ").skip(1);
    let topics: BTreeSet<&str> = pointed.filter_map(|rest| rest.split('`').next()).collect();
    assert!(topics.len() > 5, "{topics:?}");
    for topic in topics {
        printed(dir, &["help", topic])?;
    }
    Ok(())
}

#[test]
fn init_writes_the_starter_of_this_checkout() -> Result<()> {
    let dir = tempfile::tempdir()?;
    printed(dir.path(), &["init", "."])?;
    let starter = Path::new(env!("CARGO_MANIFEST_DIR")).join("repo-template/");
    // What `init` leaves out arrives by `component add`.
    let mut names = Vec::new();
    for component in fs::read_dir(starter.join("components"))? {
        names.push(component?.file_name().display().to_string());
    }
    let mut add = vec!["component", "add"];
    add.extend(names.iter().map(String::as_str));
    printed(dir.path(), &add)?;
    let compared = Command::new("diff")
        .args(["-r", "--exclude=.origin"])
        .args([&starter, dir.path()])
        .output()?;
    assert!(
        compared.status.success(),
        "{}",
        String::from_utf8_lossy(&compared.stdout)
    );
    Ok(())
}

#[test]
fn every_command_for_people_has_a_man_page() -> Result<()> {
    let dir = tempfile::tempdir()?;
    printed(dir.path(), &["man", "--out", "."])?;
    let page = |name: &str| fs::read_to_string(dir.path().join(name));
    assert!(page("windlass.1")?.contains("stuck: needs manual repair"));
    assert!(page("windlass-event-dead-replay.1")?.contains("\\-\\-all"));
    assert!(page("windlass-component-update.1")?.contains("\\-\\-base"));
    assert!(page("windlass-help-topic.1").is_err());
    Ok(())
}

#[test]
fn a_missing_sandbox_is_explained_with_every_kernel_setting_of_the_manual() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let explanation = printed(dir.path(), &["explain", "WL306"])?;
    let page = printed(dir.path(), &["help", "docker"])?;
    let is_setting = |code: &&str| code.starts_with("kernel.") || code.starts_with("user.");
    let settings: Vec<&str> = page.split('`').filter(is_setting).collect();
    assert!(!settings.is_empty());
    for setting in settings {
        assert!(explanation.contains(setting), "{setting}: {explanation}");
    }
    Ok(())
}
