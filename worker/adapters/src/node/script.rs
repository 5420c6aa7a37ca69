//! The agent's text, its path on a node, and the shell texts that install and call it.

use std::sync::LazyLock;

use windlass_model::ids::Digest;

pub(super) const TEXT: &str = concat!(
    include_str!("../../node/agent/00-header.sh"),
    include_str!("../../node/agent/01-answers.sh"),
    include_str!("../../node/agent/01-timeouts.sh"),
    include_str!("../../node/agent/02-secrets.sh"),
    include_str!("../../node/agent/03-guard.sh"),
    include_str!("../../node/agent/04-drift.sh"),
    include_str!("../../node/agent/05-serials.sh"),
    include_str!("../../node/agent/06-files.sh"),
    include_str!("../../node/agent/07-units.sh"),
    include_str!("../../node/agent/08-kernel.sh"),
    include_str!("../../node/agent/09-steps.sh"),
    include_str!("../../node/agent/10-packages.sh"),
    include_str!("../../node/agent/11-downloads.sh"),
    include_str!("../../node/agent/12-status.sh"),
    include_str!("../../node/agent/13-inspect.sh"),
    include_str!("../../node/agent/14-stage.sh"),
    include_str!("../../node/agent/15-check.sh"),
    include_str!("../../node/agent/16-turn.sh"),
    include_str!("../../node/agent/17-rollback.sh"),
    include_str!("../../node/agent/18-recover.sh"),
    include_str!("../../node/agent/19-members.sh"),
    include_str!("../../node/agent/20-tasks.sh"),
    include_str!("../../node/agent/21-logs.sh"),
    include_str!("../../node/agent/22-main.sh"),
);
pub(super) static PATH: LazyLock<String> =
    LazyLock::new(|| format!("/var/lib/windlass/agent-{}", Digest::of(TEXT.as_bytes())));

/// `$1` is the agent's path, `$2` and what follows its arguments. A damaged agent counts as missing
/// and is never run: it could end in any way, also like a broken connection.
pub(super) const CALL: &str = r#"[ -f "$1" ] && [ "$(sha256sum <"$1")" = "${1##*-}  -" ] ||
{ printf 'end\tmissing\tno agent\n'; exit 1; }; exec sh "$@""#;
/// `$1` is the agent's path; its name holds the digest of what must arrive on stdin.
pub(super) const INSTALL: &str = r#"umask 077; mkdir -p "${1%/*}" && cat >"$1.$$" &&
printf '%s  %s\n' "${1##*-}" "$1.$$" | sha256sum --quiet --strict -c - &&
sync "$1.$$" && mv -f "$1.$$" "$1" && sync "${1%/*}" "${1%/*/*}" &&
printf 'end\tok\t\n' || { rm -f "$1.$$"; exit 1; }"#;
pub(super) const SUDO: &str = r#"command -v sudo >/dev/null || { echo 'sudo: it is not installed' >&2; exit 1; }
exec sudo -n sh -c "$@""#;

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn the_agent_is_all_its_parts_in_order() {
        let parts = Command::new("sh")
            .args(["-c", "cat node/agent/*.sh"])
            .current_dir(env!("CARGO_MANIFEST_DIR"))
            .output()
            .unwrap();
        assert!(parts.stdout == TEXT.as_bytes());
    }

    #[test]
    fn a_timeout_ends_an_orphan_in_another_session() {
        let orphan =
            r#"(setsid sh -c 'trap "" TERM; echo $$; exec sleep 60 >&- 2>&-' &); sleep 60"#;
        let timeouts = include_str!("../../node/agent/01-timeouts.sh");
        let output = Command::new("sh")
            .args([
                "-c",
                &format!(r#"{timeouts} limited 1 3 sh -c "$0""#),
                orphan,
            ])
            .output()
            .unwrap();
        assert_eq!(output.status.code(), Some(124));
        let pid: u32 = String::from_utf8_lossy(&output.stdout)
            .trim()
            .parse()
            .unwrap();
        assert!(!std::fs::exists(format!("/proc/{pid}")).unwrap());
    }

    #[test]
    fn a_probe_answers_with_its_status_and_without_secrets() {
        let root = tempfile::tempdir().unwrap();
        let release = root.path().join("releases/one");
        std::fs::create_dir_all(&release).unwrap();
        std::fs::write(release.join("secrets"), "horse\n").unwrap();
        // Only root may write to /run.
        let agent = TEXT.replace("/run/windlass.", "./windlass.");
        std::fs::write(root.path().join("agent"), agent).unwrap();
        for (probe, wanted) in [
            ("", "0\t-"),
            ("cat\nexit 3", "3\t-"),
            ("grep -q itself $0", "0\t-"),
            // "<secret>\n"
            ("echo horse >&2; false; echo on", "1\tPHNlY3JldD4K"),
        ] {
            let answer = Command::new("sh")
                .args(["-c", r#"printf %s "$0" | sh agent run 60"#, probe])
                .env("WINDLASS_ROOT", root.path())
                .current_dir(root.path())
                .output()
                .unwrap();
            let answer = String::from_utf8(answer.stdout).unwrap();
            assert_eq!(answer, format!("exit\t{wanted}\nend\tok\t\n"));
        }
    }
}
