//! Tasks and applications, as far as they can be tried without a node.

use std::process::Command;

use windlass_model::gate::Probe;
use windlass_model::ids::NodeName;
use windlass_model::release::ReleaseMeta;
use windlass_render::component::ArgumentError;
use windlass_render::component::{bind_arguments, task_usage};
use windlass_report::report::applications::{ApplicationState, ApplicationTable};
use windlass_report::report::commands::{changes, of_bundle};

use crate::definitions::dns_data::assert_lines;
use crate::definitions::fixture::{Repository, lines};

fn with_keys(keys: &str) -> Repository {
    let text = format!("name: mine\non: all\n{keys}\n");
    Repository::starter().with(&[("components/mine/component.yaml", &text)])
}

fn release(keys: &str, node: &str) -> ReleaseMeta {
    with_keys(keys).bundle().releases[node].meta.clone()
}

#[test]
fn mistakes_are_reported_at_their_line() {
    let cases = [
        ("Logs: { run: x }", "WL290…:4 …name"),
        ("a:\n    run: x\n    late: 1h", "WL290…:6 …needs `at`"),
        ("a: { run: x, turn: true, on_each: true }", "WL290…`turn`"),
        (
            "a: { run: x }\napply: [{ run: x, always: true }]",
            ":5 …`drain`",
        ),
        (
            "a: { run: x, at: daily, input: { run: y } }",
            "WL290…:4 …`input` cannot have `at`",
        ),
        (
            "a: { run: x, input: { run: '{{ secrets.x }}' } }",
            ":4 …cannot use secrets",
        ),
        (
            "a: { run: x, prepare: '{{ secrets.x }}' }",
            ":4 …cannot use secrets",
        ),
        ("a: { run: x, timeout: 0 }", "WL290…:4 …cannot be 0"),
        ("a: { run: x, at: daily, terminal: true }", "WL290…terminal"),
        ("a: { run: x, at: daily, verbatim: true }", "WL290…masked"),
        ("a: { run: x, turn: true, verbatim: true }", "WL290…`turn`"),
        ("a: { run: x, at: '0 4 * * 0' }", "WL290…:4 …calendar"),
        ("a: { run: x, at: \"daily\\nUnit=x\" }", "WL290…calendar"),
        (
            "a:\n    run: x\n    args:\n      PATH: text",
            "WL290…:7 …`PATH`",
        ),
        ("a: { run: x, args: { b: { list: text } } }", "WL290…single"),
        (
            "a:\n    run: x\n    args:\n      b: txet",
            "WL232…:7 …`text`",
        ),
        (
            "a: { run: x, at: daily, args: { b: { type: text, required: true } } }",
            "WL290…required",
        ),
        ("a:\n    run: x\n    on_eahc: true", ":6 …on_each"),
        ("a: { run: '{{ secrets.x }}' }", ":4 …cannot use secrets"),
        ("a: { run: '{{ stack }}' }", ":4 …no value `stack`"),
        ("a: { run: x }\ntaks: {}", ":5 …`tasks`"),
        (
            "a: { run: x }\nwatch: [{ application: a, tcp: { port: 1 } }]",
            "WL291…:5 …needs `command`",
        ),
        (
            "a: { run: x }\nwatch: [{ aplication: a, command: x }]",
            ":5 …`application`",
        ),
    ];
    let found = cases.map(|(task, _)| lines(&with_keys(&format!("tasks:\n  {task}")).render().1));
    for ((task, expected), found) in cases.iter().zip(&found) {
        assert_lines(found, &[expected], task);
    }
}

#[test]
fn arguments_are_bound_by_position_or_name_in_their_normal_form() {
    let keys = "tasks:\n  logs:\n    run: x\n    args:\n      stack: { type: text, required: true }\n      \
                service: text\n      age: { type: duration, unit: s, default: 1m }";
    let mut tasks = release(keys, "vps1").tasks.into_iter();
    let task = tasks.find(|task| task.name.as_str() == "logs").unwrap();
    assert_eq!(
        task_usage(&task),
        "windlass run mine logs STACK [SERVICE] [AGE]"
    );
    let bind = |line: &str| {
        let values = bind_arguments(&task, &Vec::from_iter(line.split(' ').map(str::to_owned)))?;
        Ok(Vec::from_iter(values.into_iter().map(|(_, value)| value)).join("|"))
    };
    assert_eq!(bind("shop"), Ok("shop||60".into()));
    assert_eq!(bind("age=2h web stack=a=b"), Ok("a=b|web|7200".into()));
    assert_eq!(bind(""), Err(ArgumentError::Missing("stack".into())));
    assert_eq!(bind("stak=a"), Err(ArgumentError::Unknown("stak".into())));
    assert_eq!(bind("a b 1 c"), Err(ArgumentError::Surplus("c".into())));
    assert_eq!(
        bind("a age=1 age=2"),
        Err(ArgumentError::Repeated("age".into()))
    );
    assert!(matches!(bind("a b soon"), Err(ArgumentError::Misfit(_))));
}

#[test]
fn only_declared_tasks_are_verbatim_and_a_review_shows_it() {
    let keys = |more: &str| format!("tasks: {{ a: {{ run: x, {more} }} }}");
    for (more, expected) in [
        ("on_each: true", false),
        ("verbatim: true", true),
        ("terminal: true", true),
    ] {
        let mut tasks = release(&keys(more), "vps1").tasks.into_iter();
        let task = tasks.find(|task| task.id() == "mine.a").unwrap();
        assert_eq!(task.is_verbatim(), expected, "{more}");
    }
    let [old, new] = ["verbatim: false", "verbatim: true"].map(|it| with_keys(&keys(it)).bundle());
    let found = format!("{:?}", changes(&of_bundle(&old), &of_bundle(&new)));
    assert!(found.contains("verbatim"), "{found}");
}

#[test]
fn a_changed_task_is_reviewed_and_rolled_to_the_nodes_that_have_it() {
    let with_run = |run: &str| {
        let task = format!("tasks: {{ gc: {{ run: {run}, when: node.name == 'vps1' }} }}");
        with_keys(&task).bundle()
    };
    let (none, old, new) = (with_keys("").bundle(), with_run("one"), with_run("two"));
    let digests = |node: &str| [&none, &old, &new].map(|it| it.releases[node].meta.digest);
    let [without, before, after] = digests("vps1");
    assert!(without != before && before != after);
    assert_eq!(digests("vps2"), [digests("vps2")[0]; 3]);

    let found = changes(&of_bundle(&old), &of_bundle(&new));
    let [change] = found.as_slice() else {
        panic!("{found:#?}");
    };
    assert_eq!(change.label, "windlass run mine gc");
    assert_eq!(change.due(), "a task of mine");
    assert!(change.diff.as_ref().unwrap().contains("-one\n+two"));
}

#[test]
fn keys_of_watch_that_do_not_fit_are_reported_at_their_line() {
    for (entry, expected) in [
        ("value: a, tcp: { port: 1 }", "WL291…:3 …needs `command`"),
        ("value: a, application: b, command: x", "WL291…:3 …combined"),
        ("unit: bytes, command: x", "WL291…:3 …needs `value`"),
        ("link: true, command: x", "WL291…:3 …needs `each`"),
        ("value: a, unit: byte, command: x", ":3 …bytes"),
    ] {
        let found = lines(&with_keys(&format!("watch: [{{ {entry} }}]")).render().1);
        assert_lines(&found, &[expected], entry);
    }
}

/// Runs the probe as the agent does, with both outputs in one.
fn probed(command: &str) -> ApplicationState {
    let keys = format!(
        "vars: {{ names: [shop] }}\nwatch:\n  - each: name in vars.names\n    \
         application: '{{{{ name }}}}'\n    command: |\n      {command}"
    );
    let release = release(&keys, "vps1");
    let gate = &release.component(&"mine".parse().unwrap()).unwrap().watch[0];
    assert_eq!(gate.watch.application.as_deref(), Some("shop"));
    let Probe::Command { run, .. } = &gate.probe else {
        panic!("no command");
    };
    let script = format!("exec 2>&1\n{run}");
    let output = Command::new("sh").args(["-euc", &script]).output().unwrap();
    ApplicationState::of_probe(
        output.status.code(),
        &String::from_utf8_lossy(&output.stdout),
    )
}

#[test]
fn an_application_reports_its_version_on_standard_output() {
    let cases = [
        (
            "echo a; echo shop:1.4; printf noise >&2",
            "shop:1.4 healthy",
            None,
        ),
        (
            "echo '1.4: web: exited'; false; echo 2",
            "1.4 unhealthy",
            Some("web: exited"),
        ),
        (
            "echo 'no docker' >&2; exit 3",
            "unhealthy",
            Some("no docker"),
        ),
        (r"printf '\033[2J'", r"\u{1b}[2J healthy", None),
    ];
    for (command, words, reason) in cases {
        let state = probed(command);
        assert_eq!((&*state.words(), state.reason.as_deref()), (words, reason));
    }
    assert_eq!(probed("seq -s . 500").version.unwrap().chars().count(), 81);
}

#[test]
fn an_application_whose_only_node_is_unreachable_stays_in_the_table() {
    let node: NodeName = "vps1".parse().unwrap();
    let (mut earlier, mut now) = (ApplicationTable::default(), ApplicationTable::default());
    earlier.add("shop", &node, ApplicationState::of_probe(Some(0), ""));
    now.add_unreachable(&[&node], &earlier);
    assert_eq!(now.rows()["shop"][&node], ApplicationState::UNKNOWN);
    assert_eq!((earlier.healthy(), now.healthy()), (1, 0));
}
