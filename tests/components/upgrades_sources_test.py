"""Which dead apt sources stop an update, with the real apt on folders."""

import hashlib
import os
import subprocess
import tempfile
import unittest
from itertools import product
from pathlib import Path

SCRIPT = Path(__file__).parents[2] / "repo-template/components/upgrades/sources.sh"
PRELUDE = """set -euo pipefail; . "$0"
codename() { echo trixie; }; sleep() { :; }; die() { echo "$*" >&2; exit 1; }; apt_get() { apt-get --quiet "$@" 2>&1; }"""
SOURCES = ["trixie", "trixie-security", "trixie-backports"]


def refresh(folder: Path, dead: list[str], has_expired: bool) -> subprocess.CompletedProcess[str]:
    for suite in SOURCES if has_expired else set(SOURCES) - set(dead):
        (lists := folder / f"dists/{suite}/main/binary-amd64").mkdir(parents=True)
        (lists / "Packages").touch()
        digests = f"SHA256:\n {hashlib.sha256().hexdigest()} 0 main/binary-amd64/Packages\n"
        end = "Valid-Until: Fri, 02 Jan 2026 00:00:00 UTC\n" if suite in dead else ""
        (folder / f"dists/{suite}/Release").write_text(f"Suite: {suite}\nDate: Thu, 01 Jan 2026 00:00:00 UTC\n{end}{digests}")
    (folder / "etc/apt").mkdir(parents=True)
    (folder / "var/lib/apt/lists").mkdir(parents=True)
    lines = [f"deb [trusted=yes arch=amd64] file:{folder} {suite} main\n" for suite in SOURCES]
    (folder / "etc/apt/sources.list").write_text("".join(lines))
    (folder / "status").touch()
    settings = f'Dir "{folder}"; Dir::State::status "{folder}/status"; Dir::Cache "{folder}"; APT::Sandbox::User root;'
    (folder / "apt.conf").write_text(settings)
    script = f'{PRELUDE}\nrefresh_essential >/dev/null; echo "$broken_sources"'
    environment = os.environ | {"APT_CONFIG": str(folder / "apt.conf"), "LC_ALL": "C"}
    command = ["bash", "-c", script, SCRIPT]
    return subprocess.run(command, env=environment, capture_output=True, text=True, timeout=60, check=False)


class DeadSources(unittest.TestCase):
    def test_only_the_release_and_its_security_updates_must_be_refreshed(self):
        cases = [([], ""), (["trixie-backports"], "trixie-backports"), (["trixie-security"], None), (["trixie"], None)]
        for (dead, named), has_expired in product(cases, [False, True]):
            with self.subTest(dead, has_expired=has_expired), tempfile.TemporaryDirectory() as folder:
                ended = refresh(Path(folder), dead, has_expired)
                if named is None:
                    self.assertEqual(ended.returncode, 1)
                    self.assertRegex(ended.stderr, f"E: .*{dead[0]}[/ ]")
                else:
                    self.assertEqual(ended.returncode, 0, ended.stderr)
                    self.assertEqual(ended.stdout.strip(), named and f"file:{folder} {named}")
