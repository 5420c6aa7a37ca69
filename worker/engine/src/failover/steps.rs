//! The step function. Only the nodes tell whether uploads are shared, because a roll can succeed
//! without that change.

/// What the command observes before its first step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct FailoverFacts {
    pub has_unmoved_uploads: bool,
    pub has_new_uploads: bool,
    pub publishes_dns: bool,
    pub has_new_workers: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum UploadBatch {
    /// Volumes that an earlier commit shares, but that are still local on a node.
    Unmoved,
    /// Volumes that this run's commit shares.
    New,
}

/// An effect answers yes, unless it names a question. An error ends the command.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum FailoverEffect {
    CommitServices,
    CommitSharing,
    CommitDns,
    InstallWorkers,
    /// Does the remote branch have the checkout's commit?
    IsPushed,
    /// Pushes the commit, and waits. Has its roll succeeded?
    Push,
    /// Rolls the commit again. Has that succeeded?
    Retry,
    /// Runs the due membership steps. Are all services up?
    Settle,
    /// Does a node's release still have one of the volumes?
    IsLocal(UploadBatch),
    /// Leaves the services running on the shared copy. A finished copy is not repeated.
    CopyUploads(UploadBatch),
    BackUp,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FailoverFailure {
    NotLive,
    ServicesDown,
    StillLocal,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FailoverProgress {
    Next(FailoverStep),
    Enabled,
    Failed(FailoverFailure),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct FailoverStep {
    facts: FailoverFacts,
    /// An index of `STAGES`.
    stage: usize,
    state: State,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum State {
    Single(FailoverEffect),
    Deploying(Deploy),
    Moving(UploadBatch, Move),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Deploy {
    Begin,
    Push { was_pushed: bool },
    Retry,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Move {
    Begin,
    /// An interrupted command may have left its roll under way.
    AwaitEarlierRoll,
    Inspect {
        was_pushed: bool,
    },
    Copy {
        was_pushed: bool,
    },
    Push,
    Verify,
    Retry,
    VerifyRetry,
}

/// The first state of each stage. The nodes refuse a commit that shares a volume before it is
/// copied, so a move precedes every push of such a commit.
const STAGES: [State; 10] = [
    State::Moving(UploadBatch::Unmoved, Move::Begin),
    State::Single(FailoverEffect::CommitServices),
    State::Deploying(Deploy::Begin),
    State::Single(FailoverEffect::Settle),
    State::Single(FailoverEffect::CommitSharing),
    State::Moving(UploadBatch::New, Move::Begin),
    State::Single(FailoverEffect::CommitDns),
    State::Single(FailoverEffect::InstallWorkers),
    State::Deploying(Deploy::Begin),
    State::Single(FailoverEffect::BackUp),
];

impl FailoverFacts {
    pub fn begin(self) -> FailoverProgress {
        self.continue_at(0)
    }

    fn continue_at(self, first: usize) -> FailoverProgress {
        let is_needed = |stage: &usize| match STAGES[*stage] {
            State::Moving(UploadBatch::Unmoved, _) => self.has_unmoved_uploads,
            State::Moving(UploadBatch::New, _) => self.has_new_uploads,
            State::Single(FailoverEffect::CommitDns) => self.publishes_dns,
            State::Single(FailoverEffect::InstallWorkers) => self.has_new_workers,
            _ => true,
        };
        match (first..STAGES.len()).find(is_needed) {
            Some(stage) => FailoverProgress::Next(FailoverStep {
                facts: self,
                stage,
                state: STAGES[stage],
            }),
            None => FailoverProgress::Enabled,
        }
    }
}

impl FailoverStep {
    pub fn effect(self) -> FailoverEffect {
        match self.state {
            State::Single(effect) => effect,
            State::Deploying(Deploy::Begin) => FailoverEffect::IsPushed,
            State::Deploying(Deploy::Push { .. }) => FailoverEffect::Push,
            State::Deploying(Deploy::Retry) => FailoverEffect::Retry,
            State::Moving(batch, step) => match step {
                Move::Begin => FailoverEffect::IsPushed,
                Move::AwaitEarlierRoll | Move::Push => FailoverEffect::Push,
                Move::Inspect { .. } | Move::Verify | Move::VerifyRetry => {
                    FailoverEffect::IsLocal(batch)
                }
                Move::Copy { .. } => FailoverEffect::CopyUploads(batch),
                Move::Retry => FailoverEffect::Retry,
            },
        }
    }

    /// Whether applications run on a copy of their uploads, whose commit may not be live.
    pub fn runs_on_copy(self) -> bool {
        matches!(
            self.state,
            State::Moving(
                _,
                Move::Push | Move::Verify | Move::Retry | Move::VerifyRetry
            )
        )
    }

    /// What follows from the answer to this step's effect.
    pub fn next(self, answer: bool) -> FailoverProgress {
        let within_stage = match self.state {
            State::Single(FailoverEffect::Settle) if !answer => Err(FailoverFailure::ServicesDown),
            State::Single(_) => Ok(None),
            State::Deploying(step) => step.next(answer).map(|next| next.map(State::Deploying)),
            State::Moving(batch, step) => step
                .next(answer)
                .map(|next| Some(State::Moving(batch, next?))),
        };
        match within_stage {
            Ok(Some(state)) => FailoverProgress::Next(Self { state, ..self }),
            Ok(None) => self.end_stage(),
            Err(failure) => FailoverProgress::Failed(failure),
        }
    }

    pub(super) fn end_stage(self) -> FailoverProgress {
        self.facts.continue_at(self.stage + 1)
    }
}

impl Deploy {
    /// `None` once the commit is live.
    fn next(self, answer: bool) -> Result<Option<Self>, FailoverFailure> {
        match (self, answer) {
            (Self::Begin, was_pushed) => Ok(Some(Self::Push { was_pushed })),
            (_, true) => Ok(None),
            // The cause of an earlier command's failure may be gone.
            (Self::Push { was_pushed: true }, false) => Ok(Some(Self::Retry)),
            (_, false) => Err(FailoverFailure::NotLive),
        }
    }
}

impl Move {
    /// `None` once no volume is local.
    fn next(self, answer: bool) -> Result<Option<Self>, FailoverFailure> {
        Ok(match (self, answer) {
            (Self::Begin, true) => Some(Self::AwaitEarlierRoll),
            (Self::Begin, false) => Some(Self::Inspect { was_pushed: false }),
            (Self::AwaitEarlierRoll, _) => Some(Self::Inspect { was_pushed: true }),
            (Self::Inspect { was_pushed }, true) => Some(Self::Copy { was_pushed }),
            (Self::Copy { was_pushed: false }, _) => Some(Self::Push),
            (Self::Copy { was_pushed: true }, _) | (Self::Push, true) => Some(Self::Verify),
            (Self::Verify, true) => Some(Self::Retry),
            (Self::Retry, true) => Some(Self::VerifyRetry),
            (Self::Inspect { .. } | Self::Verify | Self::VerifyRetry, false) => None,
            (Self::Push | Self::Retry, false) => return Err(FailoverFailure::NotLive),
            (Self::VerifyRetry, true) => return Err(FailoverFailure::StillLocal),
        })
    }
}
