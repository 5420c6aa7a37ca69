//! Orders one cluster's certificates: finds what the commit rolled out last needs, carries out the
//! orders that are due, and publishes new certificates as an event. It never rolls them itself.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use parking_lot::Mutex;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use windlass_adapters::git::source::GitSource;
use windlass_adapters::secrets::repository::{self, DecryptedCache};
use windlass_adapters::secrets::x509::LeafCertificate;
use windlass_adapters::secrets::{self, Directories};
use windlass_adapters::store::Store;
use windlass_model::acme::due::directory;
use windlass_model::acme::order::OrderRequest;
use windlass_model::acme::{
    DesiredCertificate, Due, FailedAttempt, Issued, OrderFailure, OrderHistory, desired, due,
    due_meanwhile, meanwhile,
};
use windlass_model::ids::ClusterName;
use windlass_model::model;
use windlass_model::model::challenge::KEY_SECRET;
use windlass_model::reason::DeadAddress;
use windlass_model::secrets::{RenderSecrets, SecretText};
use windlass_model::snapshot::Snapshot;

use crate::acme::{
    AcmeCredentials, CaaMonitor, NoRenewalInfo, OrderResult, OrderRunner, PublishIssued,
    RenewalInfo, named_roots,
};
use crate::certificates::{issued, rolled as rolled_commit};

/// The longest time between two checks.
const LONGEST: SignedDuration = SignedDuration::from_hours(1);
/// A delayed order is checked again after this: no roll reports that an operator replaced a secret.
const PUT_OFF: SignedDuration = SignedDuration::from_mins(5);
/// While an order waits for a dead address, DNS is queried this often.
const DNS_INTERVAL: SignedDuration = SignedDuration::from_secs(20);
/// New certificates wait this long for others, to be rolled together. They do not wait for a silent
/// authority.
const TOGETHER: Duration = Duration::from_secs(30);
/// Begins no further certificate after this; the next event continues with the rest.
const ENOUGH: Duration = Duration::from_secs(8 * 60);

pub(crate) struct Renewer<A> {
    pub(crate) cluster: ClusterName,
    pub(crate) source: GitSource,
    pub(crate) store: Store,
    pub(crate) order_runner: OrderRunner<A>,
    /// The worker's secrets, such as keys of external account bindings, and its age identities for
    /// those of the repository.
    pub(crate) directories: Directories,
    pub(crate) decrypted: DecryptedCache,
    pub(crate) caa: CaaMonitor,
    /// Further roots for the connections to authorities.
    pub(crate) ca_file: Option<PathBuf>,
}

impl<A: PublishIssued> Renewer<A> {
    /// Carries out the orders that are due. Returns when to check again.
    pub(crate) async fn round(&self, rolled: Option<Timestamp>) -> anyhow::Result<Timestamp> {
        let mut next = Timestamp::now() + LONGEST;
        let Some(snapshot) =
            rolled_commit(&self.store, &self.source, &self.order_runner.journal).await?
        else {
            return Ok(next);
        };
        let reading = Arc::clone(&snapshot);
        let loaded = tokio::task::spawn_blocking(move || model::load(&reading)).await?;
        let Some(model) = loaded
            .model
            .filter(|model| model.cluster.name == self.cluster)
        else {
            return Ok(next);
        };
        // Stored before there is a certificate, because it is rolled as soon as it is issued.
        let roots = named_roots(&model, &snapshot);
        if let Err(why) = self.order_runner.files.keep_roots(&roots) {
            tracing::warn!(cluster = %self.cluster, why, "cannot store the CAs' roots; gates may reject their certificates");
        }
        let (mut materials, _) = secrets::load(&self.directories)?;
        let identities = &self.directories.age_identities;
        // Rendering reports what cannot be decrypted.
        repository::add(&snapshot, identities, &self.decrypted, &mut materials);
        self.order_runner
            .dns01_records
            .configure(&model, &materials);
        let begun = Instant::now();
        let round = Round {
            snapshot: &snapshot,
            materials: &materials,
            ca_file: self.ca_file.as_deref(),
            rolled,
            silent: Mutex::default(),
        };
        let all = desired(&model);
        let names = all.iter().map(|wanted| wanted.name.clone()).collect();
        // Boxed, because the future of an order is large.
        let renewing = Box::pin(async {
            let mut failed = None;
            for wanted in all {
                if begun.elapsed() > ENOUGH {
                    return anyhow::Ok(Timestamp::now());
                }
                match self.renew(&wanted, &round).await {
                    Ok(again) => next = next.min(again),
                    // One broken certificate does not delay the others.
                    Err(error) => failed = failed.or(Some(error.context(wanted.name))),
                }
            }
            failed.map_or(Ok(next), Err)
        });
        let next = self.publishing_meanwhile(renewing).await;
        self.order_runner.announce().await?;
        let OrderRunner { journal, files, .. } = &self.order_runner;
        journal.forget_all_but(&names, files).await?;
        Box::pin(self.warn_of_caa(&model, &snapshot)).await;
        next
    }

    async fn warn_of_caa(&self, model: &model::Model, snapshot: &Snapshot) {
        for finding in self.caa.new_findings(model, snapshot).await {
            let at = finding.at.map(|at| format!("{}:{}", at.file, at.line));
            let (code, hint) = (finding.code.as_str(), finding.hint);
            tracing::warn!(cluster = %self.cluster, code, at, hint, "{}", finding.message);
        }
    }

    /// Publishes new certificates at intervals while `work` runs.
    async fn publishing_meanwhile<T>(
        &self,
        work: impl Future<Output = anyhow::Result<T>>,
    ) -> anyhow::Result<T> {
        let done = CancellationToken::new();
        let working = async {
            let _done = done.clone().drop_guard();
            work.await
        };
        // Both run to their ends: a cancelled future could lose an entry that is being stored.
        let publishing = async {
            loop {
                tokio::select! {
                    () = done.cancelled() => return anyhow::Ok(()),
                    () = tokio::time::sleep(TOGETHER) => {}
                }
                self.order_runner.announce().await?;
            }
        };
        let (worked, published) = tokio::join!(working, publishing);
        published.and(worked)
    }

    async fn renew(
        &self,
        wanted: &DesiredCertificate,
        round: &Round<'_>,
    ) -> anyhow::Result<Timestamp> {
        self.order_runner.prune_and_adopt(wanted).await?;
        loop {
            let (known, again) = self.history(wanted, round).await?;
            let now = Timestamp::now();
            let Some(next) = due(wanted, &known, now) else {
                return Ok(now + LONGEST);
            };
            if next.at > now {
                let before = self.meanwhile(wanted, &known, &next, round).await?;
                let again = again.min(before.unwrap_or(again));
                return Ok(match next.put_off {
                    true => next.at.min(again).min(now + PUT_OFF),
                    false => next.at.min(again),
                });
            }
            let Some(ran) = self.order(wanted, &next, round).await? else {
                return Ok(now + LONGEST);
            };
            // A requested renewal is done only when it is announced, so check again after that.
            if matches!(ran, OrderResult::Issued(_)) {
                return Ok(now);
            }
        }
    }

    async fn order(
        &self,
        wanted: &DesiredCertificate,
        due: &Due,
        round: &Round<'_>,
    ) -> anyhow::Result<Option<OrderResult>> {
        let access = access(wanted, due.authority, round);
        let ran = self.order_runner.run(wanted, due, &access).await?;
        if let Some(ran) = &ran {
            self.log_result(wanted, due, ran);
        }
        Ok(ran)
    }

    /// Renews the certificate in use while the one that is to replace it cannot be issued. Returns
    /// when to check it again.
    async fn meanwhile(
        &self,
        wanted: &DesiredCertificate,
        known: &OrderHistory,
        next: &Due,
        round: &Round<'_>,
    ) -> anyhow::Result<Option<Timestamp>> {
        let Some(before) = meanwhile(wanted, known, next) else {
            return Ok(None);
        };
        let (known, again) = self.history(&before, round).await?;
        let now = Timestamp::now();
        let Some(due) = due_meanwhile(&before, &known, now) else {
            return Ok(None);
        };
        if due.at > now {
            return Ok(Some(due.at.min(again)));
        }
        self.order(&before, &due, round).await?;
        Ok(Some(now))
    }

    /// The certificate's history, and when to ask the authority for its suggestion again.
    async fn history(
        &self,
        wanted: &DesiredCertificate,
        round: &Round<'_>,
    ) -> anyhow::Result<(OrderHistory, Timestamp)> {
        let mut again = Timestamp::now() + LONGEST;
        let mut known = self.order_runner.journal.history(wanted).await?;
        let there = self.order_runner.files.leaf(&wanted.name);
        let leaf = match there {
            Ok(leaf) => leaf,
            Err(why) => {
                tracing::warn!(cluster = %self.cluster, certificate = %wanted.name, why, "cannot read the stored certificate; ordering another one");
                None
            }
        };
        let stored = known.issued.take();
        let is_stored =
            |leaf: &LeafCertificate| stored.as_ref().is_some_and(|own| own.serial == leaf.serial);
        if !leaf.as_ref().is_some_and(is_stored) {
            known.origin = None;
        }
        known.issued = leaf.as_ref().map(|leaf| issued(wanted, leaf, stored));
        if let (None, Some(leaf), Some(issued)) = (&known.origin, &leaf, &known.issued) {
            known.origin = origin(wanted, leaf, issued);
        }
        if let (Some(leaf), Some(issued)) = (&leaf, &known.issued) {
            let suggestion = self.suggestion(wanted, leaf, issued, round).await?;
            again = again.min(suggestion.again);
            known.window = suggestion.window;
        }
        let challenge = self.order_runner.dns01_records.challenge(wanted);
        known
            .failures
            .retain(|failed| !may_be_fixed(failed, wanted, challenge, round));
        if let Some(last) = known.failures.last() {
            let dead = DeadAddress::all_in(&last.why);
            if last.failure == OrderFailure::PathBroken && !dead.is_empty() {
                let now = Timestamp::now();
                again = again.min(now + DNS_INTERVAL);
                let preflight = &self.order_runner.http01_preflight;
                // The pause keeps name servers that disagree from causing a busy loop.
                if now >= last.at + DNS_INTERVAL && Box::pin(preflight.have_left_dns(&dead)).await {
                    known
                        .failures
                        .retain(|it| it.failure != OrderFailure::PathBroken);
                }
            }
        }
        Ok((known, again))
    }

    /// The authority's suggestion, requested as often as the authority allows.
    async fn suggestion(
        &self,
        wanted: &DesiredCertificate,
        leaf: &LeafCertificate,
        issued: &Issued,
        round: &Round<'_>,
    ) -> anyhow::Result<RenewalInfo> {
        let now = Timestamp::now();
        let stored = self.order_runner.journal.suggestion(&wanted.name).await?;
        let stored = stored.filter(|stored| stored.serial == leaf.serial);
        if let Some(stored) = stored.clone().filter(|stored| stored.again > now) {
            return Ok(stored);
        }
        let from = |index: &usize| directory(wanted, *index, false) == issued.directory;
        let authority = (0..wanted.authorities.len()).find(from);
        // RFC 9773 forbids the question for an expired certificate.
        let Some(index) = authority.filter(|_| now < issued.lifetime.until) else {
            return Ok(RenewalInfo {
                serial: leaf.serial.clone(),
                again: now + LONGEST,
                ..stored.unwrap_or_default()
            });
        };
        let asked = match round.silent(&issued.directory) {
            Some(silent) => Err(silent),
            None => {
                let access = access(wanted, index, round);
                let (authority, directory) = (&wanted.authorities[index], &issued.directory);
                self.order_runner
                    .suggested(authority, directory, leaf, &access)
                    .await
            }
        };
        let suggestion = match asked {
            Ok(suggestion) => {
                self.explain(wanted, stored.as_ref(), &suggestion);
                suggestion
            }
            Err(unanswered) => {
                if unanswered.silent {
                    round.fell_silent(&issued.directory, unanswered);
                }
                unanswered.after(&leaf.serial, stored, now)
            }
        };
        self.order_runner
            .journal
            .suggest(&wanted.name, &suggestion)
            .await?;
        Ok(suggestion)
    }

    /// Logs the authority's explanation of its suggestion, once.
    fn explain(
        &self,
        wanted: &DesiredCertificate,
        before: Option<&RenewalInfo>,
        new: &RenewalInfo,
    ) {
        let known = before.and_then(|before| before.explanation.as_ref());
        if let Some(explanation) = new.explanation.as_ref().filter(|own| Some(*own) != known) {
            let (cluster, certificate) = (&self.cluster, &wanted.name);
            tracing::info!(%cluster, %certificate, explanation, "the CA explains its suggested renewal time");
        }
    }

    fn log_result(&self, wanted: &DesiredCertificate, due: &Due, ran: &OrderResult) {
        let (cluster, certificate) = (&self.cluster, &wanted.name);
        match ran {
            OrderResult::Issued(issued) => {
                let until = issued.lifetime.until;
                tracing::info!(%cluster, %certificate, why = ?due.why, serial = issued.serial, %until, "certificate issued");
            }
            OrderResult::Rehearsed => {
                tracing::info!(%cluster, %certificate, "rehearsal succeeded")
            }
            OrderResult::Failed { failure, why } => {
                tracing::warn!(%cluster, %certificate, ?failure, why, "certificate order failed; retrying later");
            }
        }
    }
}

/// The order that a certificate came from, as far as the certificate shows it. Imported ones have
/// none in the journal, and many failures push it out.
fn origin(
    wanted: &DesiredCertificate,
    leaf: &LeafCertificate,
    issued: &Issued,
) -> Option<OrderRequest> {
    Some(OrderRequest {
        certificate: wanted.name.clone(),
        authority: wanted.authorities.first()?.name.clone(),
        directory: issued.directory.clone(),
        names: leaf.names().collect(),
        key: leaf.key?,
        profile: None,
        terms: issued.terms,
        rehearsal: false,
        challenge: wanted.challenge(),
    })
}

/// One check of all desired certificates.
struct Round<'a> {
    snapshot: &'a Snapshot,
    materials: &'a RenderSecrets,
    ca_file: Option<&'a Path>,
    rolled: Option<Timestamp>,
    /// Directories that did not answer: each further certificate would wait for the same timeout.
    silent: Mutex<BTreeMap<String, NoRenewalInfo>>,
}

impl Round<'_> {
    fn silent(&self, directory: &str) -> Option<NoRenewalInfo> {
        self.silent.lock().get(directory).copied()
    }

    fn fell_silent(&self, directory: &str, how: NoRenewalInfo) {
        self.silent.lock().insert(directory.to_owned(), how);
    }
}

/// Whether a change since the failure may have fixed its cause: a roll the routes, another setting
/// the authority's refusal.
fn may_be_fixed(
    failed: &FailedAttempt,
    wanted: &DesiredCertificate,
    challenge: model::Challenge,
    round: &Round<'_>,
) -> bool {
    match failed.failure {
        OrderFailure::PathBroken => round.rolled.is_some_and(|rolled| failed.at < rolled),
        OrderFailure::RateLimited { .. } | OrderFailure::OrderLost => false,
        OrderFailure::Refused
        | OrderFailure::Unproven
        | OrderFailure::Unreachable
        | OrderFailure::Local => {
            let mut all = wanted.authorities.iter().enumerate();
            let own = all.find(|(_, own)| {
                let staging = own.staging.as_ref().map(|at| &at.value);
                own.directory.value == failed.directory || staging == Some(&failed.directory)
            });
            let now = own.map(|(index, own)| access(wanted, index, round).settings(own, challenge));
            failed.settings.is_some() && now.is_some() && failed.settings != now
        }
    }
}

fn access(wanted: &DesiredCertificate, authority: usize, round: &Round<'_>) -> AcmeCredentials {
    let materials = round.materials;
    let authority = wanted.authorities.get(authority);
    let root = authority.and_then(|authority| round.snapshot.file(authority.root.as_ref()?));
    let secret =
        authority.and_then(|authority| materials.secrets.get(&authority.eab.as_ref()?.secret));
    let key = wanted
        .dns
        .as_ref()
        .and_then(|_| materials.secrets.get(KEY_SECRET));
    AcmeCredentials {
        root: root.map(|pem| String::from_utf8_lossy(pem).into_owned()),
        machines: false,
        ca_file: round.ca_file.map(Path::to_owned),
        eab: secret.map(|secret| SecretText::new(secret.reveal())),
        zone_key: key.map(|secret| SecretText::new(secret.reveal())),
        contact: wanted.contact.clone(),
    }
}

#[cfg(test)]
#[path = "orders_tests.rs"]
mod asked;
#[cfg(test)]
#[path = "by_itself_tests.rs"]
mod by_itself;
#[cfg(test)]
#[path = "renewer_changes_tests.rs"]
mod changes;
#[cfg(test)]
#[path = "renewer_tests.rs"]
mod tests;
