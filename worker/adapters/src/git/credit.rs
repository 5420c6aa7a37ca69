//! Who wrote a commit, and the title of the pull request that it merges.

use super::GitError;
use super::libgit2;
use super::mirror::{Mirror, find};

/// Characters of a name or a title; the rest is cut.
const LONGEST: usize = 100;

/// Commit, author and title.
pub(crate) type Credited = (String, String, Option<String>);

/// Leaves out commits that the mirror does not have.
pub(super) fn of(mirror: &Mirror, commits: Vec<String>) -> Result<Vec<Credited>, GitError> {
    libgit2::apply();
    let repository = mirror.open()?;
    let credited = commits.into_iter().filter_map(|id| {
        let commit = find(&repository, &id).ok()?;
        let author = author(&commit);
        let message = String::from_utf8_lossy(commit.message_bytes());
        let title = title(&message).filter(|_| commit.parent_count() > 1);
        Some((id, author, title.map(cut)))
    });
    Ok(credited.collect())
}

pub(super) fn author(commit: &git2::Commit<'_>) -> String {
    cut(&String::from_utf8_lossy(commit.author().name_bytes()))
}

fn cut(text: &str) -> String {
    text.chars().take(LONGEST).collect()
}

/// Gitea and Forgejo quote it in the subject; GitHub and GitLab put it below.
fn title(message: &str) -> Option<&str> {
    let mut lines = message.lines().filter(|line| !line.trim().is_empty());
    let subject = lines.next()?;
    if let Some(quoted) = subject.strip_prefix("Merge pull request '") {
        return Some(quoted.rsplit_once("' (#")?.0);
    }
    let is_gitlab = subject.starts_with("Merge branch '") && message.contains("See merge request");
    (is_gitlab || subject.starts_with("Merge pull request #")).then(|| lines.next())?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_merge_is_named_by_its_pull_request() {
        for message in [
            "Merge pull request 'Add 'the' blog' (#1) from blog into main\n\nReviewed-on: x",
            "Merge pull request #1 from ops/blog\n\nAdd 'the' blog",
            "Merge branch 'blog' into 'main'\n\nAdd 'the' blog\n\nSee merge request ops/c!1",
        ] {
            assert_eq!(title(message), Some("Add 'the' blog"));
        }
        assert_eq!(title("Merge branch 'blog'\n\n# Conflicts:"), None);
        assert_eq!(title("Merge pull request #1 from ops/blog"), None);
    }
}
