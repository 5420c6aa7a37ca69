//! Compiles the templates of one component: every `*.tera` file of its folder and every text of its
//! component.yaml. Each component has an engine of its own, so that a template can include only
//! files of its own folder.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};
use std::sync::Arc;

use tera::{Context, ErrorKind, Tera};
use windlass_model::codes::components as codes;
use windlass_model::finding::{Finding, Findings, Location};
use windlass_model::model::clauses::Clause;
use windlass_model::yaml::{At, nearest, within};

use super::values::Named;
use super::{filters, gate_texts, inline_templates, offered_lists};
use crate::component::Folder;

/// The largest file that a template may write.
pub(super) const MAX_OUTPUT: usize = 16 * 1024 * 1024;

/// The names that every template sees.
const NAMES: [&str; 18] = [
    "certificates",
    "challenges",
    "cluster",
    "component",
    "definitions",
    "forwards",
    "gates",
    "keys",
    "members",
    "node",
    "nodes",
    "offers",
    "revocations",
    "routes",
    "secrets",
    "sites",
    "vars",
    "zones",
];

/// Those that do not exist yet when `offers` is worked out, or are none of its business.
const NOT_IN_OFFERS: [&str; 6] = [
    "certificates",
    "gates",
    "keys",
    "members",
    "offers",
    "secrets",
];

#[derive(Debug)]
pub(super) struct Engine {
    tera: Tera,
    /// By the template's name: where its text is, and which top-level names it uses.
    texts: BTreeMap<String, Text>,
    folder: String,
    /// The lists of `offers` that its templates name; `None`: perhaps all.
    offers: Option<BTreeSet<String>>,
    /// The top-level names that any template or `each` uses.
    reads: BTreeSet<String>,
}

#[derive(Debug, Default)]
struct Text {
    /// For texts of component.yaml: where the value begins, and how much was added before it.
    origin: Option<Origin>,
    /// The text itself where it contains no template expression.
    plain: Option<String>,
    uses: BTreeSet<String>,
    /// The kinds of `definitions` that it names; `None`: perhaps all.
    kinds: Option<BTreeSet<String>>,
}

#[derive(Debug)]
struct Origin {
    place: Location,
    before: usize,
    value: String,
    written: Arc<[u8]>,
}

/// What makes a template of an expression.
#[derive(Clone, Copy)]
struct Frame {
    before: &'static str,
    after: &'static str,
}

const CONDITION: Frame = Frame {
    before: "{% if ",
    after: " %}true{% endif %}",
};

/// Tera gives no value but a text.
const LIST: Frame = Frame {
    before: "{% set each_list = ",
    after: " %}{{ each_list | json }}",
};

impl Engine {
    pub(super) fn new(folder: &Folder) -> (Self, Findings) {
        let mut tera = Tera::default();
        tera.autoescape_on(Vec::<&'static str>::new());
        filters::register(&mut tera);
        let mut engine = Self {
            tera,
            texts: BTreeMap::new(),
            folder: format!("components/{}", folder.name()),
            offers: None,
            reads: BTreeSet::new(),
        };
        let mut findings = Findings::default();
        let mut sources = BTreeMap::new();
        engine.gather_files(folder, &mut sources, &mut findings);
        for (name, at, condition) in inline_templates::texts(folder) {
            let frame = condition.then_some(CONDITION);
            engine.gather_text(folder, name, at, frame, &mut sources);
        }
        for (name, each, clause) in inline_templates::expressions(folder) {
            let list = folder.clause(each, clause);
            engine.gather_text(folder, name, &list, Some(LIST), &mut sources);
        }
        for (name, at, condition) in inline_templates::step_texts(folder) {
            engine.gather_text(
                folder,
                name,
                at,
                condition.then_some(CONDITION),
                &mut sources,
            );
        }
        let items = inline_templates::items(folder);
        let (expected, literal) = gate_texts::expectations(folder, |name, word| {
            NAMES.contains(&word) || items.get(name).is_some_and(|items| items.contains(word))
        });
        for (name, at) in expected {
            engine.gather_text(folder, name, &at, None, &mut sources);
        }
        let texts = sources.clone();
        engine.compile(sources, &mut findings);
        engine.look_up_names(folder, &mut findings);
        engine.look_up_kinds(&texts);
        findings.extend(literal);
        let used = engine.texts.values().flat_map(|text| &text.uses);
        let listed = inline_templates::paths(folder).map(Clause::root);
        engine.reads = used
            .map(String::as_str)
            .chain(listed)
            .map(str::to_owned)
            .collect();
        // Others have a variable of their own with this name, or only the word.
        let reads = |name: &str| engine.uses(name).any(|own| own == "offers");
        let reading = texts.iter().filter(|(name, _)| reads(name));
        engine.offers = offered_lists::named(folder, reading.map(|(_, text)| text.as_str()));
        let findings = findings
            .into_iter()
            .map(|f| f.in_component(folder.name()))
            .collect();
        (engine, findings)
    }

    fn gather_files(
        &mut self,
        folder: &Folder,
        sources: &mut BTreeMap<String, String>,
        findings: &mut Findings,
    ) {
        for (name, bytes) in &folder.files {
            if !is_template_file(name) && !is_named(folder, name) {
                continue;
            }
            let Ok(text) = std::str::from_utf8(bytes) else {
                let place = Location::file(folder.path_of(name));
                let message = "the template is not UTF-8 text";
                findings.push(Finding::error(codes::TEMPLATE_SYNTAX, message).at(place));
                continue;
            };
            if let Some(line) = macro_line(text) {
                let place = Location::new(folder.path_of(name), line, 1);
                let message = "templates cannot use Tera's `component` tags";
                let finding = Finding::error(codes::TEMPLATE_SYNTAX, message).at(place);
                findings.push(finding.hint("use `{% include \"part.tera\" %}`"));
                continue;
            }
            self.texts.insert(name.clone(), Text::default());
            sources.insert(name.clone(), text.to_owned());
        }
    }

    fn gather_text(
        &mut self,
        folder: &Folder,
        name: String,
        at: &At<String>,
        frame: Option<Frame>,
        sources: &mut BTreeMap<String, String>,
    ) {
        let mut text = Text {
            origin: Some(Origin {
                place: folder.place(at),
                before: frame.map_or(0, |frame| frame.before.len()),
                value: at.value.clone(),
                written: folder
                    .files
                    .get("component.yaml")
                    .cloned()
                    .unwrap_or_default(),
            }),
            ..Text::default()
        };
        if let Some(frame) = frame {
            let source = format!("{}{}{}", frame.before, at.value, frame.after);
            sources.insert(name.clone(), source);
        } else if (at.contains("{{") || at.contains("{%")) && macro_line(at).is_none() {
            sources.insert(name.clone(), at.value.clone());
        } else {
            text.plain = Some(at.value.clone());
        }
        self.texts.insert(name, text);
    }

    /// Tera resolves includes when templates are added, so all are added in one call. One broken
    /// template makes the call fail: it is reported and removed, and the call repeated.
    fn compile(&mut self, mut sources: BTreeMap<String, String>, findings: &mut Findings) {
        while let Err(error) = self.tera.add_raw_templates(sources.iter()) {
            let broken = match error.kind() {
                ErrorKind::SyntaxError(report) => report.filename().to_owned(),
                _ => String::new(),
            };
            let known = sources.remove(&broken).is_some();
            if known || findings.is_empty() {
                findings.push(self.finding(codes::TEMPLATE_SYNTAX, &broken, &error));
            }
            if !known {
                break;
            }
        }
    }

    fn look_up_names(&mut self, folder: &Folder, findings: &mut Findings) {
        let items = inline_templates::items(folder);
        let names: Vec<String> = self.texts.keys().cloned().collect();
        for name in names {
            let Ok(used) = self.tera.get_template_variables(&name) else {
                continue;
            };
            let used: BTreeSet<String> = used.into_iter().map(str::to_owned).collect();
            let item = items.get(&name);
            for unknown in &used {
                let is_known = names_for(&name).any(|known| known == unknown)
                    || item.is_some_and(|items| items.contains(unknown))
                    || (item.is_none() && is_template_file(&name) && is_part(&items, unknown));
                if !is_known {
                    findings.push(self.unknown_name(&name, unknown, item));
                }
            }
            if let Some(text) = self.texts.get_mut(&name) {
                text.uses = used;
            }
        }
    }

    fn look_up_kinds(&mut self, sources: &BTreeMap<String, String>) {
        let is_reading = |name: &str| self.uses(name).any(|used| used == "definitions");
        let reading = sources.iter().filter(|(name, _)| is_reading(name));
        let reading: Vec<(&String, &String)> = reading.collect();
        let kinds = |source| offered_lists::keys_below("definitions", source);
        let of_all = reading.iter().flat_map(|(_, source)| kinds(source));
        let of_all: Option<BTreeSet<String>> = of_all.collect();
        for (name, source) in reading {
            let has_parts = source.contains("include") || source.contains("extends");
            if let Some(text) = self.texts.get_mut(name) {
                text.kinds = if has_parts {
                    of_all.clone()
                } else {
                    kinds(source).collect()
                };
            }
        }
    }

    /// The files behind a value that a template uses. Of `definitions`, only the kinds that it
    /// names count.
    pub(super) fn sources<'s>(&self, template: &str, value: &'s Named) -> Vec<&'s Arc<str>> {
        let named = self.texts.get(template).and_then(|it| it.kinds.as_ref());
        let Some(named) = named.filter(|_| !value.kinds.is_empty()) else {
            return value.files.iter().collect();
        };
        let kinds = named.iter().filter_map(|kind| value.kinds.get(kind));
        kinds
            .flat_map(BTreeMap::values)
            .flat_map(|files| files.iter())
            .collect()
    }

    fn unknown_name(&self, name: &str, unknown: &str, item: Option<&BTreeSet<String>>) -> Finding {
        let own = item.into_iter().flatten().map(String::as_str);
        let mut all: Vec<&str> = names_for(name).collect();
        all.extend(own);
        let hint = nearest(unknown, all.iter().copied()).map_or_else(
            || format!("use one of: {}", all.join(", ")),
            |near| format!("did you mean `{near}`?"),
        );
        let whom = if inline_templates::is_offer(name) {
            "`offers`"
        } else {
            "templates"
        };
        Finding::error(
            codes::UNKNOWN_NAME,
            format!("there is no value `{unknown}` for {whom}"),
        )
        .at(self.place(name, 1, 0))
        .hint(hint)
    }

    /// The lists of `offers` that the templates name; `None`: perhaps all.
    pub(super) fn offers(&self) -> Option<&BTreeSet<String>> {
        self.offers.as_ref()
    }

    /// Whether the component uses this top-level name anywhere.
    pub(super) fn reads(&self, name: &str) -> bool {
        self.reads.contains(name)
    }

    /// The top-level names that a template uses, with those of its includes.
    pub(super) fn uses(&self, name: &str) -> impl Iterator<Item = &str> {
        let uses = self.texts.get(name).map(|text| &text.uses);
        uses.into_iter().flatten().map(String::as_str)
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.texts.contains_key(name)
    }

    pub(super) fn render(&self, name: &str, context: &Context) -> Result<String, Finding> {
        if let Some(plain) = self.texts.get(name).and_then(|text| text.plain.as_ref()) {
            return Ok(plain.clone());
        }
        let mut output = Capped::default();
        match self.tera.render_to(name, context, &mut output) {
            Ok(()) => String::from_utf8(output.bytes).map_err(|_| {
                Finding::error(codes::TEMPLATE_FAILED, "the output is not UTF-8 text")
                    .at(self.place(name, 0, 0))
            }),
            Err(_) if output.full => {
                let message = format!("the template wrote more than {MAX_OUTPUT} bytes");
                Err(Finding::error(codes::TOO_LARGE, message).at(self.place(name, 0, 0)))
            }
            Err(error) => Err(self.finding(codes::TEMPLATE_FAILED, name, &error)),
        }
    }

    /// Whether a condition holds; true where there is none.
    pub(super) fn holds(&self, name: &str, context: &Context) -> Result<bool, Finding> {
        if !self.texts.contains_key(name) {
            return Ok(true);
        }
        Ok(self.render(name, context)? == "true")
    }

    fn finding(
        &self,
        code: windlass_model::codes::Code,
        name: &str,
        error: &tera::Error,
    ) -> Finding {
        match error.kind() {
            ErrorKind::SyntaxError(report) | ErrorKind::RenderingError(report) => {
                let span = report.span();
                let place = self.place(report.filename(), span.start_line, span.start_col);
                let message = report.message().trim_end_matches('.').to_owned();
                Finding::error(code, message).at(place)
            }
            other => {
                let message = other.to_string();
                let message = message.lines().next().unwrap_or_default().to_owned();
                Finding::error(code, message).at(self.place(name, 0, 0))
            }
        }
    }

    /// Where a template's line (from 1) and column (from 0) are in the repository.
    fn place(&self, name: &str, line: usize, column: usize) -> Location {
        let small = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
        let Some(origin) = self.texts.get(name).and_then(|text| text.origin.as_ref()) else {
            let file = match name {
                "" => self.folder.clone(),
                name => format!("{}/{name}", self.folder),
            };
            let column = if line == 0 { 0 } else { small(column) + 1 };
            return Location::new(file, small(line), column);
        };
        let start = &origin.place;
        let written = std::str::from_utf8(&origin.written).unwrap_or_default();
        let column = if line > 1 {
            column
        } else {
            column.saturating_sub(origin.before)
        };
        let from = (start.line, start.column);
        let (line, column) = within(written, from, &origin.value, line, column);
        Location::new(&start.file, line, column)
    }
}

/// The names that a text may use besides its items.
fn names_for(text: &str) -> impl Iterator<Item = &'static str> + use<> {
    let is_offer = inline_templates::is_offer(text);
    let is_gate = inline_templates::is_gate(text);
    let all = NAMES.into_iter();
    let all = all.filter(move |name| !(is_gate && *name == "gates"));
    all.filter(move |name| !(is_offer && NOT_IN_OFFERS.contains(name)))
}

fn is_template_file(name: &str) -> bool {
    name.ends_with(".tera")
}

fn is_named(folder: &Folder, name: &str) -> bool {
    let mut files = folder.definition.files.iter();
    files.any(|file| file.template.as_ref().is_some_and(|at| at.as_str() == name))
}

/// A template that no file names is a part for includes, so it may use the item of any file.
fn is_part(items: &BTreeMap<String, BTreeSet<String>>, name: &str) -> bool {
    items.values().any(|items| items.contains(name))
}

/// The line of the first `component` tag. Those can call themselves, and Tera sets no limit.
fn macro_line(text: &str) -> Option<u32> {
    let mut from = 0;
    while let Some(found) = text[from..].find("{%") {
        let start = from + found;
        from = start + 2;
        let tag = text[from..].trim_start_matches('-').trim_start();
        if tag.starts_with("component") {
            let line = 1 + text[..start].matches('\n').count();
            return Some(u32::try_from(line).unwrap_or(u32::MAX));
        }
    }
    None
}

/// Stops a template that writes without end.
#[derive(Default)]
struct Capped {
    bytes: Vec<u8>,
    full: bool,
}

impl Write for Capped {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.bytes.len() + bytes.len() > MAX_OUTPUT {
            self.full = true;
            return Err(io::Error::from(io::ErrorKind::FileTooLarge));
        }
        self.bytes.extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
