//! What can be wrong with a variable's value, and the finding for it.

use serde_json::Value;
use windlass_model::codes::components as codes;
use windlass_model::finding::Finding;
use windlass_model::yaml::{FilePlaces, did_you_mean, may_have_password, nearest};

use super::scalar::{Misfit, ScalarKind, spelling};
use super::var_type::{VarForm, VarType};
use super::wording::{cut, example, flow, takes};

/// Enough to correct at once. Placing one costs a pass over the keys around it.
pub(super) const MOST_FINDINGS: usize = 50;
const MOST_NAMED: usize = 20;

#[derive(Debug, Clone)]
pub(super) enum PathStep {
    /// As it is written, with its `+` or `=`.
    Key(String),
    Index(usize),
}

#[derive(Debug)]
pub(crate) struct VarProblem<'t> {
    /// From the variable's name on.
    pub(super) path: Vec<PathStep>,
    pub(super) fault: VarFault<'t>,
}

#[derive(Debug)]
pub(super) enum VarFault<'t> {
    Misfit(Misfit, &'t VarType, Value),
    UnknownNetwork(String, &'t [&'t str]),
    RefusedText(String, &'t str),
    RefusedKey(&'t str),
    UnknownKey(&'t VarType),
    MissingKey(&'t str, &'t VarType),
    NoValue(&'t VarType),
    /// Two items have this value in this key.
    Repeated(&'t str, Value),
    /// The key stands with and without `+` or `=`.
    SetTwice(String),
    /// `+` or `=` at a single value with this name.
    NoEntries(String),
    Lost(Vec<String>),
}

/// The findings for problems in one file, each at its line. The keys that lead to the variables
/// stand beside each problem.
pub(crate) fn findings_in<'t, 'k>(
    file: &str,
    bytes: &[u8],
    problems: impl IntoIterator<Item = (Vec<&'k str>, VarProblem<'t>)>,
) -> Vec<Finding> {
    let mut problems = Vec::from_iter(problems);
    if problems.is_empty() {
        return Vec::new();
    }
    // Warnings must not take the place of an error.
    problems.sort_by_key(|(_, problem)| matches!(problem.fault, VarFault::Lost(_)));
    let places = FilePlaces::new(file, bytes);
    let findings = problems.iter().take(MOST_FINDINGS).map(|(above, problem)| {
        let below = problem.path.iter().map(|step| match step {
            PathStep::Key(key) => key.clone(),
            PathStep::Index(index) => index.to_string(),
        });
        let path = Vec::from_iter(above.iter().map(|key| (*key).to_owned()).chain(below));
        problem.finding().at(places.of(&path))
    });
    findings.collect()
}

impl VarProblem<'_> {
    /// The keys of the path, the innermost first.
    fn keys(&self) -> impl Iterator<Item = String> {
        self.path.iter().rev().filter_map(|step| match step {
            PathStep::Key(key) => Some(cut(key)),
            PathStep::Index(_) => None,
        })
    }

    fn key(&self) -> String {
        self.keys().next().unwrap_or_default()
    }

    fn is_item(&self) -> bool {
        matches!(self.path.last(), Some(PathStep::Index(_)))
    }

    fn subject(&self) -> String {
        let item = if self.is_item() { "an item of " } else { "" };
        format!("{item}`{}`", self.key())
    }

    /// The line with this value in the place of the wrong one.
    fn line(&self, value: &str) -> String {
        if self.is_item() {
            format!("`{}: [{value}]`", self.key())
        } else {
            format!("`{}: {value}`", self.key())
        }
    }

    /// The owner's value, where a message may repeat it.
    fn shown(&self, value: &Value) -> String {
        match (value, spelling(value)) {
            (_, Some(text)) if may_have_password(&format!("{}: {text}", self.key())) => {
                "this value".to_owned()
            }
            (_, Some(text)) if text.trim().is_empty() => "an empty string".to_owned(),
            (_, Some(text)) => format!("`{}`", cut(&text)),
            (Value::Array(_), _) => "a list".to_owned(),
            (Value::Object(_), _) => "a map".to_owned(),
            _ => "an empty value".to_owned(),
        }
    }

    /// Without a place.
    pub(super) fn finding(&self) -> Finding {
        let (key, subject) = (self.key(), self.subject());
        let around = self.keys().nth(1).unwrap_or_default();
        let (message, hint) = match &self.fault {
            VarFault::Lost(entries) => return self.lost(entries),
            VarFault::Misfit(misfit, var_type, value) => self.misfit(*misfit, var_type, value),
            VarFault::UnknownNetwork(name, known) => (
                format!("{subject} names the network `{name}`, which cluster.yaml does not have"),
                did_you_mean(name, known),
            ),
            VarFault::RefusedText(text, hint) => (
                format!("{subject} cannot be {}", self.shown(&text.as_str().into())),
                (*hint).to_owned(),
            ),
            VarFault::RefusedKey(hint) => (
                format!("`{key}` is not allowed in `{around}`"),
                (*hint).to_owned(),
            ),
            VarFault::UnknownKey(map) => (
                format!("there is no key `{key}` in `{around}`"),
                allowed_keys(&key, map),
            ),
            VarFault::MissingKey(name, var_type) => (
                format!("{subject} needs the key `{name}`"),
                with_hint(
                    format!("add, for example, `{name}: {}`", example(var_type)),
                    var_type,
                ),
            ),
            VarFault::NoValue(var_type) => (
                format!("`{key}` has no value"),
                with_hint(format!("write {}", self.line(&example(var_type))), var_type),
            ),
            VarFault::Repeated(name, value) => (
                format!("two items of `{key}` have `{name}: {}`", cut(&flow(value))),
                "join them into one".to_owned(),
            ),
            VarFault::SetTwice(name) => (
                format!("`{}` is set twice here", cut(name)),
                "keep one of the two keys".to_owned(),
            ),
            VarFault::NoEntries(name) => (
                format!("`{}` is neither a list nor a map", cut(name)),
                format!("write `{}:`, without `+` or `=`", cut(name)),
            ),
        };
        Finding::error(codes::WRONG_VAR, message).hint(hint)
    }

    fn misfit(&self, misfit: Misfit, var_type: &VarType, value: &Value) -> (String, String) {
        let (subject, found) = (self.subject(), self.shown(value));
        let text = cut(&spelling(value).unwrap_or_default());
        let write = format!("write, for example, {}", self.line(&example(var_type)));
        let wrong = format!("{subject} takes {}, not {found}", takes(var_type));
        let is_size = matches!(&var_type.form, VarForm::Scalar(it) if it.kind == ScalarKind::Size);
        match misfit {
            Misfit::NeedsUnit => (
                format!("{found} of {subject} may be seconds or milliseconds"),
                format!(
                    "write {} or {}",
                    self.line(&format!("{text}s")),
                    self.line(&format!("{text}ms"))
                ),
            ),
            Misfit::NeedsQuotes => (
                format!("{subject} takes a string, and YAML reads this as a number"),
                format!("put it in quotes: {}", self.line("\"…\"")),
            ),
            Misfit::SeveralLines => (
                format!(
                    "{subject} takes one line, and this has a line break or a control character"
                ),
                with_hint("write it on one line".to_owned(), var_type),
            ),
            Misfit::Range if is_size && value.is_u64() => {
                let line = self.line(&format!("{text}M"));
                (
                    wrong,
                    format!("a number alone counts bytes: write its unit, as in {line}"),
                )
            }
            Misfit::Form | Misfit::Range => match nearest_choice(&text, var_type) {
                Some(near) => (wrong, format!("did you mean {}?", self.line(&near))),
                None => (wrong, with_hint(write, var_type)),
            },
        }
    }

    fn lost(&self, entries: &[String]) -> Finding {
        let key = self.key();
        let named = entries.iter().take(MOST_NAMED).map(|it| format!("`{it}`"));
        let mut named = Vec::from_iter(named).join(", ");
        if entries.len() > MOST_NAMED {
            named += &format!(" and {} more", entries.len() - MOST_NAMED);
        }
        let message = format!("`{key}` replaces the value that it inherits, and so drops {named}");
        let hint =
            format!("write `{key}+:` to add to that value, or `{key}=:` if you mean to replace it");
        Finding::warning(codes::LOST_ENTRIES, message).hint(hint)
    }
}

fn with_hint(hint: String, var_type: &VarType) -> String {
    match &var_type.hint {
        Some(more) => format!("{hint}; {more}"),
        None => hint,
    }
}

fn allowed_keys(key: &str, map: &VarType) -> String {
    let known = Vec::from_iter(map.known_keys().iter().map(|(key, _)| key.as_str()));
    let allowed = format!("allowed: {}", known.join(", "));
    match nearest(key, known.iter().copied()) {
        Some(near) => format!("did you mean `{near}`? {allowed}"),
        None if known.is_empty() => {
            with_hint(format!("write, for example, `{}`", example(map)), map)
        }
        None => with_hint(allowed, map),
    }
}

fn nearest_choice(text: &str, var_type: &VarType) -> Option<String> {
    let alternatives = var_type.alternatives();
    let choices = alternatives.iter().flat_map(|it| match &it.form {
        VarForm::Choice(values) => values.as_slice(),
        _ => &[],
    });
    // Numbers and signs that look alike do not mean alike.
    let words = choices
        .filter_map(Value::as_str)
        .filter(|word| word.len() > 1);
    nearest(text, words).map(|near| flow(&near.into()))
}
