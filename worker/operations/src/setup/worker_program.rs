//! Finds the build of this program that runs on a machine.

use std::io::Read as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::{env, fs};

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use flate2::read::GzDecoder;
use sha2::{Digest as _, Sha256};

use super::platform::LinuxPlatform;

const CHECKSUMS: &str = "SHA256SUMS";
const GZIP_MAGIC: &[u8] = b"\x1f\x8b";
/// That of Debian 12, which the release files need.
const OLDEST_GLIBC: u32 = 36;

pub(crate) struct WorkerProgram {
    pub(crate) source: PathBuf,
    pub(crate) content: Vec<u8>,
}

impl WorkerProgram {
    /// `given`: a program, a release's tarball, or a folder of release files.
    pub(crate) fn choose(given: Option<&Path>, machine: &LinuxPlatform) -> Result<Self> {
        let architecture = &machine.architecture;
        let source = match given {
            Some(folder) if folder.is_dir() => tarball_in(folder, architecture)?,
            Some(file) => file.to_owned(),
            None => {
                let running = env::current_exe()?;
                sibling_tarball(&running, architecture).unwrap_or(running)
            }
        };
        let (mut content, shown) = (read(&source)?, source.display());
        if content.starts_with(GZIP_MAGIC) {
            verify(&source, &content)?;
            content = unpack(&content).with_context(|| format!("cannot unpack {shown}"))?;
        }
        let needs = LinuxPlatform::of_program(&content)
            .with_context(|| format!("{shown} is no Linux program, and no tarball of a release"))?;
        machine
            .runs(&needs)
            .map_err(|why| anyhow!("{why}: {}", remedy(machine)))?;
        Ok(Self { source, content })
    }
}

fn remedy(machine: &LinuxPlatform) -> String {
    match machine.architecture.as_str() {
        _ if machine.glibc.is_some_and(|version| version < OLDEST_GLIBC) => {
            "install Debian 12 or 13 there".to_owned()
        }
        architecture @ ("amd64" | "arm64") => format!(
            "put the release's {} and {CHECKSUMS} into a folder, and give it as `--program FOLDER`; see `windlass help install`",
            tarball_name("windlass-VERSION", architecture)
        ),
        _ => "build the program there, and give it as `--program FILE`".to_owned(),
    }
}

fn tarball_name(release: &str, architecture: &str) -> String {
    format!("{release}-linux-{architecture}.tar.gz")
}

/// For a program that runs where it was unpacked: its release's tarball for another architecture.
fn sibling_tarball(running: &Path, architecture: &str) -> Option<PathBuf> {
    let folder = running.parent()?;
    let (release, unpacked) = folder.file_name()?.to_str()?.rsplit_once("-linux-")?;
    let tarball = folder.with_file_name(tarball_name(release, architecture));
    // In a folder such as /tmp, anyone could have put it there.
    let trusted = [0, fs::metadata("/proc/self").ok()?.uid()];
    let is_trusted = trusted.contains(&tarball.symlink_metadata().ok()?.uid());
    (is_trusted && unpacked != architecture).then_some(tarball)
}

/// The checksums tell which release is meant, if the folder has older ones too.
fn tarball_in(folder: &Path, architecture: &str) -> Result<PathBuf> {
    let (list, end) = (folder.join(CHECKSUMS), tarball_name("", architecture));
    let text = read_checksums(&list)?;
    let names = checksums(&text).map(|(_, name)| name);
    let names: Vec<&str> = names
        .filter(|name| name.starts_with("windlass-") && name.ends_with(&end))
        .collect();
    match names[..] {
        [name] => Ok(folder.join(name)),
        [] => bail!("{} lists no windlass-VERSION{end}", list.display()),
        _ => bail!(
            "{} lists several releases: give one tarball",
            list.display()
        ),
    }
}

fn verify(tarball: &Path, content: &[u8]) -> Result<()> {
    let list = tarball.with_file_name(CHECKSUMS);
    let text = read_checksums(&list)?;
    let (listed, _) = checksums(&text)
        .find(|(_, name)| tarball.ends_with(name))
        .with_context(|| format!("{} does not list {}", list.display(), tarball.display()))?;
    let digest = hex::encode(Sha256::digest(content));
    ensure!(
        digest.eq_ignore_ascii_case(listed),
        "{} does not match its checksum in {CHECKSUMS}: copy it again",
        tarball.display()
    );
    Ok(())
}

fn read_checksums(list: &Path) -> Result<String> {
    fs::read_to_string(list)
        .with_context(|| format!("cannot read the release's checksums, {}", list.display()))
}

/// Each digest with its file name, as `sha256sum` writes them.
fn checksums(text: &str) -> impl Iterator<Item = (&str, &str)> {
    let lines = text.lines().filter_map(|line| line.split_once(' '));
    lines.map(|(digest, name)| {
        (
            digest,
            name.trim_start_matches([' ', '*']).trim_start_matches("./"),
        )
    })
}

fn unpack(tarball: &[u8]) -> Result<Vec<u8>> {
    let mut archive = tar::Archive::new(GzDecoder::new(tarball));
    for entry in archive.entries()? {
        let mut entry = entry?;
        let path = entry.path()?.into_owned();
        // Files in deeper folders, such as completions, may have the same name.
        if path.ends_with("windlass") && path.iter().count() == 2 {
            let mut program = Vec::new();
            entry.read_to_end(&mut program)?;
            return Ok(program);
        }
    }
    bail!("it has no program windlass")
}

fn read(path: &Path) -> Result<Vec<u8>> {
    fs::read(path).with_context(|| format!("cannot read {}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Release 2 for both architectures, beside a leftover of release 1.
    const RELEASES: &str = r#"
        pack() { mkdir $1; printf "\177ELF%14s\\$2\000$1" '' >$1/windlass; tar -czf $1.tar.gz $1; }
        pack windlass-1-linux-arm64 267; pack windlass-2+git-linux-arm64 267; pack windlass-2+git-linux-amd64 076
        sha256sum ./windlass-2*.gz >SHA256SUMS"#;

    fn releases(change: &str) -> tempfile::TempDir {
        let dir = tempfile::tempdir().unwrap();
        let mut shell = std::process::Command::new("sh");
        shell.arg("-ec").arg(format!("{RELEASES}\n{change}"));
        assert!(shell.current_dir(&dir).status().unwrap().success());
        dir
    }

    fn choose(given: &Path, architecture: &str) -> Result<Vec<u8>> {
        let machine = LinuxPlatform {
            architecture: architecture.to_owned(),
            glibc: Some(36),
        };
        Ok(WorkerProgram::choose(Some(given), &machine)?.content)
    }

    #[test]
    fn each_machine_gets_its_build() {
        let dir = releases("");
        for architecture in ["amd64", "arm64"] {
            let name = format!("windlass-2+git-linux-{architecture}");
            for given in [
                String::new(),
                format!("{name}.tar.gz"),
                format!("{name}/windlass"),
            ] {
                let program = choose(&dir.path().join(given), architecture).unwrap();
                assert!(program.ends_with(name.as_bytes()));
            }
        }
        let running = dir.path().join("windlass-2+git-linux-amd64/windlass");
        let other = dir.path().join("windlass-2+git-linux-arm64.tar.gz");
        assert_eq!(sibling_tarball(&running, "arm64"), Some(other));
        assert_eq!(sibling_tarball(&running, "amd64"), None);
    }

    #[test]
    fn a_wrong_or_unverified_file_is_refused() {
        for (change, given, cause) in [
            (
                "echo >>windlass-2+git-linux-arm64.tar.gz",
                "",
                "does not match",
            ),
            (
                "rm SHA256SUMS",
                "windlass-2+git-linux-arm64.tar.gz",
                "checksums",
            ),
            ("sed -i /arm64/d SHA256SUMS", "", "lists no"),
            ("sha256sum -b *.gz >SHA256SUMS", "", "several releases"),
            ("", "windlass-1-linux-arm64.tar.gz", "does not list"),
            ("", "windlass-2+git-linux-amd64.tar.gz", "is for amd64"),
            ("", "SHA256SUMS", "no Linux program"),
        ] {
            let error = choose(&releases(change).path().join(given), "arm64").unwrap_err();
            assert!(error.to_string().contains(cause), "{cause}: {error}");
        }
    }
}
