//! The starter repository with other zones: rendered, checked and served.

use std::net::{TcpListener, UdpSocket};
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, bail, ensure};
use windlass_adapters::git::checkout::snapshot_worktree;
use windlass_adapters::secrets::{self, Directories};
use windlass_model::finding::Findings;
use windlass_model::ids::{NodeName, NodePath};
use windlass_model::model;
use windlass_model::release::{Bundle, SERIAL_TOKEN};
use windlass_model::secrets::SecretText;
use windlass_model::snapshot::{Snapshot, SnapshotEntry};
use windlass_render::component;
use windlass_render::render::{self, Inputs, RenderCache, RenderResult};

pub(crate) const ZONE: &str = "zones/example.org.yaml";
pub(crate) const ZONE_FILE: &str = "/etc/bind/zones/example.org.db";
/// The secret `he`.
pub(crate) const KEY: &str = "c2VjcmV0LXNlY3JldC1zZWNyZXQtc2VjcmV0IQ==";
/// Four lines. Without secondaries, so that a started primary notifies nobody.
pub(crate) const HEAD: &str = "contact: hostmaster@example.org
primary: { role: dns-primary }
nameservers: [homelab.example.org]
records:
";

pub(crate) fn starter_with(files: &[(&str, &str)]) -> Result<Snapshot> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../repo-template");
    let mut snapshot = snapshot_worktree(&folder)?;
    for (path, text) in files {
        put(&mut snapshot, path, text);
    }
    Ok(snapshot)
}

pub(crate) fn put(snapshot: &mut Snapshot, path: &str, text: &str) {
    let entry = SnapshotEntry::File(text.as_bytes().into());
    snapshot.entries.insert(path.to_owned(), entry);
}

pub(crate) fn replace(snapshot: &mut Snapshot, path: &str, from: &str, to: &str) -> Result<()> {
    let old = String::from_utf8(snapshot.file(path).context("no such file")?.to_vec())?;
    ensure!(old.contains(from), "{path} lacks {from:?}");
    put(snapshot, path, &old.replace(from, to));
    Ok(())
}

pub(crate) fn rendered(snapshot: &Snapshot) -> Result<RenderResult> {
    let loaded = model::load(snapshot);
    let model = loaded.model;
    let model = model.with_context(|| format!("{:#?}", loaded.findings))?;
    let (components, findings) = component::load(snapshot);
    ensure!(!findings.has_errors(), "{findings:#?}");
    let (mut materials, _) = secrets::load(&Directories::default())?;
    materials
        .secrets
        .insert("he".to_owned(), SecretText::new(KEY));
    let inputs = Inputs {
        snapshot,
        model: &model,
        components: &components,
        materials: &materials,
    };
    Ok(render::render(inputs, &mut RenderCache::default()))
}

pub(crate) fn bundle(snapshot: &Snapshot) -> Result<Bundle> {
    let RenderResult { bundle, findings } = rendered(snapshot)?;
    bundle.with_context(|| format!("{findings:#?}"))
}

pub(crate) fn file(bundle: &Bundle, node: &str, path: &str) -> Result<String> {
    let release = &bundle.releases[&node.parse::<NodeName>()?];
    let content = release.contents.get(&path.parse::<NodePath>()?);
    let content = content.with_context(|| format!("{node} has no {path}"))?;
    Ok(String::from_utf8_lossy(content).replace(SERIAL_TOKEN, "1"))
}

/// File and line of the findings with this code.
pub(crate) fn places(findings: &Findings, code: &str) -> Vec<String> {
    let own = findings.iter().filter(|it| it.code.as_str() == code);
    let places = own.filter_map(|finding| finding.at.as_ref());
    let mut places: Vec<String> = places
        .map(|at| format!("{}:{}", at.file, at.line))
        .collect();
    places.dedup();
    places
}

/// `windlass check` in a folder with these files.
pub(crate) fn check(snapshot: &Snapshot) -> Result<(bool, String)> {
    let dir = tempfile::tempdir()?;
    for path in snapshot.entries.keys() {
        let to = dir.path().join("cluster").join(path);
        std::fs::create_dir_all(to.parent().context("no folder")?)?;
        std::fs::write(to, snapshot.file(path).unwrap_or_default())?;
    }
    let output = Command::new(env!("CARGO_BIN_EXE_windlass"))
        .arg("check")
        .current_dir(dir.path().join("cluster"))
        .env("XDG_STATE_HOME", dir.path().join("state"))
        .output()?;
    Ok((output.status.success(), printed(&output)))
}

fn printed(output: &Output) -> String {
    String::from_utf8_lossy(&[output.stdout.as_slice(), &output.stderr].concat()).into_owned()
}

/// The records of a zone file as named-checkzone reads them, as strict as the component has it.
pub(crate) fn compiled(zone: &str, text: &str, checks_names: bool) -> Result<Vec<String>> {
    let file = tempfile::NamedTempFile::new()?;
    std::fs::write(&file, text)?;
    let strictest = "-i local -m fail -M fail -n fail -r fail -S fail -T warn -D -o -";
    let output = Command::new("named-checkzone")
        .args(strictest.split(' '))
        .args(["-k", if checks_names { "fail" } else { "ignore" }])
        .arg(zone)
        .arg(file.path())
        .output()?;
    let all = printed(&output);
    let is_passed_over = ["REQUIRED GLUE", "no address records", "(illegal)"];
    let is_passed_over = is_passed_over.iter().any(|words| all.contains(words));
    ensure!(output.status.success() && !is_passed_over, "{all}\n{text}");
    let records = String::from_utf8(output.stdout)?;
    Ok(records.lines().map(one_space).collect())
}

fn one_space(line: &str) -> String {
    line.split_whitespace().collect::<Vec<&str>>().join(" ")
}

pub(crate) fn free_port() -> Result<u16> {
    loop {
        let address = TcpListener::bind("127.0.0.1:0")?.local_addr()?;
        if UdpSocket::bind(address).is_ok() {
            return Ok(address.port());
        }
    }
}

/// A named on 127.0.0.1.
pub(crate) struct Named {
    dir: tempfile::TempDir,
    port: u16,
    child: Child,
}

impl Drop for Named {
    fn drop(&mut self) {
        drop(self.child.kill());
        drop(self.child.wait());
    }
}

impl Named {
    /// The primary with its rendered files. Only folders and ports are changed.
    pub(crate) fn primary(bundle: &Bundle, serial: u32, port: u16, notified: u16) -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let own = dir.path().display().to_string();
        let release = &bundle.releases[&"homelab".parse::<NodeName>()?];
        for (path, content) in &release.contents {
            let Some(name) = path.as_str().strip_prefix("/etc/bind/") else {
                continue;
            };
            let text = String::from_utf8_lossy(content)
                .replace(SERIAL_TOKEN, &serial.to_string())
                .replace("/etc/bind", &own)
                .replace("    directory \"/var/cache/bind\";", "OPTIONS")
                .replace("also-notify {", &format!("also-notify port {notified} {{"));
            let lines = text.lines().filter(|line| !line.contains("listen-on"));
            std::fs::create_dir_all(dir.path().join("zones"))?;
            let text: String = lines.map(|line| format!("{line}\n")).collect();
            std::fs::write(dir.path().join(name), text)?;
        }
        let config = std::fs::read_to_string(dir.path().join("named.conf"))?;
        Self::start(dir, &config, port)
    }

    /// `OPTIONS` in the configuration stands for those that keep it to its folder and port.
    pub(crate) fn start(dir: tempfile::TempDir, config: &str, port: u16) -> Result<Self> {
        ensure!(config.contains("OPTIONS"), "{config}");
        let options = format!(
            "directory \"{}\"; pid-file none; session-keyfile none;
             listen-on port {port} {{ 127.0.0.1; }}; listen-on-v6 {{ none; }};",
            dir.path().display()
        );
        let path = dir.path().join("named.conf");
        std::fs::write(
            &path,
            config.replace("OPTIONS", &options) + "controls { };\n",
        )?;
        let child = Command::new("named")
            .args(["-g", "-n", "1", "-c"])
            .arg(path)
            .stdin(Stdio::null())
            .stderr(std::fs::File::create(dir.path().join("log"))?)
            .spawn()?;
        Ok(Self { dir, port, child })
    }

    /// The records of the answer, with single spaces.
    pub(crate) fn ask(&self, question: &str) -> Result<Vec<String>> {
        let output = Command::new("dig")
            .args(["@127.0.0.1", "-p", &self.port.to_string()])
            .args(["+norec", "+noall", "+answer", "+time=2", "+tries=1"])
            .args(question.split(' '))
            .output()?;
        let text = String::from_utf8(output.stdout)?;
        let lines = text
            .lines()
            .filter(|line| !line.is_empty() && !line.starts_with(';'));
        Ok(lines.map(one_space).collect())
    }

    /// Waits until the answer has a record with these words.
    pub(crate) fn answers(&self, question: &str, words: &str) -> Result<()> {
        let deadline = Instant::now() + Duration::from_secs(60);
        loop {
            let answer = self.ask(question)?;
            if answer.iter().any(|record| record.contains(words)) {
                return Ok(());
            }
            if Instant::now() > deadline {
                let log = std::fs::read_to_string(self.dir.path().join("log"))?;
                bail!("{question}: {answer:?} lacks {words:?}\n{log}");
            }
            std::thread::sleep(Duration::from_millis(50));
        }
    }
}
