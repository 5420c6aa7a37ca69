//! Makes the findings for a key or value that does not fit its type. They name the owner's key and
//! say what to write there, because the parser's words mean nothing to who wrote the file.

use serde_yaml::Error;

use super::at::At;
use super::explain;
use super::nearest::{did_you_mean, nearest};
use super::phrasebook::{Phrase, Phrasebook, plain, split};
use super::shape::Shape;
use super::traps;
use super::tree::{Placed, Steps, Tree};
use super::typed::{
    LONGEST_VALUE, MOST_VALUES, Typed, as_boolean, ascii_name, has_login, is_confidential, quoted,
};
use crate::codes::definitions as codes;
use crate::finding::{Finding, Location};

pub(super) struct Adviser<'a> {
    book: Phrasebook<'a>,
    file: &'a str,
    text: &'a str,
    tree: &'a Placed,
    shape: Shape<'a>,
    /// Where mistakes were reported.
    reported: Vec<Steps>,
    /// What hints have said to write: it is not missing as well.
    advised: Vec<&'static Phrase>,
}

/// A value of the file, with what leads to it.
struct Spot<'a> {
    /// The keys above `key`, as `ssh`; `*` stands for a name of the owner's.
    above: String,
    /// The same with `key`.
    path: String,
    /// The innermost key and its whole value; none for the file itself.
    entry: Option<&'a (At<String>, Placed)>,
    /// That value, or an item of it.
    value: &'a Placed,
    is_item: bool,
    /// The key above `key`, as it is written.
    parent: &'a str,
    shape: Shape<'a>,
    is_confidential: bool,
}

impl<'a> Spot<'a> {
    fn key(&self) -> &'a str {
        self.entry.map_or("", |(key, _)| key.as_str())
    }

    /// The key's whole value, so that an example can replace it.
    fn typed(&self) -> Typed<'a> {
        let whole = self.entry.map_or(self.value, |(_, value)| value);
        match whole.entry(MOST_VALUES) {
            _ if self.is_confidential => Typed::default(),
            Some(_) => Typed::new(self.key(), self.value),
            None => Typed::new(self.key(), whole),
        }
    }

    /// The value, where a hint may repeat it.
    fn scalar(&self) -> Option<&'a str> {
        let scalar = self.value.scalar().filter(|_| !self.is_confidential);
        scalar.filter(|scalar| scalar.len() <= LONGEST_VALUE)
    }

    fn subject(&self) -> String {
        match (self.key(), self.is_item) {
            ("", _) => "the file".to_owned(),
            (key, true) => format!("an item of `{key}`"),
            (key, false) => format!("`{key}`"),
        }
    }
}

fn joined(above: &str, key: &str) -> String {
    match above {
        "" => key.to_owned(),
        _ => format!("{above}.{key}"),
    }
}

impl<'a> Adviser<'a> {
    pub(super) fn new(
        kind: &'a str,
        (file, text): (&'a str, &'a str),
        tree: &'a Placed,
        shape: Shape<'a>,
    ) -> Self {
        Self {
            book: Phrasebook(kind),
            file,
            text,
            tree,
            shape,
            reported: Vec::new(),
            advised: Vec::new(),
        }
    }

    /// None where the failure only follows from one that was reported.
    pub(super) fn findings(&mut self, error: &Error, steps: &[usize]) -> Vec<Finding> {
        let follows = self.reported.iter().any(|own| own.starts_with(steps));
        self.reported.push(steps.to_vec());
        let general = explain::finding(self.file, self.text, error);
        let Some(spot) = self.spot(steps) else {
            return vec![general];
        };
        match explain::innermost(error) {
            Error::SerdeMissingField { field, .. } => self.missing(&spot, field),
            Error::SerdeUnknownField {
                field: key,
                expected,
                ..
            }
            | Error::SerdeUnknownVariant {
                variant: key,
                expected,
                ..
            } if key == spot.key() && !spot.is_item && spot.shape.is_free() => {
                vec![self.unknown_key(&spot, expected)]
            }
            Error::ExpectedMappingEndAfterEnumVariantValue { .. } => {
                vec![self.second_key(&spot, steps).unwrap_or(general)]
            }
            _ if follows => Vec::new(),
            _ if ![codes::WRONG_VALUE, codes::BROKEN_YAML].contains(&general.code) => vec![general],
            error => vec![self.wrong_value(&spot, error, general)],
        }
    }

    fn spot(&self, steps: &[usize]) -> Option<Spot<'a>> {
        let mut spot = Spot {
            above: String::new(),
            path: String::new(),
            entry: None,
            value: self.tree,
            is_item: false,
            parent: "",
            shape: self.shape.clone(),
            is_confidential: false,
        };
        for step in steps {
            let around = spot.value;
            spot.value = around.entry(*step)?;
            let Some(entry) = around.entries().get(*step) else {
                (spot.shape, spot.is_item) = (spot.shape.item(), true);
                continue;
            };
            let (key, map) = (entry.0.as_str(), spot.shape.single());
            let path = joined(
                &spot.path,
                if map.keys().contains(&key) { key } else { "*" },
            );
            spot.parent = spot.key();
            spot.above = std::mem::replace(&mut spot.path, path);
            (spot.entry, spot.is_item, spot.shape) = (Some(entry), false, map.below(key));
            spot.is_confidential |= is_confidential(key);
        }
        spot.is_confidential |= spot.value.scalar().is_some_and(has_login);
        Some(spot)
    }

    /// One finding for each key that the map lacks. One that was left out as wrong is not missing.
    fn missing(&self, spot: &Spot<'_>, field: &str) -> Vec<Finding> {
        let shape = spot.shape.single();
        let mut keys = shape.required();
        keys.retain(|_| shape.is_one_map());
        if !keys.contains(&field) {
            keys.push(field);
        }
        keys.retain(|key| spot.value.named(key).is_none());
        let findings = keys.into_iter().filter_map(|key| {
            let path = joined(&spot.path, key);
            if self
                .advised
                .iter()
                .any(|it| it.writes(&path) || it.key == spot.path)
            {
                return None;
            }
            let finding = explain::missing_key(key).at(spot.value.location(self.file));
            Some(match self.book.key(&path) {
                Some(phrase) => finding.hint(phrase.sample(&spot.path, &Typed::default())),
                None => finding,
            })
        });
        findings.collect()
    }

    fn key_place(&self, spot: &Spot<'_>) -> Location {
        match spot.entry {
            Some((key, _)) => key.location(self.file),
            None => spot.value.location(self.file),
        }
    }

    fn unknown_key(&mut self, spot: &Spot<'_>, allowed: &[&str]) -> Finding {
        let key = spot.key();
        // In `{ ann:PASSWORD }` the password is part of the key.
        let is_hidden =
            spot.is_confidential && (key.contains(':') || spot.value.is_blank(self.text));
        let message = match is_hidden {
            true => "there is no such key here".to_owned(),
            false => format!("there is no key `{key}` here"),
        };
        let hint = of_component(spot).or_else(|| self.other_word(spot, allowed, is_hidden));
        let hint = hint.unwrap_or_else(|| did_you_mean(key, allowed));
        let finding = Finding::error(codes::UNKNOWN_KEY, message);
        finding.at(self.key_place(spot)).hint(hint)
    }

    /// For a map that takes one of several keys, and has more.
    fn second_key(&mut self, map: &Spot<'_>, steps: &[usize]) -> Option<Finding> {
        let second = self.spot(&[steps, &[1]].concat())?;
        let allowed = map.shape.single().keys();
        if !allowed.contains(&second.key()) {
            return Some(self.unknown_key(&second, &allowed));
        }
        let message = format!("{} takes only one of {}", map.subject(), allowed.join(", "));
        let (first, _) = map.value.entries().first()?;
        let hint = format!("keep either `{first}` or `{}`", second.key());
        let finding = Finding::error(codes::WRONG_VALUE, message);
        Some(finding.at(self.key_place(&second)).hint(hint))
    }

    /// The surest answer first: a word that is listed, a slip of the finger, the wrong level.
    fn other_word(&mut self, spot: &Spot<'_>, allowed: &[&str], is_hidden: bool) -> Option<String> {
        let (key, typed) = (spot.key(), spot.typed());
        let mut phrase = self.book.word(&joined(&spot.above, key), &typed);
        if phrase.is_none() && spot.is_confidential {
            phrase = self.book.key(&spot.above);
        }
        if phrase.is_none() && !is_hidden {
            let paths = self.shape.paths();
            let mut paths = paths.iter();
            let same = allowed.iter().find(|own| plain(own) == plain(key));
            let moved = paths.find(|path| *path == key || plain(split(path).1) == plain(key));
            let near = nearest(key, allowed.iter().copied()).filter(|_| moved.is_none());
            // A component's `on` holds no words of the owner's.
            let holders = Vec::from_iter(allowed.iter().filter(|own| **own != "on"));
            if let ([only], None) = (holders.as_slice(), near.or_else(|| same.copied()))
                && spot.above.ends_with('*')
            {
                return Some(format!("move `{key}` below `{only}:`, indented"));
            }
            let is_cut = spot
                .entry
                .is_some_and(|(key, _)| traps::follows_comma(self.text, key));
            if is_cut && let Some(hint) = traps::after_comma(self.text, spot.entry?) {
                return Some(hint);
            }
            if let Some(hint) = traps::in_key(key) {
                return Some(hint);
            }
            if let Some(own) = same.copied().or(near) {
                return Some(format!("did you mean `{own}`?"));
            }
            phrase = match moved {
                Some(path) => self.book.key(path),
                None => self.book.word_elsewhere(key, &typed),
            };
            if phrase.is_none() {
                let after_comma = || traps::after_comma(self.text, spot.entry?);
                return moved.map(|path| move_to(path)).or_else(after_comma);
            }
        }
        self.advised.extend(phrase);
        Some(phrase?.hint(&spot.above, &typed))
    }

    fn wrong_value(&self, spot: &Spot<'_>, error: &Error, general: Finding) -> Finding {
        let single = spot.shape.single();
        let is_other_form = !spot.shape.is_free()
            && match &**spot.value {
                Tree::List(_) => !spot.shape.takes("array"),
                Tree::Map(_) => !single.takes("object"),
                Tree::Null => true,
                _ => !single.takes_scalar(),
            };
        let message = message(spot, error, general.message, is_other_form);
        let at = match (&**spot.value, general.at) {
            (Tree::Null, _) if !spot.is_item => self.key_place(spot),
            (Tree::Map(_) | Tree::List(_), Some(at)) if !is_other_form && at.line > 0 => at,
            _ => spot.value.location(self.file),
        };
        let finding = Finding::error(codes::WRONG_VALUE, message).at(at);
        // The type's own message may say what to write.
        let is_told = finding.message.contains("write `") || finding.message.contains("Write ");
        let is_word = matches!(error, Error::SerdeUnknownVariant { .. }) && !is_other_form;
        let hint = match spot.entry {
            None if is_other_form => Some(traps::not_a_map(self.text, spot.value, &single.keys())),
            _ => slip(spot).or_else(|| self.listed(spot)),
        };
        let hint = hint
            .or_else(|| near_word(spot).filter(|_| !is_told))
            .or_else(|| general.hint.clone().filter(|_| is_word))
            .or_else(|| self.usual(spot, is_other_form, is_told))
            .or_else(|| in_ascii(spot))
            .or_else(|| is_other_form.then(|| by_shape(spot)))
            .or(general.hint);
        Finding { hint, ..finding }
    }

    /// The answer that the phrasebook has for this very kind of value.
    fn listed(&self, spot: &Spot<'_>) -> Option<String> {
        let typed = spot.typed();
        let phrase = self.book.value(&spot.path, &typed)?;
        let is_general = phrase.when.is_empty();
        let is_null = matches!(**spot.value, Tree::Null);
        let yields = is_null || is_general && near_word(spot).is_some();
        (!yields).then(|| phrase.hint(&spot.above, &typed))
    }

    /// The key's example.
    fn usual(&self, spot: &Spot<'_>, is_other_form: bool, is_told: bool) -> Option<String> {
        let (phrase, typed) = (self.book.key(&spot.path)?, spot.typed());
        let hint = phrase.sample(&spot.above, &typed);
        // An example that repeats the refused value helps nobody.
        let repeats = !is_other_form && spot.scalar().is_some_and(|own| has_value(&hint, own));
        if phrase.is_filled(&typed) && !repeats {
            return Some(hint);
        }
        (!is_told).then(|| phrase.sample(&spot.above, &Typed::default()))
    }
}

/// For what cluster.yaml says of a component, and only the component itself can say.
fn of_component(spot: &Spot<'_>) -> Option<String> {
    let what = match spot.key() {
        _ if spot.above != "components.*" => return None,
        "role" | "roles" | "nodes" | "hosts" | "enabled" | "disabled" => {
            let hint = "choose its nodes with `on`: `on: { roles: [edge, shim] }`, or `on: { nodes: [] }` for none";
            return Some(hint.to_owned());
        }
        key @ ("after" | "precedes" | "carries" | "fallback" | "offers" | "units" | "files"
        | "checks" | "takeover" | "apply" | "drain" | "undrain" | "remove" | "before"
        | "gates" | "watch" | "tasks" | "members" | "secrets" | "definition_vars") => {
            format!("write `{key}`")
        }
        _ => return None,
    };
    let name: String = spot.parent.escape_debug().take(80).collect();
    Some(format!(
        "only `vars` and `on` are set here: {what} in components/{name}/component.yaml"
    ))
}

/// `general` is what the parser or the type says.
fn message(spot: &Spot<'_>, error: &Error, general: String, is_other_form: bool) -> String {
    let (subject, forms) = (spot.subject(), forms(&spot.shape));
    let scalar = spot.value.scalar().unwrap_or_default();
    let shown: String = scalar.chars().take(60).collect();
    let is_own = matches!(error, Error::Message { .. });
    match &**spot.value {
        Tree::Null if is_other_form => format!("{subject} is empty"),
        Tree::List(_) if is_other_form && !is_own => format!("{subject} takes {forms}, not a list"),
        Tree::Map(_) if is_other_form && !is_own => format!("{subject} takes {forms}, not a map"),
        _ if spot.is_confidential => format!("{subject} does not take this value"),
        Tree::List(_) | Tree::Map(_) => general,
        _ if is_other_form && spot.entry.is_none() => "the file has no keys".to_owned(),
        _ if is_other_form => format!("{subject} takes {forms}, not `{shown}`"),
        // The words of a library.
        _ if is_own && general.starts_with("invalid ") => {
            format!("{subject} does not take `{shown}`")
        }
        // A name's type gives the first rule that is broken, which misleads for a URL or a list.
        _ if scalar.contains(['/', ',', ':', '“']) && general.contains("valid host name: ") => {
            format!("`{shown}` is not a host name")
        }
        _ => general,
    }
}

/// For a character that only looks right, and for another language's `true` and `false`.
fn slip(spot: &Spot<'_>) -> Option<String> {
    let scalar = spot.scalar()?;
    let word = as_boolean(scalar).filter(|_| spot.shape.takes("boolean"));
    let word = word.map(|word| format!("write `{}: {word}`", spot.key()));
    word.or_else(|| traps::in_value(scalar))
}

fn near_word(spot: &Spot<'_>) -> Option<String> {
    let (scalar, words) = (spot.scalar()?, spot.shape.single().words());
    let same = words.iter().find(|word| plain(word) == plain(scalar));
    let near = same
        .copied()
        .or_else(|| nearest(scalar, words.iter().copied()))?;
    Some(format!("did you mean `{near}`?"))
}

fn in_ascii(spot: &Spot<'_>) -> Option<String> {
    let name = spot
        .scalar()
        .filter(|name| !name.is_ascii() && name.contains('.'))?;
    Some(format!("write `{}`", ascii_name(name)?))
}

fn has_value(hint: &str, value: &str) -> bool {
    let value = quoted(value);
    let forms = [("[", "]"), ("[", ","), (" ", ","), (" ", "]"), (" ", "`")];
    let mut forms = forms.iter();
    forms.any(|(before, after)| hint.contains(&format!("{before}{value}{after}")))
}

fn move_to(path: &str) -> String {
    match split(path) {
        ("", key) => format!("move `{key}` to the top level, without indentation"),
        (above, key) => format!("move `{key}` below `{above}:`, indented"),
    }
}

/// "one number or a list"
fn forms(shape: &Shape<'_>) -> String {
    let forms = [
        (shape.takes("boolean"), "`true` or `false`"),
        (shape.takes_number() && !shape.takes("string"), "one number"),
        (shape.takes("string"), "one value"),
        (shape.takes("array"), "a list"),
        (shape.takes("object"), "a map of keys and values"),
    ];
    let forms = forms.into_iter().filter(|(is_taken, _)| *is_taken);
    let forms: Vec<&str> = forms.map(|(_, form)| form).collect();
    forms.join(" or ")
}

/// For a key without an example.
fn by_shape(spot: &Spot<'_>) -> String {
    let (key, single) = (spot.key(), spot.shape.single());
    let (keys, words) = (single.keys(), single.words());
    match &**spot.value {
        Tree::Null if spot.is_item => "write a value after the `-`, or delete the line".to_owned(),
        Tree::Null => format!("write {} after `{key}:`", forms(&spot.shape)),
        Tree::Map(_) if single.takes("string") => {
            "put the value in quotes if it has `: ` or begins with `{`".to_owned()
        }
        _ if !keys.is_empty() => format!("write `key: value` with these keys: {}", keys.join(", ")),
        _ if !words.is_empty() => format!("write one of: {}", words.join(", ")),
        Tree::List(_) if single.takes_scalar() => {
            "write one value, without brackets; put it in quotes if they are part of it".to_owned()
        }
        _ => format!("write {}", forms(&spot.shape)),
    }
}
