//! What the fake forge holds.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use jiff::Timestamp;
use serde_json::{Value, json};
use windlass_report::preview::{is_preview_comment, noticed};

use super::ForgeKind;

#[derive(Debug, Clone)]
pub struct Account {
    pub id: u64,
    /// In GitLab's numbers: 20 reads, 30 writes, 40 maintains, 50 owns.
    pub level: u64,
}

#[derive(Debug, Clone)]
pub struct FakePullRequest {
    pub author: String,
    /// The branch of the repository that the pull request comes from.
    pub branch: String,
    pub base: String,
    pub head: String,
    pub foreign: bool,
    pub open: bool,
    /// The merge commit.
    pub merged: Option<String>,
}

#[derive(Debug, Clone)]
pub struct Comment {
    pub id: u64,
    pub pull_request: u64,
    pub author: String,
    pub body: String,
    pub edits: u32,
    pub created: Timestamp,
    pub updated: Timestamp,
    /// When the comment got a thumbs-up, which GitLab counts as a change.
    pub liked: Option<Timestamp>,
}

impl Comment {
    /// Whether it shows what merging this commit does.
    pub fn shows(&self, head: &str) -> bool {
        self.body.contains(&format!("head={head} ")) && self.body.contains(" bundle=")
    }
}

/// Texts that were written together and sent at once.
#[derive(Debug, Clone)]
pub struct Review {
    /// Reviews are numbered apart.
    pub id: u64,
    /// The id that a comment would have; Gitea and Forgejo number both in one order.
    pub place: u64,
    pub pull_request: u64,
    pub author: String,
    pub body: String,
    /// Comments beside lines, written before the review was sent; and answers to them.
    pub lines: Vec<Comment>,
    pub sent: Timestamp,
    pub edited: Option<Timestamp>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Status {
    pub commit: String,
    /// In GitHub's words.
    pub state: String,
    pub description: String,
    pub context: String,
    /// Empty without one.
    pub link: String,
}

/// A workflow run or a pipeline, in GitHub's words.
#[derive(Debug, Clone)]
pub struct CiRun {
    pub commit: String,
    pub branch: &'static str,
    pub event: &'static str,
    pub name: &'static str,
    /// The conclusion, or the status of a run that has not ended.
    pub state: &'static str,
}

impl CiRun {
    /// From `BRANCH EVENT NAME STATE`.
    pub fn of(commit: &str, words: &'static str) -> Self {
        let words = Vec::from_iter(words.split(' '));
        Self {
            commit: commit.to_owned(),
            branch: words[0],
            event: words[1],
            name: words[2],
            state: words[3],
        }
    }
}

/// What happens to one of the next requests.
#[derive(Debug, Clone)]
pub enum Weather {
    Broken,
    /// "Too many requests", with the seconds in Retry-After.
    Busy(u64),
    /// GitHub's "secondary rate limit": forbidden, and only the message tells it apart.
    Burst,
    Slow(Duration),
    /// Answers, but the connection breaks off in the middle.
    CutOff,
}

/// An answer that is given once instead of the fake's own.
#[derive(Debug, Clone)]
pub struct Instead {
    pub method: String,
    /// As `endpoint` writes it.
    pub endpoint: String,
    pub status: u16,
    pub body: Value,
}

/// Names in paths; any other part is the name or the number of something.
const WORDS: [&str; 30] = [
    "all",
    "branch_protections",
    "branches",
    "collaborators",
    "comments",
    "deliveries",
    "groups",
    "hooks",
    "issues",
    "members",
    "memberships",
    "merge_requests",
    "notes",
    "orgs",
    "permission",
    "pings",
    "personal_access_tokens",
    "protected_branches",
    "protection",
    "pulls",
    "push_events",
    "restrictions",
    "rules",
    "self",
    "statuses",
    "teams",
    "test",
    "tests",
    "timeline",
    "user",
];

/// `pulls/*` for `/repos/ops/cluster/pulls/12`.
pub fn endpoint(path: &str) -> String {
    let path = path.split('?').next().unwrap_or_default();
    let parts: Vec<&str> = path.trim_start_matches('/').split('/').collect();
    let parts = match parts[..] {
        ["repos", _, _, ref rest @ ..] | ["projects", _, ref rest @ ..] => rest,
        ref all => all,
    };
    let parts = parts
        .iter()
        .map(|part| if WORDS.contains(part) { part } else { "*" });
    parts.collect::<Vec<_>>().join("/")
}

#[derive(Debug)]
pub struct State {
    pub flavour: ForgeKind,
    pub token: String,
    /// Whether the token may see the project.
    pub sees: bool,
    /// Whether the project is `ops/machines` by now.
    pub renamed: bool,
    /// Whether `ops` is a person at GitHub, and not an organisation.
    pub is_personal: bool,
    /// Whether nothing was pushed yet.
    pub empty: bool,
    /// Whether the token has expired.
    pub expired: bool,
    /// What the token may do. GitHub and GitLab report it; `None` is a kind of token without such a
    /// report. Gitea and Forgejo refuse everything else; `None` may do everything.
    pub scopes: Option<Vec<String>>,
    /// Whether the forge is down.
    pub away: bool,
    pub accounts: BTreeMap<String, Account>,
    pub pull_requests: BTreeMap<u64, FakePullRequest>,
    pub comments: Vec<Comment>,
    pub reviews: Vec<Review>,
    pub statuses: Vec<Status>,
    pub runs: Vec<CiRun>,
    pub hooks: Vec<Value>,
    /// The port that test deliveries go to, and what GitHub reports about them, the newest first.
    pub worker: Option<u16>,
    pub sent: Vec<Value>,
    /// GitLab's protected branches; GitHub's restrictions of `main`, Gitea's rule for it, where
    /// there is one.
    pub protection: Vec<Value>,
    /// GitHub's rules that apply to `main`.
    pub rules: Vec<Value>,
    /// GitHub's queued pull requests, each with the commit that the queue made for it. `None`: the
    /// token may not list branches.
    pub merge_queue: Option<BTreeMap<u64, String>>,
    /// Whether the token may read how branches are protected.
    pub shows: bool,
    /// By number, with their names and members. At Gitea and Forgejo they may write to the code.
    pub teams: BTreeMap<u64, (String, Vec<String>)>,
    pub weather: VecDeque<Weather>,
    pub instead: Option<Instead>,
    /// "GET /repos/… 200", in order.
    pub asked: Vec<String>,
    /// Items on a page, however many are asked for.
    pub page: usize,
    pub(super) last_id: u64,
}

pub const BOT: &str = "windlass-bot";

impl State {
    pub(super) fn new(flavour: ForgeKind, token: &str) -> Self {
        let account = |id, level| Account { id, level };
        // The lowest role that manages webhooks and reads the branch's protection.
        let ours = match flavour {
            ForgeKind::GitHub | ForgeKind::Gitea | ForgeKind::Forgejo => 50,
            ForgeKind::GitLab => 40,
        };
        let accounts = [
            ("alice", account(11, 40)),
            ("mallory", account(66, 20)),
            ("dora", account(33, 30)),
            (BOT, account(99, ours)),
        ];
        // GitLab protects a project's first branch by itself.
        let protection = match flavour {
            ForgeKind::GitLab => vec![json!({
                "name": "main", "merge_access_levels": [{ "access_level": 40, "user_id": null, "group_id": null }],
            })],
            _ => Vec::new(),
        };
        Self {
            flavour,
            token: token.to_owned(),
            sees: true,
            renamed: false,
            is_personal: false,
            empty: false,
            expired: false,
            scopes: match flavour {
                ForgeKind::GitLab => Some(vec!["api".to_owned()]),
                _ => None,
            },
            away: false,
            accounts: accounts.map(|(name, it)| (name.to_owned(), it)).into(),
            pull_requests: BTreeMap::new(),
            comments: Vec::new(),
            reviews: Vec::new(),
            statuses: Vec::new(),
            runs: Vec::new(),
            hooks: Vec::new(),
            worker: None,
            sent: Vec::new(),
            protection,
            rules: Vec::new(),
            merge_queue: Some(BTreeMap::new()),
            shows: true,
            teams: BTreeMap::new(),
            weather: VecDeque::new(),
            instead: None,
            asked: Vec::new(),
            page: 30,
            last_id: 1000,
        }
    }

    pub fn comment(&mut self, pull_request: u64, author: &str, body: &str) -> u64 {
        let comment = self.written(pull_request, author, body);
        self.comments.push(comment);
        self.last_id
    }

    fn written(&mut self, pull_request: u64, author: &str, body: &str) -> Comment {
        self.last_id += 1;
        let now = Timestamp::now();
        Comment {
            id: self.last_id,
            pull_request,
            author: author.to_owned(),
            body: body.to_owned(),
            edits: 0,
            created: now,
            updated: now,
            liked: None,
        }
    }

    /// Sends a review with comments beside lines; returns the number that deliveries name. At
    /// GitLab they are comments.
    pub fn review(&mut self, pull_request: u64, author: &str, body: &str, lines: &[&str]) -> u64 {
        if self.flavour == ForgeKind::GitLab {
            let texts = lines.iter().chain([&body]);
            return texts.fold(0, |_, text| self.comment(pull_request, author, text));
        }
        let lines = lines.iter();
        let lines = lines.map(|line| self.written(pull_request, author, line));
        let lines = lines.collect();
        self.last_id += 1;
        let id = self.reviews.len() as u64 + 1;
        self.reviews.push(Review {
            id,
            place: self.last_id,
            pull_request,
            author: author.to_owned(),
            body: body.to_owned(),
            lines,
            sent: Timestamp::now(),
            edited: None,
        });
        if self.flavour == ForgeKind::GitHub {
            id
        } else {
            self.last_id
        }
    }

    /// Answers a comment beside a line of the newest review. At GitHub that is another review.
    pub fn reply(&mut self, pull_request: u64, author: &str, body: &str) -> u64 {
        if matches!(self.flavour, ForgeKind::GitHub | ForgeKind::GitLab) {
            return self.review(pull_request, author, "", &[body]);
        }
        let line = self.written(pull_request, author, body);
        self.reviews.last_mut().unwrap().lines.push(line);
        self.last_id
    }

    pub(super) fn edit(&mut self, index: usize, body: String) {
        let comment = &mut self.comments[index];
        comment.body = body;
        comment.edits += 1;
        comment.updated = Timestamp::now();
    }

    /// Adds a thumbs-up to a comment.
    pub fn like(&mut self, comment: u64) {
        let mut comments = self.comments.iter_mut();
        let found = comments.find(|it| it.id == comment).unwrap();
        found.liked = Some(Timestamp::now() + Duration::from_secs(2));
    }

    /// Whether this account is in this team.
    pub(super) fn is_member(&self, team: u64, login: &str) -> bool {
        let team = self.teams.get(&team);
        team.is_some_and(|(_, members)| members.iter().any(|member| member == login))
    }

    /// The time of the last change, as forges write it: another one after each comment and each
    /// edit.
    pub(super) fn updated(&self, pull_request: u64) -> String {
        let comments = self
            .comments
            .iter()
            .filter(|it| it.pull_request == pull_request);
        let count: i64 = comments.map(|it| 1 + i64::from(it.edits)).sum();
        let reviews = self
            .reviews
            .iter()
            .filter(|it| it.pull_request == pull_request);
        let count = count + reviews.map(|it| 1 + it.lines.len() as i64).sum::<i64>();
        let at = Timestamp::from_second(1_790_000_000 + count);
        at.unwrap_or_default().to_string()
    }

    /// The comments of the worker's account on a pull request.
    pub fn own(&self, pull_request: u64) -> Vec<&Comment> {
        let comments = self.comments.iter();
        comments
            .filter(|it| it.pull_request == pull_request && it.author == BOT)
            .collect()
    }

    /// Those of them that show what merging does to a cluster, and later how it went. There should
    /// be one.
    pub fn previews(&self, pull_request: u64, cluster: &str) -> Vec<&Comment> {
        let cluster = cluster.parse().unwrap();
        let mut own = self.own(pull_request);
        own.retain(|it| is_preview_comment(&it.body, &cluster));
        own
    }

    /// Those of them that say what a person must do after the merge.
    pub fn notices(&self, pull_request: u64, cluster: &str) -> Vec<&Comment> {
        let cluster = cluster.parse().unwrap();
        let mut own = self.own(pull_request);
        own.retain(|it| noticed(&it.body, &cluster).is_some());
        own
    }

    /// The newest status of a commit.
    pub fn status(&self, commit: &str) -> Option<&Status> {
        self.statuses.iter().rev().find(|it| it.commit == commit)
    }

    pub fn asked(&self, method: &str, part: &str) -> usize {
        let asked = self.asked.iter();
        asked
            .filter(|it| it.starts_with(method) && it.contains(part))
            .count()
    }
}
