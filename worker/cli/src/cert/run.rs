//! Carries out the commands of `windlass cert` with the certificate manager of the worker, and
//! prints the results.

use std::path::Path;

use anyhow::Context as _;
use jiff::{Timestamp, ZonedDateTime};
use windlass_adapters::probe::NetProber;
use windlass_model::acme::places;
use windlass_model::finding::Findings;
use windlass_model::model::names::Label;
use windlass_operations::console::Console as _;
use windlass_operations::runtime::runtime;
use windlass_report::report::escape::{clean, clean_lines};
use windlass_report::report::message::{Level, Message, Step};
use windlass_report::report::terminal::Layout;
use windlass_service::certificates::{
    self, CertificateManager, CertificateView, DesiredCertificates, OperationError,
};
use windlass_service::config::Config;
use windlass_service::daemon::certificates::{open, put_in_use, renew};

use super::args::{CertCommand, RevokeReason};
use crate::output::Output;
use crate::worker::{built_in, read, read_without_keys};
use crate::{BuiltInFiles, Exit};

pub(crate) fn run(
    output: &Output,
    files: &BuiltInFiles,
    command: &CertCommand,
) -> anyhow::Result<Exit> {
    let of = command.cluster_option();
    let config = read_config(&of.config.config)?;
    let manager = open(&config, of.cluster.as_deref(), &built_in(files, &config))?;
    runtime()?.block_on(async {
        match manager.refresh().await {
            Ok(true) => {}
            Ok(false) => {
                output.error("A worker is placing an order; this information may be out of date.")
            }
            Err(error) => output.error(&clean_lines(&format!(
                "This information may be out of date: {error:#}"
            ))),
        }
        let desired = manager.pictured().await?;
        let commands = CertCommands {
            output,
            config: &config,
            manager: &manager,
            desired: &desired,
        };
        commands.execute(command).await
    })
}

/// Reads the keys too if the shell has the credentials directory: encrypted certificates and the
/// records at a broker need them.
fn read_config(path: &Path) -> anyhow::Result<Config> {
    read(path).or_else(|_| read_without_keys(path))
}

struct CertCommands<'a> {
    output: &'a Output,
    config: &'a Config,
    manager: &'a CertificateManager,
    desired: &'a DesiredCertificates,
}

impl CertCommands<'_> {
    async fn execute(&self, command: &CertCommand) -> anyhow::Result<Exit> {
        match command {
            CertCommand::List { look, .. } => {
                let views = self.views(!look.no_probe).await?;
                self.output.result(&views, || {
                    let (layout, now) = (self.output.layout(), ZonedDateTime::now());
                    let table = match views.is_empty() {
                        true => String::new(),
                        false => certificates::table(&views, &now),
                    };
                    layout.with_details(&certificates::summary(&views, &now), &table)
                })?;
                Ok(exit(&views))
            }
            CertCommand::Show { name, look, .. } => {
                let name = self.named(name)?;
                let mut views = self.views(!look.no_probe).await?;
                views.retain(|view| view.name == name);
                let view = views.first().context("it is gone")?;
                self.output.result(view, || {
                    certificates::whole(view, &self.output.layout(), &ZonedDateTime::now())
                })?;
                Ok(exit(&views))
            }
            CertCommand::Plan { .. } => self.plan().await,
            CertCommand::Renew { name, force, .. } => {
                let name = self.named(name)?;
                self.manager.is_ordered(self.desired, &name)?;
                self.renew(&name, *force).await?;
                let put_off = self.manager.put_off(self.desired, &name, *force).await?;
                let text = put_off.map_or_else(
                    || self.described(&format!("{name} is being renewed."), &name),
                    |put_off| {
                        let message = put_off.message(&name, &ZonedDateTime::now());
                        self.output.layout().message(&message)
                    },
                );
                self.output.text(&text);
                Ok(Exit::Done)
            }
            CertCommand::Revoke {
                name,
                reason,
                authority,
                yes,
                ..
            } => self.revoke(name, *reason, authority.as_deref(), *yes).await,
            CertCommand::Import { file, name, .. } => self.import(file, name.as_deref()).await,
            CertCommand::Export {
                name, out, stdout, ..
            } => self.export(name, out.as_deref(), *stdout),
            CertCommand::RollKey { authority, .. } => self.roll_keys(authority.as_deref()).await,
        }
    }

    async fn roll_keys(&self, authority: Option<&str>) -> anyhow::Result<Exit> {
        for name in self.manager.roll_keys(self.desired, authority).await? {
            let text = format!("The account with {name} has a new key.\n");
            self.output.text(&text);
        }
        Ok(Exit::Done)
    }

    /// What was done, and how to follow it.
    fn described(&self, headline: &str, name: &Label) -> String {
        let follow = Step::new("Check its progress:").command(format!("windlass cert show {name}"));
        let message = Message::new(Level::Fine, headline).option(follow);
        self.output.layout().message(&message)
    }

    fn named(&self, name: &str) -> anyhow::Result<Label> {
        self.manager.named(self.desired, name)
    }

    async fn views(&self, probe: bool) -> anyhow::Result<Vec<CertificateView>> {
        let now = Timestamp::now();
        let mut views = self.manager.views(self.desired, now).await?;
        let seen = if probe {
            let prober = NetProber::of_worker(self.config.ca_file.as_deref(), &self.config.state)
                .or_else(|_| NetProber::of_worker(None, &self.config.state))?;
            certificates::probe_endpoints(&prober, places(&self.desired.model)).await
        } else {
            Default::default()
        };
        certificates::judged(&mut views, &seen, self.desired.alert_days(), now);
        Ok(views)
    }

    async fn plan(&self) -> anyhow::Result<Exit> {
        let mut views = self.views(false).await?;
        views.retain(|view| view.due.is_some());
        self.output
            .result(&views, || planned(&views, &self.output.layout()))?;
        Ok(Exit::Done)
    }

    async fn renew(&self, name: &Label, force: bool) -> anyhow::Result<()> {
        renew(self.config, self.manager, name, force).await
    }

    async fn revoke(
        &self,
        name: &str,
        reason: RevokeReason,
        authority: Option<&str>,
        yes: bool,
    ) -> anyhow::Result<Exit> {
        let name = self.named(name)?;
        let question = format!(
            "Clients that check revocation will reject {name} at once, until the nodes serve the next one. Revoke it?"
        );
        if !yes && !self.output.confirm(&question) {
            self.output.error("Nothing was revoked.");
            return Ok(Exit::Findings);
        }
        let revoked = self
            .manager
            .revoke(self.desired, &name, reason.reason(), authority)
            .await?;
        self.renew(&name, true).await?;
        let headline = format!(
            "{name}, serial {}, is revoked. Another one is ordered and rolled.",
            revoked.serial
        );
        self.output.text(&self.described(&headline, &name));
        Ok(Exit::Done)
    }

    async fn import(&self, file: &Path, name: Option<&str>) -> anyhow::Result<Exit> {
        let stem = || file.file_stem().and_then(|stem| stem.to_str());
        let name = name.or_else(stem).context("give its --name")?;
        let name = self.named(name)?;
        match self.manager.import(self.desired, &name, file).await {
            Ok(imported) => {
                report_findings(self.output, [&imported.findings]);
                put_in_use(self.config, self.manager, &name).await?;
                let mut text = format!(
                    "{name} is now serial {}, valid for {} more, and is rolled.",
                    imported.serial, imported.left
                );
                if imported.replaced.is_some() {
                    text.push_str(" It does not match its definition, or is too old: the worker orders another one at once.");
                }
                self.output.text(&self.described(&text, &name));
                Ok(Exit::Done)
            }
            Err(OperationError::Refused(findings)) => {
                report_findings(self.output, [&findings]);
                Ok(Exit::Findings)
            }
            Err(OperationError::Failed(error)) => Err(error),
        }
    }

    fn export(&self, name: &str, out: Option<&Path>, stdout: bool) -> anyhow::Result<Exit> {
        let name = self.named(name)?;
        if let (Some(out), false) = (out, stdout) {
            let file = self.manager.export(self.desired, &name, out)?;
            self.output.text(&format!("{}\n", file.display()));
        } else {
            let pem = self.manager.there(self.desired, &name)?;
            self.output.text(pem.reveal());
        }
        Ok(Exit::Done)
    }
}

/// Prints the findings. The exit code says whether there are any.
pub(crate) fn report_findings<'f>(
    output: &Output,
    all: impl IntoIterator<Item = &'f Findings>,
) -> Exit {
    let mut exit = Exit::Done;
    for finding in all.into_iter().flatten() {
        // A message may quote a certificate of others.
        output.error(&format!("{} [{}]", clean(&finding.message), finding.code));
        if let Some(hint) = &finding.hint {
            output.error(&format!("  {}", clean(hint)));
        }
        exit = Exit::Findings;
    }
    exit
}

/// A finding is in the result itself.
fn exit(views: &[CertificateView]) -> Exit {
    match views.iter().all(|view| view.findings.is_empty()) {
        true => Exit::Done,
        false => Exit::Findings,
    }
}

fn planned(views: &[CertificateView], layout: &Layout) -> String {
    let now = ZonedDateTime::now();
    let due = views.iter();
    let due = due.filter(|view| view.due.as_ref().is_some_and(|due| due.now));
    let due: Vec<CertificateView> = due.cloned().collect();
    let (headline, shown) = match due.len() {
        0 => ("Nothing is due now.".to_owned(), views),
        1 => ("1 certificate is ordered now.".to_owned(), &due[..]),
        many => (format!("{many} certificates are ordered now."), &due[..]),
    };
    let table = match shown.is_empty() {
        true => String::new(),
        false => certificates::table(shown, &now),
    };
    layout.with_details(&Message::new(Level::Fine, headline), &table)
}
