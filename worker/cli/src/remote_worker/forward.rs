//! Runs the commands that need the worker's state on its machine, when they are typed in a checkout.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::Path;
use std::process::ExitCode;

use anyhow::{Context as _, Result};
use windlass_operations::console::Console as _;
use windlass_operations::remote_worker::{WorkerLink, has_worker};
use windlass_report::report::escape::clean_lines;

use crate::cert::CertCommand;
use crate::notify::NotifyAction;
use crate::program::ProgramCommand;
use crate::session::Session;
use crate::typed;

/// `Exit::Usage`: the command printed no result.
const NO_RESULT: u8 = 2;

/// `None`: the command runs on this machine.
pub(crate) fn forward(session: &Session<'_>, command: &ProgramCommand) -> Result<Option<ExitCode>> {
    use ProgramCommand::{
        Accept, AcceptRewind, Cert, Event, Forge, Health, Notify, Retry, Status, Traffic,
    };
    let needs_worker = matches!(
        command,
        Status(_)
            | Traffic(_)
            | Retry { .. }
            | Accept { .. }
            | AcceptRewind { .. }
            | Health { .. }
            | Cert(_)
            | Event(_)
            | Forge(_)
            | Notify(NotifyAction::Test { .. })
    );
    let arguments = std::env::args_os().skip(1);
    let words = typed::without_given(arguments.map(|word| word.to_string_lossy().into_owned()));
    let names_config = std::env::var_os("WINDLASS_CONFIG").is_some()
        || words.iter().any(|word| word.starts_with("--config"));
    let plans = matches!(
        command,
        ProgramCommand::Plan { .. } | ProgramCommand::Adopt { .. }
    );
    if !(needs_worker || plans)
        || names_config
        || !has_worker(session)
        || plans && !lacks_certificates(session)
    {
        return Ok(None);
    }
    if plans {
        session.output.error("Only the worker has the certificates, so it runs this on its own commit. For an unpushed commit, use `windlass diff`.");
    }
    let link = WorkerLink::open(session);
    let status = match command {
        Status(_) => return Ok(status(session, link, &words)),
        Cert(command) => cert(session, &link?, command, words)?,
        Retry { cluster: None, .. } => {
            let link = link?;
            link.windlass(&[words, vec![link.cluster.clone()]].concat())?
        }
        _ => link?.windlass(&words)?,
    };
    Ok(Some(status.into()))
}

/// Whether the worker orders certificates, and the command line gives none in their place.
fn lacks_certificates(session: &Session<'_>) -> bool {
    session.given().is_none()
        && session
            .last_sound()
            .is_some_and(|(model, _)| model.certificates.values().any(|it| it.acme.is_some()))
}

/// The status matters most when the worker is down, so the checkout takes over then.
fn status(session: &Session<'_>, link: Result<WorkerLink>, words: &[String]) -> Option<ExitCode> {
    let output = session.output;
    match link.and_then(|link| link.windlass(words)) {
        Ok(NO_RESULT) => {}
        Ok(status) => return Some(status.into()),
        Err(error) => output.error(&clean_lines(&format!("warning: {error:#}"))),
    }
    output.error("Querying the nodes from this checkout instead.");
    None
}

/// The files of `import` and `export` are on this machine.
fn cert(
    session: &Session<'_>,
    link: &WorkerLink,
    command: &CertCommand,
    mut words: Vec<String>,
) -> Result<u8> {
    let given = command.cluster_option().cluster.as_ref();
    let cluster = format!("--cluster={}", given.unwrap_or(&link.cluster));
    match command {
        CertCommand::Import { file, name, .. } => {
            let unreadable = || format!("cannot read {}", file.display());
            let pem = File::open(file).with_context(unreadable)?;
            let base = file.file_name().with_context(unreadable)?.to_string_lossy();
            let mut words = vec!["cert".into(), "import".into(), cluster, format!("./{base}")];
            words.extend(name.iter().map(|name| format!("--name={name}")));
            link.windlass_with_file(&words, &base, pem)
        }
        CertCommand::Export {
            name,
            out: Some(folder),
            ..
        } => {
            let words = ["cert", "export", "--stdout", &cluster, name].map(str::to_owned);
            let pem = link.windlass_output(&words)?;
            let path = folder.join(format!("{name}.pem"));
            write_private(folder, &path, &pem)
                .with_context(|| format!("cannot write {}", path.display()))?;
            session.output.text(&format!("{}\n", path.display()));
            Ok(0)
        }
        _ => {
            words.extend(given.is_none().then_some(cluster));
            link.windlass(&words)
        }
    }
}

fn write_private(folder: &Path, path: &Path, text: &str) -> std::io::Result<()> {
    fs::create_dir_all(folder)?;
    let mut file = tempfile::NamedTempFile::new_in(folder)?;
    file.write_all(text.as_bytes())?;
    file.persist(path)?;
    Ok(())
}
