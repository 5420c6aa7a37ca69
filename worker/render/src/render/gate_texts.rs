//! What a gate expects (`body`, `answer`) may be a template, but a page may also have `{{` in it.
//! So such a text is a template only if it names a value that templates see.

use windlass_model::codes::components as codes;
use windlass_model::finding::Finding;
use windlass_model::yaml::At;

use crate::component::Folder;

/// With their templates' names. `is_value` says whether a template of that name sees a word.
pub(super) fn expectations(
    folder: &Folder,
    is_value: impl Fn(&str, &str) -> bool,
) -> (Vec<(String, At<String>)>, Vec<Finding>) {
    let (mut templates, mut findings) = (Vec::new(), Vec::new());
    for (name, key, text) in super::inline_templates::expectations(folder) {
        let Some(begin) = ["{{", "{%"].iter().filter_map(|open| text.find(open)).min() else {
            continue;
        };
        let mut words = text[begin..].split(|c: char| !c.is_alphanumeric() && c != '_');
        if words.any(|word| is_value(&name, word)) {
            templates.push((name, text));
            continue;
        }
        let message =
            format!("`{key}` is compared with its braces: it names no value that templates see");
        let finding = Finding::warning(codes::UNKNOWN_NAME, message).at(folder.place(&text));
        findings.push(finding.hint(
            "correct the name, as in `{{ vars.greeting }}`, or expect a part without braces",
        ));
    }
    (templates, findings)
}
