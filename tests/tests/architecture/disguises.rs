//! Some data is stored in the form of something else, because digests cover those bytes. Only the
//! file that converts such a form may know it.

use super::sources::{Module, Sources};

/// What shows that a file knows a form.
#[derive(Debug)]
enum Sign {
    /// Part of a string literal.
    Text(&'static str),
    Name(&'static str),
    /// The end of a path.
    Path(&'static str),
}

use Sign::{Name, Path, Text};

const GATE: &str = "model/src/stored/gate.rs";
const INSTANCE: &str = "model/src/gate/instance.rs";
const WATCH: &str = "model/src/stored/watch.rs";
const SCRIPT: &str = "model/src/stored/script.rs";
const TASKS: &str = "model/src/stored/tasks.rs";
const ENTRIES: &str = "model/src/stored/source_entries.rs";
const PLAN: &str = "engine/src/stored/plan.rs";
const CARRIERS: &[&str] = &[ENTRIES, PLAN, "model/src/stored/release.rs"];

/// The data, a sign of its form, and the files that have that sign.
const FORMS: &[(&str, Sign, &[&str])] = &[
    ("remote probe", Text("# remote probe"), &[GATE]),
    ("instance probe", Text("| grep -Ex "), &[INSTANCE]),
    ("instance probe", Text("--connect-to '::"), &[INSTANCE]),
    ("watch options", Text("# windlass watch"), &[WATCH]),
    ("application name", Text("# application:"), &[WATCH]),
    ("action flags", Text("# windlass:"), &[SCRIPT]),
    ("baseline", Text("# baseline"), &[PLAN]),
    ("tasks", Text("windlass-tasks"), &[TASKS]),
    ("source entries", Text("\0extension"), &[ENTRIES]),
    ("source entries", Name("SourceEntries"), CARRIERS),
    // These paths name the derived code, which leaves out the skipped fields.
    ("gate", Path("Gate::deserialize"), &[]),
    ("release", Path("ReleaseMeta::deserialize"), &[]),
    ("plan", Path("Plan::deserialize"), &[]),
    ("command diff", Path("CommandDiff::deserialize"), &[]),
];

impl Sign {
    fn is_in(&self, file: &Module) -> bool {
        match *self {
            Text(text) => file.strings.iter().any(|string| string.contains(text)),
            // A folder's list of modules names what it re-exports.
            Name(name) => file.names.contains(name) && !file.path.ends_with("/stored/mod.rs"),
            Path(end) => {
                let end: Vec<String> = end.split("::").map(str::to_owned).collect();
                file.paths.iter().any(|path| path.ends_with(&end))
            }
        }
    }
}

fn leaks(file: &Module) -> Vec<(&'static str, &'static Sign)> {
    FORMS
        .iter()
        .filter(|(_, sign, homes)| !homes.contains(&file.path.as_str()) && sign.is_in(file))
        .map(|(data, sign, _)| (*data, sign))
        .collect()
}

pub(super) fn only_its_decoder_knows_a_stored_form() {
    let mut found = Vec::new();
    for file in Sources::product().files() {
        for (data, sign) in leaks(file) {
            found.push(format!("{} knows the form of {data}: {sign:?}", file.path));
        }
    }
    assert!(
        found.is_empty(),
        "use the fields, and leave the form to serde: {found:#?}"
    );
}

/// Otherwise a rule would guard nothing after a rename.
pub(super) fn each_decoder_has_its_signs() {
    for (_, sign, homes) in FORMS {
        for home in *homes {
            let file = Sources::product().files().find(|file| file.path == *home);
            assert!(sign.is_in(file.expect(home)), "{home} lacks {sign:?}");
        }
    }
}

#[test]
fn planted_leaks_are_found() {
    for (data, code) in [
        ("remote probe", "run.starts_with(\"# remote probe: \")"),
        ("instance probe", "run.split(\" | grep -Ex \")"),
        ("watch options", "format!(\"# windlass watch: {json}\")"),
        ("application name", "run.contains(\"# application: \")"),
        ("action flags", "run.contains(\"# windlass: always\")"),
        ("tasks", "name != \"windlass-tasks\""),
        (
            "source entries",
            "SourceEntries::take_from(&mut plan.sources)",
        ),
        ("plan", "Plan::deserialize(&value)"),
    ] {
        let source = format!("fn planted() {{ {code} }}");
        let file = Module::parse("service/src/planted.rs".to_owned(), &source);
        let found = Vec::from_iter(leaks(&file).into_iter().map(|(data, _)| data));
        assert_eq!(found, [data], "{code}");
    }
}
