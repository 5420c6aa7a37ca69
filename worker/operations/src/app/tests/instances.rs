//! `app stop`, `start`, `scale` and `maintenance`.

use anyhow::Result;

use super::cluster::{COMPOSE, Cluster, IMAGE, Outcome};
use crate::app::commands::rollback::{self, JobOutlook};
use crate::app::commands::{instances, maintenance};

const FEATURES: &str = "components/stacks/kinds/stacks.json";
const STACK: &str = "# The shop.
services:
  web:
    image: acme/shop:1
    ports: [\"9001:80\"]
    depends_on: { migrate: { condition: service_completed_successfully } }
  worker: &worker
    image: acme/shop:1
    command: work
  mailer:
    <<: *worker
    command: mail
  indexer:
    extends: worker
  migrate:
    image: acme/shop:1
    depends_on: [redis]
  redis:
    image: redis:7
";

fn shop() -> Cluster {
    let cluster = Cluster::with(IMAGE);
    let second = cluster.text("nodes/vps2.yaml");
    cluster.write("nodes/vps2.yaml", &second.replace("[edge", "[swarm, edge"));
    cluster.write(COMPOSE, STACK);
    cluster
}

/// Returns the services that are stopped afterwards.
fn switch(cluster: &Cluster, stops: bool, names: &[&str]) -> String {
    let names = Vec::from_iter(names.iter().map(|name| (*name).to_owned()));
    let planned = cluster.change(|draft| instances::plan_stop(draft, &names, stops));
    planned.unwrap();
    Vec::from_iter(cluster.stack().stopped).join(" ")
}

fn scale(cluster: &Cluster, words: &[&str]) -> Result<Outcome> {
    let scales = Vec::from_iter(words.iter().map(|word| word.parse().unwrap()));
    cluster.change(|draft| instances::plan_scale(draft, &scales))
}

fn is_closed(cluster: &Cluster) -> bool {
    let model = cluster.model();
    model.sites.values().all(|site| site.is_closed())
}

#[test]
fn a_stop_spares_databases_closes_the_site_and_is_undone_whole() {
    let cluster = shop();
    assert_eq!(
        switch(&cluster, true, &[]),
        "indexer mailer migrate web worker"
    );
    assert!(is_closed(&cluster));
    scale(&cluster, &["worker=1"]).unwrap();
    assert!(cluster.stack().stopped.contains("worker"));
    assert_eq!(switch(&cluster, false, &["web"]), "indexer mailer worker");
    assert!(!is_closed(&cluster));
    assert_eq!(
        switch(&cluster, true, &[]),
        "indexer mailer migrate web worker"
    );
    assert_eq!(switch(&cluster, false, &[]), "");
    assert_eq!(cluster.text(COMPOSE), STACK);
}

#[test]
fn services_that_inherit_from_a_changed_one_stay_as_they_are() {
    let cluster = shop();
    assert_eq!(switch(&cluster, true, &["worker"]), "worker");
    scale(&cluster, &["worker=3"]).unwrap();
    let stack = cluster.stack();
    let replicas = ["worker", "mailer", "indexer"].map(|it| stack.services[it].replicas.value);
    assert_eq!((replicas, stack.stopped.len()), ([3, 1, 1], 0));
}

#[test]
fn a_forward_to_a_stopped_service_is_not_expected_to_answer() {
    let cluster = shop();
    let forward = "listen: 2222\non: { role: edge }\nto: { stack: shop, port: 9001 }\n";
    cluster.write("forwards/git.yaml", forward);
    for stops in [true, false] {
        switch(&cluster, stops, &[]);
        let model = cluster.model();
        let closed = model.forwards.values().map(|it| it.is_stopped);
        assert_eq!(Vec::from_iter(closed), [stops]);
    }
}

#[test]
fn a_job_stops_with_what_it_needs() {
    let cluster = shop();
    assert_eq!(switch(&cluster, true, &["redis"]), "migrate redis");
    assert_eq!(switch(&cluster, false, &["redis"]), "");
    assert_eq!(cluster.text(COMPOSE), STACK);
}

#[test]
fn a_web_service_is_scaled_by_its_nodes() {
    let cluster = shop();
    for (word, nodes) in [
        ("web=vps2", "vps2"),
        ("web=1", "vps2"),
        ("web=vps2,vps1", "vps1 vps2"),
        ("web=1", "vps1"),
        ("web=all", "vps1 vps2"),
    ] {
        scale(&cluster, &[word]).unwrap();
        let stack = cluster.stack();
        let found = stack.services["web"].nodes.iter().map(|it| it.as_str());
        assert_eq!(Vec::from_iter(found).join(" "), nodes, "{word}");
    }
    assert_eq!(cluster.text(COMPOSE), STACK);
    cluster.write(COMPOSE, &format!("x-node: vps2\n{STACK}"));
    scale(&cluster, &["web=2"]).unwrap();
    assert!(cluster.text(COMPOSE).contains("x-node: [vps1, vps2]"));
}

#[test]
fn what_cannot_be_scaled_is_refused() {
    let cluster = shop();
    for (word, reason) in [
        ("web=3", "only on vps1 and vps2"),
        ("web=vps9", "vps9 runs no stacks"),
        ("migrate=2", "is a job"),
        ("redis=2", "must run only once"),
        ("wrker=2", "no service \"wrker\""),
        ("worker=101", "from 0 to 100"),
    ] {
        let error = format!("{:#}", scale(&cluster, &[word]).unwrap_err());
        assert!(error.contains(reason), "{word}: {error}");
    }
    assert_eq!(cluster.text(COMPOSE), STACK);
}

#[test]
fn maintenance_stores_no_token_and_leaves_nothing_behind() {
    let (cluster, site) = (shop(), "sites/shop.yaml");
    let retired = "hosts: [old.example.org]\non: { stack: shop }\nclosed: true\n";
    cluster.write("sites/old.yaml", retired);
    let (before, mut links) = (cluster.text(site), Vec::new());
    let mut plan = |token| {
        cluster.change(|draft| {
            links = maintenance::plan(&mut draft.change, "shop", token)?;
            Ok(())
        })
    };
    plan(Some("sesame")).unwrap();
    assert!(is_closed(&cluster) && !cluster.text(site).contains("sesame"));
    plan(None).unwrap();
    assert_eq!((cluster.text(site), links), (before, Vec::new()));
    assert_eq!(cluster.text("sites/old.yaml"), retired);
}

#[test]
fn an_older_component_is_not_trusted_with_stops_or_skipped_jobs() {
    let cluster = shop();
    let advice = |cluster: &Cluster| rollback::about_jobs(&cluster.opened(), &cluster.stack());
    assert!(matches!(advice(&cluster), Some(JobOutlook::Skipped(_))));
    cluster.write(FEATURES, "{ \"reader\": \"compose\" }");
    assert!(matches!(advice(&cluster), Some(JobOutlook::MayRun(_))));
    let stopped = cluster.change(|draft| instances::plan_stop(draft, &[], true));
    assert!(format!("{:#}", stopped.unwrap_err()).contains("ignores `x-stopped`"));
}
