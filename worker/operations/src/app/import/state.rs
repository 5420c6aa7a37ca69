//! What an import collects beside the Compose file: variables, secrets, files and remarks.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use windlass_model::model::compose_syntax::{expanded, variables_in};
use windlass_model::yaml::Written;
use windlass_report::report::message::Text;

use crate::app::compose::file::{ComposeFile, literal};
use crate::app::compose::secrets::{FOR_BROWSERS, StackSecrets, is_secret};
use crate::app::compose::variables;
use crate::app::options::{AddOptions, GeneratedVariable};
use crate::app::proposal::AppProposal;
use crate::app::source::copy::FolderCopy;
use crate::app::source::folder::listed;
use crate::app::source::sensitive::is_credential;
use crate::app::words::is_match;

/// The names for which `--secret` is meant to fetch the sources.
const GIT_SECRETS: [&str; 2] = ["GIT_AUTH_TOKEN", "GIT_SSH_KEY"];

pub(super) struct StackImport<'a> {
    pub(super) proposal: &'a AppProposal,
    pub(super) options: &'a AddOptions,
    /// The variables of the description and of the options, in Compose's syntax.
    pub(super) variables: BTreeMap<String, String>,
    pub(super) secrets: StackSecrets,
    /// Build secrets, each with its name in the repository.
    pub(super) git_secrets: BTreeMap<String, String>,
    pub(super) copy: FolderCopy,
    pub(super) warnings: Vec<Text>,
    pub(super) notes: Vec<Text>,
}

impl<'a> StackImport<'a> {
    pub(super) fn new(proposal: &'a AppProposal) -> Result<Self> {
        let mut import = Self {
            proposal,
            options: &proposal.options,
            variables: proposal.app.variables.clone(),
            secrets: proposal.secrets.clone(),
            git_secrets: BTreeMap::new(),
            copy: FolderCopy::default(),
            warnings: Vec::new(),
            notes: Vec::new(),
        };
        import.set_variables()?;
        import.read_env_file()?;
        Ok(import)
    }

    /// The services that run the application's image, the main one first.
    pub(super) fn application(&self, compose: &ComposeFile) -> Result<Vec<(String, Written)>> {
        let names = self.proposal.app.services.iter();
        names
            .map(|name| Ok((name.clone(), compose.service(name)?)))
            .collect()
    }

    /// The arguments of `--build-arg`, and the variables that the Dockerfile declares. `written` is the Compose file.
    pub(super) fn build_arguments(&mut self, written: &str) -> Result<BTreeMap<String, String>> {
        let given = self
            .options
            .source
            .build_arguments
            .iter()
            .map(|(name, value)| (name, value));
        let given = self.proposal.declared_arguments.iter().chain(given);
        let mut all =
            BTreeMap::from_iter(given.map(|(name, value)| (name.clone(), literal(value))));
        let Some(declared) = &self.proposal.arguments else {
            ensure!(
                all.is_empty(),
                "--build-arg needs an application that is built from its files"
            );
            return Ok(all);
        };
        for (name, value) in &all {
            ensure!(
                !is_secret(name, value) || is_match(FOR_BROWSERS, name),
                "the image would keep the build argument {name}: see `windlass help builds` for build secrets"
            );
        }
        for name in
            &(declared | &self.variables.keys().cloned().collect()) - &all.keys().cloned().collect()
        {
            let (value, is_public) = (self.variables.get(&name), is_match(FOR_BROWSERS, &name));
            let words = match value {
                Some(_) if !declared.contains(&name) && is_public => {
                    "The build does not get {}: declare it with ARG in the Dockerfile."
                }
                Some(_) if !declared.contains(&name) => continue,
                Some(value) if variables_in(value).next().is_some() => {
                    "The build does not get {}, because it is encrypted. If it is no secret, give it with --build-arg."
                }
                Some(value) => {
                    self.notes
                        .push(Text::fill("The build gets {} too.", [&name]));
                    all.insert(name, value.clone());
                    continue;
                }
                None if is_public && !written.contains(&name) => {
                    "The build gets no value for {}: give it with -e, unless its default suits."
                }
                None => continue,
            };
            self.warnings.push(Text::fill(words, [name]));
        }
        Ok(all)
    }

    fn set_variables(&mut self) -> Result<()> {
        let mut keys = BTreeMap::new();
        for GeneratedVariable { name, is_long } in &self.options.generated {
            let key = self.proposal.same_key.get(name).unwrap_or(name);
            let secret = keys
                .entry((key, *is_long))
                .or_insert_with(|| self.secrets.generate(name, *is_long));
            self.variables
                .insert(name.clone(), format!("${{{secret}}}"));
        }
        let mut given = self.options.variables.clone();
        let of_git = given
            .secrets
            .extract_if(.., |(name, _)| GIT_SECRETS.contains(&name.as_str()));
        for (name, value) in of_git {
            let secret = self.secrets.store(&name, value.reveal());
            self.git_secrets.insert(name, secret);
        }
        let arguments = self.proposal.arguments.clone().unwrap_or_default();
        let values = variables::of_options(&given, &arguments, &mut self.secrets, &mut self.notes)?;
        self.variables.extend(values);
        Ok(())
    }

    /// `app release` copies the folder again, and then knows such a file only by its name.
    pub(super) fn refuse_unmarked_env_file(&self, dir: &Path) -> Result<()> {
        if let Some(file) = &self.options.env_file
            && let Ok(within) = file.canonicalize()?.strip_prefix(dir.canonicalize()?)
        {
            ensure!(
                is_credential(within, &[]) || listed(dir)?.iter().all(|it| Path::new(it) != within),
                "a later release would copy {} with the sources: end its name with .env, or move it elsewhere",
                file.display()
            );
        }
        Ok(())
    }

    /// The other options override the file.
    fn read_env_file(&mut self) -> Result<()> {
        let Some(path) = &self.options.env_file else {
            return Ok(());
        };
        self.copy.exclude(path);
        let (mut file, mut values) = (self.proposal.env_file()?, BTreeMap::new());
        for entry in &mut file.entries {
            let Some((name, value)) = entry.assignment.take() else {
                continue;
            };
            let place = format!("{}:{}", path.display(), entry.line);
            let full = expanded(&value, &values).with_context(|| {
                format!("{place}: {name} uses a variable without a value. If its `$` is literal, put the value in single quotes")
            })?;
            if !self.variables.contains_key(&name) {
                ensure!(
                    variables_in(&value).all(|used| !self.variables.contains_key(used)),
                    "{place}: {name} uses a variable that another option replaces"
                );
                entry.set(&name, &literal(&full));
            }
            values.insert(name, full);
        }
        self.secrets
            .seal(&path.display().to_string(), &mut file, &BTreeSet::new())?;
        self.variables.extend(file.assignments().cloned());
        Ok(())
    }
}
