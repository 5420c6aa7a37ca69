//! Comments as the forges show them, and what no pull request may do with them.

mod after;
mod before;
mod hostile;
mod marks;

use std::collections::BTreeMap;

use windlass_engine::effects::{Extent, PublicChange, PublicThing, SitePort};
use windlass_engine::outcome::Outcome;
use windlass_engine::plan::fixtures::{
    PlanFixture, bundle, cluster, component, gate, node, release, state,
};
use windlass_engine::plan::{ChangeKind, Inventory, Plan, Skipped};
use windlass_model::codes::definitions::WRONG_VALUE;
use windlass_model::finding::{Finding, Findings, Location};
use windlass_model::ids::NodeName;
use windlass_model::release::{Part, Release};
use windlass_model::snapshot::Snapshot;

use super::{
    Against, CommentLimits, CommitStatus, ForgeKind, PostMerge, Preview, PullRequest,
    RenderedFinding, Roll, Verdict,
};
use crate::report::commands::CommandDiff;
use crate::report::conflict::ConflictDiff;
use crate::report::diff::{self, Fingerprints};

const PROJECT: &str = "https://git.example.org/ops/cluster";
const CFG: &str = "/etc/haproxy/haproxy.cfg";
const OLD: &str = "global\n  maxconn 1000\n\nfrontend web\n  bind :80\n";
const NEW: &str = "global\n  maxconn 2000\n\nfrontend web\n  bind :80\n";

fn haproxy(name: &str, cfg: &str) -> Release {
    let gates = vec![gate("haproxy: https://blog.example.org/", "haproxy")];
    let components = vec![component("haproxy", &[])];
    release(
        name,
        "0123456789abcdef",
        &[(CFG, "haproxy", cfg)],
        components,
        gates,
    )
}

fn pull_request() -> PullRequest {
    PullRequest {
        number: 12,
        head: "fedcba9876543210fedcba9876543210fedcba98".to_owned(),
        base: "0123456789abcdef0123456789abcdef01234567".to_owned(),
        branch: "main".to_owned(),
    }
}

fn inventory(records: &[&str]) -> Inventory {
    Inventory {
        dns_records: records.iter().map(|name| (*name).to_owned()).collect(),
        ..Inventory::default()
    }
}

/// vps1 and vps2 change in the same way, vps3 holds it already.
fn changing(old: &str, new: &str) -> (Preview, Plan) {
    let releases = ["vps1", "vps2", "vps3"].map(|name| haproxy(name, new));
    let held = |name, cfg| (name, state(Some(&haproxy(name, cfg))));
    let held = vec![held("vps1", old), held("vps2", old), held("vps3", new)];
    let world = PlanFixture::new(bundle("fedcba", releases.to_vec()), held);
    let plan = world.plan();
    let held = [node("vps1"), node("vps2")].map(|node| {
        let files = [(CFG.parse().unwrap(), old.as_bytes().to_vec())];
        (node, BTreeMap::from(files))
    });
    let diffs = diff::of_plan(
        &plan,
        &BTreeMap::from(held),
        &world.bundle,
        &Fingerprints(b"key"),
    );
    let (base, target) = (inventory(&["a", "b"]), inventory(&["b", "c"]));
    let mut preview = Preview::new(
        cluster(),
        pull_request(),
        Verdict::WouldChange {
            nodes: 2,
            of: 3,
            files: 2,
        },
    );
    preview.bundle = Some(plan.bundle);
    preview.roll = Some(Roll::from_plan(&plan, Some(&base), &target));
    preview.diffs = diff::shared(&diffs);
    preview.alike = vec![vec![0]];
    preview.page = Some("https://windlass.example.org/previews/4f2a".to_owned());
    (preview, plan)
}

fn refused() -> Preview {
    let snapshot = Snapshot::of_texts(
        "c",
        [("sites/blog.yaml", "hosts: [blog]\non: { role: egde }\n")],
    );
    let findings = Findings::from_iter([
        Finding::error(WRONG_VALUE, "no node has the role \"egde\"")
            .at(Location::new("sites/blog.yaml", 2, 13))
            .hint("did you mean \"edge\"?"),
        Finding::warning(WRONG_VALUE, "unknown keyword 'bogus'")
            .at(Location::new("components/haproxy/haproxy.cfg.tera", 4, 0))
            .quoting(CFG, 53, "    bogus 3"),
    ]);
    let mut preview = Preview::new(cluster(), pull_request(), Verdict::Refused);
    preview.findings = RenderedFinding::all(&findings, &snapshot);
    preview
}

fn lines(count: usize, word: &str) -> String {
    (0..count).map(|n| format!("{word} {n}\n")).collect()
}

fn merged<'a>(reviewed: &'a Preview, outcome: &'a Outcome) -> PostMerge<'a> {
    PostMerge {
        reviewed,
        planned: None,
        released: false,
        outcome,
        sequel: None,
        roll: "",
    }
}

fn skipped(name: &str, why: &str) -> Skipped {
    Skipped {
        node: name.parse::<NodeName>().unwrap(),
        why: why.to_owned(),
    }
}

fn limits() -> CommentLimits {
    limits_of(ForgeKind::GitHub)
}

fn limits_of(kind: ForgeKind) -> CommentLimits {
    CommentLimits {
        project: Some(PROJECT.to_owned()),
        ..CommentLimits::for_forge(kind)
    }
}

/// What the forge gets: the status, and the comment.
fn told(status: &CommitStatus, comment: &str) -> String {
    format!("{:?}: {}\n\n{comment}", status.state, status.description)
}

/// A site with its records, new or gone.
fn site(added: bool) -> Vec<PublicChange> {
    let change = |what, nodes| PublicChange {
        added,
        what,
        nodes,
        extent: Extent::default(),
        at: None,
    };
    let record = |value: &str| PublicThing::Record {
        rtype: "A".to_owned(),
        name: "blog.example.org".to_owned(),
        value: value.to_owned(),
        ttl: 3600,
    };
    let url = "https://blog.example.org/".to_owned();
    let on = vec![node("vps1"), node("vps2")];
    vec![
        change(PublicThing::Site { url }, on),
        change(record("192.0.2.11"), vec![]),
        change(record("198.51.100.12"), vec![]),
    ]
}

/// A new site whose application does not run yet.
fn new_site() -> Preview {
    let mut preview = changing(OLD, NEW).0;
    preview.effects = site(true);
    preview.silent = vec![SitePort {
        site: "blog".to_owned(),
        port: 8082,
        nodes: vec![node("vps1"), node("vps2")],
    }];
    preview
}

/// The starter's reload with one line more, on two nodes.
fn with_a_command(mut preview: Preview) -> Preview {
    preview.commands = vec![CommandDiff {
        nodes: vec![node("vps1"), node("vps2")],
        component: "haproxy".parse().unwrap(),
        part: Part::Apply,
        is_task: false,
        label: "reload haproxy".to_owned(),
        runs: true,
        kind: ChangeKind::Replace,
        added: 1,
        removed: 0,
        diff: Some("@@ -1 +1,2 @@\n systemctl reload haproxy\n+logger reloading\n".to_owned()),
        note: None,
    }];
    preview
}

fn against_base(mut preview: Preview) -> Preview {
    preview.against = Against::Base;
    let roll = preview.roll.get_or_insert_default();
    roll.skipped.push(skipped("home", "connection timed out"));
    preview
}
