//! Writes replies to commands. A hidden line names the comment that a reply answers, so that no
//! worker answers it twice, not even after a crash.

use windlass_model::ids::ClusterName;

/// The words, and below them the hidden line.
pub fn reply(cluster: &ClusterName, comment: u64, words: &str) -> String {
    format!(
        "{}\n\n{}{comment} -->\n",
        words.trim_end(),
        opening(cluster)
    )
}

/// The comment that this one answers. Call it only for our own comments, because anyone can write
/// the hidden line. Ours may contain text of a pull request too, but not in the last line, and only
/// that is read.
pub fn answered_comment(text: &str, cluster: &ClusterName) -> Option<u64> {
    let last = text.trim_end().lines().next_back()?;
    let number = last.strip_prefix(&opening(cluster))?.strip_suffix(" -->")?;
    number.parse().ok()
}

fn opening(cluster: &ClusterName) -> String {
    format!("<!-- windlass:{cluster}/answers ")
}
