//! The agent's text, its path on a node, and the shell texts that install and call it.

use std::sync::LazyLock;

use windlass_model::ids::Digest;

pub(super) const TEXT: &str = include_str!("../../node/agent.sh");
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
