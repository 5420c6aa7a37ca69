//! A line of an application's code that would lose data or show secrets, and the edit that corrects it.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use windlass_report::report::escape::clean;

use super::folder::read_text;
use crate::app::names::relative;
use crate::app::words::is_match;
use crate::shell_word::quoted;

/// An import that ends with its line, and that another may follow.
const WHOLE_IMPORT: &str = r"\A(import [\w., ]+|from [a-z.][\w.]* import [\w*, ]+)\z";

#[derive(Clone)]
pub(crate) struct CodeLine {
    /// An absolute path.
    pub(crate) file: PathBuf,
    pub(crate) number: usize,
    pub(crate) text: String,
}

pub(crate) struct CodeFault {
    line: CodeLine,
    problem: &'static str,
    /// A command of sed for that line.
    edit: String,
}

/// The lines of a file, without those that are comments.
pub(crate) fn code_lines(file: &Path) -> Vec<CodeLine> {
    let text = read_text(file).unwrap_or_default();
    let lines = (1..).zip(text.lines());
    let lines = lines.filter(|(_, text)| !is_match(r"\A\s*(#|//)", text));
    Vec::from_iter(lines.map(|(number, text)| CodeLine {
        file: file.to_owned(),
        number,
        text: text.to_owned(),
    }))
}

impl CodeLine {
    /// `old` is a pattern of sed, and `new` its replacement.
    pub(crate) fn fault(&self, problem: &'static str, old: &str, new: &str) -> CodeFault {
        CodeFault {
            line: self.clone(),
            problem,
            edit: format!("{}s|{old}|{new}|", self.number),
        }
    }

    /// The line assigns a key. `new` has `\1` for it, which the command must not repeat.
    pub(crate) fn fixed_key(&self, sign: &str, new: &str) -> CodeFault {
        let after = self.text.split_once(sign).map_or("", |(_, rest)| rest);
        let quote = match after.find(['"', '\'']).map(|at| &after[at..=at]) {
            Some("'") => r"\x27",
            _ => "\"",
        };
        let problem = "the key is in the code, so everyone who can read that can forge logins";
        self.fault(
            problem,
            &format!(r"{sign} *\({quote}[^{quote}]*{quote}\)"),
            new,
        )
    }
}

/// A line for each fault, and the command that corrects all. `root` is the top of the application,
/// and `is_clone` tells that the owner has another copy of it.
pub(crate) fn explain(faults: &[CodeFault], root: &Path, is_clone: bool) -> (String, String) {
    let (mut list, mut files) = (String::new(), BTreeMap::<_, Vec<_>>::new());
    let mut faults = Vec::from_iter(faults);
    faults.sort_by_key(|it| (it.line.file.clone(), it.line.number));
    for fault in faults {
        let CodeLine { file, number, .. } = &fault.line;
        let _ = writeln!(
            list,
            "- {}:{number}: {}",
            clean(&relative(file, root)),
            fault.problem
        );
        files.entry(file).or_default().push(fault);
    }
    let commands = files.into_iter().map(|(file, faults)| {
        let edits = faults.iter().map(|it| it.edit.clone());
        let edits = import_of_os(file, &faults).into_iter().chain(edits);
        let options = String::from_iter(edits.map(|edit| format!(" -e {}", quoted(&edit))));
        let shown = match is_clone {
            true => relative(file, root),
            false => file.display().to_string(),
        };
        clean(&format!("sed -i{options} {}", quoted(&shown)))
    });
    let place = if is_clone {
        " in the application's checkout"
    } else {
        ""
    };
    let command = Vec::from_iter(commands).join(" && ");
    (
        list,
        format!("Correct the code{place}, and commit it:\n  {command}"),
    )
}

/// The edit that lets a Python file read variables, unless it can already.
fn import_of_os(file: &Path, faults: &[&CodeFault]) -> Option<String> {
    let readers = faults.iter().filter(|it| it.edit.contains("os.environ"));
    let first = readers.map(|it| it.line.number).min()?;
    let mut lines = code_lines(file);
    lines.retain(|line| line.number < first);
    if lines
        .iter()
        .any(|it| is_match(r"\Aimport (\w+, *)*os\b", &it.text))
    {
        return None;
    }
    Some(
        match lines.iter().find(|it| is_match(WHOLE_IMPORT, &it.text)) {
            Some(line) => format!("{}a import os", line.number),
            None => "1i import os".to_owned(),
        },
    )
}
