//! A forge in memory: a test writes its state, and the forge answers with it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use parking_lot::{Mutex, MutexGuard};
use windlass_adapters::ports::forge::{
    Account, Comment, ForgeError, ForgePullRequest, ForgeReader, ForgeResult, ForgeWriter,
    ListedPullRequest, MergeRight, PullRequestState, TokenScopes, Webhook,
};
use windlass_report::preview::CommitStatus;

#[derive(Debug, Default)]
pub(crate) struct Sheet {
    pub(crate) away: bool,
    /// The delay that it asks for before the next request.
    pub(crate) again: Option<Duration>,
    pub(crate) pull_requests: BTreeMap<u64, ForgePullRequest>,
    pub(crate) comments: Vec<(u64, Comment)>,
    /// A comment that another worker writes at the same moment as ours.
    pub(crate) rival: Option<String>,
    /// It writes our next comment, and the answer to that is lost.
    pub(crate) breaks_off: bool,
    pub(crate) statuses: Vec<(String, CommitStatus)>,
    /// Commits whose status it refuses, with the error.
    pub(crate) refuses: BTreeMap<String, ForgeError>,
    /// The account of our token, once that was replaced.
    pub(crate) successor: Option<&'static str>,
}

/// Only `alice` and our account may merge; for `hidden` the forge does not answer that.
#[derive(Debug, Clone, Default)]
pub(crate) struct Paper(Arc<Mutex<Sheet>>);

const US: &str = "windlass-bot";
/// The smallest time difference that a forge reports.
const AFTERWARDS: Duration = Duration::from_secs(1);

pub(crate) fn account(login: &str) -> Account {
    let id = login.bytes().map(u64::from).sum();
    Account {
        id,
        login: login.to_owned(),
    }
}

impl Paper {
    pub(crate) fn sheet(&self) -> MutexGuard<'_, Sheet> {
        self.0.lock()
    }

    pub(crate) fn open(&self, number: u64, head: &str) {
        let request = ForgePullRequest {
            number,
            head: head.to_owned(),
            branch: "main".to_owned(),
            reference: format!("refs/heads/request-{number}"),
            author: account("alice"),
            stage: PullRequestState::Open,
        };
        self.sheet().pull_requests.insert(number, request);
    }

    pub(crate) fn merged(&self, number: u64, commit: Option<&str>) {
        let mut sheet = self.sheet();
        let request = sheet.pull_requests.get_mut(&number).unwrap();
        request.stage = PullRequestState::Merged(commit.map(str::to_owned));
    }

    /// Returns the comment's id.
    pub(crate) fn says(&self, request: u64, login: &str, body: &str) -> u64 {
        let mut sheet = self.sheet();
        let now = Timestamp::now();
        let id = 100 + sheet.comments.len() as u64;
        let comment = Comment {
            id,
            author: account(login),
            body: body.to_owned(),
            written: Some(now),
            edited: Some(now),
        };
        sheet.comments.push((request, comment));
        id
    }

    /// Another person edits the comment.
    pub(crate) fn is_changed(&self, comment: u64, body: &str) {
        let mut sheet = self.sheet();
        let mut comments = sheet.comments.iter_mut();
        let (_, found) = comments.find(|(_, it)| it.id == comment).unwrap();
        body.clone_into(&mut found.body);
        found.edited = found.written.map(|written| written + AFTERWARDS);
    }

    /// Our comments on a pull request.
    pub(crate) fn own(&self, request: u64) -> Vec<String> {
        let sheet = self.sheet();
        let own = sheet
            .comments
            .iter()
            .filter(|(of, comment)| *of == request && comment.author.login.starts_with(US));
        own.map(|(_, comment)| comment.body.clone()).collect()
    }

    /// The status that was set last.
    pub(crate) fn status(&self) -> String {
        let sheet = self.sheet();
        let (_, status) = sheet.statuses.last().unwrap();
        format!("{:?}: {}", status.state, status.description)
    }

    fn us(&self) -> String {
        self.sheet().successor.unwrap_or(US).to_owned()
    }

    fn ask(&self) -> Result<MutexGuard<'_, Sheet>, ForgeError> {
        let sheet = self.sheet();
        if sheet.away {
            return Err(ForgeError::Away {
                why: "nobody is at home".to_owned(),
                again: sheet.again,
            });
        }
        Ok(sheet)
    }
}

impl ForgeReader for Paper {
    async fn whoami(&self) -> Result<Account, ForgeError> {
        drop(self.ask()?);
        Ok(account(&self.us()))
    }

    async fn open_pull_requests(&self, _: &str) -> Result<Vec<ListedPullRequest>, ForgeError> {
        let sheet = self.ask()?;
        let open = sheet
            .pull_requests
            .values()
            .filter(|it| it.stage == PullRequestState::Open);
        Ok(open
            .map(|request| ListedPullRequest {
                number: request.number,
                head: request.head.clone(),
                updated: None,
            })
            .collect())
    }

    async fn merged_pull_requests(&self, _: &str) -> Result<Vec<ForgePullRequest>, ForgeError> {
        let sheet = self.ask()?;
        let all = sheet.pull_requests.values();
        let merged = all.filter(|it| matches!(it.stage, PullRequestState::Merged(_)));
        Ok(merged.cloned().collect())
    }

    async fn pull_request(&self, number: u64) -> ForgeResult<ForgePullRequest> {
        Ok(self.ask()?.pull_requests.get(&number).cloned())
    }

    async fn may_merge(&self, account: &Account, _: &str) -> Result<MergeRight, ForgeError> {
        drop(self.ask()?);
        if account.login == "hidden" {
            return Ok(MergeRight::Unseen("who is in the team devs".to_owned()));
        }
        Ok(["alice", US].contains(&account.login.as_str()).into())
    }

    async fn comments(&self, request: u64) -> Result<Vec<Comment>, ForgeError> {
        let sheet = self.ask()?;
        let comments = sheet.comments.iter().filter(|(of, _)| *of == request);
        Ok(comments.map(|(_, comment)| comment.clone()).collect())
    }

    async fn comment(&self, request: u64, id: u64) -> ForgeResult<Comment> {
        let sheet = self.ask()?;
        let mut comments = sheet.comments.iter();
        let found = comments.find(|(of, comment)| *of == request && comment.id == id);
        Ok(found.map(|(_, comment)| comment.clone()))
    }

    async fn hooks(&self) -> Result<Vec<Webhook>, ForgeError> {
        Ok(Vec::new())
    }

    async fn scopes(&self) -> Result<TokenScopes, ForgeError> {
        Ok(TokenScopes::default())
    }
}

impl ForgeWriter for Paper {
    async fn write_comment(&self, request: u64, text: &str) -> Result<u64, ForgeError> {
        let rival = self.ask()?.rival.take();
        if let Some(rival) = rival {
            self.says(request, &self.us(), &rival);
        }
        let written = self.says(request, &self.us(), text);
        if std::mem::take(&mut self.sheet().breaks_off) {
            return Err(ForgeError::Away {
                why: "the connection broke off".to_owned(),
                again: None,
            });
        }
        Ok(written)
    }

    async fn edit_comment(&self, request: u64, id: u64, text: &str) -> ForgeResult<()> {
        let us = self.us();
        let mut sheet = self.ask()?;
        let mut comments = sheet.comments.iter_mut();
        let found = comments.find(|(of, comment)| *of == request && comment.id == id);
        let Some((_, comment)) = found else {
            return Ok(None);
        };
        if comment.author.login != us {
            return Err(ForgeError::Denied("it is somebody else's".to_owned()));
        }
        text.clone_into(&mut comment.body);
        comment.edited = Some(Timestamp::now());
        Ok(Some(()))
    }

    async fn delete_comment(&self, request: u64, id: u64) -> ForgeResult<()> {
        let mut sheet = self.ask()?;
        let before = sheet.comments.len();
        let is_it = |(of, comment): &(u64, Comment)| *of == request && comment.id == id;
        sheet.comments.retain(|entry| !is_it(entry));
        Ok((sheet.comments.len() < before).then_some(()))
    }

    async fn set_status(
        &self,
        commit: &str,
        status: &CommitStatus,
        _: Option<&str>,
    ) -> Result<(), ForgeError> {
        let mut sheet = self.ask()?;
        if let Some(refusal) = sheet.refuses.get(commit) {
            return Err(refusal.clone());
        }
        sheet.statuses.push((commit.to_owned(), status.clone()));
        Ok(())
    }

    async fn set_hook(&self, _: Option<u64>, _: &str, _: &str) -> Result<(), ForgeError> {
        Ok(())
    }
}
