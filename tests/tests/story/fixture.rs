//! Four machines, their repository at a forge, and what people read there.

use std::fs;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use windlass_tests::cluster::{Cluster, Report, Worker};
use windlass_tests::forge::{Fake, ForgeKind, State};
use windlass_tests::lab::{Lab, LabSpec, wait_until};

/// Longer than any roll of the day may take.
const PATIENCE: Duration = Duration::from_secs(240);
const HELLO: &str = "components/hello/component.yaml";
pub(crate) const ZONE: &str = "zones/example.org.yaml";
/// The cluster's name in comments.
pub(crate) const NAME: &str = "demo";

pub(crate) struct Day {
    pub(crate) worker: Worker,
    pub(crate) fake: Fake,
    cluster: Cluster,
    lab: Lab,
}

/// A site's file: its path and its text.
pub(crate) fn site(name: &str, port: u16) -> (String, String) {
    let text = format!(
        "hosts: [{name}.example.org]\non: {{ role: web }}\nport: {port}\nhealth: {{ path: /health }}\n\
         tls: {{ certificate: wildcard }}\n"
    );
    (format!("sites/{name}.yaml"), text)
}

impl Day {
    pub(crate) fn begin(flavour: ForgeKind) -> Result<Self> {
        let lab = Lab::boot(&LabSpec::default())?;
        let mut cluster = Cluster::make(&lab)?;
        // The shop listens on 8083, whatever its site's file says.
        cluster.replace(
            HELLO,
            "content: \"{{ site.port }}\\n\"",
            "content: \"{% if site.name == 'shop' %}8083{% else %}{{ site.port }}{% endif %}\\n\"",
        )?;
        let mail = "  - { name: \"@\", type: MX, values: [\"10 ns1.example.org.\"] }\n";
        cluster.append(ZONE, mail)?;
        cluster.commit("Take mail, and let the shop listen where it likes")?;
        let fake = Fake::start(flavour);
        let head = cluster.move_to(&fake)?;
        let day = Self {
            worker: cluster.worker()?,
            fake,
            cluster,
            lab,
        };
        ensure!(day.outcome(&head)?.outcome == "rolled-out");
        Ok(day)
    }

    pub(crate) fn outcome(&self, commit: &str) -> Result<Report> {
        let mut report = None;
        let waited = wait_until(PATIENCE, || {
            report = self.worker.report(commit).ok().flatten();
            report.is_some()
        });
        waited.with_context(|| format!("{commit}\n{}", self.worker.log_tail(40)))?;
        report.context("there is one")
    }

    pub(crate) fn push(&self, (path, text): (String, String)) -> Result<Report> {
        let commit = self.fake.push_main(&[(&path, &text)]);
        self.outcome(&commit)
    }

    /// A pull request of alice with this file; returns its head.
    pub(crate) fn adds(&self, pull_request: u64, (path, text): (String, String)) -> String {
        self.fake.open(pull_request, "alice", &[(&path, &text)])
    }

    /// A pull request of alice that replaces a text in a file that nobody has changed today.
    pub(crate) fn edits(
        &self,
        pull_request: u64,
        path: &str,
        (from, to): (&str, &str),
    ) -> Result<()> {
        let old = fs::read_to_string(self.cluster.checkout().join(path))?;
        ensure!(old.contains(from), "{path} lacks {from:?}");
        let new = old.replacen(from, to, 1);
        self.fake.open(pull_request, "alice", &[(path, &new)]);
        Ok(())
    }

    /// A pull request of alice that removes a file.
    pub(crate) fn removes(&self, pull_request: u64, path: &str) -> Result<()> {
        // Git takes a deletion that is in no commit along to the pull request's branch.
        fs::remove_file(self.fake.work().join(path)).with_context(|| path.to_owned())?;
        self.fake.open(pull_request, "alice", &[]);
        Ok(())
    }

    pub(crate) fn until(&self, what: &str, holds: impl Fn(&State) -> bool) -> Result<()> {
        let waited = wait_until(PATIENCE, || holds(&self.fake.state()));
        waited.with_context(|| {
            let state = self.fake.state();
            let comments = &state.comments;
            format!(
                "{what}\n{}\n{comments:#?}\n{:#?}",
                self.worker.log_tail(40),
                state.statuses
            )
        })
    }

    /// Waits until the pull request's comment begins with these words, and its commit has this
    /// state and a status that begins with those.
    pub(crate) fn tells(
        &self,
        pull_request: u64,
        comment: &str,
        (word, status): (&str, &str),
    ) -> Result<()> {
        let begin = format!("**{comment}");
        let what = format!("request {pull_request}: {comment:?}, {word}: {status:?}");
        self.until(&what, |state| {
            let own = state.previews(pull_request, NAME);
            let head = state
                .pull_requests
                .get(&pull_request)
                .map(|it| it.head.as_str());
            let set = head.and_then(|head| state.status(head));
            own.iter().any(|it| it.body.starts_with(&begin))
                && set.is_some_and(|it| it.state == word && it.description.starts_with(status))
        })
    }

    /// Waits until comment and status say that merging does this, and nothing else.
    pub(crate) fn tells_that_merging(&self, pull_request: u64, does: &str) -> Result<()> {
        let status = does.replace('`', "");
        let first = format!("Merging {does}.**");
        self.tells(pull_request, &first, ("success", &status))
    }

    /// What people read of our comment without opening a fold.
    pub(crate) fn above_the_fold(&self, pull_request: u64) -> Result<String> {
        let state = self.fake.state();
        let own = state.previews(pull_request, NAME);
        ensure!(own.len() == 1, "{own:#?}");
        let body = &own[0].body;
        let end = body.find("<details>").unwrap_or(body.len());
        Ok(body[..end].to_owned())
    }

    /// Requires that people read this without opening a fold.
    pub(crate) fn shows(&self, pull_request: u64, part: &str) -> Result<()> {
        let shown = self.above_the_fold(pull_request)?;
        ensure!(shown.contains(part), "{part:?} is not in:\n{shown}");
        Ok(())
    }

    /// How many new comments say on this pull request what a person must do.
    pub(crate) fn notices(&self, pull_request: u64) -> usize {
        self.fake.state().notices(pull_request, NAME).len()
    }

    /// Whether visitors get the site through the first VPS.
    pub(crate) fn serves(&self, site: &str) -> Result<bool> {
        let (host, ip) = (format!("{site}.example.org"), self.lab.node("vps1").ip());
        let output = self
            .lab
            .run_in_net("curl")
            .args(["--silent", "--max-time", "5", "--cacert"])
            .arg(self.cluster.ca())
            .args(["--resolve", &format!("{host}:443:{ip}")])
            .arg(format!("https://{host}/"))
            .output()?;
        Ok(String::from_utf8_lossy(&output.stdout).contains(&format!("{site} on")))
    }
}
