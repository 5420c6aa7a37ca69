//! Help and messages use the terms that operators search for.

use std::fs;
use std::path::Path;

use proc_macro2::{TokenStream, TokenTree};

use super::{reference, workspace};

/// Each phrase, and what to write instead.
const AVOIDED: [(&str, &str); 16] = [
    ("anew", "again, resync"),
    ("by itself", "automatically"),
    ("dead-man", "rollback timer"),
    ("founded", "bootstrapped"),
    ("gate holds", "gate passes"),
    ("gates hold", "gates pass"),
    ("go back", "roll back"),
    ("goes back", "rolls back"),
    ("in force", "valid"),
    ("is away", "is unreachable"),
    ("is well", "is healthy"),
    ("mend", "fix"),
    ("needs you", "needs attention"),
    ("nodes hold", "nodes run"),
    ("stand-in", "placeholder"),
    ("went back", "rolled back"),
];

/// Stored reports have this value, and it is parsed.
const STORED: &str = "\"went back by itself\"";
/// Parts of the names of files and folders that only tests use.
const TEST_CODE: [&str; 4] = ["test", "fixture", "example.rs", "search"];

fn complaints(text: &str) -> Vec<String> {
    let words: Vec<&str> = text
        .split(|c: char| !c.is_alphanumeric() && !"-_{}".contains(c))
        .filter(|word| !word.is_empty())
        .collect();
    let words = format!(" {} ", words.join(" ").to_lowercase());
    AVOIDED
        .iter()
        .filter(|(phrase, _)| words.contains(&format!(" {phrase} ")))
        .map(|(phrase, better)| format!("write {better:?} for {phrase:?} in: {text}"))
        .collect()
}

/// String literals of several words, also in macros, without doc comments and `mod tests`.
fn messages(tokens: TokenStream, found: &mut Vec<String>) {
    let mut tokens = tokens.into_iter();
    while let Some(token) = tokens.next() {
        match token {
            TokenTree::Ident(name) if name == "doc" => return,
            TokenTree::Ident(name) if name == "tests" => drop(tokens.next()),
            TokenTree::Group(group) => messages(group.stream(), found),
            TokenTree::Literal(literal) => {
                let text = literal.to_string();
                if text.contains(' ') && text != STORED {
                    found.push(text);
                }
            }
            _ => {}
        }
    }
}

fn collect(path: &Path, found: &mut Vec<String>) {
    let name = path.file_name().unwrap().to_string_lossy();
    if name
        .split('_')
        .any(|word| TEST_CODE.iter().any(|part| word.starts_with(part)))
    {
        return;
    }
    if path.is_dir() {
        for entry in fs::read_dir(path).unwrap() {
            collect(&entry.unwrap().path(), found);
        }
    } else if name.ends_with(".rs") {
        messages(fs::read_to_string(path).unwrap().parse().unwrap(), found);
    } else if name.ends_with(".html") {
        found.extend(fs::read_to_string(path).unwrap().lines().map(str::to_owned));
    }
}

#[test]
fn help_and_messages_use_the_usual_terms() {
    assert_eq!(complaints("It went \\\n back; amend {founded}.").len(), 1);
    let mut texts = reference::commands();
    for (_, src) in workspace::crates() {
        collect(&src, &mut texts);
    }
    assert!(texts.len() > 4000, "only {} texts were found", texts.len());
    let all: Vec<String> = texts.iter().flat_map(|text| complaints(text)).collect();
    assert!(all.is_empty(), "{}", all.join("\n"));
}
