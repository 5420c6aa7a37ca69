//! Renders a component's commands to shell text. A node may go back to a release long after the
//! repository has changed, so nothing is left to be looked up later.

use std::collections::BTreeMap;

use tera::Context;
use windlass_model::codes::components as codes;
use windlass_model::finding::{Finding, Findings};
use windlass_model::ids::ComponentName;
use windlass_model::release::{
    Apply, Check, Command, Directives, Members, Question, ReleaseComponent, Script,
};
use windlass_model::shell::shell_quote;
use windlass_model::yaml::At;

use super::context::Scope;
use super::each::EachLoop;
use super::engine::Engine;
use super::inputs::Inputs;
use super::{fetched, scripts};
use crate::component::Folder;
use crate::component::actions::{Action, CheckEntry, QuestionEntry};
use crate::component::members::MembersEntry;
use crate::component::validate::{bad_glob, bad_unit};

type UnitScript = fn(&str) -> String;

pub(super) struct Commands<'a> {
    folder: &'a Folder,
    engine: &'a Engine,
    scope: &'a Scope,
    context: &'a Context,
    inputs: &'a Inputs<'a>,
}

/// The units that a component names on one node, each at the place of its template.
pub(super) struct NamedUnits {
    pub(super) own: Vec<At<String>>,
    /// Those that its actions restart or stop.
    pub(super) interrupted: Vec<At<String>>,
}

impl<'a> Commands<'a> {
    pub(super) fn new(
        folder: &'a Folder,
        engine: &'a Engine,
        (scope, context): (&'a Scope, &'a Context),
        inputs: &'a Inputs<'a>,
    ) -> Self {
        Self {
            folder,
            engine,
            scope,
            context,
            inputs,
        }
    }

    pub(super) fn component(&self) -> Result<(ReleaseComponent, NamedUnits), Findings> {
        let own = &self.folder.definition;
        let plain = |values: &[At<String>]| values.iter().map(|at| at.value.clone()).collect();
        let mut findings = Findings::default();
        let mut checks = Vec::new();
        for (index, check) in own.checks.iter().enumerate() {
            checks.extend(kept(self.check(index, check), &mut findings).flatten());
        }
        let takeover = own.takeover.iter().enumerate();
        let takeover = takeover
            .filter_map(|(index, it)| kept(self.question(index, it), &mut findings))
            .collect();
        let mut units = NamedUnits {
            own: kept(self.units(), &mut findings).unwrap_or_default(),
            interrupted: Vec::new(),
        };
        let [apply, drain, undrain, remove, bootstrap] =
            own.action_lists().map(|(list, actions)| {
                let mut all = Vec::new();
                for (index, action) in actions.iter().enumerate() {
                    let rendered = self.repeated(list, index, action, &mut units.interrupted);
                    all.extend(kept(rendered, &mut findings).into_iter().flatten());
                }
                all
            });
        let commands = |all: Vec<Apply>| all.into_iter().map(|it| it.command).collect();
        let bootstrap = commands(bootstrap);
        let members = own.members.as_ref();
        let members = members.and_then(|it| kept(self.members(it, bootstrap), &mut findings));
        if findings.has_errors() {
            return Err(findings
                .into_iter()
                .map(|found| found.in_component(self.folder.name()))
                .collect());
        }
        let mut packages: Vec<String> = plain(&own.packages);
        packages.extend(fetched::packages(&own.files).into_iter().map(str::to_owned));
        let component = ReleaseComponent {
            name: own.name.value.clone(),
            packages,
            checks,
            apply,
            drain: commands(drain),
            undrain: commands(undrain),
            remove: commands(remove),
            units: plain(&units.own),
            takeover,
            members,
            needs: Vec::new(),
            watch: Vec::new(),
        };
        Ok((component, units))
    }

    fn members(&self, entry: &MembersEntry, bootstrap: Vec<Command>) -> Result<Members, Finding> {
        let mut texts = BTreeMap::new();
        for (key, _) in entry.texts() {
            texts.insert(key, self.render(&format!("members.{key}"))?);
        }
        let run = |key| Some(scripts::brought(self.folder, texts.get(key)?.clone()));
        let command = |key| Some(self.command(String::from(key), run(key)?, entry.deadline.get()));
        let after = self.folder.definition.after.iter();
        let directives = Directives {
            reapply: entry.reapply,
            parallel: entry.parallel,
            parallel_bootstrap: entry.parallel_bootstrap,
            ..Directives::default()
        };
        let body = run("state").unwrap_or_default();
        Ok(Members {
            state: Script { directives, body },
            address: texts.get("address").map_or("", |own| own.trim()).to_owned(),
            bootstrap,
            invite: command("invite"),
            join: command("join"),
            forget: command("forget"),
            settle: entry.settle.get(),
            deadline: entry.deadline.get(),
            after: after
                .map(|name| name.value.clone())
                .chain(self.preceding())
                .collect(),
        })
    }

    /// What precedes it or something that it comes after, as a mesh precedes the firewall.
    fn preceding(&self) -> impl Iterator<Item = ComponentName> {
        let own = &self.folder.definition;
        let is_later = |name: &At<ComponentName>| *name == own.name || own.after.contains(name);
        let all = self.inputs.components.iter();
        all.filter(move |other| other.definition.precedes.iter().any(is_later))
            .map(|other| other.name().clone())
    }

    fn question(&self, index: usize, question: &QuestionEntry) -> Result<Question, Finding> {
        let run = self.render(&format!("takeover[{index}].run"))?;
        let label = question.label.clone().unwrap_or_else(|| first_line(&run));
        let given = match &question.given {
            Some(_) => self.render(&format!("takeover[{index}].given"))?,
            None => String::new(),
        };
        let when = question.when.iter().flat_map(|at| at.value.iter().cloned());
        Ok(Question {
            scripts: scripts::named(self.folder, &run),
            given,
            when: when.collect(),
            command: self.command(label, run, question.timeout.get()),
        })
    }

    fn command(&self, label: String, run: impl Into<Script>, timeout: u32) -> Command {
        Command {
            component: self.folder.name().clone(),
            label,
            run: run.into(),
            timeout,
        }
    }

    fn check(&self, index: usize, check: &CheckEntry) -> Result<Option<Check>, Finding> {
        if !self
            .engine
            .holds(&format!("checks[{index}].when"), self.context)?
        {
            return Ok(None);
        }
        let run = self.render(&format!("checks[{index}].run"))?;
        let label = check.label.clone().unwrap_or_else(|| first_line(&run));
        let scripts = scripts::named(self.folder, &run);
        Ok(Some(Check {
            command: self.command(label, run, check.timeout.get()),
            fail_on: check.fail_on.as_ref().map(|at| at.value.clone()),
            finding: check.finding.as_ref().map(|at| at.value.clone()),
            on: check.on,
            scripts,
        }))
    }

    /// Calls `make` once for each item, with commands that see it; without `each`, once.
    fn for_each<T>(
        &self,
        entry: &str,
        each: Option<&At<String>>,
        mut make: impl FnMut(&Commands<'_>) -> Result<T, Finding>,
    ) -> Result<Vec<T>, Finding> {
        let Some(each) = each else {
            return Ok(vec![make(self)?]);
        };
        let snapshot = self.inputs.snapshot;
        let each_loop = EachLoop {
            scope: self.scope,
            folder: self.folder,
            engine: self.engine,
            snapshot,
        };
        let items = each_loop.items(entry, each)?.into_iter();
        items
            .map(|item| {
                let mut context = self.context.clone();
                item.add_to(&mut context);
                let commands = Commands {
                    context: &context,
                    ..*self
                };
                make(&commands).map_err(|finding| item.blame(snapshot, finding))
            })
            .collect()
    }

    fn units(&self) -> Result<Vec<At<String>>, Finding> {
        let mut units = Vec::new();
        for (index, unit) in self.folder.definition.units.iter().enumerate() {
            let entry = format!("units[{index}]");
            let named = self.for_each(&entry, unit.each.as_ref(), |of| {
                let holds = of.engine.holds(&format!("{entry}.when"), of.context)?;
                let name = || of.checked(&format!("{entry}.name"), &unit.name, bad_unit);
                holds.then(name).transpose()
            })?;
            for name in named.into_iter().flatten() {
                if unit.each.is_none() || !units.contains(&name) {
                    units.push(name);
                }
            }
        }
        match &self.folder.definition.members {
            Some(members) if units.is_empty() => {
                let message = "`units` names no unit on this member";
                Err(Finding::error(codes::BAD_COMPONENT_VALUE, message)
                    .at(self.folder.place(&members.state))
                    .hint("name its service there: a member that fails to join is stopped"))
            }
            _ => Ok(units),
        }
    }

    /// Renders a text that must have a certain form.
    fn checked(
        &self,
        name: &str,
        written: &At<String>,
        problem: fn(&str) -> Option<Finding>,
    ) -> Result<At<String>, Finding> {
        let text = self.render(name)?;
        match problem(&text) {
            Some(finding) => Err(finding.at(self.folder.place(written))),
            None => Ok(written.with(text)),
        }
    }

    fn repeated(
        &self,
        list: &str,
        index: usize,
        action: &Action,
        interrupted: &mut Vec<At<String>>,
    ) -> Result<Vec<Apply>, Finding> {
        let entry = format!("{list}[{index}]");
        self.for_each(&entry, action.each.as_ref(), |of| {
            let globs = action.globs().iter().enumerate().map(|(number, glob)| {
                Ok(of
                    .checked(&format!("{entry}.when[{number}]"), glob, bad_glob)?
                    .value)
            });
            Ok(Apply {
                when: globs.collect::<Result<_, Finding>>()?,
                alone: action.alone.value,
                once: action.is_once(),
                command: of.action(&entry, action, interrupted)?,
            })
        })
    }

    fn action(
        &self,
        entry: &str,
        action: &Action,
        interrupted: &mut Vec<At<String>>,
    ) -> Result<Command, Finding> {
        let verbs: [(_, _, UnitScript); 4] = [
            ("reload", &action.reload, reload),
            ("restart", &action.restart, restart),
            ("start", &action.start, start),
            ("stop", &action.stop, stop),
        ];
        let mut verbs = verbs.into_iter();
        let verb = verbs.find_map(|(verb, unit, script)| Some((verb, unit.as_ref()?, script)));
        let (words, mut run) = if let Some((verb, unit, script)) = verb {
            let unit = self.checked(&format!("{entry}.{verb}"), unit, bad_unit)?;
            if action.restart.is_some() || action.stop.is_some() {
                interrupted.push(unit.clone());
            }
            (format!("{verb} {unit}"), script(&unit))
        } else {
            let run = self.render(&format!("{entry}.run"))?;
            (first_line(&run), scripts::brought(self.folder, run))
        };
        let label = match action.label_template() {
            Some(_) => first_line(&self.render(&format!("{entry}.label"))?),
            None => action.label.as_deref().cloned().unwrap_or(words),
        };
        if action.verify.is_some() {
            let verify = self.render(&format!("{entry}.verify"))?;
            let verify = scripts::brought(self.folder, verify);
            let (verify, label) = (shell_quote(&verify), shell_quote(&label));
            // A shell of its own: `set -e` has no effect in a command whose failure is handled.
            run = format!(
                "sh -eu -c {}\nsh -eu -c {verify} || {{ echo \"verify failed after \"{label} >&2; exit 1; }}\n",
                shell_quote(&run)
            );
        }
        let directives = Directives {
            first: action.is_first(),
            always: action.always.value,
            finding: action.finding.as_ref().map(|at| at.value.clone()),
            ..Directives::default()
        };
        let script = Script {
            directives,
            body: run,
        };
        Ok(self.command(label, script, action.timeout.get()))
    }

    fn render(&self, name: &str) -> Result<String, Finding> {
        self.engine.render(name, self.context).map_err(|finding| {
            let message = self.inputs.materials.scrub(&finding.message);
            Finding { message, ..finding }
        })
    }
}

fn kept<T>(result: Result<T, Finding>, findings: &mut Findings) -> Option<T> {
    result.map_err(|found| findings.push(found)).ok()
}

/// The label of a command that has none of its own.
fn first_line(run: &str) -> String {
    let mut lines = run.lines().map(str::trim);
    let line = lines.find(|line| !line.is_empty() && !line.starts_with('#'));
    let line = line.unwrap_or("nothing");
    if line.chars().count() <= 60 {
        return line.to_owned();
    }
    let start: String = line.chars().take(59).collect();
    format!("{start}…")
}

/// systemd must have read a changed unit before it acts on it. Asking is cheap; reloading all units
/// is not.
fn fresh(unit: &str) -> String {
    format!(
        "if [ \"$(systemctl show --property=NeedDaemonReload --value -- {unit})\" = yes ]; then systemctl daemon-reload; fi\n\
         systemctl is-enabled --quiet -- {unit} || systemctl enable --quiet -- {unit}\n"
    )
}

fn reload(unit: &str) -> String {
    format!(
        "{}if systemctl is-active --quiet -- {unit}; then systemctl reload -- {unit}\n\
         else systemctl reset-failed -- {unit} 2>/dev/null || true; systemctl start -- {unit}; fi\n",
        fresh(unit)
    )
}

fn restart(unit: &str) -> String {
    format!(
        "{}systemctl reset-failed -- {unit} 2>/dev/null || true\nsystemctl restart -- {unit}\n",
        fresh(unit)
    )
}

fn start(unit: &str) -> String {
    format!(
        "{}systemctl reset-failed -- {unit} 2>/dev/null || true\nsystemctl start -- {unit}\n",
        fresh(unit)
    )
}

/// The unit's file is gone already where its component was removed: systemd still runs what it once
/// read, and the link that enabled the unit dangles.
fn stop(unit: &str) -> String {
    format!(
        "if systemctl cat -- {unit} >/dev/null 2>&1; then systemctl disable --quiet --now -- {unit}\n\
         else systemctl disable --quiet -- {unit} 2>/dev/null || true\n\
         case $(systemctl show --property=ActiveState --value -- {unit}) in inactive | failed) ;; *) systemctl stop -- {unit} ;; esac; fi\n"
    )
}
