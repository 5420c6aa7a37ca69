//! The shell texts that Windlass puts around a component's own: is a member in, and what is left for
//! the next look.

use crate::gate::{Gate, GateScope, Probe};
use crate::ids::{ComponentName, NodeName};
use crate::observed::DueMark;
use crate::release::{Command, Members, STATE_SECONDS};
use crate::render::shell_quote;

/// With this exit status a `once` says "not yet" (`EX_TEMPFAIL`).
pub const NOT_YET: i32 = 75;

/// Defines `says`, which prints the machine's answer, or nothing for silence.
pub(super) fn says(members: &Members) -> String {
    let state = shell_quote(&members.state);
    format!(
        "says() {{ all=$(timeout -k 2 {STATE_SECONDS} sh -eu -c {state} </dev/null) && printf '%s\\n' \"$all\" | tail -n 1 || true; }}\n"
    )
}

/// Holds while the member is in.
pub fn is_in(component: &ComponentName, members: &Members, node: &NodeName) -> Gate {
    let ask = "said=$(says)\necho \"it says ${said:-nothing}\"\ncase $said in in | 'in '*) ;; *) exit 1 ;; esac\n";
    Gate {
        label: format!("{component}: is in on {node}"),
        component: component.clone(),
        probe: Probe::Command {
            run: says(members) + ask,
            timeout: STATE_SECONDS + 5,
        },
        hold: 0,
        deadline: None,
        scope: GateScope::Node,
        needs: Vec::new(),
        before: true,
    }
}

/// Ends well once the member is in. Who is silent is on its way; who says for `settle` seconds that it
/// is not in, is not.
pub fn comes_in(component: &ComponentName, members: &Members) -> Command {
    let wait = format!(
        "since=$(date +%s)
while :; do
    said=$(says 2>/dev/null)
    case $said in in | 'in '*) exit 0 ;; '') since=$(date +%s) ;; esac
    if [ $(($(date +%s) - since)) -gt {} ]; then echo \"it says $said\"; exit 1; fi
    sleep 1
done
",
        members.settle
    );
    Command {
        component: component.clone(),
        label: format!("wait until {component} is in"),
        run: says(members) + &wait,
        timeout: members.deadline,
    }
}

fn mark(component: &ComponentName, due: DueMark) -> String {
    let folder = format!("\"${{WINDLASS_ROOT:-/var/lib/windlass}}/components/{component}\"");
    let file = format!("{folder}/due-{}", due.word());
    format!("mkdir -p {folder}\n: >{file}\nsync {file}\n")
}

/// Stands in a turn for commands that cannot run yet: a later look finds the mark.
pub fn later(component: &ComponentName, due: DueMark, label: String) -> Command {
    Command {
        component: component.clone(),
        label,
        run: mark(component, due),
        timeout: STATE_SECONDS,
    }
}

/// A `once` as a turn runs it: "not yet" is no failure, and leaves a mark.
pub fn once(command: &Command) -> Command {
    let (run, mark) = (
        shell_quote(&command.run),
        mark(&command.component, DueMark::Once),
    );
    Command {
        run: format!(
            "code=0\nsh -eu -c {run} || code=$?\n[ \"$code\" = {NOT_YET} ] || exit \"$code\"\n{mark}"
        ),
        ..command.clone()
    }
}
