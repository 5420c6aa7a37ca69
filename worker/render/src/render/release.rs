//! Renders one node's release: the files, commands and gates of its components. Refuses two entries
//! that write the same path.

use std::collections::BTreeMap;
use std::sync::Arc;

use rayon::prelude::*;
use windlass_model::codes::components as codes;
use windlass_model::finding::{Finding, Findings, Location};
use windlass_model::gate::Gate;
use windlass_model::ids::{ComponentName, NodePath};
use windlass_model::release::{FileMeta, Release, ReleaseComponent, ReleaseMeta};
use windlass_model::stored::release_digest;

use super::cache::{Engines, RenderCache};
use super::commands::{Commands, NamedUnits};
use super::context::{NodeScope, Scope, SharedContext, context_of};
use super::engine::Engine;
use super::file_modes::unsafe_permissions;
use super::files::{self, RenderedFile};
use super::gate_values::Promise;
use super::gates::Gates;
use super::keys::keys;
use super::member_rules::rendered_interruptions;
use super::node_values::members;
use super::offered::Offered;
use super::shared_context;
use super::sources::Places;
use super::tasks::{self, RenderedTask};
use super::timers::{self, TaskTimer};
use crate::component::Folder;
use crate::component::format::FileEntry;

/// A release while it is rendered.
pub(super) struct NodeRelease<'a> {
    shared: &'a SharedContext<'a>,
    engines: &'a Engines<'a>,
    cache: &'a RenderCache,
    offered: &'a Offered,
    node: &'a NodeScope<'a>,
    findings: Findings,
    outputs: Vec<RenderedFile>,
    files: BTreeMap<NodePath, (FileMeta, Arc<[u8]>, Location)>,
}

/// What one component adds to a release.
struct ComponentOutput<'a> {
    folder: &'a Folder,
    files: Vec<(&'a FileEntry, Vec<Result<RenderedFile, Finding>>)>,
    commands: Result<(ReleaseComponent, NamedUnits), Findings>,
    gates: Result<Vec<(Gate, Location)>, Findings>,
    tasks: Result<Vec<RenderedTask<'a>>, Findings>,
}

impl<'a> NodeRelease<'a> {
    pub(super) fn new(
        shared: &'a SharedContext<'a>,
        engines: &'a Engines<'a>,
        cache: &'a RenderCache,
        offered: &'a Offered,
        node: &'a NodeScope<'a>,
    ) -> Self {
        Self {
            shared,
            engines,
            cache,
            offered,
            node,
            findings: Findings::default(),
            outputs: Vec::new(),
            files: BTreeMap::new(),
        }
    }

    /// Its gates and what it watches. What is wrong with them, `make` reports.
    pub(super) fn promises(&self) -> Vec<Promise<'a>> {
        let (node, mut all) = (self.node.name, Vec::new());
        for (folder, engine) in self.folders() {
            let public = self.shared.public(&self.scope_of(folder, engine));
            let context = context_of(&public);
            let gates = Gates::new(folder, engine, (&public, &context), self.shared.inputs);
            let own = gates.of_node(node).into_iter().flatten();
            let watched = gates.watched(node).into_iter().flatten();
            let both = own.map(|(gate, _)| (gate, false));
            let both = both.chain(watched.map(|gate| (gate, true)));
            all.extend(both.map(|(gate, is_watched)| Promise {
                node,
                gate,
                is_watched,
                file: &folder.file,
            }));
        }
        all
    }

    fn has(&self, folder: &Folder) -> bool {
        folder.is_on(self.shared.inputs.model, self.node.name, self.node.node)
    }

    fn folders(&self) -> Vec<(&'a Folder, &'a Engine)> {
        let folders = self.shared.inputs.components.iter();
        let folders = folders.filter(|folder| self.has(folder));
        let engine = |folder: &Folder| self.engines.get(folder.name().as_str());
        let folders = folders.filter_map(|folder| Some((folder, &engine(folder)?.engine)));
        folders.collect()
    }

    /// The components with `members` that this one comes after on the node.
    fn needs(&self, folder: &Folder) -> Vec<ComponentName> {
        let after = folder.definition.after.iter();
        let after = after.filter_map(|name| self.shared.inputs.components.get(name.as_str()));
        let needed = after.filter(|other| other.definition.members.is_some() && self.has(other));
        needed.map(|other| other.name().clone()).collect()
    }

    pub(super) fn make(mut self) -> (Release, Vec<RenderedFile>, Findings, Places) {
        let (mut components, mut tasks) = (Vec::new(), Vec::new());
        let (mut gates, mut places) = (Vec::new(), Places::new());
        let folders = self.folders().into_par_iter();
        let outputs = folders.map(|(folder, engine)| self.render(folder, engine));
        let outputs: Vec<ComponentOutput<'a>> = outputs.collect();
        self.findings.extend(interruptions(&outputs));
        for output in outputs {
            for (entry, results) in output.files {
                self.add_files(output.folder, entry, results);
            }
            components.extend(self.keep(output.commands).map(|(component, _)| component));
            tasks.extend(self.keep(output.tasks).into_iter().flatten());
            let found = self.keep(output.gates);
            for (gate, place) in found.into_iter().flatten() {
                places.insert(gate.subject(self.node.name).to_owned(), place);
                gates.push(gate);
            }
        }
        self.add_tasks(&tasks, &mut components);
        self.no_file_is_a_folder();
        let findings = self
            .findings
            .into_iter()
            .map(|found| found.on(self.node.name))
            .collect();
        let inputs = self.shared.inputs;
        let mut files = BTreeMap::new();
        let mut contents = BTreeMap::new();
        for (path, (meta, content, _)) in self.files {
            files.insert(path.clone(), meta);
            contents.insert(path, content);
        }
        let inputs_of = files.values().flat_map(|meta: &FileMeta| &meta.inputs);
        let sources = self
            .shared
            .digests_of(inputs_of.map(String::as_str).collect());
        let mut meta = ReleaseMeta {
            commit: inputs.snapshot.commit.clone(),
            files,
            components,
            gates,
            sources,
            tasks: tasks.into_iter().map(|rendered| rendered.task).collect(),
            ..ReleaseMeta::empty(inputs.model.cluster.name.clone(), self.node.name.clone())
        };
        meta.digest = release_digest(&meta, &meta.files);
        (Release { meta, contents }, self.outputs, findings, places)
    }

    fn keep<T>(&mut self, result: Result<T, Findings>) -> Option<T> {
        result.map_err(|found| self.findings.extend(found)).ok()
    }

    /// The node's values, with the component's own.
    fn scope_of(&self, folder: &Folder, engine: &Engine) -> Scope {
        let inputs = &self.shared.inputs;
        let mut scope = self.node.with(inputs.model, folder);
        scope.insert("offers", self.offered.to(folder));
        let offered = self.offered.secrets(folder).map(|(name, _)| name);
        let secrets = shared_context::secrets(inputs, folder, self.node.name, offered);
        scope.insert("secrets", secrets);
        if engine.reads("members") {
            scope.insert("members", members(inputs.model, self.node.name, folder));
        }
        if engine.reads("keys") {
            scope.insert("keys", keys(inputs, folder));
        }
        scope
    }

    fn render(&self, folder: &'a Folder, engine: &Engine) -> ComponentOutput<'a> {
        let inputs = self.shared.inputs;
        let scope = self.scope_of(folder, engine);
        let maker = files::Maker::new(folder, engine, &scope, self.cache, inputs);
        let entries = folder.definition.files.par_iter().enumerate();
        let public = self.shared.public(&scope);
        let context = context_of(&public);
        let gates = Gates::new(folder, engine, (&public, &context), inputs);
        let commands = Commands::new(folder, engine, (&public, &context), &inputs).component();
        let commands = commands.and_then(|(own, units)| {
            let component = ReleaseComponent {
                needs: self.needs(folder),
                watch: gates.watched(self.node.name)?,
                ..own
            };
            Ok((component, units))
        });
        ComponentOutput {
            folder,
            files: entries
                .map(|(index, entry)| (entry, maker.entry(index, entry)))
                .collect(),
            commands,
            gates: gates.of_node(self.node.name),
            tasks: tasks::of_component(folder, engine, &context),
        }
    }

    fn add_tasks(&mut self, tasks: &[RenderedTask<'_>], components: &mut Vec<ReleaseComponent>) {
        super::rolling_tasks::supervise(tasks, components, self.node.name);
        let Some(installer) = timers::installer(tasks) else {
            return;
        };
        for timer in TaskTimer::all(tasks) {
            let RenderedTask { folder, entry, .. } = timer.of;
            for (path, meta, content) in timer.files(&installer.name) {
                self.add(path, meta, content, folder.place(&entry.run));
            }
            if let Some(component) = components.iter_mut().find(|it| it.name == *folder.name()) {
                timer.supervise(component, self.node.name);
            }
        }
        components.push(installer);
    }

    fn add_files(
        &mut self,
        folder: &Folder,
        entry: &FileEntry,
        results: Vec<Result<RenderedFile, Finding>>,
    ) {
        for result in results {
            let mut output = match result {
                Ok(output) => output,
                Err(finding) => {
                    self.findings.push(finding);
                    continue;
                }
            };
            if let Some(made) = output.made.as_ref() {
                let meta = files::meta(folder, entry, made, std::mem::take(&mut output.inputs));
                self.findings
                    .extend(unsafe_permissions(folder, entry, &made.path, &meta));
                let place = folder.place(&entry.path);
                self.add(made.path.clone(), meta, Arc::clone(&made.content), place);
            }
            self.outputs.push(output);
        }
    }

    fn add(&mut self, path: NodePath, meta: FileMeta, content: Arc<[u8]>, place: Location) {
        if let Some((_, _, first)) = self.files.get(&path) {
            let finding = Finding::error(codes::SAME_PATH, format!("{path} is written twice"))
                .at(place)
                .related(first.clone(), "first written here")
                .in_component(&meta.component);
            self.findings
                .push(finding.hint("keep one of the two, or give one of them a `when`"));
            return;
        }
        self.files.insert(path, (meta, content, place));
    }

    fn no_file_is_a_folder(&mut self) {
        for (path, (meta, _, place)) in &self.files {
            let parents = path.as_str().match_indices('/').skip(1);
            let above = parents
                .filter_map(|(end, _)| path.as_str()[..end].parse::<NodePath>().ok())
                .find_map(|parent| Some((self.files.get(&parent)?.2.clone(), parent)));
            if let Some((first, parent)) = above {
                let message = format!("{path} needs a folder where {parent} is a file");
                self.findings.push(
                    Finding::error(codes::SAME_PATH, message)
                        .at(place.clone())
                        .related(first, "the file")
                        .in_component(&meta.component),
                );
            }
        }
    }
}

/// Actions that restart or stop the unit of another component, which has `members`.
fn interruptions(outputs: &[ComponentOutput<'_>]) -> Vec<Finding> {
    let named = || {
        let outputs = outputs.iter();
        outputs.filter_map(|output| Some((output.folder, &output.commands.as_ref().ok()?.1)))
    };
    let mut findings = Vec::new();
    for (clustered, units) in named().filter(|(folder, _)| folder.definition.members.is_some()) {
        for (other, its) in named().filter(|(other, _)| other.name() != clustered.name()) {
            findings.extend(rendered_interruptions(
                (clustered, &units.own),
                (other, &its.interrupted),
            ));
        }
    }
    findings
}
