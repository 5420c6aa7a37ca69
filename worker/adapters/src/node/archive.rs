//! Packs releases, turns and questions for the agent as tar.gz, and unpacks the files that it
//! sends.

use std::collections::BTreeMap;
use std::io::{self, Read as _};

use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use windlass_engine::members::MembershipStep;
use windlass_engine::plan::Turn;
use windlass_model::ids::NodePath;
use windlass_model::release::{ApplicationRoll, Questions, Release};

use super::manifest;
use crate::secrets::registry;

type Tar = tar::Builder<GzEncoder<Vec<u8>>>;

/// Packs what `agent stage` reads.
pub(super) fn pack(release: &Release, turn: &Turn) -> io::Result<Vec<u8>> {
    let manifest = manifest::manifest(release).map_err(io::Error::other)?;
    let turn_text = manifest::turn(release, turn).map_err(io::Error::other)?;
    let meta = release.meta.to_json()?;
    let mut tar = Tar::new(GzEncoder::new(Vec::new(), Compression::fast()));
    add(&mut tar, "manifest", manifest.as_bytes(), 0o600)?;
    add(&mut tar, "turn", turn_text.as_bytes(), 0o600)?;
    add(&mut tar, "release.json", &meta, 0o600)?;
    add(&mut tar, "secrets", &secrets_of(release), 0o600)?;
    add_dir(&mut tar, "files")?;
    add_dir(&mut tar, "script")?;
    for path in release.meta.files.keys() {
        let content = release
            .contents
            .get(path)
            .ok_or_else(|| io::Error::other(format!("the release has no content for {path}")))?;
        add(&mut tar, &format!("files{path}"), content, 0o600)?;
    }
    for (kind, commands) in manifest::steps(turn) {
        for (number, command) in commands.iter().enumerate() {
            let name = format!("script/{kind}-{number}");
            add(&mut tar, &name, command.run.to_string().as_bytes(), 0o600)?;
        }
    }
    for (number, check) in ApplicationRoll::node_checks(&release.meta) {
        let name = format!("script/check-{number}");
        add(
            &mut tar,
            &name,
            check.command.run.to_string().as_bytes(),
            0o600,
        )?;
        for (script, text) in &check.scripts {
            add(
                &mut tar,
                &format!("{name}.d/{script}"),
                text.as_bytes(),
                0o700,
            )?;
        }
    }
    tar.into_inner()?.finish()
}

/// What the node must leave out of its output, a line each. It learns no secret that its files do
/// not hold.
fn secrets_of(release: &Release) -> Vec<u8> {
    let secret_files = release.meta.files.iter().filter(|(_, file)| file.secret);
    let contents = secret_files.filter_map(|(path, _)| release.contents.get(path));
    registry::lines_in(contents.map(|content| &**content))
}

/// Packs what `agent inspect` reads.
pub(super) fn pack_questions(questions: &Questions) -> io::Result<Vec<u8>> {
    let files = questions.files.iter();
    let files: String = files
        .map(|(path, (digest, secret))| {
            let secret = if *secret { "secret" } else { "-" };
            format!("{path}\t{digest}\t{secret}\n")
        })
        .collect();
    let mut tar = Tar::new(GzEncoder::new(Vec::new(), Compression::fast()));
    add(&mut tar, "files", files.as_bytes(), 0o600)?;
    let mut lines = String::new();
    for (number, question) in questions.commands.iter().enumerate() {
        let (limit, name) = (question.command.timeout.max(1), format!("script/{number}"));
        lines.push_str(&format!("{number}\t{limit}\n"));
        add(
            &mut tar,
            &name,
            question.command.run.to_string().as_bytes(),
            0o600,
        )?;
        let given = format!("{name}.in");
        add(&mut tar, &given, question.given.as_bytes(), 0o600)?;
        for (script, text) in &question.scripts {
            let name = format!("{name}.d/{script}");
            add(&mut tar, &name, text.as_bytes(), 0o700)?;
        }
    }
    add(&mut tar, "questions", lines.as_bytes(), 0o600)?;
    tar.into_inner()?.finish()
}

/// Packs what `agent job` reads.
pub(super) fn pack_membership_step(step: &MembershipStep, input: &[u8]) -> io::Result<Vec<u8>> {
    let mut tar = Tar::new(GzEncoder::new(Vec::new(), Compression::fast()));
    let description = manifest::membership_step(step);
    add(&mut tar, "job", description.as_bytes(), 0o600)?;
    let variables = step.variables.iter();
    let variables = variables.map(|(name, own)| format!("{name}={}\n", own.replace('\n', " ")));
    add(
        &mut tar,
        "variables",
        String::from_iter(variables).as_bytes(),
        0o600,
    )?;
    add(&mut tar, "input", input, 0o600)?;
    if let Some((state, said)) = &step.expects {
        add(&mut tar, "state", state.as_bytes(), 0o600)?;
        add(&mut tar, "said", said.as_bytes(), 0o600)?;
    }
    if let Some(record) = &step.after {
        add(&mut tar, "note", record, 0o600)?;
    }
    for (number, command) in step.commands.iter().enumerate() {
        add(
            &mut tar,
            &format!("script/{number}"),
            command.run.to_string().as_bytes(),
            0o600,
        )?;
    }
    tar.into_inner()?.finish()
}

/// Packs files by their names, as `agent task-put` reads them.
pub(super) fn pack_texts(files: &[(String, String)]) -> io::Result<Vec<u8>> {
    let mut tar = Tar::new(GzEncoder::new(Vec::new(), Compression::fast()));
    for (name, text) in files {
        add(&mut tar, name, text.as_bytes(), 0o600)?;
    }
    tar.into_inner()?.finish()
}

fn header(size: usize, mode: u32, kind: tar::EntryType) -> tar::Header {
    let mut header = tar::Header::new_gnu();
    header.set_size(size as u64);
    header.set_mode(mode);
    header.set_entry_type(kind);
    // Any time will do, because the agent sets each file's time when it installs it.
    header.set_mtime(1);
    header
}

fn add(tar: &mut Tar, name: &str, content: &[u8], mode: u32) -> io::Result<()> {
    let mut header = header(content.len(), mode, tar::EntryType::Regular);
    tar.append_data(&mut header, name, content)
}

fn add_dir(tar: &mut Tar, name: &str) -> io::Result<()> {
    let mut header = header(0, 0o700, tar::EntryType::Directory);
    tar.append_data(&mut header, name, io::empty())
}

/// Unpacks what `agent read` sends. It skips entries whose path is not clean.
pub(super) fn unpack(bytes: &[u8]) -> io::Result<BTreeMap<NodePath, Vec<u8>>> {
    let mut files = BTreeMap::new();
    for entry in tar::Archive::new(GzDecoder::new(bytes)).entries()? {
        let mut entry = entry?;
        let name = entry.path()?.to_string_lossy().into_owned();
        let Ok(path) = format!("/{}", name.trim_start_matches("./")).parse::<NodePath>() else {
            continue;
        };
        let mut content = Vec::new();
        entry.read_to_end(&mut content)?;
        files.insert(path, content);
    }
    Ok(files)
}
