//! How a step's values are spelt in a review. The review's digest covers this text, so another
//! spelling would void every open approval.

use super::part::Part;

pub(super) fn part(part: Part) -> &'static str {
    match part {
        Part::Check => "Check",
        Part::Apply => "Apply",
        Part::Drain => "Drain",
        Part::Undrain => "Undrain",
        Part::Remove => "Remove",
        Part::Gate => "Gate",
        Part::Members => "Members",
        Part::Watch => "Watch",
    }
}

pub(super) fn list(texts: &[String]) -> String {
    let texts: Vec<String> = texts.iter().map(|text| quoted(text)).collect();
    format!("[{}]", texts.join(", "))
}

pub(super) fn optional(text: Option<&str>) -> String {
    match text {
        Some(text) => format!("Some({})", quoted(text)),
        None => "None".to_owned(),
    }
}

fn quoted(text: &str) -> String {
    let mut quoted = String::from('"');
    for character in text.chars() {
        match character {
            '\'' => quoted.push(character),
            _ => quoted.extend(character.escape_debug()),
        }
    }
    quoted + "\""
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_and_invisible_characters_keep_their_spelling() {
        let text = "it's \"ü\"\\d\n\u{1b}";
        let spelt = r#"Some("it's \"ü\"\\d\n\u{1b}")"#;
        assert_eq!(optional(Some(text)), spelt);
        assert_eq!(list(&["a".to_owned(), String::new()]), r#"["a", ""]"#);
    }
}
