//! From a rolled commit to a certificate and an event, against a real pebble.

use std::process::Command;

use windlass_adapters::git::mirror::Mirror;
use windlass_adapters::git::remote::{GitCredentials as GitAccess, Remote};
use windlass_adapters::queue::{Event, EventKind, EventQueue as _, QueueBackend};

use super::*;
use crate::acme::tests::fixture::AcmeFixture;
use crate::certificates::issued_event::IssuedPublisher;

const KEY: &str =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f";

/// A repository with two edge nodes at this machine's own addresses.
pub(super) struct Cluster {
    pub(super) world: AcmeFixture,
    commit: String,
}

fn git(world: &AcmeFixture, args: &[&str]) -> String {
    let user = [
        "-c",
        "user.name=t",
        "-c",
        "user.email=t@example.org",
        "-c",
        "commit.gpgsign=false",
    ];
    let output = Command::new("git")
        .args(user)
        .args(args)
        .current_dir(world.path().join("origin"))
        .output()
        .unwrap();
    assert!(
        output.status.success(),
        "git {args:?}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
}

impl Cluster {
    async fn new(nodes: &[(&str, &str)]) -> Self {
        Self::of(AcmeFixture::new().await, nodes)
    }

    pub(super) fn of(world: AcmeFixture, nodes: &[(&str, &str)]) -> Self {
        let write = |path: &str, text: &str| {
            let path = world.path().join("origin").join(path);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        };
        let names: Vec<&str> = nodes.iter().map(|(name, _)| *name).collect();
        let directory = world.pebble.directory();
        write(
            "cluster.yaml",
            &format!(
                "name: example\ndomain: example.org\nnetworks: {{ public: 127.0.0.0/8 }}\norder: [{}]\nedge: {{ role: edge, network: public }}\nacme:\n  authorities: [{{ name: pebble, directory: \"{directory}\", root: ca/pebble.pem }}]\n",
                names.join(", ")
            ),
        );
        write("ca/pebble.pem", &world.pebble.root);
        for (name, address) in nodes {
            write(
                &format!("nodes/{name}.yaml"),
                &format!(
                    "roles: [edge]\naddresses: {{ public: {address} }}\nssh: {{ network: public, host_keys: [\"{KEY}\"] }}\n"
                ),
            );
        }
        write(
            "zones/example.org.yaml",
            &format!(
                "contact: hostmaster@example.org\nprimary: {{ nodes: [{}] }}\nsecondaries: {{ nodes: [{}] }}\nnameservers: [{}.example.org]\n",
                names[0], names[1], names[1]
            ),
        );
        for (site, port) in [("blog", 8081), ("shop", 8082)] {
            write(
                &format!("sites/{site}.yaml"),
                &format!(
                    "hosts: [{site}.example.org]\non: {{ role: edge }}\nport: {port}\ntls: {{}}\n"
                ),
            );
        }
        git(&world, &["init", "--quiet", "--initial-branch=main"]);
        git(&world, &["add", "--all"]);
        git(&world, &["commit", "--quiet", "--message", "two sites"]);
        let commit = git(&world, &["rev-parse", "HEAD"]);
        let snapshot =
            windlass_adapters::git::checkout::snapshot_rev(&world.path().join("origin"), "HEAD")
                .unwrap();
        let loaded = model::load(&snapshot);
        assert!(loaded.model.is_some(), "{:#?}", loaded.findings);
        Self { world, commit }
    }

    /// Commits a change and rolls it out.
    pub(super) async fn change(&mut self, path: &str, text: &str) {
        std::fs::write(self.world.path().join("origin").join(path), text).unwrap();
        git(
            &self.world,
            &["commit", "--quiet", "--all", "--message", path],
        );
        self.commit = git(&self.world, &["rev-parse", "HEAD"]);
        self.roll().await;
    }

    /// The renewer of a restarted worker.
    pub(super) fn renewer(&self) -> Renewer<IssuedPublisher> {
        let cluster: ClusterName = "example".parse().unwrap();
        let remote = Remote {
            url: self.world.path().join("origin").display().to_string(),
            branch: "main".to_owned(),
            access: GitAccess::Open,
            authorities: None,
            extra_authorities: None,
            signers: None,
        };
        let store = self.world.store();
        let own = self.world.orderer();
        let mirror = Mirror::new(self.world.path().join("mirror.git"), remote, String::new());
        Renewer {
            caa: CaaMonitor::default(),
            ca_file: None,
            source: GitSource::new(mirror),
            order_runner: OrderRunner {
                journal: own.journal,
                files: own.files,
                http01_tokens: own.http01_tokens,
                http01_preflight: own.http01_preflight,
                dns01_records: own.dns01_records,
                publish_issued: IssuedPublisher {
                    cluster: cluster.clone(),
                    queue: self.queue(),
                    encryption: None,
                },
            },
            store,
            directories: Directories::default(),
            decrypted: DecryptedCache::default(),
            cluster,
        }
    }

    pub(super) fn queue(&self) -> QueueBackend {
        QueueBackend::embedded(self.world.store(), Duration::from_secs(60))
    }

    async fn events(&self) -> Vec<Event> {
        let events = self.queue().list(10).await.unwrap();
        let events = events.iter().filter_map(|queued| queued.readable());
        events.cloned().collect()
    }

    pub(super) async fn roll(&self) {
        let renewer = self.renewer();
        renewer.source.fetch().await.unwrap();
        renewer
            .store
            .rolled(&renewer.cluster, &self.commit)
            .await
            .unwrap();
    }
}

#[tokio::test]
async fn what_the_rolled_commit_wants_is_ordered_and_announced_once() {
    let cluster = Cluster::new(&[("vps1", "127.0.0.1"), ("vps2", "127.0.0.2")]).await;
    cluster.renewer().round(None).await.unwrap();
    assert!(cluster.events().await.is_empty(), "nothing was rolled yet");
    cluster.roll().await;
    let renewer = cluster.renewer();
    renewer.round(None).await.unwrap();
    let events = cluster.events().await;
    let [event] = &events[..] else {
        panic!("one for both: {events:?}")
    };
    assert_eq!(event.kind, EventKind::Certificate);
    let serial = |name: &str| {
        let leaf = renewer
            .order_runner
            .files
            .leaf(&name.parse().unwrap())
            .unwrap()
            .unwrap();
        leaf.serial
    };
    let (blog, shop) = (serial("blog"), serial("shop"));

    // The next round, and a worker without its database, find nothing to do.
    cluster.renewer().round(None).await.unwrap();
    renewer
        .store
        .call(|db| db.execute_batch("DELETE FROM acme_order; DELETE FROM acme_certificate"))
        .await
        .unwrap();
    cluster.renewer().round(None).await.unwrap();
    assert_eq!((serial("blog"), serial("shop")), (blog.clone(), shop));
    assert_eq!(cluster.events().await.len(), 1);

    // An operator requests a renewal.
    renewer
        .order_runner
        .journal
        .request_renewal(&"blog".parse().unwrap(), crate::acme::RenewalRequest::Yes)
        .await
        .unwrap();
    cluster.renewer().round(None).await.unwrap();
    assert_ne!(serial("blog"), blog);
    assert_eq!(cluster.events().await.len(), 2);
    cluster.renewer().round(None).await.unwrap();
    assert_eq!(cluster.events().await.len(), 2, "asked once, renewed once");

    // After the worker's disk or one file is lost, it orders another certificate.
    std::fs::remove_dir_all(renewer.order_runner.files.folder()).unwrap();
    cluster.renewer().round(None).await.unwrap();
    assert!(!serial("shop").is_empty());
    assert_eq!(cluster.events().await.len(), 3);
}

/// The file is stored, its entry is not. Nothing else is due, and the certificate must still be
/// announced.
#[tokio::test]
async fn killed_between_a_file_and_its_entry_an_order_comes_to_its_end() {
    let cluster = Cluster::new(&[("vps1", "127.0.0.1"), ("vps2", "127.0.0.2")]).await;
    cluster.roll().await;
    let renewer = cluster.renewer();
    renewer.round(None).await.unwrap();
    let pem = renewer.order_runner.files.get(&"blog".parse().unwrap());
    let pem = pem.unwrap().unwrap().reveal().to_owned();
    let key = pem[pem.find("-----BEGIN PRIVATE KEY").unwrap()..].to_owned();
    renewer
        .store
        .call(move |db| {
            db.execute_batch(
                "DELETE FROM acme_entry WHERE json_extract(entry, '$.entry') IN ('stored', 'announced')
                   AND order_id = (SELECT id FROM acme_order WHERE certificate = 'blog');
                 DELETE FROM event",
            )?;
            let open = "UPDATE acme_order SET over = 0, key = ?1 WHERE certificate = 'blog'";
            db.execute(open, [key])
        })
        .await
        .unwrap();
    cluster.renewer().round(None).await.unwrap();
    assert_eq!(cluster.events().await.len(), 1, "announced");
    assert_eq!(cluster.world.count("acme_order WHERE over = 1").await, 2);
    let same = renewer.order_runner.files.get(&"blog".parse().unwrap());
    assert_eq!(same.unwrap().unwrap().reveal(), pem);
}

#[tokio::test]
async fn a_way_that_is_missing_is_tried_again_when_something_was_rolled() {
    let mut cluster = Cluster::new(&[("vps1", "127.0.0.1"), ("vps3", "127.0.0.3")]).await;
    // Its sshd answers, so the node does not count as down.
    let sshd = tokio::net::TcpListener::bind("127.0.0.3:0").await.unwrap();
    let port = sshd.local_addr().unwrap().port();
    let node = format!(
        "roles: [edge]\naddresses: {{ public: 127.0.0.3 }}\nssh: {{ network: public, port: {port}, host_keys: [\"{KEY}\"] }}\n"
    );
    cluster.change("nodes/vps3.yaml", &node).await;
    cluster.renewer().round(None).await.unwrap();
    let blog = "blog".parse().unwrap();
    assert!(
        cluster
            .renewer()
            .order_runner
            .files
            .leaf(&blog)
            .unwrap()
            .is_none()
    );
    cluster.world.answer_at("127.0.0.3").await;
    // No roll has happened since, so the failure delays the order.
    let again = cluster.renewer().round(None).await.unwrap();
    assert!(again > Timestamp::now());
    assert!(
        cluster
            .renewer()
            .order_runner
            .files
            .leaf(&blog)
            .unwrap()
            .is_none()
    );
    cluster
        .renewer()
        .round(Some(Timestamp::now()))
        .await
        .unwrap();
    assert!(
        cluster
            .renewer()
            .order_runner
            .files
            .leaf(&blog)
            .unwrap()
            .is_some()
    );
    assert_eq!(
        cluster.world.count("acme_order").await,
        2,
        "the same orders, resumed"
    );
}

#[tokio::test]
async fn what_is_wrong_with_one_certificate_does_not_stop_the_others() {
    let cluster = Cluster::new(&[("vps1", "127.0.0.1"), ("vps2", "127.0.0.2")]).await;
    cluster.roll().await;
    let renewer = cluster.renewer();
    let broken = "CREATE TRIGGER broken BEFORE INSERT ON acme_order WHEN NEW.certificate = 'blog'
        BEGIN SELECT RAISE(ABORT, 'broken'); END";
    renewer
        .store
        .call(move |db| db.execute_batch(broken))
        .await
        .unwrap();
    let error = renewer.round(None).await.unwrap_err();
    assert!(format!("{error:#}").starts_with("blog: "), "{error:#}");
    let files = &renewer.order_runner.files;
    assert!(files.leaf(&"blog".parse().unwrap()).unwrap().is_none());
    assert!(files.leaf(&"shop".parse().unwrap()).unwrap().is_some());
    assert_eq!(cluster.events().await.len(), 1, "and it is announced");
}

#[tokio::test]
async fn what_the_rolled_commit_does_not_want_any_more_is_forgotten_in_time() {
    let cluster = Cluster::new(&[("vps1", "127.0.0.1"), ("vps2", "127.0.0.2")]).await;
    cluster.roll().await;
    let renewer = cluster.renewer();
    let past =
        "INSERT INTO acme_order (id, cluster, certificate, over) VALUES (7, 'example', 'gone', 1);
        INSERT INTO acme_entry (order_id, at, entry) VALUES (7, 0, '{}')";
    renewer
        .store
        .call(move |db| db.execute_batch(past))
        .await
        .unwrap();
    renewer.round(None).await.unwrap();
    assert_eq!(cluster.world.count("acme_order").await, 2, "blog and shop");
}

#[tokio::test]
async fn an_order_waits_while_a_dead_address_is_published_and_no_longer() {
    let mut cluster = Cluster::new(&[("vps1", "127.0.0.1"), ("vps2", "127.0.0.2")]).await;
    let pebble = &cluster.world.pebble;
    for address in ["127.0.0.1", "127.0.0.3"] {
        pebble.lead("blog.example.net", address).await;
    }
    let site = "hosts: [blog.example.net]\non: { role: edge }\nport: 8081\ntls: {}\n";
    cluster.change("sites/blog.yaml", site).await;
    let renewer = cluster.renewer();
    let pebble = &cluster.world.pebble;
    for seconds in [3600, 21] {
        renewer.round(None).await.unwrap();
        let next = renewer.round(None).await.unwrap();
        assert!(next <= Timestamp::now() + DNS_INTERVAL);
        assert_eq!(pebble.orders(), 1, "only the shop");
        let age = format!("UPDATE acme_entry SET at = at - {seconds}000");
        renewer
            .store
            .call(move |db| db.execute(&age, []))
            .await
            .unwrap();
    }
    pebble.forget("blog.example.net").await;
    renewer.round(None).await.unwrap();
    let leaf = renewer.order_runner.files.leaf(&"blog".parse().unwrap());
    assert!(leaf.unwrap().unwrap().names.contains("blog.example.net"));
}
