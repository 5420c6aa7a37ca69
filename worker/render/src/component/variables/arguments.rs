//! The arguments of tasks: their declaration, and the values that a command line gives them.

use std::collections::BTreeMap;

use serde_json::{Map, Value};
use windlass_model::codes::components::BAD_TASK;
use windlass_model::finding::Finding;
use windlass_model::release::ReleaseTask;

use super::declaration::argument_types;
use super::reader::VarReader;
use super::scalar::spelling;
use super::var_type::VarType;
use super::wording::{cut, example, takes};

/// The shell text that brings a folder's scripts sets this variable.
const TAKEN: &str = "scripts";

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum ArgumentError {
    #[error("there is no argument `{0}`; write NAME=VALUE if the value itself has a `=`")]
    Unknown(String),
    #[error("`{0}` is given twice")]
    Repeated(String),
    #[error("`{0}` is one argument too many; words for the command itself follow `--`")]
    Surplus(String),
    #[error("`{0}` is missing")]
    Missing(String),
    #[error("{0}")]
    Misfit(String),
    #[error("the task's arguments are of a type that only a newer Windlass knows")]
    NewerTypes,
}

/// Lower case only, so that no argument replaces `PATH` or `IFS`.
fn is_name(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_lowercase())
        && text
            .chars()
            .all(|c| matches!(c, 'a'..='z' | '0'..='9' | '_'))
}

/// Each with the keys that lead to it from the task.
pub(crate) fn argument_mistakes(args: &Map<String, Value>) -> Vec<(Vec<String>, Finding)> {
    let (types, mut mistakes) = argument_types(args);
    for (name, var_type) in types {
        let (message, hint) = if !is_name(&name) || name == TAKEN {
            let hint = "begin with a-z, continue with a-z, 0-9 and `_`; `scripts` is reserved";
            ("cannot be the name of an argument", hint)
        } else if var_type.has_entries() {
            let hint = "choose a type such as `text`; words after `--` arrive as \"$@\"";
            ("must be a single value", hint)
        } else {
            continue;
        };
        let finding = Finding::error(BAD_TASK, format!("`{}` {message}", cut(&name)));
        mistakes.push((vec!["args".to_owned(), name], finding.hint(hint)));
    }
    mistakes
}

fn is_required(var_type: &VarType) -> bool {
    var_type.required && var_type.default.is_none()
}

pub(crate) fn has_required_argument(args: &Map<String, Value>) -> bool {
    let (types, _) = argument_types(args);
    types.iter().any(|(_, var_type)| is_required(var_type))
}

/// "windlass run stacks logs STACK [SERVICE]".
pub fn task_usage(task: &ReleaseTask) -> String {
    let (types, _) = argument_types(&task.args);
    let words = types.iter().map(|(name, var_type)| {
        let name = name.to_uppercase();
        if is_required(var_type) {
            format!(" {name}")
        } else {
            format!(" [{name}]")
        }
    });
    task.label() + &String::from_iter(words)
}

/// A line for each argument: its description or what it takes, and its default.
pub fn argument_help(task: &ReleaseTask) -> Vec<String> {
    let (types, _) = argument_types(&task.args);
    let lines = types.iter().map(|(name, var_type)| {
        let about = match var_type.description.as_str() {
            "" => takes(var_type),
            description => description.to_owned(),
        };
        let default = var_type.written_default.as_ref().and_then(spelling);
        let default = default.map(|value| format!(" (default: {value})"));
        format!("{name}: {about}{}", default.unwrap_or_default())
    });
    lines.collect()
}

/// Every argument with its value in normal form, empty where it has none. `words` are
/// `NAME=VALUE`, or values for the other arguments in their order.
pub fn bind_arguments(
    task: &ReleaseTask,
    words: &[String],
) -> Result<Vec<(String, String)>, ArgumentError> {
    let (types, mistakes) = argument_types(&task.args);
    if !mistakes.is_empty() {
        return Err(ArgumentError::NewerTypes);
    }
    let (mut named, mut positional) = (BTreeMap::new(), Vec::new());
    for word in words {
        match word.split_once('=').filter(|(name, _)| is_name(name)) {
            None => positional.push(word.as_str()),
            Some((name, _)) if !task.args.contains_key(name) => {
                return Err(ArgumentError::Unknown(cut(name)));
            }
            Some((name, value)) if named.insert(name, value).is_some() => {
                return Err(ArgumentError::Repeated(name.to_owned()));
            }
            Some(_) => {}
        }
    }
    let (mut positional, mut values) = (positional.into_iter(), Vec::new());
    for (name, var_type) in &types {
        let given = named.remove(name.as_str()).or_else(|| positional.next());
        values.push((name.clone(), value_of(name, var_type, given)?));
    }
    match positional.next() {
        Some(word) => Err(ArgumentError::Surplus(cut(word))),
        None => Ok(values),
    }
}

fn value_of(name: &str, var_type: &VarType, given: Option<&str>) -> Result<String, ArgumentError> {
    // An unset variable in the caller's shell must not pass for a required value.
    if is_required(var_type) && given.is_none_or(|text| text.is_empty() && !var_type.empty) {
        return Err(ArgumentError::Missing(name.to_owned()));
    }
    let Some(given) = given else {
        let default = var_type.default.as_ref().and_then(spelling);
        return Ok(default.unwrap_or_default());
    };
    let mut reader = VarReader::default();
    let value = reader.variable(name, var_type, &given.into());
    let Some(problem) = reader.problems.first() else {
        return Ok(spelling(&value).unwrap_or_default());
    };
    let example = || format!("for example {}", example(var_type));
    let hint = var_type.hint.clone().unwrap_or_else(example);
    let message = problem.finding().message;
    Err(ArgumentError::Misfit(format!("{message} ({hint})")))
}
