//! Proposes the application's volumes.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::Result;

use super::database::ProposedDatabase;
use super::frameworks::{CodeFact, Topic};
use super::lost_database::DatabaseFate;
use super::mounts::CODE;
use super::project_service::ProjectService;
use super::{
    AppProject, AppProposal, exposure, lost_database, migration, mounts, opened_databases, settings,
};
use crate::app::description::AppDescription;
use crate::app::names::{file_name, folder_of, label, normalized};
use crate::app::options::{AppVolume, DatabaseOption};
use crate::app::platform::FLY_TOML;
use crate::app::words::{find, is_match};

/// A variable's value that names a database file. The group is its path.
const SQLITE_FILE: &str =
    r"\A(?:\S*sqlite[\w+]*:(?:///)?|file:)?([\w./-]+\.(?:db|sqlite3?))(?:\?.*)?\z";

/// Returns whether an SQLite database has a volume.
pub(super) fn propose(
    project: &AppProject,
    application: &ProjectService,
    server: ProposedDatabase,
    proposal: &mut AppProposal,
) -> bool {
    mounts::warn_of_hidden_code(project, application, proposal);
    mounts::warn_of_missing_configuration(project, application, proposal);
    for volume in &mut proposal.app.volumes {
        let value = match prefer_data_folder(project, application, volume) {
            true => format!("{} (a data folder)", volume.path),
            false => volume.path.clone(),
        };
        let is_given = proposal
            .options
            .settings
            .volumes
            .iter()
            .any(|it| it.path == volume.path);
        let row = [
            value,
            if is_given { "--volume" } else { FLY_TOML }.to_owned(),
        ];
        proposal.volume_rows.insert(volume.path.clone(), row);
    }
    let ignores_server = server != ProposedDatabase::None
        && proposal.app.guesses
        && exposure::django_settings(project, application, proposal).has_only_sqlite();
    if ignores_server {
        let words = "Django's settings name only SQLite, so the application does not use its database server. To change that, see `windlass help {}`.";
        proposal.warn(words, ["django"]);
    }
    let mut is_kept = false;
    if server == ProposedDatabase::None || ignores_server {
        is_kept = keep_sqlite(project, application, proposal);
        is_kept |= keep_opened(project, application, proposal);
    }
    if proposal.app.guesses {
        for fact in application.code.all(Topic::Uploads) {
            let folder = keep(project, application, fact, proposal);
            proposal.app.upload_folders.extend(folder);
        }
    }
    for path in application
        .stage
        .volumes
        .iter()
        .filter(|_| !project.is_compose)
    {
        let (path, volumes) = (
            path.trim_end_matches('/').to_owned(),
            &mut proposal.app.volumes,
        );
        if path != "/tmp" && volumes.iter().all(|volume| volume.path != path) {
            let source = label(&path).map(|name| name.to_string());
            volumes.extend(source.map(|source| AppVolume { source, path }));
        }
    }
    is_kept
}

/// Completes the volumes that options add to `old`, and guesses no others.
pub(super) fn amend(
    project: &AppProject,
    application: &ProjectService,
    old: &AppDescription,
    proposal: &mut AppProposal,
) -> Result<()> {
    let mut volumes = proposal.app.volumes.clone();
    for volume in volumes.iter_mut().filter(|it| !old.volumes.contains(it)) {
        if old.volumes.iter().all(|it| it.path != volume.path) {
            prefer_data_folder(project, application, volume);
        }
        mounts::review_hidden_files(application, &volume.path, proposal)?;
    }
    let app = &mut proposal.app;
    app.volumes = volumes;
    let uploads = application.code.all(Topic::Uploads);
    app.upload_folders
        .extend(uploads.filter_map(|fact| located(application, fact)));
    let sqlite = sqlite(project, application).filter(|_| app.database.is_none());
    let folder = sqlite.map(|fact| located(application, &fact).unwrap_or_else(|| "/".into()));
    app.database_folders.extend(folder);
    Ok(())
}

/// Makes a data folder of a volume that the container's user could not write to, and returns whether it has.
fn prefer_data_folder(
    project: &AppProject,
    service: &ProjectService,
    volume: &mut AppVolume,
) -> bool {
    let path = Path::new(&volume.path);
    // Only the Compose file can tell of a pulled image's user.
    let is_needed = (service.is_built || service.keys.get("user").is_some())
        && !volume.source.starts_with('.')
        && !service.is_copied_into(path)
        && !mounts::is_writable(project, service, path);
    if is_needed {
        volume.source.insert_str(0, "./volumes/");
    }
    is_needed
}

/// The container's folder that a fact tells of.
fn located(application: &ProjectService, fact: &CodeFact) -> Option<PathBuf> {
    let home = application.home().filter(|_| !fact.value.is_empty());
    let home = home.or_else(|| fact.value.starts_with('/').then(PathBuf::new));
    Some(normalized(&home?.join(&fact.value)))
}

/// The folder of an SQLite file that a variable, the command or the code names.
fn sqlite(project: &AppProject, application: &ProjectService) -> Option<CodeFact> {
    let received = settings::received(project, application);
    let words = application.stage.command.split(' ');
    let arguments = words.map(|word| (&application.dockerfile, word));
    let variables = received.iter().map(|(name, value)| (name, value.as_str()));
    let named = variables.chain(arguments).find_map(|(name, value)| {
        let file =
            find(SQLITE_FILE, value).filter(|_| !is_match("(?i)ENGINE|GEO|HOST|MAXMIND", name))?;
        Some(CodeFact {
            topic: Topic::Sqlite,
            value: folder_of(Path::new(&file)).display().to_string(),
            file: name.clone(),
        })
    });
    named.or_else(|| application.code.first(Topic::Sqlite).cloned())
}

/// Gives an application without a database server a volume for its SQLite file. Returns whether it has one.
fn keep_sqlite(
    project: &AppProject,
    application: &ProjectService,
    proposal: &mut AppProposal,
) -> bool {
    let Some(fact) = &sqlite(project, application).filter(|_| proposal.app.guesses) else {
        proposal.not_found("database", "--database KIND");
        if proposal.app.guesses
            && application.is_built
            && proposal.options.settings.database.is_none()
            && application.code.first(Topic::Database).is_none()
            && mounts::mounted(project, application, proposal).is_empty()
            && let Some(folder) = migration::migration_files(application)
        {
            let words = "The application has tables in {}, but neither a database nor a volume. Run `windlass app set {}` with `--database KIND`, or with `--volume NAME:PATH` for a database file.";
            let target = proposal.target.clone();
            proposal.warn(words, [folder, target]);
        }
        return false;
    };
    proposal.row("database", "SQLite", &fact.file);
    let mut fact = fact.clone();
    if is_lost(project, application, &fact, proposal) {
        let named = settings::received(project, application).remove(&fact.file);
        let path = named.and_then(|value| find(SQLITE_FILE, &value));
        match lost_database::settle(project, application, &fact, path.as_deref(), proposal) {
            DatabaseFate::Moved => lost_database::FOLDER.clone_into(&mut fact.value),
            DatabaseFate::Refused => return false,
            DatabaseFate::Unknown => {}
        }
    }
    let Some(folder) = keep(project, application, &fact, proposal) else {
        proposal.app.database_folders.push("/".into());
        return false;
    };
    point_to_sqlite(
        application,
        &folder,
        &settings::received(project, application),
        proposal,
    );
    proposal.app.database_folders.push(folder);
    true
}

/// Keeps each file that the code opens, since the one that `keep_sqlite` has found may be another.
/// Returns whether one of them has a volume.
fn keep_opened(
    project: &AppProject,
    application: &ProjectService,
    proposal: &mut AppProposal,
) -> bool {
    // A pending correction may name the same lines.
    if !proposal.app.guesses
        || !application.is_built
        || proposal.options.settings.database == Some(DatabaseOption::None)
        || !proposal.refusal.faults.is_empty()
    {
        return false;
    }
    let received = settings::received(project, application);
    let mut is_kept = false;
    for opened in opened_databases::all(application) {
        if proposal.app.variables.contains_key(&opened.variable) {
            continue;
        }
        let given = received.get(&opened.variable);
        let Some(path) =
            given.map_or_else(|| Some(opened.path.clone()), |it| find(SQLITE_FILE, it))
        else {
            continue;
        };
        let mut fact = CodeFact {
            topic: Topic::Sqlite,
            value: folder_of(Path::new(&path)).display().to_string(),
            file: opened.file.clone(),
        };
        let mounted = mounts::mounted(project, application, proposal);
        let is_lost = match located(application, &fact) {
            Some(folder) => {
                mounted.iter().all(|(_, outer)| !folder.starts_with(outer))
                    && is_among_code(application, &fact, &folder)
            }
            None => fact.value == ".",
        };
        if is_lost {
            let fate = match given {
                Some(value) => {
                    lost_database::refuse_value(&opened.variable, value, &path, proposal)
                }
                None => lost_database::settle_further(application, &opened, proposal),
            };
            match fate {
                DatabaseFate::Moved => lost_database::FOLDER.clone_into(&mut fact.value),
                DatabaseFate::Refused => continue,
                DatabaseFate::Unknown => {}
            }
        }
        if let Some(folder) = keep(project, application, &fact, proposal) {
            is_kept = true;
            if !proposal.app.database_folders.contains(&folder) {
                proposal.app.database_folders.push(folder);
            }
        }
    }
    is_kept
}

/// Whether no volume keeps the database's folder, and none could.
fn is_lost(
    project: &AppProject,
    application: &ProjectService,
    fact: &CodeFact,
    proposal: &AppProposal,
) -> bool {
    let mounted = mounts::mounted(project, application, proposal);
    let mut received = settings::received(project, application);
    received.retain(|name, _| !is_match("LOG|MEDIA|STATIC|UPLOAD", name));
    let folder = located(application, fact);
    let is_kept = mounted.iter().any(|(_, outer)| {
        let mut values = received.values();
        folder.as_ref().is_some_and(|it| it.starts_with(outer))
            || values.any(|value| value.contains(&*outer.to_string_lossy()))
    });
    !is_kept
        && match &folder {
            Some(folder) => is_among_code(application, fact, folder),
            None => fact.value == "." || fact.value.is_empty() && mounted.is_empty(),
        }
}

/// A volume at such a folder would keep the first release's code for ever.
fn is_among_code(application: &ProjectService, fact: &CodeFact, folder: &Path) -> bool {
    let mut files = application.files_in(folder);
    fact.value == "." || fact.value == "/" || files.any(|file| is_match(CODE, file))
}

/// Sets the variables that put the database file into this folder.
fn point_to_sqlite(
    application: &ProjectService,
    folder: &Path,
    received: &BTreeMap<String, String>,
    proposal: &mut AppProposal,
) {
    for fact in application.code.all(Topic::SqliteVariable) {
        let assignment = fact.value.replace("{folder}", &folder.to_string_lossy());
        if let Some((name, value)) = assignment
            .split_once('=')
            .filter(|(name, _)| !received.contains_key(*name))
        {
            proposal
                .app
                .variables
                .insert(name.to_owned(), value.to_owned());
            proposal.row(name, value, &fact.file);
        }
    }
}

/// Gives the fact's folder a volume unless it has one, and returns its path in the container.
fn keep(
    project: &AppProject,
    application: &ProjectService,
    fact: &CodeFact,
    proposal: &mut AppProposal,
) -> Option<PathBuf> {
    let mounted = mounts::mounted(project, application, proposal).into_iter();
    let mounted = Vec::from_iter(mounted.map(|(_, path)| path));
    let target = proposal.target.clone();
    let what = match fact.topic {
        Topic::Sqlite => "an SQLite database",
        _ => "a folder of uploads",
    };
    let Some(folder) = located(application, fact) else {
        if mounted.is_empty() {
            let words = "{} tells of {}, but not where the container has it. Keep its folder with `windlass app set {} --volume NAME:PATH`.";
            proposal.warn(words, [fact.file.as_str(), what, &target]);
        }
        let is_meant = |path: &PathBuf| !fact.value.is_empty() && path.ends_with(&fact.value);
        return mounted.into_iter().find(is_meant);
    };
    if mounted.iter().any(|outer| folder.starts_with(outer)) {
        return Some(folder);
    }
    // Rails takes `sqlite3:///data/app.db` for an absolute path, unlike SQLAlchemy.
    let absolute = Path::new("/").join(&fact.value);
    if fact.file == "DATABASE_URL" && mounted.iter().any(|outer| absolute.starts_with(outer)) {
        return Some(absolute);
    }
    let files = Vec::from_iter(application.files_in(&folder));
    if is_among_code(application, fact, &folder) {
        let mut values = settings::received(project, application).into_values();
        let is_mounted = |value: &str| {
            let mut paths = mounted.iter();
            paths.any(|path| value.contains(&*path.to_string_lossy()))
        };
        if !values.any(|value| is_mounted(&value)) {
            let words = "{} keeps {} among the code in {}, so each restart loses it. Move it to a folder of its own, and run `windlass app set {} --volume data:FOLDER`.";
            let folder = folder.to_string_lossy();
            proposal.warn(words, [fact.file.as_str(), what, &folder, &target]);
        }
        return None;
    }
    if files
        .iter()
        .any(|file| !file_name(Path::new(file)).starts_with('.'))
    {
        proposal.warn(
            "The volume at {} hides the files that later releases have there.",
            [folder.to_string_lossy()],
        );
    }
    add_volume(project, application, fact, &folder, proposal)?;
    Some(folder)
}

fn add_volume(
    project: &AppProject,
    application: &ProjectService,
    fact: &CodeFact,
    folder: &Path,
    proposal: &mut AppProposal,
) -> Option<()> {
    let name = label(&fact.value)?.to_string();
    let declared = project.compose.section("volumes");
    let is_taken = declared.iter().any(|(other, _)| *other == name)
        || proposal
            .app
            .volumes
            .iter()
            .any(|other| other.source == name);
    // A data folder goes to the container's user.
    let source = match !is_taken && mounts::is_writable(project, application, folder) {
        true => name,
        false => format!("./volumes/{name}"),
    };
    let contents = match fact.topic {
        Topic::Sqlite => "SQLite",
        _ => "uploads",
    };
    let path = folder.display().to_string();
    let row = [format!("{path} ({contents})"), fact.file.clone()];
    proposal.volume_rows.insert(path.clone(), row);
    proposal.app.volumes.push(AppVolume { source, path });
    Some(())
}
