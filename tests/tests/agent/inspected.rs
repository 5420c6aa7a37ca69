//! What the agent reports about a machine before it installs anything; nothing on the machine
//! changes.

use std::collections::BTreeMap;

use windlass_adapters::ports::NodeWriter as _;
use windlass_engine::observed::{Found, InPlace};
use windlass_model::release::{Question, Questions};

use super::bench::{Bench, command, path, release};

fn question(run: &str) -> Question {
    Question {
        command: command(run),
        scripts: BTreeMap::from([("own.sh".to_owned(), "echo from the folder\n".to_owned())]),
        given: "given\n".to_owned(),
        when: Vec::new(),
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "lab: needs root"]
async fn a_machine_names_what_is_in_the_way_and_answers_questions() {
    let bench = Bench::boot();
    bench.sh(
        "mkdir -p /etc/demo/folder; cd /etc/demo; printf 'theirs\\npassword 1234\\n' >theirs; echo same >same; ln -s theirs link; \
         head -c 100000 /dev/urandom >large",
    );
    let files = ["theirs", "same", "link", "large", "folder", "none"];
    let files = files.map(|name| format!("/etc/demo/{name}"));
    let files: Vec<(&str, &str)> = files.iter().map(|at| (at.as_str(), "same\n")).collect();
    let new = release(&files);
    let mut asked = Questions::changed(&new.meta, None);
    asked.commands = vec![
        question("sh own.sh; hostname; cat; echo no remark >&2"),
        question("touch /etc/demo/new"),
        question("touch /var/lib/new"),
        question("cat \"$WINDLASS_NEW\" | wc -l"),
        question("mktemp >/dev/null && ls /tmp | wc -l"),
    ];
    // As on most machines, where it is an ordinary folder.
    bench.sh("umount /tmp && touch /tmp/theirs");
    // Hidden below another mount, and still in the list.
    bench.sh("mkdir -p /srv/a/b && mount -t tmpfs a /srv/a/b && mount -t tmpfs b /srv/a");
    // The first call installs the agent.
    bench.status().await;
    let before = bench.sh("find /etc /var/lib | sort | sha256sum");
    let found = bench.nodes.inspect(&bench.name, &asked).await.unwrap();
    let Found::Answers { files, texts, said } = found else {
        panic!("{found:?}");
    };
    let wanted = [
        ("folder", InPlace::Else),
        ("large", InPlace::File),
        ("link", InPlace::File),
        ("theirs", InPlace::File),
    ];
    let wanted = wanted.map(|(name, kind)| (path(&format!("/etc/demo/{name}")), kind));
    assert_eq!(files, BTreeMap::from(wanted));
    let shown = String::from_utf8_lossy(&texts[&path("/etc/demo/theirs")]);
    assert!(
        shown.starts_with("theirs\n") && !shown.contains("1234"),
        "{shown}"
    );
    assert!(!texts.contains_key(&path("/etc/demo/large")));
    assert_eq!(
        said[0],
        (Some(0), format!("from the folder\n{}\ngiven\n", bench.name))
    );
    for (status, output) in &said[1..3] {
        assert!(status.is_some_and(|status| status != 0), "{output}");
        assert!(output.contains("Read-only"), "{output}");
    }
    assert_eq!(said[3].1, "6\n");
    assert_eq!(said[4], (Some(0), "1\n".to_owned()), "a place to write to");
    assert_eq!(bench.sh("ls /tmp"), "theirs");
    assert_eq!(bench.sh("find /etc /var/lib | sort | sha256sum"), before);
}
