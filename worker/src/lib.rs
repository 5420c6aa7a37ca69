//! The Windlass worker: all I/O of the program.
//!
//! This crate only re-exports what was released. The code is in the internal crates that
//! ARCHITECTURE.md shows, and new items stay there.

#[cfg(not(feature = "checkout-files"))]
mod embedded_files;

#[cfg(not(feature = "checkout-files"))]
use embedded_files::FILES;
#[cfg(feature = "checkout-files")]
use windlass_cli::checkout_files::FILES;
#[cfg(feature = "checkout-files")]
inventory::submit!(windlass_adapters::git::built_in::BuiltInRegistration(
    || &*FILES
));

/// Orders certificates through ACME.
pub mod acme {
    pub use windlass_service::acme::{
        AcmeCredentials, CertificateFiles, Dns01Records, Http01Preflight, LeafCertificate,
        NoRenewalInfo, OpenOrder, OrderJournal, OrderLock, OrderResult, OrderRunner, PublishError,
        PublishIssued, Reason, RenewalInfo, RenewalRequest, Resolver, SharedOrders, named_roots,
        revoke, roll_account_key, trust_also,
    };
}

/// A cluster's certificates: their status, and what operators do with them.
pub mod certificates {
    pub use windlass_service::certificates::{
        CertificateManager, CertificateSource, CertificateStatus, CertificateView,
        DesiredCertificates, DueView, Imported, InUse, NodeCertificates, OperationError, PutOff,
        StatusCache, issued, judged, rolled, seen_from_outside, summary, survey, table, whole,
    };
    pub mod issued_event {}
    pub mod monitor {}
    pub mod renewer {}
    pub mod scheduler {}
}

/// Runs the components' checks in a sandbox.
pub mod check {
    pub use windlass_adapters::check::{
        Cancelled, CheckCache, Checker, Program, ProgramError, Progress, RunningProgram, Sandbox,
        SandboxLimits,
    };
}

/// The command line.
pub mod cli {
    pub use windlass_cli::Exit;

    /// Runs the program as the command line says.
    pub fn main() -> std::process::ExitCode {
        windlass_cli::main_with(&crate::FILES)
    }

    pub mod args {
        pub use windlass_cli::args::{DeadCommand, EventCommand, RollArgs, WakeKind};
        pub use windlass_cli::compat::{Cli, CliCommand};
    }
    pub mod cert {
        pub use windlass_cli::cert::CertCommand;
    }
}

/// The worker's configuration, `worker.yaml`.
pub mod config {
    pub use windlass_service::config::{
        AcmeConfig, ApiConfig, BrokerConfig, CREDENTIALS, ClusterConfig, Config, ConfigError,
        ForgeConfig, HeartbeatConfig, HookConfig, LogConfig, LogFormat, NotifyConfig, PageConfig,
        PreviewsConfig, PreviewsFrom, ProxyAddress, RepositoryConfig, SERVICE_CONFIG,
        SERVICE_CREDENTIALS, SshConfig, read,
    };
}

/// `windlass worker`, and the requests that commands send to it.
pub mod daemon {
    pub use windlass_service::daemon::run;
    pub mod certificates {
        pub use windlass_service::daemon::certificates::{open, put_in_use, renew};
    }
    pub mod forge_setup {
        pub use windlass_service::daemon::forge_setup::{Use, check, set_hook};
    }
    pub mod health {
        pub use windlass_service::daemon::health::{Readiness, query};
    }
    pub mod operator_requests {
        pub use windlass_service::daemon::operator_requests::{accept_rewind, retry};
    }
    pub mod queue_admin {
        pub use windlass_service::daemon::queue_admin::{QueueAdmin, send};
    }
}

/// Handles one event of a cluster: plan, roll and report.
pub mod deploy {
    pub mod abandoned_roll {}
    pub mod active_roll {
        pub use windlass_service::deploy::active_roll::{
            ActiveRollDetector, RollMode, SharedRolls,
        };
    }
    pub mod branch_monitor {}
    pub mod distributed_roll {}
    pub mod drift {
        pub use windlass_service::deploy::drift::DriftStatus;
    }
    pub mod fleet {
        pub use windlass_service::deploy::fleet::{Fleet, SshFleet};
    }
    pub mod moved_nodes {
        pub use windlass_service::deploy::moved_nodes::{
            inventory_with_removed, query_old_addresses,
        };
    }
    pub mod newer_commit {
        pub use windlass_service::deploy::newer_commit::{ActiveRoll, NewerCommitWatch};
    }
    pub mod quarantine {}
    pub mod reconciler {
        pub use windlass_service::deploy::reconciler::{EventResult, Reconciler};
    }
    pub mod renamed_cluster {
        pub use windlass_service::deploy::renamed_cluster::examine_with;
    }
    pub mod report {}
    pub mod restore_certificates {}
    pub mod results {
        pub use windlass_service::deploy::results::EventResult;
    }
    pub mod resume {}
    pub mod review_gate {
        pub use windlass_service::deploy::review_gate::{
            CommitRange, MergedRequest, MergedRequests, ReviewGate,
        };
    }
    pub mod rewound {}
    pub mod roll_log {}
    pub mod roller {
        pub use windlass_service::deploy::roller::Roller;
    }
    pub mod zone_serials {
        pub use windlass_service::deploy::zone_serials::add_known_serials;
    }
}

/// Clients for GitHub, Gitea, Forgejo and GitLab.
pub mod forge {
    pub use windlass_adapters::forge::{ForgeAddress, ForgeClient};
}

/// Reads definitions from Git's objects.
pub mod git {
    pub use windlass_adapters::git::{GitError, trust_also};
    pub mod checkout {
        pub use windlass_adapters::git::checkout::{
            count_beyond, has, head, is_in_repository, merged, newest, snapshot_rev,
            snapshot_worktree, within,
        };
    }
    pub mod libgit2 {}
    pub mod merge {
        pub use windlass_adapters::git::merge::Merged;
    }
    pub mod mirror {
        pub use windlass_adapters::git::mirror::{BranchMove, Mirror};
    }
    pub mod remote {
        pub use windlass_adapters::git::remote::{GitCredentials, Remote};
    }
    pub mod source {
        pub use windlass_adapters::git::source::GitSource;
    }
    pub mod tree {
        pub use windlass_adapters::git::tree::snapshot_of;
    }
}

/// The answers to HTTP-01 challenges.
pub mod http01_tokens {
    pub use windlass_service::http01_tokens::{Http01Tokens, TokenGuard};
}

/// HTTP requests that wake the worker.
pub mod inbound {
    pub mod acme_challenge {
        pub use windlass_service::inbound::acme_challenge::router;
    }
    pub mod commands {
        pub use windlass_service::inbound::commands::{
            CommandApi, EventSelection, WakeRequest, WakeResult, router,
        };
    }
    pub mod connections {
        pub use windlass_service::inbound::connections::serve;
    }
    pub mod forge_webhooks {
        pub use windlass_service::inbound::forge_webhooks::{
            ForgeHook, MAX_BODY_BYTES, Watch, WebhookContext, mark, receive,
        };
    }
    pub mod git_hook {
        pub use windlass_service::inbound::git_hook::{Hook, MAX_BODY_BYTES, WatchedBranches, git};
    }
    pub mod rate_limit {
        pub use windlass_service::inbound::rate_limit::Rate;
    }
    pub mod server {
        pub use windlass_service::inbound::server::{Hooks, router, router_behind};
    }
    pub mod signature {
        pub use windlass_service::inbound::signature::{Denied, SenderProof, WebhookSecrets};
    }
}

/// Carries out membership checks.
pub mod members {
    pub use windlass_service::members::{
        Keeper, Listener, Memory, Round, Wanted, standings, standings_with, write_notes,
    };
}

/// Reaches the nodes over SSH.
pub mod node {
    pub use windlass_adapters::node::{
        CONNECT_TIMEOUT, JumpNode, Nodes, SshLogin, SshTarget, finding,
    };
}

/// The settings of notifications.
pub mod notify {
    pub mod quiet_hours {
        pub use windlass_service::notify::quiet_hours::QuietHours;
    }
    pub mod targets {
        pub use windlass_service::notify::targets::TargetConfig;
    }
}

/// A cluster's open alerts.
pub mod overview {
    pub use windlass_service::overview::compat::{Overview, concerns};
    pub mod concern {
        pub use windlass_service::overview::compat::{Concern, ConcernKind, Concerns};
    }
}

/// From a commit to a plan.
pub mod pipeline {
    pub mod branch {
        pub use windlass_service::pipeline::branch::Pipeline;
    }
    pub mod error {
        pub use windlass_service::pipeline::error::{EventError, of_git};
    }
    pub mod ipc {}
    pub mod offline_plan {
        pub use windlass_service::pipeline::offline_plan::plan;
    }
    pub mod plan {
        pub use windlass_service::pipeline::plan::{PlanOptions, make, old_contents};
    }
    pub mod prepare {
        pub use windlass_service::pipeline::prepare::{
            PipelineCache, PreparedCommit, RenderedCommit, check, render,
        };
    }
    pub mod render_guard {
        pub use windlass_service::pipeline::render_guard::{
            COMMAND, RenderGuard, render, render_tried,
        };
    }
}

/// The traits that the adapters implement.
pub mod ports {
    pub use windlass_adapters::ports::{
        CheckOutput, Claimed, Fence, LockedStore, NodeError, NodeReader, NodeWriter, Prober,
        SharedStore,
    };
    pub mod forge {
        pub use windlass_adapters::ports::forge::{
            Account, Comment, ForgeError, ForgeKind, ForgeReader, ForgeRequest, ForgeResult,
            ForgeSetup, ForgeWriter, ListedRequest, MergeRight, RequestState, TestDelivery,
            TokenCheck, TokenScopes, Webhook,
        };
    }
}

/// Previews what merging a pull request would do.
pub mod preview {
    pub mod added_findings {}
    pub mod assemble {
        pub use windlass_service::preview::assemble::conflicts;
    }
    pub mod baseline {}
    pub mod load_baseline {}
    pub mod outside {}
    pub mod owner_line {}
    pub mod read_only_fleet {
        pub use windlass_service::preview::read_only_fleet::{
            ReadOnly, ReadOnlyFleet, SshReadOnlyFleet,
        };
    }
    pub mod runner {
        pub use windlass_service::preview::runner::PreviewRequest;
    }
    pub mod sandbox_child {
        pub use windlass_service::preview::sandbox_child::{COMMAND, run};
    }
    pub mod sandbox_parent {
        pub use windlass_service::preview::sandbox_parent::SandboxedRenderer;
    }
    pub mod sandbox_protocol {}
    pub mod setup {
        pub use windlass_service::preview::setup::PreviewRunner;
    }
    pub mod slots {
        pub use windlass_service::preview::slots::Superseded;
    }
    pub mod stand_ins {}
    pub mod unchanged_secrets {}
}

/// Probes gates from the worker.
pub mod probe {
    pub use windlass_adapters::probe::{NetProber, ServedCertificate, site_health};
}

/// Comments, statuses and commands on pull requests.
pub mod pull_request {
    pub mod comment_commands {
        pub use windlass_service::pull_request::compat::CommentCommand;
    }
    pub mod error {
        pub use windlass_service::pull_request::error::of_forge;
    }
    pub mod handler {
        pub use windlass_service::pull_request::handler::{
            EventPublisher, HandlerState, Previewer, PullRequestHandler,
        };
    }
    pub mod merged_requests {
        pub use windlass_service::pull_request::merged_requests::ForgeMergedRequests;
    }
    pub mod missed_commands {
        pub use windlass_service::pull_request::missed_commands::MissedCommands;
    }
    pub mod poller {}
    pub mod post_merge {}
    pub mod preview_policy {
        pub use windlass_service::pull_request::preview_policy::{PreviewPolicy, Who};
    }
    pub mod previewer {}
    pub mod publish {}
    pub mod replies {}
    pub mod run_commands {}
    pub mod sticky_comment {}
}

/// The event queue, in SQLite or RabbitMQ.
pub mod queue {
    pub use windlass_adapters::queue::{
        BulkResult, CertificateDue, CertificatesIssued, Content, Event, EventKind, EventQueue,
        Figures, Lane, Lease, OperatorRequest, Published, QueueBackend, QueueEntry, QueueError,
        QueueFigures, QueueState, RejectedEvent, ReplicationEvent, RequestChanged, RollEnded,
        RollbackRequest, Selection, Unreadable,
    };
    #[cfg(feature = "rabbitmq")]
    pub mod amqp {
        pub use windlass_adapters::queue::amqp::{AmqpQueue, BadUrl, BrokerSharedStore, Settings};
    }
    pub mod consumer {}
    pub mod embedded {
        pub use windlass_adapters::queue::embedded::EmbeddedQueue;
    }
    pub mod event {
        pub use windlass_adapters::queue::event::{
            CertificateDue, CertificatesIssued, Event, EventKind, Lane, OperatorRequest,
            RequestChanged, RollEnded, RollbackRequest, SpecVersion,
        };
    }
    pub mod job_pool {}
    pub mod port {
        pub use windlass_adapters::queue::port::{
            EventQueue, Figures, Lease, Published, QueueError, QueueFigures, delay_after,
        };
    }
    pub mod replication_event {
        pub use windlass_adapters::queue::replication_event::ReplicationEvent;
    }
}

/// Carries out plans.
pub mod roll {
    pub use windlass_service::roll::{
        AwaitedGate, Driver, Journal, JournalError, NoObserver, Observer, OpenRoll, Probes,
        RollError, RollId, RollPermit, RollSignals, StoreJournal,
    };
    pub mod cluster_survey {
        pub use windlass_service::roll::cluster_survey::{
            ClusterSurvey, CommitCredit, DeadEvent, Lasting, MemberSurvey, NodeSurvey, SurveyCache,
            SurveyFault,
        };
    }
    pub mod driver {
        pub use windlass_service::roll::driver::Driver;
    }
    pub mod journal {
        pub use windlass_service::roll::journal::{
            Journal, JournalError, OpenRoll, RollId, StoreJournal, UnreportedRoll,
        };
    }
    pub mod live_status {
        pub use windlass_service::roll::live_status::{LiveNode, LiveRoll, LiveStatus};
    }
    pub mod observe {
        pub use windlass_service::roll::observe::{all, glance, inspect, members, one};
    }
    pub mod permit {
        pub use windlass_service::roll::permit::RollPermit;
    }
    pub mod trace {
        pub use windlass_service::roll::trace::{NodeTrace, RollTrace, TraceStand, TraceStep};
    }
    pub mod turns {
        pub use windlass_service::roll::turns::{MessageJournal, TurnResult};
    }
}

/// The JSON Schemas of the worker's types.
pub mod schema {
    pub use windlass_service::schema::{all, own};
}

/// Reads, decrypts and generates secrets and keys.
pub mod secrets {
    pub use windlass_adapters::secrets::{
        AtRest, Directories, by_secret, examine, fits, load, ordered, shelf, usable,
    };
    pub mod age {
        pub use windlass_adapters::secrets::age::{
            AgeError, MAX_BYTES, open, open_whole, seal, seal_for_us, usable,
        };
    }
    pub mod generate {
        pub use windlass_adapters::secrets::generate::{private_folder, public_half, secret};
    }
    pub mod keys {
        pub use windlass_adapters::secrets::keys::{
            age_identity, deploy_key, has_agent, has_terminal, secret, ssh_key,
        };
    }
    pub mod repository {
        pub use windlass_adapters::secrets::repository::{DecryptedCache, add};
    }
    pub mod x509 {
        pub use windlass_adapters::secrets::x509::{LeafCertificate, fits, serial};
    }
}

/// The worker's SQLite database.
pub mod store {
    pub use windlass_adapters::store::{Store, StoreError};
    pub mod clusters {
        pub use windlass_adapters::store::clusters::{ClusterRecord, Quarantined};
    }
    pub mod counters {
        pub use windlass_adapters::store::counters::{GateFailureCount, RollCount};
    }
    pub mod handle {
        pub use windlass_adapters::store::handle::Store;
    }
    pub mod holds {
        pub use windlass_adapters::store::holds::{BranchHold, HoldChange};
    }
    pub mod latest_roll {
        pub use windlass_adapters::store::latest_roll::{LatestRoll, ROLLBACK};
    }
    pub mod replication_export {
        pub use windlass_adapters::store::replication_export::{
            PendingRow, ReplicatedCluster, ReplicatedKey, ReplicatedPreview, ReplicatedReport,
            ReplicatedRequest, ReplicatedRow,
        };
    }
    pub mod reports {
        pub use windlass_adapters::store::reports::Report;
    }
    pub mod requests {
        pub use windlass_adapters::store::requests::{PullRequestRecord, RequestPhase};
    }
}

/// Sets up the log.
pub mod telemetry {
    pub use windlass_service::telemetry::init;
}

/// The web UI, the API and the metrics.
pub mod web {
    pub mod api {
        pub use windlass_service::web::api::{
            Api, ClusterView, Listing, cluster, clusters, event, events, healthz, readyz, roll,
            rolls,
        };
    }
    pub mod certificates {
        pub use windlass_service::web::certificates::of_cluster;
    }
    pub mod metrics {
        pub use windlass_service::web::metrics::metrics;
    }
    pub mod page {
        pub use windlass_service::web::page::{CommitSources, router};
        pub mod diff {
            pub use windlass_service::web::page::diff::{
                DiffBlock, extent, folded, named, of_file, of_text,
            };
        }
        pub mod html {
            pub use windlass_service::web::page::html::{encoded, escaped, sentence};
        }
        pub mod layout {
            pub use windlass_service::web::page::layout::{
                Frame, HEADERS, Menu, STYLE, Template, Visitor, document, failed, respond,
            };
        }
    }
    pub mod previews {
        pub use windlass_service::web::previews::router;
    }
    pub mod summary {
        pub use windlass_service::web::summary::{
            ClusterSummary, SummaryQuery, SummaryState, summary,
        };
    }
}
