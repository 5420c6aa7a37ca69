//! Reads `var_types` of component.yaml, and checks the defaults in `vars` against it.

use regex::Regex;
use serde_json::{Map, Value};
use windlass_model::codes::components as codes;
use windlass_model::finding::{Finding, Findings};
use windlass_model::yaml::{FilePlaces, did_you_mean, nearest};

use super::problem::{MOST_FINDINGS, findings_in};
use super::reader::VarReader;
use super::scalar::{KINDS, ScalarKind, ScalarType, spelling};
use super::var_type::{MapType, VarForm, VarType, VarTypes};
use super::wording::{cut, flow};
use crate::component::format::Component;

type Entries = Map<String, Value>;

/// The keys that say what kind of type it is. Those of a map go together.
const FORMS: [&str; 7] = [
    "type", "choice", "list", "either", "keys", "map", "matching",
];
const MAP_FORMS: [&str; 3] = ["keys", "map", "matching"];
const FOR_ALL: [&str; 4] = ["description", "hint", "example", "empty"];
const FOR_KEYS: [&str; 2] = ["required", "default"];

/// The types of a component's variables. Its defaults get their normal form.
pub(crate) fn declare(
    file: &str,
    bytes: &[u8],
    component: &mut Component,
) -> Result<VarTypes, Findings> {
    let mut parser = Parser::default();
    let types = parser.below("var_types", |it| it.variables(component));
    if !parser.mistakes.is_empty() {
        let places = FilePlaces::new(file, bytes);
        let mistakes = parser.mistakes.into_iter().take(MOST_FINDINGS);
        return Err(mistakes
            .map(|(path, finding)| finding.at(places.of(&path)))
            .collect());
    }
    let mut reader = VarReader::default();
    for (name, var_type) in &types.0 {
        if let Some(default) = component.vars.get_mut(name) {
            *default = reader.variable(name, var_type, default);
        }
    }
    let problems = reader.problems.into_iter().map(|it| (vec!["vars"], it));
    let findings = Findings::from_iter(findings_in(file, bytes, problems));
    if findings.is_empty() {
        Ok(types)
    } else {
        Err(findings)
    }
}

/// Each with the keys that lead to it.
type Mistakes = Vec<(Vec<String>, Finding)>;

/// The types of a task's arguments, and the mistakes in them.
pub(super) fn argument_types(args: &Entries) -> (Vec<(String, VarType)>, Mistakes) {
    let mut parser = Parser::default();
    let types = parser.below("args", |it| it.named(&args.clone().into(), true));
    (types.unwrap_or_default(), parser.mistakes)
}

#[derive(Default)]
struct Parser {
    path: Vec<String>,
    mistakes: Mistakes,
}

impl Parser {
    fn below<T>(&mut self, key: &str, read: impl FnOnce(&mut Self) -> T) -> T {
        self.path.push(key.to_owned());
        let result = read(self);
        self.path.pop();
        result
    }

    fn mistake<T>(&mut self, message: impl Into<String>, hint: impl Into<String>) -> Option<T> {
        let finding = Finding::error(codes::BAD_VAR_TYPE, message).hint(hint);
        self.mistakes.push((self.path.clone(), finding));
        None
    }

    /// The value, or the mistake that the key being read takes something else.
    fn expect<T>(&mut self, value: Option<T>, what: &str, example: &str) -> Option<T> {
        value.or_else(|| {
            let key = cut(self.path.last().map_or("", String::as_str));
            let hint = format!("write, for example, `{key}: {example}`");
            self.mistake(format!("`{key}` takes {what}"), hint)
        })
    }

    /// Reads a key that may be absent.
    fn key<'v, T>(
        &mut self,
        entries: &'v Entries,
        key: &str,
        read: impl FnOnce(&mut Self, &'v Value) -> Option<T>,
    ) -> Option<T> {
        let value = entries.get(key)?;
        self.below(key, |parser| read(parser, value))
    }

    fn text(&mut self, entries: &Entries, key: &str) -> Option<String> {
        self.key(entries, key, |it, value| {
            it.expect(spelling(value), "a string", "\"…\"")
        })
    }

    fn flag(&mut self, entries: &Entries, key: &str) -> bool {
        let flag = self.key(entries, key, |parser, value| {
            parser.expect(value.as_bool(), "`true` or `false`", "true")
        });
        flag.unwrap_or(false)
    }

    fn variables(&mut self, component: &Component) -> VarTypes {
        let written = &component.var_types;
        if written.is_null() {
            return VarTypes::default();
        }
        let mut types = self.named(written, false).unwrap_or_default();
        let lines = &component.definition_vars;
        let of_definitions = [&lines.sites, &lines.forwards, &lines.zones].map(|it| it.keys());
        let names = component
            .vars
            .keys()
            .chain(of_definitions.into_iter().flatten());
        let names: Vec<&str> = names.map(String::as_str).collect();
        for (name, var_type) in &mut types {
            if !names.contains(&name.as_str()) {
                let message = format!("`{}` has a type, but is not a variable", cut(name));
                let hint = format!(
                    "give it a default in `vars`; {}",
                    did_you_mean(name, &names)
                );
                self.below(name, |parser| parser.mistake::<()>(message, hint));
            }
            let default = component.vars.get(name.as_str());
            var_type.written_default = default.cloned();
            // A default that is wrong itself is no example.
            let default = default.filter(|it| spelling(it).is_some_and(|text| !text.is_empty()));
            if let Some(default) = default.filter(|_| var_type.example.is_none()) {
                let mut reader = VarReader::default();
                reader.variable(name, var_type, default);
                var_type.example = reader.problems.is_empty().then(|| default.clone());
            }
        }
        VarTypes(types)
    }

    fn named(&mut self, value: &Value, are_keys: bool) -> Option<Vec<(String, VarType)>> {
        let entries = self.expect(
            value.as_object(),
            "names with their types",
            "{ name: text }",
        )?;
        let types = entries.iter().filter_map(|(name, value)| {
            let var_type = self.below(name, |parser| parser.var_type(value, are_keys))?;
            Some((name.clone(), var_type))
        });
        Some(types.collect())
    }

    fn var_type(&mut self, value: &Value, is_key: bool) -> Option<VarType> {
        let Value::Object(entries) = value else {
            return self.word(value).map(VarType::new);
        };
        let before = self.mistakes.len();
        let mut var_type = VarType::new(self.form(entries)?);
        self.only_known_keys(entries, &var_type.form, is_key);
        if let VarForm::Scalar(scalar) = &mut var_type.form {
            self.scalar_options(entries, scalar);
        }
        var_type.description = self.text(entries, "description").unwrap_or_default();
        var_type.hint = self.text(entries, "hint");
        var_type.required = self.flag(entries, "required");
        var_type.empty = self.flag(entries, "empty");
        var_type.pattern = self.key(entries, "pattern", |it, value| it.regex(value, true));
        var_type.refuse = self.key(entries, "refuse", Self::rules).unwrap_or_default();
        if self.mistakes.len() > before {
            return None;
        }
        var_type.default = self.fitting(entries, "default", &var_type);
        if var_type.default.is_some() {
            var_type.written_default = entries.get("default").cloned();
        }
        let example = self.fitting(entries, "example", &var_type);
        var_type.example = example.and_then(|_| entries.get("example").cloned());
        Some(var_type)
    }

    fn word(&mut self, value: &Value) -> Option<VarForm> {
        let word = self.expect(value.as_str(), "the name of a type", "text")?;
        if let Some((_, kind)) = KINDS.iter().find(|(name, _)| *name == word) {
            return Some(VarForm::Scalar(ScalarType::new(*kind)));
        }
        let hint = match word {
            "any" => return Some(VarForm::Any),
            "list" | "map" => format!("name the type of its values, as in `{{ {word}: text }}`"),
            _ => did_you_mean(word, &Vec::from_iter(type_names())),
        };
        self.mistake(format!("there is no type `{}`", cut(word)), hint)
    }

    fn form(&mut self, entries: &Entries) -> Option<VarForm> {
        let mut forms = FORMS.into_iter().filter(|key| entries.contains_key(*key));
        match (forms.next(), forms.next()) {
            (Some(first), _) if MAP_FORMS.contains(&first) => self.map(entries).map(VarForm::Map),
            (Some(first), Some(second)) => self.below(second, |parser| {
                let message = format!("`{first}` and `{second}` exclude each other");
                parser.mistake(message, "keep one, or list both types below `either`")
            }),
            (Some("type"), _) => self.key(entries, "type", Self::word),
            (Some("choice"), _) => self.key(entries, "choice", Self::choice),
            (Some("either"), _) => self.key(entries, "either", Self::either),
            (Some(_), _) => self.list(entries),
            (None, _) => {
                let mut keys = entries.keys();
                let misspelt = keys.find(|key| nearest(key, FORMS).is_some());
                let message = format!("a type needs one of the keys {}", FORMS.join(", "));
                match misspelt {
                    Some(key) => {
                        self.below(key, |it| it.mistake(message, did_you_mean(key, &FORMS)))
                    }
                    None => self.mistake(message, "add, for example, `type: text`"),
                }
            }
        }
    }

    fn choice(&mut self, value: &Value) -> Option<VarForm> {
        let are_single = |values: &&Vec<Value>| values.iter().all(|it| spelling(it).is_some());
        let values = value
            .as_array()
            .filter(|it| !it.is_empty())
            .filter(are_single);
        let values = self.expect(values, "a list of single values", "[tcp, udp]")?;
        Some(VarForm::Choice(values.clone()))
    }

    fn either(&mut self, value: &Value) -> Option<VarForm> {
        let values = value.as_array().filter(|it| !it.is_empty());
        let values = self.expect(values, "a list of types", "[address, hostname]")?;
        let types = values.iter().enumerate().map(|(index, value)| {
            self.below(&index.to_string(), |parser| parser.var_type(value, false))
        });
        types.collect::<Option<_>>().map(VarForm::Either)
    }

    fn list(&mut self, entries: &Entries) -> Option<VarForm> {
        let item = self.key(entries, "list", |it, value| it.var_type(value, false))?;
        let unique = self.key(entries, "unique", |parser, value| {
            let key = value.as_str().filter(|key| item.known_key(key).is_some());
            parser.expect(
                key.map(str::to_owned),
                "one of the `keys` of the items",
                "name",
            )
        });
        let item = Box::new(item);
        Some(VarForm::List { item, unique })
    }

    fn map(&mut self, entries: &Entries) -> Option<MapType> {
        let before = self.mistakes.len();
        let keys = self.key(entries, "keys", |it, value| it.named(value, true));
        let matching = self.key(entries, "matching", |parser, value| {
            let types = parser
                .named(value, false)?
                .into_iter()
                .map(|(pattern, var_type)| {
                    let regex =
                        parser.below(&pattern, |it| it.regex(&pattern.as_str().into(), false));
                    Some((regex?, var_type))
                });
            types.collect::<Option<Vec<_>>>()
        });
        let others = self.key(entries, "map", |it, value| it.var_type(value, false));
        (self.mistakes.len() == before).then(|| MapType {
            keys: keys.unwrap_or_default(),
            matching: matching.unwrap_or_default(),
            others: others.map(Box::new),
        })
    }

    fn only_known_keys(&mut self, entries: &Entries, form: &VarForm, is_key: bool) {
        let of_keys: &[&str] = if is_key { &FOR_KEYS } else { &[] };
        let allowed = [options(form), &FOR_ALL, of_keys].concat();
        for key in entries
            .keys()
            .filter(|key| !allowed.contains(&key.as_str()))
        {
            let hint = match key.as_str() {
                "default" | "required" => {
                    "it is for entries of `keys`; a variable has its default in `vars`".to_owned()
                }
                _ => did_you_mean(key, &allowed),
            };
            let message = format!("this type has no key `{}`", cut(key));
            self.below(key, |parser| parser.mistake::<()>(message, hint));
        }
    }

    fn scalar_options(&mut self, entries: &Entries, scalar: &mut ScalarType) {
        let kind = scalar.kind;
        let mut limit = |key, at_least: Option<i128>| {
            self.key(entries, key, |parser, value| {
                let amount = spelling(value).and_then(|text| kind.amount(&text));
                let amount = amount.filter(|it| at_least.is_none_or(|min| *it >= min));
                parser.expect(
                    amount,
                    "a value of the type, with `min` not above `max`",
                    "1",
                )
            })
        };
        scalar.min = limit("min", None);
        scalar.max = limit("max", scalar.min);
        scalar.unit = self.key(entries, "unit", |parser, value| {
            let names = Vec::from_iter(kind.units().iter().map(|(name, _)| *name));
            let unit = kind.units().iter().find(|(name, _)| value == name);
            unit.copied().or_else(|| {
                let message = format!("there is no unit `{}` here", cut(&flow(value)));
                parser.mistake(message, format!("allowed: {}", names.join(", ")))
            })
        });
        scalar.unit_from = self.key(entries, "unit_from", |parser, value| {
            parser.expect(value.as_u64(), "a whole number", "1000")
        });
        scalar.brackets = self.flag(entries, "brackets");
    }

    fn regex(&mut self, value: &Value, is_whole: bool) -> Option<Regex> {
        let pattern = self.expect(value.as_str(), "a regular expression", "'[a-z]+'")?;
        let compiled = if is_whole {
            Regex::new(&format!(r"\A(?:{pattern})\z"))
        } else {
            Regex::new(pattern)
        };
        compiled.map(Some).unwrap_or_else(|error| {
            let error = error.to_string();
            let cause = error.lines().last().unwrap_or_default();
            let cause = cause.trim_start_matches("error: ");
            self.mistake(
                format!("this is not a regular expression: {cause}"),
                "correct the pattern",
            )
        })
    }

    fn rules(&mut self, value: &Value) -> Option<Vec<(Regex, String)>> {
        let example = "[{ pattern: '^root$', hint: choose another name }]";
        let rules = self.expect(value.as_array(), "a list of rules", example)?;
        let rules = rules.iter().enumerate().map(|(index, rule)| {
            self.below(&index.to_string(), |parser| {
                let is_whole = |rule: &&Entries| {
                    rule.len() == 2 && rule.contains_key("pattern") && rule.contains_key("hint")
                };
                let Some(rule) = rule.as_object().filter(is_whole) else {
                    let hint = format!("write, for example, `refuse: {example}`");
                    return parser.mistake("a rule has the keys `pattern` and `hint`", hint);
                };
                let pattern = parser.key(rule, "pattern", |it, value| it.regex(value, false));
                pattern.zip(parser.text(rule, "hint"))
            })
        });
        rules.collect()
    }

    /// The normal form of a value in the declaration, which must fit the type itself.
    fn fitting(&mut self, entries: &Entries, key: &str, var_type: &VarType) -> Option<Value> {
        self.key(entries, key, |parser, value| {
            let mut reader = VarReader::default();
            let read = reader.variable(key, var_type, value);
            match reader.problems.first().map(|problem| problem.finding()) {
                Some(found) => parser.mistake(found.message, found.hint.unwrap_or_default()),
                None => Some(read).filter(|read| !read.is_null()),
            }
        })
    }
}

pub(super) fn type_names() -> impl Iterator<Item = &'static str> {
    KINDS.iter().map(|(name, _)| *name).chain(["any"])
}

/// The keys of a declaration of this form, besides those for all.
fn options(form: &VarForm) -> &'static [&'static str] {
    match form {
        VarForm::Any => &["type"],
        VarForm::Choice(_) => &["choice"],
        VarForm::Either(_) => &["either"],
        VarForm::List { .. } => &["list", "unique"],
        VarForm::Map(_) => &["keys", "map", "matching", "pattern", "refuse"],
        VarForm::Scalar(scalar) => match scalar.kind {
            ScalarKind::Integer => &["type", "min", "max"],
            ScalarKind::Duration => &["type", "min", "max", "unit", "unit_from"],
            ScalarKind::Size => &["type", "min", "max", "unit"],
            ScalarKind::Address => &["type", "brackets"],
            ScalarKind::Text | ScalarKind::Lines => &["type", "pattern", "refuse"],
            _ => &["type"],
        },
    }
}
