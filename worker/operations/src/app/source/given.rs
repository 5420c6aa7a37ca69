//! Tells apart what `app add` takes, and finds its files.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use windlass_model::model::compose_syntax::{ImageName, STORED_TREE};
use windlass_model::model::names::Label;
use windlass_model::model::stack::Stack;
use windlass_report::report::message::Text;

use super::folder::untracked;
use super::git_context::GitContext;
use super::locate::{DEPLOYMENT_FOLDERS, FileSearch};
use super::omitted::OmissionReason;
use super::without_compose::{self, BuildChoice};
use super::{locate, stored};
use crate::BuiltInFiles;
use crate::app::buildpack::{self, WrittenDockerfile};
use crate::app::image;
use crate::app::names::{
    file_name, folder_of, is_dockerfile, is_yaml, label, normalized, relative,
};
use crate::app::options::AddOptions;
use crate::app::platform::{self, Declaration, PROCFILE};
use crate::app::proposal::frameworks;
use crate::app::words::has_word;

pub(crate) enum AppRecipe {
    Compose(PathBuf),
    Dockerfile { context: PathBuf, file: String },
    Image(String),
}

pub(crate) struct AppSource {
    pub(crate) recipe: AppRecipe,
    pub(crate) name: Option<Label>,
    /// The top of its checkout, or else the folder that was given.
    pub(crate) root: PathBuf,
    /// The application's own folder there.
    pub(crate) home: PathBuf,
    /// Where `root` was cloned from.
    pub(crate) remote: Option<GitContext>,
    /// What `--file` could name, beginning with the file that was chosen.
    pub(crate) candidates: Vec<String>,
    /// Whether that choice was arbitrary.
    pub(crate) is_tied: bool,
    /// What a Procfile, fly.toml or app.json declares. It is empty beside a Compose file.
    pub(crate) declaration: Declaration,
    /// It takes the place of the Dockerfile that `recipe` names.
    pub(crate) written: Option<WrittenDockerfile>,
    /// Whether `root` has the stored sources of a stack's build.
    is_unpacked: bool,
}

/// Puts an example or a Git URL's commit into `scratch`. Returns the path to read, unless it is an image.
pub(crate) fn fetch(
    text: &str,
    files: &BuiltInFiles,
    scratch: &Path,
) -> Result<(Option<PathBuf>, Option<GitContext>)> {
    if text == "example:shop" {
        let example = files.catalog.get_dir("examples/stack/stacks/shop/app");
        let example = example.context("the program lacks the example")?;
        let (unpacked, named) = (scratch.join(example.path()), scratch.join("shop"));
        std::fs::create_dir_all(&unpacked)?;
        example.extract(scratch)?;
        std::fs::rename(unpacked, &named)?;
        return Ok((Some(named), None));
    }
    ensure!(
        !text.starts_with("example:"),
        "the only example is example:shop"
    );
    if let Some(mut remote) = GitContext::parse(text) {
        let root = remote.check_out(scratch)?;
        let path = root
            .join(&remote.folder)
            .canonicalize()
            .ok()
            .filter(|path| path.starts_with(&root));
        let path = path.with_context(|| format!("{} has no {}", remote.url, remote.folder))?;
        return Ok((Some(path), Some(remote)));
    }
    if Path::new(text).exists() {
        return Ok((Some(text.into()), None));
    }
    ensure!(
        image::is_reference(text) && !is_yaml(text) && !text.ends_with(".git"),
        "{text} is no file, folder, Git URL or image"
    );
    Ok((None, None))
}

impl AppSource {
    pub(crate) fn of_image(image: &str) -> Self {
        Self {
            recipe: AppRecipe::Image(image.to_owned()),
            name: label(ImageName::parse(image).base),
            root: PathBuf::new(),
            home: PathBuf::new(),
            remote: None,
            candidates: Vec::new(),
            is_tied: false,
            declaration: Declaration::default(),
            written: None,
            is_unpacked: false,
        }
    }

    /// A stack of the cluster. The sources that this stores for the service go into `scratch`, if the
    /// checkout has them.
    pub(crate) fn of_stack(
        cluster: &Path,
        stack: &Stack,
        service: &str,
        scratch: &Path,
    ) -> Result<Self> {
        let file = cluster.canonicalize()?.join(&stack.file);
        let build = stack
            .services
            .get(service)
            .and_then(|it| stack.build_of(it));
        let tree = build.and_then(|it| it.settings.git.as_ref()?.url.strip_prefix(STORED_TREE));
        let is_unpacked = tree.is_some_and(|tree| stored::unpack(cluster, tree, scratch).is_ok());
        let home = folder_of(&file).to_owned();
        Ok(Self {
            root: if is_unpacked {
                scratch.canonicalize()?
            } else {
                home.clone()
            },
            recipe: AppRecipe::Compose(file),
            home,
            is_unpacked,
            ..Self::of_image("")
        })
    }

    /// The folder of a build context that a Compose file in `dir` names.
    pub(crate) fn context_folder(&self, dir: &Path, context: &str) -> PathBuf {
        match GitContext::parse(context).filter(|_| self.is_unpacked) {
            Some(stored) => self.root.join(stored.folder),
            None => dir.join(context),
        }
    }

    pub(crate) fn at(path: &Path, remote: Option<GitContext>, args: &AddOptions) -> Result<Self> {
        let dir = if path.is_dir() { path } else { folder_of(path) }.canonicalize()?;
        let top = stored::root_of(&dir);
        let home = outside_deployment_folders(&dir, top.as_deref());
        let root = top.unwrap_or_else(|| home.to_owned());
        let search = FileSearch {
            dir: &dir,
            is_url: remote.is_some(),
            has_options: args.describes_application(),
        };
        let named = match &args.source.file {
            Some(_) if !path.is_dir() => {
                bail!("with --file, give the folder instead of {}", path.display())
            }
            Some(file) => Some(file.as_str()),
            None => (!path.is_dir()).then(|| file_name(path)),
        };
        let (ranked, is_tied) = match named {
            Some(_) => Default::default(),
            None => search.candidates(),
        };
        let choice = match named {
            Some(file) if !dir.join(file).is_file() => bail!("{} has no {file}", path.display()),
            Some(file) if file == PROCFILE || buildpack::is_manifest(file) => BuildChoice::Written,
            Some(file) if !platform::FILES.contains(&file) => BuildChoice::File(file.to_owned()),
            _ => without_compose::choose(&dir, &ranked)?,
        };
        let mut candidates = Vec::from_iter(ranked.into_iter().map(|(_, file)| file));
        let mut source = Self {
            recipe: recipe_of(&choice, path, &dir, &root, args)?,
            name: label(file_name(home)),
            home: home.to_owned(),
            is_tied: is_tied && matches!(choice, BuildChoice::File(_)),
            root,
            remote,
            ..Self::of_image("")
        };
        source
            .read_declaration(&dir, matches!(choice, BuildChoice::Written), args)
            .with_context(|| format!("cannot add {}", path.display()))?;
        let chosen = match choice {
            BuildChoice::File(file) | BuildChoice::DeclaredDockerfile(file) => file,
            BuildChoice::Image(_) | BuildChoice::Written => String::new(),
        };
        candidates.retain(|file| *file != chosen);
        source.candidates = [vec![chosen], candidates].concat();
        Ok(source)
    }

    fn read_declaration(&mut self, dir: &Path, is_written: bool, args: &AddOptions) -> Result<()> {
        let dir = match &self.recipe {
            AppRecipe::Compose(_) => return Ok(()),
            AppRecipe::Dockerfile { context, .. } => context,
            AppRecipe::Image(_) => dir,
        };
        self.refuse_outside(dir)?;
        let mut declaration = platform::read(dir)?;
        if !args.guesses {
            declaration.omit_additions();
        }
        if is_written {
            let written = buildpack::write(dir, &declaration, &BTreeSet::new());
            self.written = Some(written.map_err(|error| with_untracked(error, dir))?);
        } else {
            declaration.fit_to_own_image();
        }
        self.declaration = declaration;
        Ok(())
    }

    /// Writes the Dockerfile again, with an `ARG` for each variable that its build must get.
    pub(crate) fn declare_arguments(&mut self, names: &BTreeSet<String>) -> Result<()> {
        if let (Some(written), AppRecipe::Dockerfile { context, .. }) =
            (&mut self.written, &self.recipe)
        {
            *written = buildpack::write(context, &self.declaration, names)?;
        }
        Ok(())
    }

    pub(crate) fn web_command(&self) -> Option<String> {
        web_command(&self.declaration, self.written.is_some())
    }

    /// A path as the application's repository has it.
    pub(crate) fn shown(&self, path: &Path) -> String {
        let dir = folder_of(path)
            .canonicalize()
            .unwrap_or_else(|_| folder_of(path).to_owned());
        relative(&dir.join(file_name(path)), &self.root)
    }

    /// Somebody else's repository must not name the owner's files.
    pub(crate) fn refuse_outside(&self, path: &Path) -> Result<()> {
        let is_outside = path
            .canonicalize()
            .is_ok_and(|real| !real.starts_with(&self.root));
        ensure!(
            self.remote.is_none() || !is_outside,
            "{} leads out of the repository",
            path.display()
        );
        Ok(())
    }
}

/// What a written Dockerfile lacks may only be missing in Git.
fn with_untracked(error: anyhow::Error, dir: &Path) -> anyhow::Error {
    let files = untracked(dir);
    if files.is_empty() {
        return error;
    }
    anyhow!(
        "{error:#}. Git does not track {}: if the application needs one, run `{}`",
        Text::list(files, 5).plain(),
        OmissionReason::Untracked.correction(dir, "FILE")
    )
}

/// The declared web process, as a written image or the application's own one runs it.
pub(crate) fn web_command(declaration: &Declaration, is_written: bool) -> Option<String> {
    if is_written {
        return Some(buildpack::web_command(&declaration.web.as_ref()?.value));
    }
    let mut fitted = declaration.clone();
    fitted.fit_to_own_image();
    fitted.web.map(|it| it.value)
}

/// `path` is what the owner gave, and `dir` its folder.
fn recipe_of(
    choice: &BuildChoice,
    path: &Path,
    dir: &Path,
    root: &Path,
    args: &AddOptions,
) -> Result<AppRecipe> {
    let is_named = args.source.file.is_some();
    let (file, context) = match choice {
        BuildChoice::Image(image) => return Ok(AppRecipe::Image(image.clone())),
        BuildChoice::DeclaredDockerfile(file) if args.source.context.is_none() => {
            (normalized(&dir.join(file)), dir.to_owned())
        }
        BuildChoice::Written if args.source.context.is_none() => {
            (dir.join("Dockerfile"), dir.to_owned())
        }
        BuildChoice::File(file) | BuildChoice::DeclaredDockerfile(file)
            if is_dockerfile(file_name(Path::new(file))) || is_named && !is_yaml(file) =>
        {
            let file = normalized(&dir.join(file));
            let context = context_of(&file, dir, root, args)?;
            (file, context)
        }
        BuildChoice::File(file) if args.source.context.is_none() => {
            let file = if path.is_dir() {
                path.join(file)
            } else {
                path.to_owned()
            };
            return Ok(AppRecipe::Compose(file));
        }
        _ => bail!("--context needs a Dockerfile: name it with --file"),
    };
    let file = relative(&file, &context);
    Ok(AppRecipe::Dockerfile { context, file })
}

/// The context of a Dockerfile. `dir` is the folder that was given.
fn context_of(file: &Path, dir: &Path, root: &Path, args: &AddOptions) -> Result<PathBuf> {
    let is_own_project =
        frameworks::is_project(folder_of(file)) && folder_of(file).starts_with(dir);
    let given = (args.source.file.is_some() && !is_own_project).then_some(dir);
    let context = match &args.source.context {
        Some(context) => dir
            .join(context)
            .canonicalize()
            .with_context(|| format!("there is no folder {context}"))?,
        None => locate::context_of(file, given, root),
    };
    Ok(context)
}

/// `shop` for `shop/docker/alpine`. Outside of Git, only the folder's own name counts.
fn outside_deployment_folders<'d>(dir: &'d Path, top: Option<&Path>) -> &'d Path {
    let is_deployment = |dir: &&Path| {
        file_name(dir)
            .trim_start_matches('.')
            .split(['-', '_'])
            .all(|word| has_word(DEPLOYMENT_FOLDERS, word))
    };
    let inner = dir
        .ancestors()
        .take_while(|inner| top.map_or_else(|| is_deployment(inner), |top| *inner != top));
    inner
        .filter(is_deployment)
        .last()
        .and_then(Path::parent)
        .unwrap_or(dir)
}
