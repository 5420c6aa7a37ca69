"""Which node builds, what travels between nodes, and what Docker gets."""

import base64
import io
import json
import socket
import subprocess
import sys
import tarfile
import tempfile
from dataclasses import replace
from pathlib import Path
from unittest.mock import patch

from import_paths import COMPONENTS, LIBRARY
from stacks_fixture import ALL, NODE, Tables
from windlass_stacks.builds import (
    limits as build_limits,
    plan as build_plan,
    sources as build_sources,
    transfer as build_transfer,
)
from windlass_stacks.builds.plan import MIB, Build, Copy, Peer
from windlass_stacks.errors import StepError
from windlass_stacks.rendered import Recipe, Settings, parse


def plan(holders: list[str], targets: list[str], builders: list[str], processors: str) -> list[Build | Copy]:
    """`processors` has a letter for each node, or `-` if it is down."""
    peers = [Peer(name, kind, {"shop": []} if name in holders else {}) for name, kind in zip(ALL, processors, strict=True)]
    return build_plan.steps("shop", targets, builders, [peer for peer in peers if peer.architecture != "-"])


# Runs the launcher with a program that prints its input.
LAUNCH = """
import runpy, sys, types
sys.modules["windlass_stacks.cli"] = types.SimpleNamespace(main=lambda _words: print("got", sys.stdin.read(), end=""))
runpy.run_path(sys.argv.pop(1))
"""


class Server(Tables):
    def test_only_a_request_starts_the_program(self) -> None:
        def output(verb: str, sent: bytes) -> bytes:
            launcher = COMPONENTS / "stacks/windlass-stacks"
            client, server = socket.socketpair()
            with client:
                client.sendall(sent)
            with server:
                command = [sys.executable, "-Bc", LAUNCH, launcher, verb]
                return subprocess.check_output(command, stdin=server, cwd=LIBRARY, timeout=60)

        rows = [
            ("a probe of the port", "serve-images", b"", b""),
            ("a request arrives whole", "serve-images", b"hello", b"got hello"),
            ("another command", "check", b"", b"got "),
        ]
        self.check(output, rows)


class Builds(Tables):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_each_processor_builds_at_most_once(self) -> None:
        rows = [
            ("new sources", [], ALL, ALL, "xxx", [Build("vps1"), Copy("vps1", "vps2"), Copy("vps1", "vps3")]),
            ("unchanged sources", ALL, ALL, ALL, "xxx", []),
            ("a replaced builder", ["vps2", "vps3"], ALL, ALL, "xxx", [Copy("vps2", "vps1")]),
            ("the builder is down", [], ALL, ALL, "-xx", [Build("vps2"), Copy("vps2", "vps3")]),
            ("mixed processors", [], ALL, ALL, "xax", [Build("vps1"), Build("vps2"), Copy("vps1", "vps3")]),
            ("a chosen builder", [], ["vps1"], ["vps3", "vps1"], "xxx", [Build("vps3"), Copy("vps3", "vps1")]),
            ("with another processor", ["vps3"], ["vps1"], ["vps3", "vps1"], "xxa", [Build("vps1")]),
            ("a rollback only copies", ["vps3"], ALL, [], "xax", [Copy("vps3", "vps1")]),
        ]
        self.check(plan, rows)

    def test_a_layer_counts_only_above_the_same_layers(self) -> None:
        rows = [
            ("no image", list("abc"), [], 0),
            ("the longest start", list("abc"), [list("a"), list("abx"), list("xbc")], 2),
            ("all", list("ab"), [list("abc"), list("ab")], 2),
        ]
        self.check(build_plan.present_layers, rows)

    def test_the_cause_comes_from_the_step_that_failed(self) -> None:
        log = ["#5 0.1 error: harmless", "#6 0.2 no such module", "#6 ERROR: exit code: 1", "#5 CANCELED"]
        self.assertEqual(build_plan.failed_step(log), ("exit code: 1", ["no such module"]))

    def test_a_step_that_is_cut_has_a_mark(self) -> None:
        self.check(build_plan.shortened, [("whole", "a" * 100, "a" * 100), ("cut", "a" * 101, "a" * 99 + "…")])

    def test_a_context_is_unpacked_within_its_folder(self) -> None:
        files = ["755 x 2 bin/my script", "644 x 0 empty", "644 x 2 logo", "644 x 0 ../outside"]
        recipe = Recipe("shop", "Dockerfile", [], files, base64.b64encode(b"#!\0\xff").decode())
        self.assertRaises(StepError, build_sources.provide, recipe, self.folder, self.folder, print)
        self.assertEqual((self.folder / "context/logo").read_bytes(), b"\0\xff")
        self.assertEqual((self.folder / "context/bin/my script").stat().st_mode & 0o777, 0o755)
        self.assertFalse((self.folder / "outside").exists())

    def test_a_recipe_travels_without_nulls(self) -> None:
        recipe = Recipe("shop", "Dockerfile", [], [], "", target="app", logins=[("registry", "user", "password")])
        sent = json.loads(json.dumps(recipe.as_json()))
        self.assertNotIn("git", sent)
        self.assertEqual(parse(Recipe, sent), recipe)

    def test_a_repeated_layer_survives_the_omission_of_its_original(self) -> None:
        for name, text in {"manifest.json": json.dumps([{"Config": "c", "Layers": ["a", "b"]}]), "c": "{}", "a": "layer"}.items():
            (self.folder / name).write_text(text)
        (self.folder / "b").symlink_to("a")
        with tarfile.open(self.folder / "saved", "w") as saved:
            saved.add(self.folder, "")
        sent = io.BytesIO()
        build_transfer.repack(self.folder / "saved", 1, sent)
        with tarfile.open(fileobj=io.BytesIO(sent.getvalue())) as archive:
            self.assertEqual([(member.name, member.size) for member in archive][1:], [("c", 2), ("b", 5)])

    def test_parallel_stages_share_the_limit_in_cgroup_v2(self) -> None:
        def start(name: str, root: str) -> None:
            group = self.folder / name
            group.mkdir()
            (group / "state.json").write_text(
                json.dumps({"id": name, "config": {"rootfs": root}, "cgroup_paths": {"": str(group)}})
            )
            (group / "cgroup.procs").touch()
            (group / "memory.stat").write_text(f"anon {60 * MIB}\nfile {500 * MIB}\n")

        with patch.multiple(build_limits, STATES=self.folder, node=lambda: replace(NODE, vars=Settings(build_memory=100 * MIB))):
            start("first", "/var/lib/docker/buildkit/executor/first/rootfs")
            start("unrelated", "/srv/container")
            build_limits.Limits().enforce()
            start("second", "/var/lib/docker/buildkit/executor/second/rootfs")
            self.assertRaisesRegex(StepError, "more than 100 MiB", build_limits.Limits().enforce)
