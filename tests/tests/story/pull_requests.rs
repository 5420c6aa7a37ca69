//! Pull requests that change one thing each, open side by side: what people read first of each.

use anyhow::{Result, ensure};

use super::fixture::{Day, ZONE};

const CLUSTER: &str = "cluster.yaml";
const RELOAD: &str = "components/haproxy/reload.sh.tera";
const SSHD: &str = "components/sshd/50-windlass.conf.tera";

pub(crate) fn open(day: &Day) -> Result<()> {
    let policy = "policy:\n";
    let with = |component: &str, vars: &str| {
        format!("components: {{ {component}: {{ vars: {{ {vars} }} }} }}\n{policy}")
    };
    day.edits(5, ZONE, ("10 ns1.", "10 ns2."))?;
    day.removes(6, "sites/wiki.yaml")?;
    day.edits(7, CLUSTER, (policy, &with("firewall", "open: [5432]")))?;
    day.edits(8, SSHD, ("MaxAuthTries 6", "MaxAuthTries 3"))?;
    let ports = "for port in";
    let logged = format!("logger 'reloading haproxy'\n{ports}");
    day.edits(9, RELOAD, (ports, &logged))?;
    day.fake.open(10, "alice", &[("README.md", "Words.\n")]);
    day.edits(
        11,
        CLUSTER,
        (policy, &with("haproxy", "local_address: nowhere.invalid")),
    )?;
    day.fake
        .open(12, "mallory", &[("README.md", "Other words.\n")]);
    Ok(())
}

pub(crate) fn are_told(day: &Day) -> Result<()> {
    for (pull_request, does) in [
        (5, "moves the mail of `example.org` to `ns2.example.org`"),
        (
            6,
            "takes `wiki.example.org` offline and deletes its 3 DNS records",
        ),
        (7, "opens port 5432 to everyone, on all 4 nodes"),
        (
            8,
            "changes `/etc/ssh/sshd_config.d/50-windlass.conf` on all 4 nodes",
        ),
    ] {
        day.tells_that_merging(pull_request, does)?;
    }
    // Its text is part of two commands: one for certificates alone, and one for everything else.
    let first = "Merging changes the commands `change haproxy's certificates` and `reload haproxy`, which vps1, vps2 and vps3 run as root.**";
    let status = first.trim_start_matches("Merging ").trim_end_matches(".**");
    day.tells(9, first, ("success", &status.replace('`', "")))?;
    let first = "This cannot be rolled out: haproxy rejects `";
    day.tells(11, first, ("failure", "haproxy rejects "))?;
    let status = "not checked: comment \"windlass preview\" if you may merge";
    let first = "Not checked until someone with merge permission requests it.**";
    day.tells(12, first, ("pending", status))?;

    for (pull_request, part) in [
        (5, "**Keep `ns1.example.org` running for another minute:**"),
        (6, "\n- site  https://wiki.example.org/\n"),
        (7, " Anyone on the internet may connect then.\n"),
        (7, "\n+ port  5432/tcp  from everywhere\n"),
        (8, "\n-MaxAuthTries 6\n+MaxAuthTries 3\n"),
        (
            9,
            " They do not run now, but when files of haproxy change next.\n",
        ),
        (11, "Push a fix, and it is checked again."),
        (12, "**Review it first:** then comment `windlass preview`"),
    ] {
        day.shows(pull_request, part)?;
    }
    // What changes nothing needs no comment.
    day.until("a status of request 10", |state| {
        let head = state.pull_requests.get(&10).map(|it| it.head.as_str());
        let status = head.and_then(|head| state.status(head));
        status.is_some_and(|it| it.state == "success" && it.description == "changes no node")
    })?;
    ensure!(day.fake.state().own(10).is_empty());
    Ok(())
}
