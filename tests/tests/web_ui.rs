//! The web UI in a real browser and the notifications, beside a real worker on two machines: a
//! roll that succeeds, one that goes back, one that is stuck, one that is taken back, a file changed
//! by hand, a site that is down, nodes that are away. Pictures of every view stay in
//! `target/tmp/web-ui`.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::path::PathBuf;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use serde_json::{Value, json};
use windlass_tests::browser::Browser;
use windlass_tests::cluster::{Cluster, NOTE, Worker, two_machines};
use windlass_tests::lab::{Lab, wait_until};

const TOKEN: &str = "a-token-that-nobody-guesses";
const SUBJECT: &str = "</td><img src=x onerror=alert(1)> \u{202e}gnp.exe \u{1b}[2J";
const SHOWN: &str = r"</td><img src=x onerror=alert(1)> \u{202e}gnp.exe \u{1b}[2J";
const AUTHOR: &str = "\"&amp;\u{202e}\" the author <author@example.org>";
/// In the place of the note's nap: a turn waits for the test, and fails both ways on a broken node.
const WAITS: &str =
    "while test -e /root/wait; do sleep 0.2; done; test ! -e /root/broken # {{ vars.nap }}";
const WATCH: &str = "watch:\n  - { label: the note has room, command: test ! -e /root/full }\n";
/// Further lines of `policy`.
const FREEZE: &str = r#"  freeze:
    - { from: "2099-12-24T00:00[UTC]", until: "2099-12-27T00:00[UTC]", reason: "<img src=x> holidays" }
"#;

struct Owner {
    /// A line for each notification.
    notified: Receiver<String>,
    browser: Browser,
    worker: Worker,
    cluster: Cluster,
    lab: Lab,
    pictures: PathBuf,
}

#[test]
#[ignore = "lab: needs root"]
fn the_web_ui_follows_a_cluster_through_good_and_bad_rolls() -> Result<()> {
    let lab = two_machines()?;
    let cluster = Cluster::make(&lab)?;
    cluster.write_component(&component())?;
    cluster.append("cluster.yaml", FREEZE)?;
    cluster.commit("Add a note")?;
    cluster.push()?;
    let pictures = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("web-ui");
    std::fs::create_dir_all(&pictures)?;
    let (notify, notified) = webhook()?;
    let mut owner = Owner {
        notified,
        worker: cluster.worker_with_token(TOKEN, &notify)?,
        browser: Browser::start()?,
        cluster,
        lab,
        pictures,
    };
    let story = [
        well,
        rolling,
        going_back,
        stuck,
        taken_back,
        changed_by_hand,
        unwell,
        away,
    ];
    let played = story.iter().try_for_each(|part| part(&mut owner));
    played.with_context(|| owner.worker.log_tail(15))
}

fn component() -> String {
    let gate = "  - command: test ! -e /root/unwell || ! grep -q third /etc/note/text\n";
    NOTE.replace("sleep {{ vars.nap }}", &format!("\"{WAITS}\"")) + gate + WATCH
}

/// Its part of worker.yaml, and the change and kind of what it receives.
fn webhook() -> Result<(String, Receiver<String>)> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let url = format!("http://{}", listener.local_addr()?);
    let (sender, received) = channel();
    std::thread::spawn(move || -> Result<()> {
        for stream in listener.incoming() {
            let mut stream = BufReader::new(stream?);
            let mut head = (&mut stream).lines().map_while(Result::ok);
            head.find(String::is_empty);
            let body = serde_json::Deserializer::from_reader(&mut stream);
            let body: Value = body.into_iter().next().context("no body")??;
            let words = ["change", "kind"].map(|key| body[key].as_str().unwrap_or_default());
            sender.send(words.join(" "))?;
            write!(stream.get_mut(), "HTTP/1.1 204 No Content\r\n\r\n")?;
        }
        Ok(())
    });
    let notify =
        format!("notify: {{ per_hour: 100, targets: [{{ webhook: {{ url: '{url}' }} }}] }}\n");
    Ok((notify, received))
}

impl Owner {
    fn open(&mut self, view: &str) -> Result<()> {
        self.browser.open(&format!("{}{view}", self.worker.url()))
    }

    /// Examines the page that is open; nothing of a commit has become markup there.
    fn look(&mut self, name: &str) -> Result<()> {
        let images = self.browser.value("document.images.length")?;
        ensure!(
            images == 0 && !self.browser.text("body").contains('\u{202e}'),
            "{name}"
        );
        self.browser.examine(&self.pictures, name)
    }

    /// Requires that it is the next one, but for refusals and their ends: whether a sweep is refused
    /// between two steps is a matter of timing.
    fn hears(&self, wanted: &str) -> Result<()> {
        let next = || self.notified.recv_timeout(Duration::from_secs(180)).ok();
        let by_chance = |own: &str| own.ends_with(" refused") || own == "resolved roll";
        let heard = std::iter::from_fn(next).find(|own| own == wanted || !by_chance(own));
        ensure!(heard.as_deref() == Some(wanted), "{heard:?}, not {wanted}");
        Ok(())
    }

    fn confirm(&mut self) -> Result<()> {
        let yes = self.browser.text("form button");
        self.browser.press(&yes)
    }

    fn summary(&self) -> Result<Value> {
        Ok(serde_json::from_str(&self.worker.get("/api/v1/summary")?)?)
    }

    fn until_state(&self, state: &str, nodes_ok: u32) -> Result<()> {
        let is_so = |own: Value| own["state"] == state && own["nodes_ok"] == nodes_ok;
        let reached = wait_until(Duration::from_secs(240), || self.summary().is_ok_and(is_so));
        reached.with_context(|| format!("not {state}: {:?}", self.summary()))
    }

    /// Returns the commit's seven digits.
    fn push(&self, text: &str) -> Result<String> {
        self.cluster.noted(&component(), text, 0)?;
        self.cluster.git(&[
            "commit",
            "--quiet",
            "--amend",
            "--author",
            AUTHOR,
            "--message",
            SUBJECT,
        ])?;
        self.cluster.push()?;
        Ok(self.cluster.head()?[..7].to_owned())
    }
}

fn well(owner: &mut Owner) -> Result<()> {
    owner.until_state("ok", 2)?;
    owner.open("/")?;
    owner.browser.until("h1", "All healthy: 2 nodes, 1 site")?;
    ensure!(
        owner
            .browser
            .value("document.querySelectorAll('.button').length")?
            == 0
    );
    owner.browser.press("Sign in")?;
    owner.look("sign-in")?;
    owner
        .browser
        .value("document.getElementById('token').focus()")?;
    owner.browser.write(TOKEN)?;
    owner.browser.press("Sign in")?;
    owner.browser.until("main", "Check now…")?;
    owner.browser.until("main", "<img src=x> holidays")?;
    owner.look("now")?;
    wait_until(Duration::from_secs(60), || {
        owner
            .summary()
            .is_ok_and(|own| own["certificate_days"].is_i64())
    })?;
    for (link, words) in [
        ("vps1", "up since"),
        ("Sites", "No site is down"),
        ("Certificates", "wildcard"),
        ("Waiting", "Nothing is waiting"),
    ] {
        owner.browser.press(link)?;
        owner.browser.until("main", words)?;
        owner.look(&link.to_lowercase())?;
    }
    owner.open("/clusters/demo/nodes/vps1")?;
    for words in [
        "Debian GNU/Linux",
        "/etc/haproxy/haproxy.cfg",
        "Other gates",
    ] {
        owner.browser.until("main", words)?;
    }
    Ok(())
}

fn rolling(owner: &mut Owner) -> Result<()> {
    owner.open("/")?;
    owner.lab.node("vps1").sh("touch /root/wait")?;
    let commit = owner.push("second")?;
    owner.browser.until(
        "h1",
        &format!("{commit} is on 1 of 2 nodes; vps1 has its turn"),
    )?;
    owner.browser.until("#state-vps1", "is changed")?;
    owner.look("now-rolling")?;
    owner.browser.allow_scripts(false)?;
    owner.open("/")?;
    owner.browser.until("h1", "vps1 has its turn")?;
    let refresh = "document.querySelector('meta[http-equiv=refresh]').content";
    ensure!(owner.browser.value(refresh)? == "10");
    owner.browser.allow_scripts(true)?;
    owner.open("/")?;
    owner.browser.press("Watch it")?;
    owner.look("roll-live")?;
    owner
        .browser
        .value("window.first = document.querySelector('#steps-vps1 li'); 0")?;
    let before = owner.browser.text("#steps-vps1");
    owner.lab.node("vps1").sh("rm /root/wait")?;
    owner.browser.until("h1", "Rolled out: 2 of 2 nodes run")?;
    owner.browser.until("#steps-vps1", "runs the new release")?;
    let is_kept = owner
        .browser
        .value("first === document.querySelector('#steps-vps1 li')")?;
    ensure!(is_kept == true && owner.browser.text("#steps-vps1").starts_with(&before));
    owner.browser.until("#about", SHOWN)?;
    owner.browser.until("#about", "Roll 2 of ")?;
    owner.browser.until("#about", r"&amp;\u{202e}")?;
    owner.browser.press("What it changes")?;
    owner.browser.until(".diff .new", "second")?;
    owner.look("difference")?;
    owner.until_state("ok", 2)?;
    ensure!(owner.summary()?["commit"] == json!(commit));
    Ok(())
}

fn going_back(owner: &mut Owner) -> Result<()> {
    owner.open("/")?;
    owner.lab.node("vps1").sh("touch /root/unwell")?;
    owner.push("third")?;
    owner.browser.until("h1", "Rolled back")?;
    owner.browser.until("#needs", "1")?;
    owner.hears("opened rolled-back")?;
    owner.browser.press("Show it")?;
    owner.look("now-rolled-back")?;
    owner.browser.press("Details")?;
    owner.browser.until("#steps-vps1", "gate failed")?;
    owner
        .browser
        .until("#steps-homelab", "has its previous files again")?;
    owner.look("roll-back")?;
    owner.lab.node("vps1").sh("rm /root/unwell")?;
    owner.browser.press("Retry…")?;
    owner.look("confirm")?;
    owner.confirm()?;
    owner.hears("resolved roll")?;
    owner.until_state("ok", 2)
}

fn stuck(owner: &mut Owner) -> Result<()> {
    owner.lab.node("vps1").sh("touch /root/broken")?;
    owner.push("fourth")?;
    owner.open("/")?;
    owner
        .browser
        .until("h1.stop", "vps1 has been stuck between two releases since")?;
    owner.open("/")?;
    owner.browser.until(".steps", "ssh root@")?;
    ensure!(owner.summary()?["state"] == "trouble");
    owner.look("now-stuck")?;
    owner.hears("opened stuck")?;
    owner.open("/clusters/demo/history?outcome=stuck&q=ONERROR")?;
    ensure!(
        owner
            .browser
            .value("document.querySelectorAll('.rolls a').length")?
            == 1
    );
    owner.browser.press("onerror")?;
    owner.browser.until("#turn-vps1", "stuck")?;
    owner.look("roll-stuck")?;
    owner.lab.node("vps1").sh("rm /root/broken")?;
    owner.open("/")?;
    owner.browser.press("Roll vps1 back…")?;
    owner.confirm()?;
    wait_until(Duration::from_secs(90), || {
        owner.summary().is_ok_and(|own| own["state"] != "trouble")
    })?;
    owner.push("fifth")?;
    owner.browser.press("History")?;
    owner.browser.until("main", SHOWN)?;
    owner.look("history")?;
    let is_fifth = || owner.cluster.notes(&owner.lab, "fifth").is_ok();
    wait_until(Duration::from_secs(90), is_fifth)?;
    owner.hears("resolved roll")?;
    owner.until_state("ok", 2)
}

fn taken_back(owner: &mut Owner) -> Result<()> {
    owner.open("/clusters/demo/history")?;
    owner.browser.press(" back…")?;
    owner.lab.node("homelab").sh("touch /root/wait")?;
    owner.confirm()?;
    let turn = "is being rolled back; homelab has its turn";
    owner.browser.until("h1", turn)?;
    owner
        .browser
        .until("#state-vps1", "its previous files again")?;
    owner.look("now-taking-back")?;
    owner.lab.node("homelab").sh("rm /root/wait")?;
    owner
        .browser
        .until("h1", "Rolled back manually: 2 of 2 nodes run")?;
    owner.cluster.notes(&owner.lab, "third")?;
    owner.browser.press("Waiting")?;
    owner.browser.until("main", "is still on the branch")?;
    owner.open("/")?;
    owner.browser.until(".steps", "windlass retry demo")?;
    owner.look("now-taken-back")?;
    owner.browser.press("Retry…")?;
    owner.confirm()?;
    owner.until_state("ok", 2)?;
    owner.cluster.notes(&owner.lab, "fifth")
}

fn changed_by_hand(owner: &mut Owner) -> Result<()> {
    owner.open("/clusters/demo/nodes/homelab")?;
    owner
        .lab
        .node("homelab")
        .sh("echo '<img src=x>' >/etc/note/text")?;
    owner
        .browser
        .until("h1", "1 file on homelab was changed by hand")?;
    owner.browser.press("Show it")?;
    owner.browser.until(".diff .new", "+<img src=x>")?;
    owner.look("node-changed")?;
    owner.hears("opened drift")?;
    owner.lab.node("homelab").sh("echo fifth >/etc/note/text")?;
    owner.hears("resolved drift")?;
    owner.until_state("ok", 2)
}

fn unwell(owner: &mut Owner) -> Result<()> {
    owner.lab.node("homelab").sh("touch /root/full")?;
    owner.hears("opened members")?;
    owner.open("/")?;
    owner
        .browser
        .until(".grid td:has(.warn)", "the note has room")?;
    owner.look("now-watched")?;
    owner.lab.node("homelab").sh("rm /root/full")?;
    owner.hears("resolved members")?;

    owner.lab.node("vps1").sh("systemctl stop haproxy")?;
    owner.hears("opened site-down")?;
    owner.open("/clusters/demo/sites")?;
    owner.browser.until("h1.stop", " is DOWN")?;
    owner.browser.until(".steps", "systemctl restart haproxy")?;
    owner.look("sites-down")?;
    owner.lab.node("vps1").sh("systemctl start haproxy")?;
    owner.hears("resolved site-down")?;
    owner.until_state("ok", 2)
}

fn away(owner: &mut Owner) -> Result<()> {
    owner.open("/")?;
    owner.lab.node("homelab").kill()?;
    owner.browser.until("h1.warn", "homelab is unreachable")?;
    owner.hears("opened node-away")?;
    owner.open("/")?;
    owner.browser.until("#lead", "All sites are up")?;
    ensure!(owner.browser.text("#needs b").starts_with('1'));
    owner.look("now-away")?;
    // No node is left to say which sites there are.
    owner.lab.node("vps1").kill()?;
    owner.browser.until("h1.stop", "vps1 is unreachable")?;
    owner.browser.until("#lead", "www.example.org is DOWN")?;
    owner.worker.kill()?;
    owner.browser.until("#live", "not live since")
}
