//! Pages of the manual, for tests that run their examples.

use std::path::Path;

/// Read at run time: an embedded page would rebuild its test with every edit.
pub fn page(name: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../docs/{name}.md"));
    std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// The page's code blocks that name a file, as its path and text.
pub fn example_files(name: &str) -> Vec<(String, String)> {
    let page = page(name);
    let blocks = page.split("```").skip(1).step_by(2);
    let files = blocks.filter_map(|block| {
        let (info, text) = block.split_once('\n')?;
        // In a list, the closing fence is indented like every other line.
        let (text, indent) = text.rsplit_once('\n')?;
        let lines = text
            .lines()
            .map(|line| line.strip_prefix(indent).unwrap_or(line));
        let path = info.split_once(' ')?.1;
        Some((
            path.to_owned(),
            lines.flat_map(|line| [line, "\n"]).collect(),
        ))
    });
    files.collect()
}
