//! A worker for tests of orders: database, certificate files, and answers over HTTP at several
//! nodes' addresses.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use parking_lot::Mutex;
use windlass_adapters::store::Store;
use windlass_model::acme::{DesiredCertificate, Due, DueReason, Issued};
use windlass_model::ids::ClusterName;
use windlass_model::model::http_routing::RoutedAddress;
use windlass_model::model::names::{DomainName, HostName, Label};
use windlass_model::model::{Authority, Eab, KeyType};
use windlass_model::secrets::SecretText;
use windlass_model::yaml::At;

use super::pebble::{Options, Pebble, free_port};
use crate::acme::{
    AcmeCredentials, CertificateFiles, Dns01Records, Http01Preflight, OrderJournal, OrderResult,
    OrderRunner, PublishIssued, Resolver,
};
use crate::http01_tokens::Http01Tokens;
use crate::inbound::acme_challenge;

/// For secondaries that lag behind.
const PATIENCE: Duration = Duration::from_secs(10);

/// Records the ids of the published events.
#[derive(Debug, Clone, Default)]
pub(crate) struct Told(pub(super) Arc<Mutex<Vec<String>>>);

impl PublishIssued for Told {
    async fn announce(&self, id: &str, _: &[(Label, SecretText)]) -> Result<(), String> {
        self.0.lock().push(id.to_owned());
        Ok(())
    }
}

pub(crate) struct AcmeFixture {
    pub(super) dir: tempfile::TempDir,
    pub(crate) pebble: Pebble,
    pub(super) told: Told,
    /// The current worker's answers. A restarted one has none.
    pub(super) challenges: Arc<Mutex<Http01Tokens>>,
    pub(crate) http_port: u16,
    /// The worker's resolver: at first the one of the authority.
    pub(super) resolver: Resolver,
}

impl AcmeFixture {
    pub(crate) async fn new() -> Self {
        Self::with(Options::default()).await
    }

    /// Its authority issues certificates for this many seconds.
    pub(crate) async fn short_lived(seconds: u32) -> Self {
        Self::with(Options {
            lifetime: Some(seconds),
            ..Options::default()
        })
        .await
    }

    /// Its authority suggests renewals.
    pub(crate) async fn suggesting() -> Self {
        Self::with(Options {
            newer: true,
            ..Options::default()
        })
        .await
    }

    pub(super) async fn with(options: Options) -> Self {
        // As `cli::main` does.
        drop(windlass_adapters::tls_client::crypto_provider().install_default());
        let http_port = free_port();
        let pebble = Pebble::start(http_port, options);
        let world = Self {
            dir: tempfile::tempdir().unwrap(),
            resolver: Resolver::asking(vec![pebble.names()]),
            pebble,
            told: Told::default(),
            challenges: Arc::default(),
            http_port,
        };
        world.answer_at("127.0.0.1").await;
        world.answer_at("127.0.0.2").await;
        world
    }

    /// Another node answers at this address.
    pub(crate) async fn answer_at(&self, address: &str) {
        let listener = tokio::net::TcpListener::bind((address, self.http_port))
            .await
            .unwrap();
        let current = Arc::clone(&self.challenges);
        tokio::spawn(async move {
            let service = axum::Router::new().fallback(move |request: axum::extract::Request| {
                // The worker that was started last answers.
                let router = acme_challenge::router(current.lock().clone());
                async move {
                    use tower::ServiceExt as _;
                    router.oneshot(request).await
                }
            });
            axum::serve(listener, service).await
        });
    }

    pub(crate) fn store(&self) -> Store {
        Store::open(&self.dir.path().join("windlass.db")).unwrap()
    }

    /// A restarted worker, which has only what is on disk.
    pub(crate) fn orderer(&self) -> OrderRunner<Told> {
        let challenges = Http01Tokens::default();
        *self.challenges.lock() = challenges.clone();
        let cluster: ClusterName = "example".parse().unwrap();
        OrderRunner {
            journal: OrderJournal::new(self.store(), cluster.clone()),
            files: CertificateFiles::new(self.dir.path(), &cluster),
            http01_tokens: challenges,
            http01_preflight: Http01Preflight::new(self.resolver.clone()).at_port(self.http_port),
            dns01_records: Dns01Records::new(self.resolver.clone()).patient_for(PATIENCE),
            publish_issued: self.told.clone(),
        }
    }

    pub(super) fn authority(&self) -> Authority {
        Authority {
            name: "pebble".parse().unwrap(),
            directory: At::nowhere(self.pebble.directory()),
            staging: None,
            root: None,
            eab: None,
        }
    }

    /// A certificate for these names, which lead to two nodes.
    pub(super) fn wanted(&self, name: &str, names: &[&str]) -> DesiredCertificate {
        let way = |node: &str, address: &str| RoutedAddress {
            node: Some(node.parse().unwrap()),
            address: address.parse().unwrap(),
        };
        let ways = vec![way("vps1", "127.0.0.1"), way("vps2", "127.0.0.2")];
        let ways: BTreeMap<_, _> = names
            .iter()
            .map(|host| (host.parse().unwrap(), ways.clone()))
            .collect();
        let zone: DomainName = "example.org".parse().unwrap();
        let through = ways.keys().map(|host: &HostName| {
            let own = host.is_in(&zone).then(|| zone.clone());
            (host.clone(), own.into_iter().collect())
        });
        let servers = |names: &[&str]| names.iter().map(|name| name.parse().unwrap()).collect();
        DesiredCertificate {
            name: name.parse().unwrap(),
            names: names.iter().map(|name| name.parse().unwrap()).collect(),
            key: KeyType::EcdsaP256,
            profile: None,
            authorities: vec![self.authority()],
            contact: vec!["hostmaster@example.org".to_owned()],
            through: through.collect(),
            zones: [
                (zone.clone(), servers(&["ns.example.org"])),
                (
                    "acme.example.org".parse().unwrap(),
                    servers(&["ns.acme.example.org"]),
                ),
            ]
            .into(),
            ways,
            dns: None,
            sshd: BTreeMap::new(),
        }
    }

    pub(super) fn eab(&self, key_id: &str) -> Authority {
        Authority {
            eab: Some(Eab {
                key_id: key_id.to_owned(),
                secret: "eab".to_owned(),
            }),
            ..self.authority()
        }
    }

    pub(super) fn access(&self) -> AcmeCredentials {
        AcmeCredentials {
            root: Some(self.pebble.root.clone()),
            machines: false,
            ca_file: None,
            eab: None,
            zone_key: None,
            contact: vec!["hostmaster@example.org".to_owned()],
        }
    }

    pub(super) async fn run(&self, wanted: &DesiredCertificate) -> OrderResult {
        let orderer = self.orderer();
        let ran = orderer
            .run(wanted, &now(), &self.access())
            .await
            .unwrap()
            .unwrap();
        orderer.announce().await.unwrap();
        ran
    }

    #[track_caller]
    pub(super) fn issued(ran: OrderResult) -> Issued {
        match ran {
            OrderResult::Issued(issued) => issued,
            other => panic!("{other:?}"),
        }
    }

    /// How many rows a query counts.
    pub(crate) async fn count(&self, from: &'static str) -> i64 {
        let store = self.store();
        let count = store.call(move |db| {
            db.query_row(&format!("SELECT count(*) FROM {from}"), [], |row| {
                row.get(0)
            })
        });
        count.await.unwrap()
    }

    pub(crate) fn path(&self) -> &Path {
        self.dir.path()
    }
}

pub(super) fn now() -> Due {
    Due {
        at: Timestamp::now(),
        why: DueReason::Missing,
        authority: 0,
        rehearsal: false,
        put_off: false,
    }
}
