//! `windlass doctor`: checks this machine, the keys and the nodes, so that a missing program or an
//! unusable key is found before a roll needs it.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use futures_util::future::join_all;
use windlass_adapters::check::{Sandbox, SandboxLimits, SandboxUnavailable};
use windlass_adapters::node::Nodes;
use windlass_adapters::secrets::keys::{age_identity, has_terminal};
use windlass_engine::observed::NodeObservation;
use windlass_model::finding::{Finding, Findings};
use windlass_model::ids::NodeName;
use windlass_model::model::Model;
use windlass_model::reason::SecretRemedy;
use windlass_model::release::{Bundle, CheckOn};
use windlass_model::secrets::refusal;
use windlass_operations::console::Console as _;
use windlass_operations::setup::suitability::{self, Suitability};
use windlass_render::check::needed_program;
use windlass_report::report::doctor::{self, DoctorCheck, Examined, Lack, Purpose};
use windlass_report::report::escape::clean;
use windlass_report::report::findings;
use windlass_report::report::message::{Step, Text};
use windlass_service::pipeline::prepare::PreparedCommit;

use super::Exit;
use super::session::Session;

/// What was seen; where it is not fine, also what a person does about it.
type Tried = Result<String, (String, Vec<Lack>)>;

/// The results as programs get them, and as people do.
#[derive(Default)]
struct Examination {
    checks: Vec<DoctorCheck>,
    shown: Vec<Examined>,
}

impl Examination {
    /// `what` is the name for programs, `name` the one in a list of what is well.
    fn add(&mut self, (what, name): (&str, &str), purpose: Purpose, result: Tried) {
        let (ok, said, lacks) = match result {
            Ok(said) => (true, said, Vec::new()),
            Err((said, lacks)) => (false, said, lacks),
        };
        self.checks.push(DoctorCheck {
            what: what.to_owned(),
            ok,
            said,
        });
        self.shown.push(Examined {
            name: name.to_owned(),
            purpose,
            lacks,
        });
    }
}

pub(super) async fn run(session: &Session<'_>, ask_nodes: bool) -> anyhow::Result<Exit> {
    let mut all = Examination::default();
    all.add(("sandbox", "sandbox"), Purpose::Check, sandbox().await);
    let ssh = program("ssh", "apt install openssh-client", "openssh-client");
    all.add(("ssh", "ssh"), Purpose::Roll, ssh);
    let usable = keys(session, &mut all);
    let mut prepared = session.render(None)?;
    let what = "definitions";
    all.add((what, what), Purpose::Roll, definitions(&prepared));
    session.examine(&mut prepared, None).await?;
    if let Some(rendered) = &prepared.rendered {
        for (name, packages) in checking_programs(&rendered.bundle, &prepared.findings) {
            let mend = "install its Debian package on this machine";
            let found = program(&name, mend, &packages);
            let what = format!("program {name}");
            all.add((&what, &name), Purpose::Check, found);
        }
        let what = "certificates and secrets";
        let materials = materials(&rendered.bundle.incomplete);
        all.add((what, what), Purpose::Roll, materials);
        // Without a usable key no node accepts a login, and that is reported already.
        if ask_nodes && usable {
            nodes(session, &rendered.model, &mut all).await?;
        }
    }
    let Examination { checks, shown } = all;
    session
        .output
        .result(&checks, || text(session, &shown, ask_nodes))?;
    Ok(if checks.iter().all(|check| check.ok) {
        Exit::Done
    } else {
        Exit::Findings
    })
}

async fn nodes(session: &Session<'_>, model: &Model, all: &mut Examination) -> anyhow::Result<()> {
    let nodes = session.nodes(model)?;
    let mut answering = Vec::new();
    for (node, state) in session.observe(&nodes, model).await.nodes {
        let result = match state {
            NodeObservation::State(_) => {
                answering.push(node.clone());
                Ok("answers".to_owned())
            }
            NodeObservation::Unreachable(why) | NodeObservation::Refused(why) => {
                let step = Text::told(&format!("{node}: {why}"));
                let lack = Lack::new(format!("{node} does not answer"), step);
                Err((why, vec![lack]))
            }
        };
        let what = format!("node {node}");
        all.add((&what, node.as_str()), Purpose::Node, result);
    }
    let script = suitability::script(session.built_in())?;
    let warnings = join_all(
        answering
            .iter()
            .map(|name| machine_warnings(&nodes, model, name, &script)),
    )
    .await;
    for warning in warnings.into_iter().flatten() {
        session.output.error(&clean(&format!("warning: {warning}")));
    }
    let is_behind_nat = |name: &&NodeName| {
        model
            .nodes
            .get(*name)
            .is_some_and(|node| !node.listen.is_empty())
    };
    let behind_nat = Vec::from_iter(answering.iter().filter(is_behind_nat).map(NodeName::as_str));
    if !behind_nat.is_empty() {
        session.output.note(&format!(
            "Behind NAT: {}. Windlass cannot tell whether their public addresses are static: see `windlass help providers`.",
            behind_nat.join(", ")
        ));
    }
    Ok(())
}

async fn machine_warnings(
    nodes: &Nodes,
    model: &Model,
    name: &NodeName,
    script: &str,
) -> Vec<String> {
    let Some(facts) = machine_facts(nodes, name, script).await else {
        return vec![format!(
            "the system, network and firewall of {name} could not be checked"
        )];
    };
    facts.warnings(name.as_str(), |role| {
        suitability::has_role(model, name, role)
    })
}

async fn machine_facts(nodes: &Nodes, name: &NodeName, script: &str) -> Option<Suitability> {
    let mut ssh = nodes.root_command(name, script, &[], false).await.ok()?;
    let output = ssh.stdin(Stdio::null()).kill_on_drop(true).output();
    let ended = tokio::time::timeout(Duration::from_secs(30), output).await;
    let ended = ended.ok()?.ok().filter(|ended| ended.status.success())?;
    Some(Suitability::parse(&String::from_utf8_lossy(&ended.stdout)))
}

fn definitions(prepared: &PreparedCommit) -> Tried {
    let words = findings::summary(&prepared.findings);
    if !prepared.findings.has_errors() {
        return Ok(words);
    }
    let step = Step::new("See what is wrong:").command("windlass check");
    let lack = Lack::new(format!("the definitions have {words}"), step);
    Err((format!("{words}: `windlass check` shows them"), vec![lack]))
}

fn text(session: &Session<'_>, shown: &[Examined], ask_nodes: bool) -> String {
    let layout = session.output.layout();
    let mut message = doctor::message(shown);
    if !ask_nodes {
        let ask = Step::new("Ask the nodes as well:").command("windlass doctor --nodes");
        let dns = Step::new("Check public DNS:").command("windlass doctor --dns");
        message = message.option(ask).option(dns);
    }
    let well = doctor::well(shown).map(|well| layout.paragraph(&well));
    let supported = Text::told("Windlass supports Debian 12 and 13, here and on the nodes.");
    let details = well.unwrap_or_default() + &layout.paragraph(&supported);
    layout.with_details(&message, &details)
}

/// Checks the keys. False if the SSH key rules out a login to the nodes.
fn keys(session: &Session<'_>, all: &mut Examination) -> bool {
    let key = session.ssh_key();
    let usable = key.is_ok();
    let well = |()| "can be used".to_owned();
    if session.names_key() {
        let key = key.map(well).map_err(|why| {
            let parts = why.split_once(": ");
            let (state, reason) = parts.unwrap_or((why.as_str(), why.as_str()));
            let lack = Lack::new(state, Text::told(reason));
            (why, vec![lack])
        });
        all.add(("SSH key", "SSH key"), Purpose::Roll, key);
    }
    for file in session.age_identities() {
        let identity = age_identity(file, has_terminal());
        let identity = identity.map(well).map_err(|why| {
            let lack = Lack::new("an age identity cannot be used", Text::told(&why));
            (why, vec![lack])
        });
        all.add(("age identity", "age identity"), Purpose::Roll, identity);
    }
    usable
}

/// Whether the certificates and secrets that Git must not have are there.
fn materials(incomplete: &[Finding]) -> Tried {
    if incomplete.is_empty() {
        return Ok("all there".to_owned());
    }
    let why = refusal(incomplete).message;
    let mut lacks: Vec<Lack> = Vec::new();
    for lack in incomplete.iter().map(lack_of) {
        // Several components may name the same secret.
        if lacks.iter().all(|known| known.state != lack.state) {
            lacks.push(lack);
        }
    }
    let said = format!("{why}; see --certificates, --secrets and --age-identity");
    Err((said, lacks))
}

fn lack_of(missing: &Finding) -> Lack {
    let hint = missing.hint.as_deref().unwrap_or_default();
    match SecretRemedy::parse(hint) {
        Some(SecretRemedy::Make | SecretRemedy::Derive) => {
            let step = Step::new("Make them:").command("windlass secret make");
            Lack::new("keys of components are missing", step)
        }
        Some(SecretRemedy::Set { name, .. }) => {
            let step = Step::new("Put it into the repository:");
            Lack::new(
                &missing.message,
                step.command(format!("windlass secret set {name}")),
            )
        }
        None => Lack::new(&missing.message, Text::told(hint)),
    }
}

async fn sandbox() -> Tried {
    let sandbox = Sandbox::new(SandboxLimits::default());
    if let Err(error) = sandbox.diagnose().await {
        let command = match error {
            SandboxUnavailable::NotInstalled => "apt install bubblewrap",
            SandboxUnavailable::Failed(_) => "windlass explain WL306",
        };
        let why = error.to_string();
        let step = Step::new("Give the checks a sandbox:").command(command);
        let lack = Lack::new(format!("no sandbox works here ({why})"), step);
        return Err((why, vec![lack]));
    }
    Ok(match Sandbox::caged() {
        Ok(()) => "bubblewrap works, and a check's memory is limited in all".to_owned(),
        Err(why) => format!("bubblewrap works; memory is limited for each process only: {why}"),
    })
}

/// The programs that the checks on the worker begin with or have missed, with the packages of the
/// component that has the check.
fn checking_programs(bundle: &Bundle, findings: &Findings) -> BTreeMap<String, String> {
    let releases = bundle.releases.values();
    let components = releases.flat_map(|release| &release.meta.components);
    let mut programs = BTreeMap::new();
    for component in components {
        let packages = || Vec::from_iter(component.preferred_packages()).join(" ");
        let own = findings
            .iter()
            .filter(|finding| finding.component.as_ref() == Some(&component.name));
        for missed in own.filter_map(needed_program) {
            programs.entry(missed.to_owned()).or_insert_with(packages);
        }
        let checks = component.checks.iter();
        for check in checks.filter(|check| check.on != CheckOn::Node) {
            let mut lines = check.command.run.body.lines();
            let first = lines.find(|line| !line.trim().is_empty());
            let word = first.and_then(|line| line.split_whitespace().next());
            if let Some(word) = word.filter(|word| is_program(word)) {
                programs.entry(word.to_owned()).or_insert_with(packages);
            }
        }
    }
    programs
}

fn is_program(word: &str) -> bool {
    let is_plain = word.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
    let of_shell = ["set", "for", "if", "while", "sh", "cd", "test", "mkdir"];
    is_plain && !of_shell.contains(&word)
}

/// Where the program is; otherwise `mend` for programs, and the packages to install for people.
fn program(name: &str, mend: &str, packages: &str) -> Tried {
    // Debian installs many of these outside an ordinary user's PATH.
    let path = std::env::var("PATH").unwrap_or_default() + ":/usr/sbin:/sbin";
    let found = path
        .split(':')
        .map(|dir| Path::new(dir).join(name))
        .find(|file| file.is_file());
    if let Some(file) = found {
        return Ok(file.display().to_string());
    }
    let step = match packages {
        "" => Step::new("Install the package that has it."),
        packages => Step::new("Install it:").command(format!("apt install {packages}")),
    };
    let lack = Lack::new(format!("{name} is missing"), step);
    Err((format!("not found: {mend}"), vec![lack]))
}
