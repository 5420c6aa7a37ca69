//! Git commands for the owner to type, who may be in the application's checkout.

use std::path::Path;

use crate::app::source::stored::root_of;
use crate::shell_word::quoted;

pub(crate) fn git_in(cluster: &Path, words: &str) -> String {
    if root_of(cluster) == root_of(Path::new(".")) {
        return format!("git {words}");
    }
    format!("git -C {} {words}", quoted(&cluster.to_string_lossy()))
}
