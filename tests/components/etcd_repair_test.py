"""How etcd's members are compared, and what a repair does. The suite `etcd` has the real etcd."""

import json
import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from import_paths import COMPONENTS

# The file of a member has its revision, the value of its only key, and its list of members. Its address is the file's name.
ETCDCTL = """#!/bin/sh
address=${1#*//}
read -r revision value members <"${0%/*}/${address%:*}" || exit 1
wanted=$(echo "$*" | sed -n 's/.*--rev=\\([0-9]*\\).*/\\1/p')
[ "${wanted:-0}" -le "$revision" ] || exit 1
case $* in
*'member list') echo "$members" ;;
*--print-value-only) echo "$value" ;;
*) printf '"MemberID" : %s\\n"Revision" : %s\\n"Value" : "%s"\\n' "$address" "$revision" "$value" ;;
esac
"""
# Only vps2, whose address is b, is a primary.
TIMEOUT = "#!/bin/sh\ncase $* in */b/8009) ;; *) exit 1 ;; esac\n"


def run(members: list[str], *command: str) -> subprocess.CompletedProcess[str]:
    with tempfile.TemporaryDirectory() as name:
        files = {"windlass-etcdctl": ETCDCTL, "timeout": TIMEOUT} | {
            a: f"{m}\n" for a, m in zip("abc", members, strict=False) if m
        }
        for file, text in files.items():
            Path(name, file).write_text(text)
            Path(name, file).chmod(0o755)
        path = {"PATH": f"{name}:{os.environ['PATH']}"}
        return subprocess.run(["sh", *command], cwd=COMPONENTS / "etcd", env=path, capture_output=True, text=True, check=False)


def plan(source: str, *members: str) -> subprocess.CompletedProcess[str]:
    return run(list(members), "repair-plan.sh", source, "vps1=a", "vps2=b", "vps3=c")


def steps(source: str, *members: str) -> list[str]:
    (group,) = json.loads(plan(source, *members).stdout)["groups"]
    return [f"{step['nodes'][0]} {step['value']}" for step in group["run"] if not step["value"].startswith("verify")]


class Repair(unittest.TestCase):
    def test_members_are_compared_by_keys_and_revision(self) -> None:
        for other, expected in [
            ("5 x abc", "same"),
            ("5 y abc", "diverged"),
            ("4 x abc", "diverged"),
            ("6 x abc", "diverged"),
            ("5 y b", "apart"),
            ("", "unreachable"),
        ]:
            self.assertEqual(run(["5 x abc", other], "compare.sh", "a", "b").stdout.strip(), expected, other)

    def test_the_keys_that_name_the_running_primary_count(self) -> None:
        self.assertEqual(
            steps("", "5 vps1 abc", "5 vps1 abc", "4 vps2 abc"),
            ["vps3 forget-log", "vps3 forget vps1 a", "vps3 forget vps2 b", "vps1 rejoin", "vps2 rejoin"],
        )

    def test_a_member_that_is_down_leaves_first(self) -> None:
        self.assertEqual(steps("vps1", "5 x abc", "4 x abc", "")[1:3], ["vps1 forget vps3 c", "vps1 forget vps2 b"])

    def test_equal_members_are_left_alone(self) -> None:
        self.assertEqual(steps("", *["5 vps2 abc"] * 3), ["vps1 agree"])

    def test_refusals(self) -> None:
        for source, members, expected in [
            ("", ["5 vps1 abc", "4 vps3 abc", "4 vps3 abc"], "Add from=NODE"),
            ("vps9", ["5 x abc"] * 3, "not a member"),
            ("vps1", ["", "5 x abc", "4 x abc"], "is down"),
            ("vps1", ["5 x a", "4 x abc", "4 x abc"], "separate clusters"),
        ]:
            refused = plan(source, *members)
            self.assertEqual((refused.returncode, refused.stdout), (1, ""))
            self.assertIn(expected, refused.stderr)
