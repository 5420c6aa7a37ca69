//! Components that cluster.yaml pins, and the diff of their update.

use windlass_model::ids::Digest;
use windlass_model::pin::THIS_RELEASE;

use super::checkout::Checkout;
use crate::definitions::fixture::root;

const RENDER: &str = "render --quiet --out ../../rendered";
const TEMPLATE: &str = "components/haproxy/haproxy.cfg.tera";
/// Repositories store it, so every later program must compute the same.
const DIGEST_0_4_0: &str = "26b506d48a3eb841df4b1930e60147469ddd379d2a5de0696cd31c3ef88879f5";

fn pinned(checkout: Checkout) -> Checkout {
    checkout.run("component pin", 0);
    checkout.commit();
    checkout
}

fn of_0_4_0() -> Checkout {
    Checkout::of("1459791f")
}

fn rendered(checkout: &Checkout) -> String {
    checkout.run(RENDER, 0);
    checkout.sh("cd ../..; find rendered -type f -exec cksum {} + | sort; rm -r rendered")
}

/// The text has these words in this order.
#[track_caller]
fn assert_has(text: &str, words: &[&str]) {
    let mut rest = text;
    for word in words {
        let found = rest.split_once(word);
        rest = found
            .unwrap_or_else(|| panic!("no `{word}` in its place:\n{text}"))
            .1;
    }
}

#[test]
fn pinning_and_ejecting_change_no_node() {
    for checkout in [of_0_4_0(), Checkout::today()] {
        checkout.edit(TEMPLATE, "spread-checks 5", "spread-checks 7");
        checkout.sh("rm -r components/sshd/tests; echo notes >.gitignore; touch components/base/notes; sed -i 's/$/\r/' cluster.yaml");
        let before = rendered(&checkout);
        let firewall = checkout.read("components/firewall/rules.tera");
        assert_has(
            &checkout.run("component list", 0),
            &["windlass component pin"],
        );
        checkout.refuses("component pin haproxy", "you changed them: haproxy");
        checkout.run("component pin", 0);
        assert_eq!(
            checkout.sh("ls components; ls -A components/base"),
            "base\nhaproxy\nnotes\n"
        );
        assert!(checkout.read("cluster.yaml").ends_with("]\r\n"));
        assert_eq!(checkout.listed("sshd")["pinned"], true);
        assert_eq!(
            checkout.run("component show firewall rules.tera", 0),
            firewall
        );
        checkout.run("component eject galera", 0);
        assert!(checkout.path("components/galera/.origin").exists());
        assert_eq!(rendered(&checkout), before);
    }
}

#[test]
fn add_follows_the_pin_and_update_moves_it_with_the_ejected_copies() {
    let checkout = pinned(of_0_4_0());
    checkout.run("component add stacks", 0);
    assert_eq!(checkout.sh("git status --short"), " M cluster.yaml\n");
    assert_has(
        &checkout.read("cluster.yaml"),
        &[DIGEST_0_4_0, "stacks, swarm]"],
    );
    assert_has(
        &checkout.run("component add python-library", 2),
        &["`windlass component update` first"],
    );
    checkout.run("component eject haproxy", 0);
    checkout.edit(TEMPLATE, "spread-checks 5", "spread-checks 7");
    checkout.refuses("component update", "uncommitted");
    checkout.commit();
    let before = rendered(&checkout);

    let said = checkout.run("component update stacks", 0);
    assert_has(
        &said,
        &[
            "Moved the pin from 0.4.0",
            "added python-library",
            "Fixed in galera",
        ],
    );
    assert_has(&checkout.read(TEMPLATE), &["spread-checks 7"]);
    assert_eq!(checkout.components(), ["haproxy"]);
    assert_eq!(checkout.run("component update", 0), "Nothing to do.\n");
    rendered(&checkout);

    checkout.sh("git checkout -q components; git clean -qdf components");
    assert_has(
        &checkout.run(RENDER, 1),
        &["error[WL246]", "does not fit `stacks`"],
    );
    checkout.sh("git checkout -q .");
    assert_eq!(rendered(&checkout), before);
}

#[test]
fn a_wrong_pin_is_one_error_at_its_line() {
    let checkout = pinned(of_0_4_0());
    for (from, to, words) in [
        ("use: [", "use: [galara, ", "did you mean `galera`?"),
        ("use: [", "use: [../x, ", "WL245"),
        ("  digest:", "  # digest:", "digest"),
        (
            DIGEST_0_4_0,
            "../../etc/passwd",
            "windlass component update",
        ),
        ("release: 0.4.0", "release: 0.3.0", "WL244"),
        (
            "release: 0.4.0",
            "release: 10.0.0",
            "windlass worker install",
        ),
    ] {
        checkout.sh("git checkout -q .");
        checkout.edit("cluster.yaml", from, to);
        let said = checkout.run(RENDER, 1);
        assert_eq!(said.matches("error[").count(), 1, "{said}");
        assert!(
            said.contains("cluster.yaml:") && said.contains(words),
            "{said}"
        );
    }
    checkout.refuses("component update", "pins a newer Windlass");
    checkout.edit("cluster.yaml", "release: 10.0.0", "release: 0.3.0");
    checkout.run("component update", 0);
    rendered(&checkout);
    checkout.sh(&format!("mkdir -p components/haproxy; touch {TEMPLATE}"));
    assert_has(
        &checkout.run(RENDER, 1),
        &["windlass component eject haproxy"],
    );
}

#[test]
fn the_components_of_an_earlier_build_stay_available_unless_they_are_damaged() {
    let checkout = pinned(Checkout::today());
    let current = rendered(&checkout);
    let names = checkout.sh(
        "mkdir ~/build; cd ~/build; tar xf ~/.local/share/windlass/components-*.tar
        sed -i 's/spread-checks 5/spread-checks 7/' haproxy/haproxy.cfg.tera
        find * -type f ! -name .origin ! -path '*/tests/*'",
    );
    let mut files = Vec::from_iter(names.lines().map(|path| path.split_once('/').unwrap()));
    files.sort_unstable();
    let mut parts = vec![THIS_RELEASE.to_owned()];
    for (name, file) in files {
        parts.extend([
            name.to_owned(),
            file.to_owned(),
            checkout.read(&format!("../../build/{name}/{file}")),
        ]);
    }
    let digest = Digest::of_parts(parts.iter().map(String::as_bytes));
    let save = format!("cd ~/build; tar cf ~/.local/share/windlass/components-{digest}.tar *");
    checkout.sh(&format!(
        "sed -i 's/digest: .*/digest: {digest}/' cluster.yaml; {save}"
    ));
    assert_ne!(rendered(&checkout), current);
    checkout.sh(&format!("echo >>~/build/base/component.yaml; {save}"));
    assert_has(&checkout.run(RENDER, 1), &["WL244", "another build"]);
}

/// The example `stack` with the components of this archive, updated; and the diff of that update.
fn updated_stack(archive: &str) -> (Checkout, String) {
    let checkout = Checkout::empty();
    checkout.run("init --example stack .", 0);
    let archive = root().join("worker/catalog/releases").join(archive);
    checkout.sh(&format!(
        "cd components; names=$(tar tf '{0}' | cut -d/ -f1 | sort -u | grep -Fx \"$(ls)\"); \
         rm -rf python-library $names; tar xzf '{0}' $names",
        archive.display()
    ));
    checkout.commit();
    checkout.run("component update", 0);
    let diff = checkout.run("diff", 0);
    (checkout, diff)
}

#[test]
fn the_update_of_the_whole_stack_by_one_release_can_be_reviewed() {
    let releases = root().join("worker/catalog/releases").read_dir().unwrap();
    let latest = releases.map(|entry| entry.unwrap().file_name()).max();
    let (_, diff) = updated_stack(latest.unwrap().to_str().unwrap());
    assert!(diff.lines().count() <= 300, "{diff}");
}

#[test]
fn the_update_of_the_whole_stack_hides_no_edit() {
    let (checkout, alone) = updated_stack("06-0.4.0.tar.gz");
    checkout.sh("git reset --quiet --hard; git clean --quiet -fd");
    checkout.sh("sed -i '1i # my edit' components/stacks/windlass_stacks/build_plan.py");
    checkout.commit();
    assert_has(
        &checkout.run("component update", 0),
        &["windlass component pin", "restart mariadb"],
    );
    checkout.sh("echo '# new in a program' >>components/gluster/windlass-gluster; echo '# new in a command' >>components/gluster/state.sh");
    let said = checkout.run("diff", 0);
    assert_has(
        &said,
        &[
            "restart mariadb",
            "builds/plan.py",
            "+# my edit",
            "91-windlass-galera.cnf",
            "+# new in a program",
            "+# new in a command",
            "stacks 0.4.0 → ",
        ],
    );
    // The edits unfold only their own program and command.
    let is_heading = |line: &&str| line.contains(" on ") && !line.starts_with([' ', '+', '-']);
    let unfolded: Vec<&str> = (said.lines().filter(is_heading))
        .filter(|line| !line.starts_with(char::is_numeric) && !alone.contains(line))
        .filter_map(|line| line.split(' ').next())
        .collect();
    assert_eq!(
        unfolded,
        ["/usr/local/sbin/windlass-gluster", "state"],
        "{said}"
    );
    // The revert moves our modules back, which does not count as removing them.
    checkout.commit();
    checkout.sh("git revert --no-commit HEAD; sed -i 's/^policy:$/&\\n  limits: { files: 20% }/' cluster.yaml; grep -q 20% cluster.yaml");
    assert!(checkout.run("diff --full", 0).lines().count() > 10_000);
}
