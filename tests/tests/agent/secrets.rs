//! No secret leaves a node in what its programs print.

use std::collections::BTreeMap;
use std::time::Duration;

use windlass_adapters::ports::{NodeError, NodeReader, NodeWriter};
use windlass_adapters::secrets::registry;
use windlass_engine::members::{MembershipStep, StepKind};
use windlass_engine::observed::Found;
use windlass_model::release::{Question, Questions, Release};
use windlass_model::secrets::SecretText;
use windlass_tests::cluster::{Cluster, NOTE};
use windlass_tests::lab::{Lab, LabSpec, wait_until};

use super::bench::{Bench, OLD, check, command, fence, membership_step, release, turn};

const PASSWORDS: [&str; 3] = ["Tr0ub4dor", "horse", r"a.*[b\1&$(c)/"];
/// Prints the file whole, and then each password alone.
const PRINT: &str =
    r"cat /etc/demo/old.conf; sed 's,.*//u:\(.*\)@db/x,alone \1,' /etc/demo/old.conf";
const SCRUBBED: &str = "mysql://u:<secret>@db/x\nmysql://u:<secret>@db/x\nmysql://u:<secret>@db/x\n\
                        alone <secret>\nalone <secret>\nalone <secret>\n";

fn with_secret_file(content: &str) -> Release {
    let mut new = release(&[(OLD, content)]);
    for file in new.meta.files.values_mut() {
        file.secret = true;
    }
    new
}

fn with_passwords(passwords: &[&str]) -> Release {
    let secrets: Vec<SecretText> = passwords.iter().copied().map(SecretText::new).collect();
    registry::register(&secrets);
    let urls = passwords.iter().map(|it| format!("mysql://u:{it}@db/x\n"));
    with_secret_file(&String::from_iter(urls))
}

async fn run(bench: &Bench, script: &str) -> String {
    bench.nodes.run(&bench.name, script, 20).await.unwrap().1
}

fn log_of<T: std::fmt::Debug>(answer: Result<T, NodeError>) -> String {
    match answer {
        Err(NodeError::Failed { log, .. }) => log.join("\n") + "\n",
        other => panic!("{other:?}"),
    }
}

async fn a_broken_off_upload_changes_nothing(bench: &Bench) {
    for broken_off in [
        "printf half >secrets",
        r"printf 'a\tsecret\tb\t/etc/gone\n' >manifest",
    ] {
        let incoming = "/var/lib/windlass/incoming";
        bench.sh(&format!("mkdir {incoming}; cd {incoming}; {broken_off}"));
        assert_eq!(run(bench, PRINT).await, SCRUBBED, "{broken_off}");
        bench.sh(&format!("rm -r {incoming}"));
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "lab: needs root"]
async fn checks_steps_gates_journals_jobs_and_questions_are_scrubbed() {
    let bench = Bench::boot();
    let (nodes, name, fence) = (&bench.nodes, &bench.name, fence(1));
    let failing = format!("{PRINT}; exit 1");
    let mut one = with_passwords(&PASSWORDS);
    one.meta.components[0].checks = vec![check(PRINT, 20)];
    let mut first = turn(None, &one);
    first.forward = vec![command(&failing)];
    nodes.stage(&fence, "1-a", &one, &first).await.unwrap();
    let checked = nodes.check(&fence, "1-a", name).await.unwrap();
    assert_eq!(checked[0].output, SCRUBBED);
    assert_eq!(log_of(bench.activate("1-a", 60).await), SCRUBBED);

    bench.roll("1-b", &turn(None, &one), &one).await;
    assert_eq!(run(&bench, PRINT).await, SCRUBBED);
    a_broken_off_upload_changes_nothing(&bench).await;
    let cut = run(&bench, "head -c 65533 /dev/zero | tr '\\0' .; echo horse").await;
    assert_eq!(cut.trim_start_matches('.'), "<secret>");

    // The journal knows a line's unit only while its process lives.
    let script = format!("printf '%s\\n' \"$({PRINT})\"; exec sleep infinity");
    std::fs::write(bench.path("/root/print"), script).unwrap();
    bench.sh("systemd-run -q --unit=app sh /root/print");
    let is_logged = || bench.sh("journalctl -u app").matches("alone").count() == 3;
    wait_until(Duration::from_secs(60), is_logged).unwrap();
    let journal = nodes.logs(name, "app.service", 60).await.unwrap();
    for line in ["u:<secret>@db/x", "alone <secret>"] {
        let count = journal.iter().filter(|it| it.ends_with(line)).count();
        assert_eq!(count, 3, "{journal:#?}");
    }

    let step = membership_step(&one, &["echo an earlier step", &failing]);
    assert_eq!(log_of(nodes.carry_out(&step, &[]).await), SCRUBBED);
    let join = membership_step(&one, &["printf 'refused: '; cat; exit 1"]);
    let refused = log_of(nodes.carry_out(&join, b"come in\n").await);
    assert_eq!(refused, "refused: <secret>\n");
    let invite = MembershipStep {
        kind: StepKind::Invite(name.clone()),
        commands: vec![command("echo horse")],
        ..step
    };
    assert_eq!(nodes.carry_out(&invite, &[]).await.unwrap(), b"horse\n");

    let mut questions = Questions::changed(&one.meta, None);
    questions.commands = vec![Question {
        command: command(PRINT),
        scripts: BTreeMap::new(),
        given: String::new(),
        when: Vec::new(),
    }];
    let found = nodes.inspect(name, &questions).await.unwrap();
    let Found::Answers { said, .. } = found else {
        panic!("{found:?}");
    };
    assert_eq!(said[0].1, SCRUBBED);

    for (state, expected) in [
        ("echo in id=horse position=7", "in id=horse position=7"),
        ("echo in spite of horse", "in spite of <secret>"),
        ("echo denied: horse >&2; exit 1", "denied: <secret>"),
    ] {
        let call = format!("echo '{state}' | sh /var/lib/windlass/agent state demo app");
        let said = bench.sh(&format!("{call} | sed -n '1s/.*\\t//p' | base64 -d"));
        assert_eq!(said, expected);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "lab: needs root"]
async fn a_replaced_secret_is_scrubbed_from_going_back_and_from_the_stored_reason() {
    let bench = Bench::boot();
    let (one, two) = (with_passwords(&["old/one"]), with_passwords(&["new/one"]));
    bench.roll("1-a", &turn(None, &one), &one).await;
    let mut second = turn(Some(&one), &two);
    second.backward = vec![command(&format!("{PRINT}; exit 1"))];
    let (nodes, name, fence) = (&bench.nodes, &bench.name, fence(1));
    nodes.stage(&fence, "1-b", &two, &second).await.unwrap();
    bench.activate("1-b", 60).await.unwrap();
    let stuck = nodes.rollback(&fence, "1-b", name, "a page shows new/one");
    let stuck = stuck.await.unwrap_err().to_string();
    assert!(stuck.ends_with(": alone <secret>"), "{stuck}");
    let reason = bench.status().await.latest_turn.unwrap().reason;
    assert!(reason.starts_with("a page shows <secret>; "), "{reason}");
    let modes = bench.sh("stat -c %a /var/lib/windlass/releases/*/secrets");
    assert_eq!(modes, "600\n600");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "lab: needs root"]
async fn keys_are_found_without_the_workers_list_and_ordinary_words_stay() {
    let ordinary = "PersistentKeepalive AuthorizedKeysCommandUser hmac-sha256 use_password = false\n\
                    /usr/lib/x86_64-linux-gnu/php81 db-01.eu-west-1.example.org 2001:db8:85a3::8a2e:370:7334\n\
                    -----BEGIN CERTIFICATE-----\nMIIBpublic0part1of2the3file\n-----END CERTIFICATE-----\n";
    let secret = "auth: [aHVudGVyMg==]\nkey [3f2a9c1e77b14c2d9e0f5a6b]\nmysql://u:[p%40ss]@db/x\n\
                  password = \"[onlylowercase]\"\n-----BEGIN PRIVATE KEY-----\n[abcdefghij]\n-----END PRIVATE KEY-----\n";
    let one = with_secret_file(&format!("{ordinary}{}", secret.replace(['[', ']'], "")));
    let outside: Vec<&str> = secret.split(['[', ']']).step_by(2).collect();
    let expected = format!("{ordinary}{}", outside.join("<secret>"));
    let bench = Bench::boot();
    bench.roll("1-a", &turn(None, &one), &one).await;
    assert_eq!(run(&bench, "cat /etc/demo/old.conf").await, expected);
    // As an older version staged it.
    bench.sh("rm /var/lib/windlass/current/secrets");
    assert_eq!(run(&bench, "cat /etc/demo/old.conf").await, expected);
}

#[test]
#[ignore = "lab: needs root"]
fn a_failed_roll_has_no_secret_in_its_report_its_json_or_its_state() -> anyhow::Result<()> {
    // Nothing but the worker's list finds this one.
    let password = "correcthorse";
    let lab = Lab::boot(&LabSpec::only(&["vps1"]))?;
    let cluster = Cluster::with_note(&lab)?;
    std::fs::write(cluster.secrets().join("toy"), password)?;
    let component = NOTE.replace("sleep {{ vars.nap }}", "cat /etc/note/login; exit 1").replace(
        "files:\n",
        "secrets: [toy]\nfiles:\n  - { path: /etc/note/login, content: \"as ann with {{ secrets.toy }}\", secret: true }\n",
    );
    let scrubbed = "as ann with <secret>";
    cluster.noted(&component, "second", 0)?;
    let said = cluster.says(&["roll", "--yes"])?;
    said.names(&[scrubbed]).hides(password);
    cluster.noted(&component, "third", 0)?;
    let said = cluster.says(&["roll", "--yes", "--format", "json"])?;
    said.names(&[scrubbed]).hides(password).json()?;
    let state_has = |text: &str| {
        let mut grep = std::process::Command::new("grep");
        let grep = grep
            .args(["-rqF", text])
            .arg(cluster.dir().join("cli-state"));
        grep.status().map(|status| status.success())
    };
    assert!(state_has(scrubbed)? && !state_has(password)?);
    Ok(())
}
