//! Tells which application a file of the repository belongs to.

use std::collections::BTreeSet;

pub fn stack_of(path: &str) -> Option<&str> {
    Some(path.strip_prefix("stacks/")?.split_once('/')?.0)
}

/// The folders whose files belong to the stack that they are named after.
pub const NAMED_FOLDERS: [&str; 4] = ["databases", "forwards", "secrets", "sites"];

/// Whether a file can change a release. The README and Git's own files cannot.
pub(super) fn is_definition(path: &str) -> bool {
    !path.starts_with('.') && !path.starts_with("docs/") && path != "README.md"
}

/// The stack that a file belongs to, or is named after.
pub fn application_of<'a>(path: &'a str, stacks: &'a BTreeSet<String>) -> Option<&'a str> {
    let (folder, file) = path.split_once('/')?;
    if !NAMED_FOLDERS.contains(&folder) {
        return stack_of(path);
    }
    let name = file.replace(['_', '.'], "-");
    let mut names = stacks.iter().map(String::as_str);
    names.rfind(|stack| name.starts_with(&format!("{stack}-")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_belongs_to_the_stack_with_the_longest_fitting_name() {
        let stacks = ["shop", "shop-test"].map(str::to_owned).into();
        for (path, stack) in [
            ("stacks/wiki/app/a", Some("wiki")),
            ("sites/shop.yaml", Some("shop")),
            ("secrets/shop_db.age", Some("shop")),
            ("secrets/shop_test_db.age", Some("shop-test")),
            ("sites/shopping.yaml", None),
            ("nodes/shop.yaml", None),
        ] {
            assert_eq!(application_of(path, &stacks), stack, "{path}");
        }
    }
}
