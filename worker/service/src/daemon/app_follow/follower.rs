//! Carries out the effects of one [`AppFollower`].

use std::path::Path;
use std::sync::Arc;
use std::time::Instant;

use anyhow::Context as _;
use jiff::Timestamp;
use tokio::sync::watch;
use windlass_adapters::ports::forge::ForgeError;
use windlass_engine::follower::{
    AppFollower, FollowAnswer, FollowEffect, FollowFault, FollowFaultKind, FollowSettings,
    ReleaseStage,
};
use windlass_model::model::follow_rule::FollowRule;
use windlass_model::snapshot::Snapshot;

use super::context::FollowContext;
use super::forge::ApplicationForge;
use super::order::REBUILD_MARK;
use super::problem::FollowProblem;
use super::servers::{RequestLimit, ServerInterface};
use super::upstream::SourceAccess;
use super::waiting::FollowWaiter;
use super::{history, outcome, release, settings};

/// More commits without CI jobs hide the commits below them.
const MOST_SKIPPED: usize = 20;

type Effect = FollowEffect<String, FollowProblem>;
type Answer = FollowAnswer<String, FollowProblem>;

pub(super) struct SourceFollower {
    context: Arc<FollowContext>,
    rule: FollowRule,
    waiter: FollowWaiter,
    /// The cluster's commit during this pass.
    head: Arc<Snapshot>,
    /// Whether this pass has queried the source, which it does after it has taken `head`.
    has_queried: bool,
    upstream: Option<SourceAccess>,
    /// The last status's error, so that its repetitions are not logged.
    logged: Option<FollowProblem>,
}

impl SourceFollower {
    pub(super) fn new(
        context: Arc<FollowContext>,
        name: String,
        rule: FollowRule,
        heads: watch::Receiver<Arc<Snapshot>>,
    ) -> Self {
        Self {
            waiter: FollowWaiter::new(Arc::clone(&context), name, &rule, heads),
            context,
            rule,
            head: Arc::default(),
            has_queried: false,
            upstream: None,
            logged: None,
        }
    }

    /// Runs until it is dropped.
    pub(super) async fn run(mut self) {
        let mut machine = AppFollower::new(self.settings());
        let started = Instant::now();
        let mut pass_began = Timestamp::now();
        let mut answer = self.wake(false);
        loop {
            answer = match machine.step(answer, started.elapsed()) {
                FollowEffect::Sleep(delay, alert) => {
                    let (ci_wait, newest) = (machine.ci_wait().cloned(), machine.newest().cloned());
                    self.waiter.show(alert, ci_wait, newest, pass_began);
                    let by_webhook = self.waiter.wait(delay).await;
                    pass_began = Timestamp::now();
                    machine.configure(self.settings());
                    self.wake(by_webhook)
                }
                effect => Box::pin(self.carry_out_unless_paused(effect)).await,
            };
        }
    }

    fn settings(&self) -> FollowSettings {
        let server = settings::server(&self.rule.source);
        let followers = self.context.servers.followers_of(server);
        settings::of_rule(&self.rule, self.context.poll(), followers)
    }

    /// A wait that a server has stated holds for all its followers, whatever wakes them.
    async fn carry_out_unless_paused(&mut self, effect: Effect) -> Answer {
        let limit = interface_of(&effect).map(|interface| RequestLimit {
            server: settings::server(&self.rule.source).to_owned(),
            interface,
            has_token: self.upstream().is_ok_and(|it| it.git.token.is_some()),
        });
        let pause = limit.as_ref().and_then(|it| self.context.servers.pause(it));
        if let Some((rest, problem)) = pause {
            let kind = FollowFaultKind::Throttled(rest);
            return Answer::Failed(FollowFault { problem, kind });
        }
        let result = self.carry_out(effect).await;
        let answer = result.unwrap_or_else(|problem| Answer::Failed(self.fault(problem)));
        if let (Some(limit), Answer::Failed(fault)) = (limit, &answer) {
            self.context.servers.note(limit, &fault.problem);
        }
        answer
    }

    async fn carry_out(&mut self, effect: Effect) -> Result<Answer, FollowProblem> {
        let (context, rule, head) = (&self.context, &self.rule, &self.head.commit);
        Ok(match effect {
            FollowEffect::ReadHead => self.read_head().await?,
            FollowEffect::Judge(commit, version) => {
                let stack = (rule.stack.as_str(), rule.file.as_str());
                let judging = outcome::of_release(context, (&commit, &version), stack, head);
                Answer::Outcome(judging.await?)
            }
            FollowEffect::SetStatus(version, stage) => self.set_status(&version, stage).await,
            FollowEffect::Query => {
                self.has_queried = true;
                Answer::Newest(self.upstream()?.newest().await?)
            }
            FollowEffect::AddWebhook => self.add_webhook().await,
            FollowEffect::Search(version) => {
                Answer::InHistory(history::has(context, head, rule, &version).await?)
            }
            FollowEffect::ReadCi(version) => {
                let client = &self.forge().ok_or(FollowProblem::NoForge)?.client;
                let branch = rule.branch().and_then(|it| it.reference.branch());
                Answer::Ci(client.ci(&version, branch).await?)
            }
            FollowEffect::ListAncestors(tip) => {
                let mut commits = self.upstream()?.ancestors(&tip, MOST_SKIPPED + 1).await?;
                commits.retain(|commit| *commit != tip);
                Answer::Ancestors(commits)
            }
            // A release could start the application before its data is restored.
            FollowEffect::Release { .. } if Path::new(REBUILD_MARK).exists() => {
                return Err(FollowProblem::Rebuilding);
            }
            FollowEffect::Release { version, newest } => {
                let queried_at = self.has_queried.then_some(head.as_str());
                let versions = (version.as_str(), newest.as_str(), queried_at);
                match release::run(context, rule, versions, self.upstream()?).await? {
                    Some(why) => Answer::NotReleased(self.fault(FollowProblem::Release(why))),
                    None => Answer::Done,
                }
            }
            FollowEffect::Sleep(..) => unreachable!("`run` sleeps itself"),
        })
    }

    fn upstream(&self) -> anyhow::Result<&SourceAccess> {
        self.upstream.as_ref().context("the head was not read")
    }

    fn forge(&self) -> Option<&ApplicationForge> {
        self.upstream.as_ref()?.forge.as_ref()
    }

    async fn read_head(&mut self) -> Result<Answer, FollowProblem> {
        self.upstream = None;
        let (context, head) = (Arc::clone(&self.context), Arc::clone(&self.head));
        let latest = history::latest(&context, &head.commit, &self.rule).await?;
        let (rule, version) = (self.rule.clone(), latest.clone().map(|it| it.version));
        let opening = tokio::task::spawn_blocking(move || {
            SourceAccess::open(&context, &head, &rule, version)
        });
        self.upstream = Some(opening.await.map_err(anyhow::Error::from)??);
        Ok(Answer::Latest(latest))
    }

    async fn set_status(&mut self, commit: &str, stage: ReleaseStage) -> Answer {
        let Some(forge) = self.forge() else {
            return Answer::Done;
        };
        let stack = self.rule.stack.as_str();
        let result = forge.set_status(&self.context, stack, commit, stage).await;
        let Err(error) = result else {
            self.logged = None;
            return Answer::Done;
        };
        let is_forbidden = !matches!(error, ForgeError::Away { .. } | ForgeError::Moved(_));
        let problem = FollowProblem::from(error);
        if self.logged.as_ref() != Some(&problem) {
            tracing::warn!(
                stack,
                ?problem,
                "cannot set the status of an application's commit"
            );
            self.logged = Some(problem.clone());
        }
        let kind = match is_forbidden {
            true => FollowFaultKind::Forbidden,
            false => problem.kind(),
        };
        Answer::Failed(FollowFault { problem, kind })
    }

    async fn add_webhook(&self) -> Answer {
        let Some(forge) = self.forge() else {
            return Answer::Done;
        };
        let Err(error) = forge.add_webhook(&self.context).await else {
            return Answer::Done;
        };
        let problem = error
            .downcast::<ForgeError>()
            .map_or_else(FollowProblem::from, FollowProblem::from);
        tracing::warn!(
            stack = self.rule.stack,
            ?problem,
            "cannot create the application's webhook; see `windlass help push-to-deploy`"
        );
        let kind = problem.kind();
        Answer::Failed(FollowFault { problem, kind })
    }

    /// Logs a problem that may pass, because its alert may never be sent.
    fn fault(&self, problem: FollowProblem) -> FollowFault<FollowProblem> {
        let kind = problem.kind();
        if kind.may_pass() {
            tracing::warn!(
                stack = self.rule.stack,
                ?problem,
                "cannot follow an application"
            );
        }
        FollowFault { problem, kind }
    }

    fn wake(&mut self, by_webhook: bool) -> Answer {
        (self.head, self.has_queried) = (self.waiter.head(), false);
        let head = self.head.commit.clone();
        Answer::Woken { head, by_webhook }
    }
}

/// `None` if the effect sends no request to the source's server.
fn interface_of(effect: &Effect) -> Option<ServerInterface> {
    use FollowEffect::{
        AddWebhook, Judge, ListAncestors, Query, ReadCi, ReadHead, Release, Search, SetStatus,
        Sleep,
    };
    match effect {
        Query | ListAncestors(_) | Release { .. } => Some(ServerInterface::Source),
        SetStatus(..) | AddWebhook | ReadCi(_) => Some(ServerInterface::Api),
        ReadHead | Judge(..) | Search(_) | Sleep(..) => None,
    }
}
