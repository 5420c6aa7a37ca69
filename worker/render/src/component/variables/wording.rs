//! Types and values in words, for findings and for the manual.

use serde_json::Value;

use super::scalar::{ScalarKind, ScalarType};
use super::var_type::{VarForm, VarType};

/// What a type takes: "a port, or `none`".
pub(super) fn takes(var_type: &VarType) -> String {
    match &var_type.form {
        VarForm::Any => "any value".to_owned(),
        VarForm::Scalar(scalar) => match (&var_type.pattern, &var_type.example) {
            (Some(_), Some(example)) => format!("a string like `{}`", flow(example)),
            (Some(_), None) => "a string of a certain form".to_owned(),
            _ => of_scalar(scalar),
        },
        VarForm::Choice(values) => {
            let values: Vec<String> = values.iter().map(|it| format!("`{}`", flow(it))).collect();
            or_list(&values)
        }
        VarForm::List { item, .. } => format!("a list, each {}", takes(item)),
        VarForm::Map(_) => "a map".to_owned(),
        VarForm::Either(types) => {
            let mut forms: Vec<String> = types.iter().map(takes).collect();
            forms.dedup();
            forms.join(", or ")
        }
    }
}

fn or_list(words: &[String]) -> String {
    match words.split_last() {
        Some((last, others)) if !others.is_empty() => format!("{} or {last}", others.join(", ")),
        _ => words.concat(),
    }
}

fn of_scalar(scalar: &ScalarType) -> String {
    let (name, _) = name_and_example(scalar.kind);
    let shown = |amount| scalar.kind.shortest(amount);
    let range = match (scalar.min.map(shown), scalar.max.map(shown)) {
        (Some(min), Some(max)) => format!(" from {min} to {max}"),
        (Some(min), None) => format!(" of at least {min}"),
        (None, Some(max)) => format!(" of at most {max}"),
        (None, None) => String::new(),
    };
    match scalar.unit {
        Some((unit, factor)) if factor > 1 => format!("{name}{range}, in steps of 1{unit}"),
        _ => format!("{name}{range}"),
    }
}

fn name_and_example(kind: ScalarKind) -> (&'static str, &'static str) {
    match kind {
        ScalarKind::Boolean => ("`true` or `false`", "false"),
        ScalarKind::Integer => ("a whole number", "1"),
        ScalarKind::Number => ("a number", "0.5"),
        ScalarKind::Duration => ("a duration", "90s"),
        ScalarKind::Size => ("a size", "256M"),
        ScalarKind::Port => ("a port", "8080"),
        ScalarKind::PortRange => ("a port or port range", "6000-6010"),
        ScalarKind::Ports => ("a port or port range with its protocol", "51820/udp"),
        ScalarKind::Address => ("an IP address", "192.0.2.7"),
        ScalarKind::Network => ("an IP address or network", "198.51.100.0/24"),
        ScalarKind::Hostname => ("a host name", "host.example.org"),
        ScalarKind::Endpoint => ("an address with a port", "\"192.0.2.7:8080\""),
        ScalarKind::NetworkName => ("the name of a network", "public"),
        ScalarKind::Text => ("one line of text", "\"…\""),
        ScalarKind::Lines => ("lines of text", "\"…\""),
    }
}

/// A value that fits, as YAML on one line.
pub(super) fn example(var_type: &VarType) -> String {
    if let Some(example) = &var_type.example {
        return flow(example);
    }
    match &var_type.form {
        VarForm::Any => "…".to_owned(),
        VarForm::Scalar(scalar) => match scalar.min.or(scalar.max) {
            Some(limit) => scalar.kind.shortest(limit),
            None => name_and_example(scalar.kind).1.to_owned(),
        },
        VarForm::Choice(values) => values.first().map(flow).unwrap_or_default(),
        VarForm::List { item, .. } => format!("[{}]", example(item)),
        VarForm::Either(types) => types.first().map(example).unwrap_or_default(),
        VarForm::Map(map) if map.keys.is_empty() => {
            let value = map
                .others
                .as_deref()
                .map_or_else(|| "…".to_owned(), example);
            format!("{{ KEY: {value} }}")
        }
        VarForm::Map(map) => {
            let has_required = map.keys.iter().any(|(_, it)| it.required);
            let keys = map
                .keys
                .iter()
                .filter(|(_, it)| it.required || !has_required);
            let keys = keys.map(|(key, it)| format!("{key}: {}", example(it)));
            format!("{{ {} }}", Vec::from_iter(keys).join(", "))
        }
    }
}

/// A value as YAML on one line.
pub(super) fn flow(value: &Value) -> String {
    match value {
        Value::String(text) => {
            let is_plain = |c: char| c.is_ascii_alphanumeric() || "/._-".contains(c);
            let is_word = !text.is_empty() && text.chars().all(is_plain);
            if is_word {
                text.clone()
            } else {
                value.to_string()
            }
        }
        Value::Array(items) => format!("[{}]", Vec::from_iter(items.iter().map(flow)).join(", ")),
        Value::Object(entries) if !entries.is_empty() => {
            let entries = entries
                .iter()
                .map(|(key, it)| format!("{key}: {}", flow(it)));
            format!("{{ {} }}", Vec::from_iter(entries).join(", "))
        }
        _ => value.to_string(),
    }
}

/// The beginning of an owner's text, on one line.
pub(super) fn cut(text: &str) -> String {
    const LONGEST: usize = 60;
    let shown = text.chars().take(LONGEST);
    let shown: String = shown
        .map(|c| if c.is_control() { ' ' } else { c })
        .collect();
    let more = if text.chars().nth(LONGEST).is_some() {
        "…"
    } else {
        ""
    };
    format!("{shown}{more}")
}
