//! Some data is stored in the form of something else, because released types cannot grow. Only the
//! file that decodes such a form may know it.

use super::sources::{Module, Sources};

/// What shows that a file knows a form.
#[derive(Debug)]
enum Sign {
    /// Part of a string literal.
    Text(&'static str),
    Name(&'static str),
    /// The end of a path.
    Path(&'static str),
    /// A field of a field.
    Field(&'static str),
}

use Sign::{Field, Name, Path, Text};

const PROBE: &str = "model/src/stored/probe.rs";
const REMOTE: &str = "model/src/stored/remote_probe.rs";
const INSTANCE: &str = "model/src/stored/instance_probe.rs";
const WATCH: &str = "model/src/stored/watch_options.rs";
const APPLICATION: &str = "model/src/stored/application.rs";
const SCRIPT: &str = "model/src/stored/script.rs";
const TASKS: &str = "model/src/stored/tasks.rs";
const BASELINE: &str = "engine/src/stored/baseline.rs";
const ROLLING: &str = "engine/src/stored/rolling_task.rs";
const ENTRY: &str = "model/src/stored/extension_entry.rs";
/// The decoder, the source of real records, and two readers of an `EffectsView`.
const RECORDS: &[&str] = &[
    "engine/src/stored/shown.rs",
    "engine/src/effects/records.rs",
    "report/src/report/effects/lines.rs",
    "report/src/report/effects/sets.rs",
];
const CARRIERS: &[&str] = &[
    "model/src/stored/extension.rs",
    "model/src/stored/digest.rs",
    "engine/src/stored/extension.rs",
];

/// The data, a sign of its form, and the files that have that sign.
const FORMS: &[(&str, Sign, &[&str])] = &[
    ("probes", Path("Probe::Command"), &[PROBE]),
    ("remote probe", Text("# remote probe"), &[REMOTE]),
    ("remote probe", Name("RemoteProbe"), &[REMOTE, PROBE]),
    ("instance probe", Text("| grep -Ex "), &[INSTANCE]),
    ("instance probe", Text("--connect-to '::"), &[INSTANCE]),
    ("watch options", Text("# windlass watch"), &[WATCH]),
    ("watch options", Text("nothing to report on"), &[WATCH]),
    ("application name", Text("# application:"), &[APPLICATION]),
    ("action flags", Text("# windlass:"), &[SCRIPT]),
    ("baseline", Text("# baseline"), &[BASELINE]),
    ("baseline", Field("known.gates"), &[BASELINE]),
    ("tasks", Text("windlass-tasks"), &[TASKS]),
    ("rolling task", Name("TASKS_COMPONENT"), &[TASKS, ROLLING]),
    ("shows", Path("PublicThing::Record"), RECORDS),
    ("extensions", Text("\0extension"), &[ENTRY]),
    ("extensions", Name("extension_map"), CARRIERS),
    ("extensions", Name("edit_extension_map"), CARRIERS),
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
            Field(fields) => file.fields.contains(fields),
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
    assert!(found.is_empty(), "use the views in `stored`: {found:#?}");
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
        ("probes", "matches!(p, Probe::Command { timeout: 6, .. })"),
        ("remote probe", "run.starts_with(\"# remote probe: \")"),
        ("instance probe", "run.split(\" | grep -Ex \")"),
        ("watch options", "format!(\"# windlass watch: {json}\")"),
        ("application name", "run.contains(\"# application: \")"),
        ("action flags", "run.contains(\"# windlass: always\")"),
        ("baseline", "plan.known.gates.values()"),
        ("tasks", "name != \"windlass-tasks\""),
        ("rolling task", "state.components.get(TASKS_COMPONENT)"),
        ("shows", "let effects::PublicThing::Record { .. } = what;"),
        ("extensions", "plan.extension_map().len()"),
    ] {
        let source = format!("fn planted() {{ {code} }}");
        let file = Module::parse("service/src/planted.rs".to_owned(), &source);
        let found = Vec::from_iter(leaks(&file).into_iter().map(|(data, _)| data));
        assert_eq!(found, [data], "{code}");
    }
}
