//! Decides whose pull requests are previewed without a command. A preview renders a stranger's
//! templates and takes processor time, so the operator chooses who gets one unasked.

use windlass_adapters::ports::forge::{ForgePullRequest, ForgeReader, MergeRight};
use windlass_adapters::store::pull_requests::PullRequestRecord;

use super::error::of_forge;
use crate::pipeline::error::EventError;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Who {
    /// Those who may merge.
    Members,
    Everyone,
    Nobody,
}

#[derive(Debug, Clone)]
pub struct PreviewPolicy {
    pub from: Who,
    /// Further authors, by their login.
    pub authors: Vec<String>,
}

impl PreviewPolicy {
    /// `None`: the pull request is previewed. Else the reason why not.
    pub(super) async fn withholds<F: ForgeReader>(
        &self,
        forge: &F,
        request: &ForgePullRequest,
        known: &PullRequestRecord,
    ) -> Result<Option<String>, EventError> {
        // A person who may merge has seen this head, and asked for its preview. A later push needs
        // another command.
        if known.wanted.as_deref() == Some(&request.head) {
            return Ok(None);
        }
        if self.from == Who::Everyone || self.lists(request) {
            return Ok(None);
        }
        if self.from == Who::Members {
            let may = forge.may_merge(&request.author, &request.branch).await;
            match may.map_err(of_forge)? {
                MergeRight::Yes => return Ok(None),
                MergeRight::No => {}
                MergeRight::Unseen(_) => {
                    let why = "Windlass cannot see whether its author may merge; the worker's log shows what is missing";
                    return Ok(Some(why.to_owned()));
                }
            }
        }
        let why = "its author gets previews only on request".to_owned();
        Ok(Some(why))
    }

    /// Whether the author of a pull request that is not withheld may merge.
    pub(super) async fn trusts_author<F: ForgeReader>(
        &self,
        forge: &F,
        request: &ForgePullRequest,
    ) -> bool {
        // Else it would be withheld, or someone who may merge has asked for its preview.
        if self.from == Who::Members && !self.lists(request) {
            return true;
        }
        let may = forge.may_merge(&request.author, &request.branch).await;
        matches!(may, Ok(MergeRight::Yes))
    }

    fn lists(&self, request: &ForgePullRequest) -> bool {
        let login = &request.author.login;
        let mut authors = self.authors.iter();
        authors.any(|author| author.eq_ignore_ascii_case(login))
    }
}
