//! Says in the words of YAML what the parser says in those of Rust.

/// What was expected: "i64" is a whole number, "struct Site" a map.
pub(super) fn expected(what: &str) -> &str {
    match what {
        "u8" => "a whole number from 0 to 255",
        "u16" => "a whole number from 0 to 65535",
        "u32" | "u64" | "u128" | "usize" => "a whole number, not below 0",
        "i8" | "i16" | "i32" | "i64" | "i128" | "isize" => "a whole number",
        "f32" | "f64" | "floating point" => "a number",
        "bool" | "boolean" | "a boolean" => "`true` or `false`",
        "char" | "a character" => "a single character",
        "scalar" | "option" => "a value",
        "string scalar" | "a string" | "a borrowed string" => "a string",
        "sequence start" | "a sequence" => "a list",
        "mapping start" | "a map" => "a map",
        "unit" => "no value",
        _ if what.starts_with("struct ") => "a map",
        _ if what.starts_with("enum ") => "one of the forms that this key allows",
        _ if ["a tuple", "tuple ", "an array"]
            .iter()
            .any(|list| what.starts_with(list)) =>
        {
            "a list"
        }
        _ => what,
    }
}

/// What was found: "integer `3`" is `3`, "sequence" a list.
pub(super) fn found(what: &str) -> String {
    match what {
        "sequence" => "a list".to_owned(),
        "map" => "a map".to_owned(),
        "unit value" | "Option value" => "no value".to_owned(),
        _ => {
            let kinds = ["integer ", "floating point ", "boolean ", "character "];
            let known = kinds.iter().find_map(|kind| what.strip_prefix(kind));
            let text = || {
                what.strip_prefix("string ")
                    .map(|text| text.trim_matches('"'))
            };
            match (known, text()) {
                (Some(value), _) => value.to_owned(),
                (None, Some(text)) => format!("`{text}`"),
                (None, None) => what.to_owned(),
            }
        }
    }
}
