//! The shell texts that Windlass puts around a component's own: is a member in, and what is left for
//! the next membership check.

use windlass_model::gate::{Gate, GateScope, Probe, WatchOptions};
use windlass_model::ids::{ComponentName, Digest, NodeName};
use windlass_model::release::{Command, Directives, Members, STATE_SECONDS, Script};
use windlass_model::shell::shell_quote;

use crate::observed::DueMark;

/// With this exit status a `once` says "not yet" (`EX_TEMPFAIL`).
pub(crate) const NOT_YET: i32 = 75;

/// Ends a script whose member is not in.
const NOT_IN: &str = r#"echo "the node is not an active member (state: ${said:-unknown})"; exit 1"#;

/// Defines `says`, which prints the machine's answer, or nothing for silence.
pub(super) fn says(members: &Members) -> String {
    let state = shell_quote(&members.state.to_string());
    format!(
        "says() {{ all=$(timeout -k 2 {STATE_SECONDS} sh -eu -c {state} </dev/null) && printf '%s\\n' \"$all\" | tail -n 1 || true; }}\n"
    )
}

/// Holds while the member is in.
pub fn is_in(component: &ComponentName, members: &Members, node: &NodeName) -> Gate {
    let ask = format!("said=$(says)\ncase $said in in | 'in '*) exit 0 ;; esac\n{NOT_IN}\n");
    Gate {
        label: format!("{component}: membership on {node}"),
        component: component.clone(),
        probe: Probe::Command {
            run: says(members) + &ask,
            timeout: STATE_SECONDS + 5,
        },
        hold: 0,
        deadline: None,
        scope: GateScope::Node,
        needs: Vec::new(),
        before: true,
        watch: WatchOptions::default(),
    }
}

/// Ends well once the member is in. Who is silent is on its way; who says for `settle` seconds that it
/// is not in, is not.
pub(crate) fn comes_in(component: &ComponentName, members: &Members) -> Command {
    let wait = format!(
        "since=$(date +%s)
while :; do
    said=$(says 2>/dev/null)
    case $said in in | 'in '*) exit 0 ;; '') since=$(date +%s) ;; esac
    if [ $(($(date +%s) - since)) -gt {} ]; then {NOT_IN}; fi
    sleep 1
done
",
        members.settle
    );
    Command {
        component: component.clone(),
        label: format!("wait until {component} is up"),
        run: (says(members) + &wait).into(),
        timeout: members.deadline,
    }
}

fn mark_folder(component: &ComponentName) -> String {
    format!("\"${{WINDLASS_ROOT:-/var/lib/windlass}}/components/{component}\"")
}

/// As a word for the shell.
pub(super) fn mark_file(component: &ComponentName, due: DueMark) -> String {
    format!("{}/due-{}", mark_folder(component), due.word())
}

/// Lists, as digests of labels, the site gates that judge the component's deferred actions.
pub(super) fn awaited_gates_file(component: &ComponentName) -> String {
    format!("{}/awaited-gates", mark_folder(component))
}

/// Stands in a turn for site gates that cannot pass before the component's deferred actions.
pub(crate) fn await_gates(component: &ComponentName, labels: &[&str]) -> Command {
    let (folder, file) = (mark_folder(component), awaited_gates_file(component));
    let digests = labels.iter().map(|label| Digest::of(label.as_bytes()));
    let digests: Vec<String> = digests.map(|digest| digest.to_string()).collect();
    Command {
        component: component.clone(),
        label: format!("after the last turn: the sites of {component} are probed"),
        run: format!(
            "mkdir -p {folder}\nprintf '%s\\n' {} >>{file}\nsort -u -o {file} {file}\nsync {file}\n",
            digests.join(" ")
        ).into(),
        timeout: STATE_SECONDS,
    }
}

fn mark(component: &ComponentName, due: DueMark) -> String {
    let (folder, file) = (mark_folder(component), mark_file(component, due));
    format!("mkdir -p {folder}\n: >{file}\nsync {file}\n")
}

/// Whether these commands leave the component's actions for a later membership check.
pub(crate) fn defers(commands: &[Command], component: &ComponentName) -> bool {
    let mark = mark(component, DueMark::Apply);
    commands.iter().any(|command| command.run.body == mark)
}

/// Removes the marks that these commands may leave for the component, if there are any.
pub(crate) fn unmark(commands: &[Command], component: &ComponentName) -> Option<Command> {
    let folder = mark_folder(component);
    let marks = commands
        .iter()
        .any(|command| command.run.body.contains(&folder));
    let [apply, once] = [DueMark::Apply, DueMark::Once].map(|due| mark_file(component, due));
    marks.then(|| Command {
        component: component.clone(),
        label: format!("cancel the deferred actions of {component}"),
        run: format!("rm -f {apply} {once} {}\n", awaited_gates_file(component)).into(),
        timeout: STATE_SECONDS,
    })
}

/// Stands in a turn for commands that cannot run yet: a later check finds the mark.
pub fn later(component: &ComponentName, due: DueMark, label: String) -> Command {
    Command {
        component: component.clone(),
        label,
        run: mark(component, due).into(),
        timeout: STATE_SECONDS,
    }
}

/// A `once` as a turn runs it: "not yet" is no failure, and leaves a mark.
pub fn once(command: &Command) -> Command {
    let (run, mark) = (
        shell_quote(&command.run.to_string()),
        mark(&command.component, DueMark::Once),
    );
    let directives = Directives {
        first: false,
        ..command.run.directives.clone()
    };
    let body = format!(
        "code=0\nsh -eu -c {run} || code=$?\n[ \"$code\" = {NOT_YET} ] || exit \"$code\"\n{mark}"
    );
    Command {
        run: Script { directives, body },
        ..command.clone()
    }
}

/// An action as a rollback runs it: "not yet" leaves a mark, instead of a stuck node. Its text stays
/// unquoted, because the units that it names are read from it.
pub fn undo_or_later(command: &Command) -> Command {
    let mark = mark(&command.component, DueMark::Apply);
    let on_exit = shell_quote(&format!(
        "if [ $? = {NOT_YET} ] && [ -e \"$WINDLASS_WAIT\" ]; then\n{mark}exit 0\nfi"
    ));
    let Script { directives, body } = command.run.clone();
    let body = format!("trap {on_exit} EXIT\n(\n{body}\n)\n");
    Command {
        run: Script { directives, body },
        ..command.clone()
    }
}

/// A `once` that leaves a mark after any failure.
pub(crate) fn once_or_later(command: &Command) -> Command {
    let run = shell_quote(&command.run.to_string());
    let mark = mark(&command.component, DueMark::Once);
    Command {
        run: format!("if sh -eu -c {run}; then exit 0; fi\n{mark}").into(),
        ..command.clone()
    }
}
