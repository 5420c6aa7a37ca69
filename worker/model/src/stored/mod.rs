//! Data that the released types have no field for, and that is stored as something else. Only this
//! folder knows those forms; other code matches on the views. Their bytes are part of release
//! digests and are read by older workers, so they never change. New data is an `Extension`.

mod application;
mod digest;
mod extension;
mod extension_entry;
mod instance_probe;
mod probe;
mod remote_probe;
mod script;
mod tasks;
#[cfg(test)]
mod view_tests;
mod watch;
mod watch_options;

pub use application::ApplicationOutput;
pub use digest::release_digest;
pub use extension::{Extensible, Extension, KnownExtension, NotUnderstood};
pub use extension_entry::{SourceValue, deserialize_sources, serialize_sources};
pub use instance_probe::{HealthRequest, InstanceProbe};
pub use probe::ProbeView;
pub use script::{Directives, ScriptView};
pub use tasks::{
    ComponentKind, ReleaseStepKind, StoredTasks, TASKS_COMPONENT, is_reserved_for_tasks,
    store_tasks,
};
pub use watch::WatchView;
pub use watch_options::{ValueOutput, ValueUnit, WatchOptions};
