//! The pure core of Windlass. It has no I/O, no clock and no randomness: its results depend on its
//! arguments alone.
//!
//! This crate only re-exports what was released. The code is in the internal crates that
//! ARCHITECTURE.md shows, and new items stay there.

/// Which certificates a cluster needs, when each is due, and the steps of an order.
pub mod acme {
    pub use windlass_model::acme::{
        ChallengeProof, DesiredCertificate, Due, DueReason, FailedAttempt, Issued, Lifetime, Order,
        OrderEntry, OrderFailure, OrderHistory, OrderStep, RenewalWindow, SeenCertificate, Served,
        ServedStatus, TlsEndpoint, desired::desired, due::due, due_meanwhile, meanwhile, places,
    };
    pub mod desired {
        pub use windlass_model::acme::desired::{
            ChallengeTarget, DesiredCertificate, Dns, Server, desired, key_word,
        };
    }
    pub mod due {
        pub use windlass_model::acme::due::{
            Due, DueReason, OrderHistory, RenewalWindow, ageing, directory, due, due_meanwhile,
            meanwhile, renewal,
        };
    }
    pub mod failure {
        pub use windlass_model::acme::failure::{FailedAttempt, OrderFailure, again, choose};
    }
    pub mod order {
        pub use windlass_model::acme::order::{
            ChallengeProof, InvalidOrder, Order, OrderEntry, OrderRequest, OrderStep,
        };
    }
    pub mod served {
        pub use windlass_model::acme::served::{
            Expiry, SeenCertificate, Served, ServedStatus, TlsEndpoint, alert_from, days_left,
            ends_first, findings, judge, newest, places, time_left, unordered,
        };
    }
}

/// Judges the output of a check.
pub mod check {
    pub use windlass_render::check::{
        OwnerSearch, ProgramExit, by_hand, judge, lead_to_owner, located, merged, missing_program,
        needed_program,
    };
}

/// The code and explanation of every finding.
pub mod codes {
    pub use windlass_model::codes::{Code, CodeEntry, Explanation, all, explain};
    pub mod checks {
        pub use windlass_model::codes::checks::{
            CERTIFICATE_ALERT, CERTIFICATE_BEHIND, CERTIFICATE_CHAIN, CERTIFICATE_EXPIRY,
            CERTIFICATE_KEY, CERTIFICATE_NAMES, CERTIFICATE_ORDER, CERTIFICATE_UNREADABLE,
            CHECK_KILLED, CHECK_PATH, CHECK_PATTERN, CHECK_PROGRAM_MISSING, CHECK_REFUSED,
            CHECK_TIMED_OUT, CHECK_WARNED, MATERIAL_EXPOSED, NO_SANDBOX, SECRET_TWICE,
            SECRET_UNREADABLE,
        };
    }
    pub mod components {
        pub use windlass_model::codes::components::{
            BAD_APPLICATION, BAD_COMPONENT_VALUE, BAD_TASK, BAD_VAR_TYPE, BROKEN_ORIGIN, CAUTION,
            CERTIFICATE_PENDING, COMPONENT_TEST_BROKEN, COMPONENT_TEST_FAILED, CONFLICT_MARKER,
            ENDLESS, FEW_MEMBERS, FILE_MISSING, GATE_UNRESOLVED, INSECURE_COPY, LOST_ENTRIES,
            MATERIAL_MISSING, MEMBER_INTERRUPTED, MESH_DEVICE, NOBODY_IN_MESH, ONE_OF, ORDER,
            OUTSIDE_MESH, OWN_LINE, PATH_REFUSED, SAME_PATH, SECRET_SHOWN, TEMPLATE_FAILED,
            TEMPLATE_SYNTAX, TOO_LARGE, UNANSWERED, UNAUTHENTICATED, UNKNOWN_NAME, UNKNOWN_VAR,
            UNREACHABLE_PATH, UNREAD, UNTYPED_COPY, UNUSED_ROLE, WRONG_VAR,
        };
    }
    pub mod definitions {
        pub use windlass_model::codes::definitions::{
            ALIAS_LOOP, AUTH, AUTHORITY, BAD_FILE_NAME, BROKEN_SCHEMA, BROKEN_YAML, CAA_FORBIDS,
            CERTIFICATE_SECRET, CERTIFICATE_TAKEN, CHALLENGE_ZONE, CNAME_CONFLICT, CONTRADICTION,
            DANGLING, DEADLINES, DELEGATION, DUPLICATE_ADDRESS, DUPLICATE_HOST, DUPLICATE_KEY,
            EDGE_ADDRESS, EDGE_WITHOUT_PROXY, EMPTY_FREEZE, EMPTY_LIST, EXAMPLE_NAME,
            FORWARD_TARGET, HEALTH, HOST_KEYS, HOST_WITHOUT_ZONE, MAINTENANCE, MISSING_ADDRESS,
            MISSING_DOT, MISSING_KEY, NEVER_ASKED, NO_ACME, NO_CLUSTER, NO_EFFECT, NO_FAILOVER,
            NO_SHARED_NETWORK, NOT_A_FILE, NOT_COVERED, NOT_TEXT, ORDER, OUT_OF_ZONE,
            OUTSIDE_NETWORK, OWNER_NAME, POLICY_TWICE, POLICY_UNUSABLE, PORT_COLLISION, QUORUM,
            RECIPIENT, RECORD_VALUE, REDIRECT, RETIRED, SCHEMA_VIOLATION, SECRET_FORM,
            SECRET_IN_CLEAR, SEVERAL_CARRIERS, SHARED_HOST, SITE_STACK, SOA, SSH, STACK_EXPOSURE,
            STACK_FILE, STACK_FLOATING_TAG, STACK_IGNORED, STACK_JOB, STACK_LIMIT, STACK_NAME,
            STACK_PLACEMENT, STACK_REFERENCE, STACK_UNSUPPORTED, STACK_VARIABLE, TARGET_IS_CNAME,
            TOO_MUCH, TTL, UNCERTIFIABLE, UNKNOWN_CERTIFICATE, UNKNOWN_FILE, UNKNOWN_KEY,
            UNKNOWN_NETWORK, UNKNOWN_NODE, UNKNOWN_ROLE, UNPROVABLE, UNUSUAL_HOST, UPSTREAM, WAVES,
            WRONG_CARRIER, WRONG_VALUE, ZONE_SERVERS,
        };
    }
    pub mod git {
        pub use windlass_model::codes::git::{
            ANOTHER_CLUSTER, BRANCH_MISSING, CONFIG_ACME, CONFIG_API, CONFIG_CLUSTERS,
            CONFIG_FORGE, CONFIG_HOOK, CONFIG_PUBLIC, CONFIG_QUEUE, CONFIG_REPOSITORY, CONFLICT,
            FORGE_DENIED, OBJECT_FORMAT, REMOTE_DENIED, REWOUND, UNTRUSTED,
        };
    }
    pub mod nodes {
        pub use windlass_model::codes::nodes::{
            BLIND, DRIFT, FENCED, HOST_KEY, NODE_REFUSED, NOT_ADMITTED, STEP_FAILED, STUCK,
            UNREACHABLE,
        };
    }
    pub mod plan {
        pub use windlass_model::codes::plan::{
            BAD_GLOB, BESIDE, BLOCKED, CANCELLED, CERTIFICATE_LOST, CLOCK, DIVERGED, DRIFT, ENDS,
            FOREIGN, FROZEN, HELD, INCOMPLETE, LEFT, LOCKED, MEMBER_REMOVED, MEMBERS_LEAVE,
            NODE_DOWN, NOT_ASKED, NOT_LISTENING, NOT_OURS, NOT_PROBED, QUARANTINED, QUORUM,
            RENAMED, SHARED_PORT, STUCK, SUDDEN, TOO_LARGE, TOO_MUCH, UNFINISHED, UNMEASURED,
            UNUSABLE,
        };
    }
}

/// The format of components.
pub mod component {
    pub use windlass_render::component::{Components, Folder, load};
    pub mod actions {
        pub use windlass_render::component::actions::{Action, CheckEntry, QuestionEntry};
    }
    pub mod definition_vars {
        pub use windlass_render::component::definition_vars::{
            DefinitionVars, LineRule, LineRules,
        };
    }
    pub mod format {
        pub use windlass_render::component::format::{Carried, Component, FileEntry, Selector};
    }
    pub mod members {
        pub use windlass_render::component::members::MembersEntry;
    }
    pub mod offers {
        pub use windlass_render::component::offers::{
            AudienceEntry, OfferEntry, OfferKey, Offers, PortEntry, PortTexts,
        };
    }
    pub mod placed_value {
        pub use windlass_render::component::placed_value::PlacedValue;
    }
    pub mod secret_entry {
        pub use windlass_render::component::secret_entry::{KeyKind, SecretEntry, SecretHolder};
    }
    pub mod test_case {
        pub use windlass_render::component::test_case::{Expectation, TestCase, TestInput};
    }
}

/// What a commit changes for the outside: sites, DNS records, ports and certificates.
pub mod effects {
    pub use windlass_engine::effects::{
        Extent, PublicChange, PublicThing, SitePort, Surface, between, new_ports,
    };
}

/// Finds the repository's encrypted secrets.
pub mod encrypted_secrets {
    pub use windlass_model::encrypted_secrets::{
        EncryptedSecret, FOLDER, PUBLIC_FOLDER, all, is_name, is_stored_name, path_of,
        public_path_of,
    };
}

/// Keeps two workers from changing a node at the same time.
pub mod fence {
    pub use windlass_model::fence::{Claim, TurnId, TurnStatus, generation, next_generation};
}

/// Problems that a user can correct.
pub mod finding {
    pub use windlass_model::finding::{Excerpt, Finding, Findings, Location, Severity};
}

/// Resolved gates, which are probed before or after a node's turn.
pub mod gate {
    pub use windlass_model::gate::{
        DnsExpect, Gate, GateScope, HttpLeeway, HttpProbe, NO_ANSWER, NO_ROUTE, Probe, ProbeResult,
        REFUSED, Source, SourceKind, Sources, UNREACHABLE, socket,
    };
}

/// Gates as components write them.
pub mod gates {
    pub use windlass_render::gates::GateEntry;
}

/// Validated names, paths and digests.
pub mod ids {
    pub use windlass_model::ids::{
        ClusterName, ComponentName, Digest, InvalidName, NodeName, NodePath, is_full_commit,
        short_commit,
    };
}

/// Decides which member of a clustered service bootstraps, joins or waits.
pub mod members {
    pub use windlass_engine::members::{
        Answer, AnswerWord, ComponentLook, Decision, FailedStep, Job, JobKind, MachineStanding,
        Machines, MemberStep, MembersNote, Standing, StoredNote, Table, Verb, Wait, Watched,
    };
    pub mod shell {
        pub use windlass_engine::members::shell::{NOT_YET, comes_in, is_in, later, once};
    }
    pub mod test_runner {
        pub use windlass_engine::members::test_runner::{StateTrial, run};
    }
}

/// A cluster's definitions, parsed and cross-checked.
pub mod model {
    pub use windlass_model::model::{
        Acme, Authority, Backend, Certificate, Challenge, Cluster, Defined, Drift, Eab, Forward,
        JumpedAddress, KeyType, Loaded, Maintenance, Model, ModelCache, Node, OnDivergence,
        OnFailure, OnNewerCommit, Placement, Policy, Recipient, Record, RecordType, Retired,
        SECRET_KEYS, Site, SitesByHost, Target, Unreachable, Wave, Zone, address_in, address_of,
        brought_folders, cluster_name, edge_networks, held_address, is_read, jumped_addresses,
        load, load_cached, peer_address, published_address, zone_of,
    };
    pub mod acme {
        pub use windlass_model::model::acme::{
            Acme, Authority, Challenge, ChallengeZone, Eab, Group, KeyType, Ordered,
        };
    }
    pub mod challenge {
        pub use windlass_model::model::challenge::{Alias, KEY_NAME, KEY_SECRET};
    }
    pub mod cluster {
        pub use windlass_model::model::cluster::{
            Cluster, ComponentOverride, Drift, Edge, Limits, Lock, OnDivergence, OnFailure,
            OnNewerCommit, Policy, Secrets, Unreachable, Wave,
        };
    }
    pub mod definitions {
        pub use windlass_model::model::definitions::{
            Auth, Backend, Certificate, Client, Forward, Health, Maintenance, Node, OwnVars,
            Placement, ProxyProtocol, Redirect, RedirectUrl, Scheme, Site, SiteDns, Ssh, Target,
            Tls, Upstream,
        };
    }
    pub mod derive {
        pub use windlass_model::model::derive::{spellings, zones};
    }
    pub mod freeze {
        pub use windlass_model::model::freeze::{Freeze, Moment, Window};
    }
    pub mod http_routing {
        pub use windlass_model::model::http_routing::{
            RoutedAddress, Routing, Zones, reach, reach_through,
        };
    }
    pub mod names {
        pub use windlass_model::model::names::{
            CertName, DomainName, Host, HostName, HostPattern, Label, PathPrefix, UrlPath,
            UserName, is_under,
        };
    }
    pub mod ports {
        pub use windlass_model::model::ports::{PortRange, Protocol};
    }
    pub mod recipient {
        pub use windlass_model::model::recipient::Recipient;
    }
    pub mod record_set {
        pub use windlass_model::model::record_set::RecordSet;
    }
    pub mod retired {
        pub use windlass_model::model::retired::Retired;
    }
    pub mod scalars {
        pub use windlass_model::model::scalars::{OneOrMany, Percent, Port, Seconds, Several};
    }
    pub mod zone {
        pub use windlass_model::model::zone::{
            Record, RecordType, Secondaries, SecondaryAddress, Zone, file_name, soa_contact,
        };
    }
}

/// The state that nodes report.
pub mod observed {
    pub use windlass_engine::observed::{
        Attempt, AttemptPhase, ComponentState, DriftKind, Drifted, DueMark, Found, HeldAddresses,
        InPlace, NodeObservation, NodeState, Observed, StateReply,
    };
}

/// How a roll ended.
pub mod outcome {
    pub use windlass_engine::outcome::{
        Cause, ConnectAttempts, KEPT_FOR_MEMBERS, Outcome, RollFailure, StuckNode,
    };
}

/// Plans a roll by comparing a bundle with what the nodes run.
pub mod plan {
    pub use windlass_engine::plan::{
        Adopt, BY_HAND, ChangeKind, ExpectedAddress, FileChange, Input, Inventory, KnownGates,
        Merge, OnFailure, OnNewerCommit, Outline, Plan, RETRIED, ReviewState, RollbackCount,
        Skipped, TakingBack, Timing, Turn, base_commit, claimed, make, refuse, settled_by,
        taken_back,
    };
}

/// The comment and status of a pull request.
pub mod preview {
    pub use windlass_report::preview::{
        Against, Blocked, ClosedReason, CommentLimits, CommentMetadata, CommitState, CommitStatus,
        ForgeKind, PostMerge, Preview, Radius, RenderedFinding, Request, Roll, TurnWords,
        TypedCommand, Verdict, answered_comment, closed_comment, comment, comment_merged,
        comment_waiting, counted, describe_merge, is_preview_comment, notice, noticed, post_merge,
        repeats, reply, status, status_after, status_merged, status_typed, status_waiting, waits,
    };
}

/// The files, commands and gates of one node.
pub mod release {
    pub use windlass_model::release::{
        Apply, Audience, Bundle, Check, CheckOn, Command, FileMeta, LOCAL, Members, OfferedPort,
        Part, PortRange, Protocol, Question, Questions, Release, ReleaseComponent, ReleaseMeta,
        ReleaseStep, Reviewable, Reviewed, SERIAL_TOKEN, STATE_SECONDS,
    };
}

/// Renders the model to releases.
pub mod render {
    pub use windlass_render::render::{Inputs, RenderCache, RenderResult, render};
    pub mod component_test_runner {
        pub use windlass_render::render::component_test_runner::{
            BASE, run_component_tests, run_loaded,
        };
    }
}

/// Reports for people and CI servers.
pub mod report {
    pub mod alike {
        pub use windlass_report::report::alike::{NodeAddresses, addresses, groups, title};
    }
    pub mod check {
        pub use windlass_report::report::check::{message, nodes_of};
    }
    pub mod commands {
        pub use windlass_report::report::commands::{
            CommandDiff, Releases, changes, of_bundle, of_nodes, text_of,
        };
    }
    pub mod conflict {
        pub use windlass_report::report::conflict::{ConflictDiff, legend, text};
    }
    pub mod diff {
        pub use windlass_report::report::diff::{
            FileDiff, Fingerprints, SharedDiff, of_plan, readable, releases, shared, text,
        };
    }
    pub mod doctor {
        pub use windlass_report::report::doctor::{
            DoctorCheck, Examined, Lack, Purpose, message, well,
        };
    }
    pub mod drift {
        pub use windlass_report::report::drift::{HandChange, changed_lines, files, message};
    }
    pub mod effects {
        pub use windlass_report::report::effects::{
            Tense, advice, describe, lines, opens, takes_away,
        };
    }
    pub mod escape {
        pub use windlass_report::report::escape::{clean, clean_lines, is_hidden};
    }
    pub mod failure {
        pub use windlass_report::report::failure::{
            failed, gate_name, http_answer, reason, rolled_back,
        };
    }
    pub mod findings {
        pub use windlass_report::report::findings::{Style, listed, one, summary, text};
    }
    pub mod machine {
        pub use windlass_report::report::machine::rooted;
        pub mod github {
            pub use windlass_report::report::machine::github::text;
        }
        pub mod junit {
            pub use windlass_report::report::machine::junit::text;
        }
        pub mod sarif {
            pub use windlass_report::report::machine::sarif::{placed, value};
        }
    }
    pub mod members {
        pub use windlass_report::report::members::{answers, chosen, done, message, not_chosen};
    }
    pub mod message {
        pub use windlass_report::report::message::{Level, Message, Span, Step, Text};
    }
    pub mod node_list {
        pub use windlass_report::report::node_list::{
            MOST_NAMES, WIDEST_NAME, node_list, part, part_with_verb, with_verb,
        };
    }
    pub mod plan {
        pub use windlass_report::report::plan::{PlanSubject, text};
    }
    pub mod progress {
        pub use windlass_report::report::progress::{
            OfNode, awaited, describe, finished, waits_for,
        };
    }
    pub mod refusal {
        pub use windlass_report::report::refusal::{finding_step, hinted, refusal};
    }
    pub mod retry {
        pub use windlass_report::report::retry::{retried, rewind_accepted};
    }
    pub mod roll {
        pub use windlass_report::report::roll::{RollSubject, message, service_log};
    }
    pub mod rollback {
        pub use windlass_report::report::rollback::{NamedCommit, TakenCommit};
    }
    pub mod site_health {
        pub use windlass_report::report::site_health::{DownSite, SiteAnswer, SiteHealth};
    }
    pub mod status {
        pub use windlass_report::report::status::{
            BY_A_PERSON, ClusterFacts, HeldCommit, LastRoll, NodeTable, RolledBy, first_to_end,
            holders, message, table,
        };
    }
    pub mod terminal {
        pub use windlass_report::report::terminal::Layout;
    }
    pub mod times {
        pub use windlass_report::report::times::{moment, when};
    }
    pub mod word_diff {
        pub use windlass_report::report::word_diff::{Word, word_diff};
    }
}

/// The state machine of a roll.
pub mod roll {
    pub use windlass_engine::roll::{
        AttemptStatus, Failing, Hold, HoldPurpose, IllegalEvent, JournalEntry, NodeRoll, Reached,
        RollEvent, RollState, RollStep, Survey, TurnAction, TurnMessage, TurnPhase, WatchedGate,
        attempt_status, extend_seconds, next,
    };
    pub mod gate_evaluator {
        pub use windlass_engine::roll::gate_evaluator::{GateEvaluator, GateVerdict};
    }
}

/// The JSON Schemas of definitions and JSON output.
pub mod schema {
    pub use windlass_report::schema::all;
}

/// The private keys and secrets that rendering needs.
pub mod secrets {
    pub use windlass_model::secrets::{
        CertificateFacts, RenderSecrets, STAND_IN_SECRET, SecretText, refusal,
    };
}

/// The repository's files at one commit.
pub mod snapshot {
    pub use windlass_model::snapshot::{
        ATTRIBUTES_FILE, MAX_DEPTH, MAX_FILE_BYTES, MAX_FILES, MAX_TOTAL_BYTES, Snapshot,
        SnapshotEntry, as_text,
    };
}

/// Reads YAML, with the position of each value.
pub mod yaml {
    pub use windlass_model::yaml::{At, did_you_mean, locate, nearest, parse};
}
