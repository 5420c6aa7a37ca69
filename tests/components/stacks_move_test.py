"""Which data is moved, which copy counts, and what the real rsync makes of a folder that changes under it."""

import json
import os
import socket
import subprocess
import sys
import tempfile
import unittest
from dataclasses import replace
from pathlib import Path
from unittest import mock

from stacks_fixture import ALL, NODE, Tables, bind, built, service, volume
from windlass_stacks.errors import StepError
from windlass_stacks.move import copy as move_copy, folders as move_folders, plan as move_plan, steps_plan as move_steps_plan
from windlass_stacks.move.plan import Location, Move, State
from windlass_stacks.move.steps_plan import Pass
from windlass_stacks.roll.update_plan import Update
from windlass_stacks.storage import plan as storage_plan, refusals
from windlass_stacks.swarm.spec import REDIRECTED, container_of


def on(node, *mounts, name="db", kind="internal"):
    return built(service(name, kind, [node] if node else ALL, mounts=list(mounts)))


A, B, SHARED = volume("a"), volume("b"), volume("shop/a", type="shared")
NFS = volume("a", options={"type": "nfs", "device": ":/a"})
OLD, NEW = on("vps1", A), on("vps2", A)
MOVE = Move(Location("vps1", "a"), Location("vps2", "a"), (("shop", "db"),))
FROZEN, COPIED, USED = (replace(MOVE, state=state) for state in (State.FROZEN, State.COPIED, State.USED))


def needed(old, new, others=(), known=()):
    deployed = [old, *others]
    moves = move_plan.needed([Update(service("db"), new, None, "", [old], [new])], deployed, list(known))
    return [move for move in moves if move_plan.is_possible(move, moves, deployed)]


class Plans(Tables):
    def test_what_is_moved(self):
        nested, other = (bind("/d"), bind("/d/e", target="/e")), volume("b", "/b")
        read_only = bind("/d", read_only=True)
        self.check(
            lambda *arguments: [move.key for move in needed(*arguments)],
            [
                ("to another node", OLD, NEW, ["vps1:a vps2:a"]),
                ("of a scheduled job", on("vps1", A, kind="scheduled"), on("vps2", A, kind="scheduled"), ["vps1:a vps2:a"]),
                ("to shared storage", OLD, on("", SHARED), ["vps1:a :/srv/shared/shop/a"]),
                ("and back", on("", SHARED), NEW, [":/srv/shared/shop/a vps2:a"]),
                ("a folder into a volume", on("vps1", bind("/d")), OLD, ["vps1:/d vps1:a"]),
                ("nested folders once", on("vps1", *nested), on("vps2", *nested), ["vps1:/d vps2:/d"]),
                ("no folder that is only read", on("vps1", read_only), on("vps2", read_only), []),
                ("no network share", OLD, on("vps1", NFS), []),
                ("not into itself", on("vps1", bind("/d")), on("vps1", bind("/d/e")), []),
                ("not into an upgraded database", OLD, on("vps1", B), [on("vps1", B, name="next")], []),
                ("no exchange", on("vps1", A, other), on("vps1", B, volume("a", "/b")), []),
                ("no merge", on("vps1", A, other), on("vps2", A, volume("a", "/b")), []),
                ("back after a rollback", OLD, OLD, [], [USED], ["vps2:a vps1:a"]),
                ("onward from the newer copy", OLD, on("vps3", A), [], [USED], ["vps2:a vps3:a"]),
            ],
        )

    def test_a_removed_service_does_not_return_to_stale_data(self):
        removed = on("vps1", A, name="tool")
        (move,) = needed(OLD, NEW, [removed])
        self.assertTrue(move_plan.stale_for(removed, [replace(move, state=State.USED)]))

    def test_which_copy_counts_after_a_start(self):
        def redirected(*keys):
            spec = on("vps2", SHARED)
            container_of(spec)["Labels"][REDIRECTED] = json.dumps(keys)
            return spec

        onward = "vps2:a :/srv/shared/shop/a"
        self.check(
            move_plan.after_start,
            [
                ("a restart spoils the final copy", FROZEN, OLD, [], MOVE),
                ("and a finished one", COPIED, OLD, [], MOVE),
                ("the roll uses it", COPIED, NEW, [OLD], USED),
                ("so does its migration", COPIED, on("vps2", A, name="migrate", kind="job"), [], USED),
                ("another service stays behind", COPIED, on("vps1", A, name="tool"), [], COPIED),
                ("the service moves on", USED, on("vps3", A), [NEW], None),
                ("a later move has redirected it", USED, on("", SHARED), [redirected(onward)], None),
                ("its release still names the source", USED, on("", SHARED), [redirected(MOVE.key, onward)], USED),
                ("it only gave up the source", USED, on("vps1"), [OLD], USED),
            ],
        )

    def test_when_a_roll_may_use_the_target(self):
        self.check(
            lambda move, known: move_plan.has_arrived(move.target, [move], [known]),
            [
                ("not during the copy", MOVE, FROZEN, False),
                ("after it", MOVE, COPIED, True),
                ("again after a rollback", MOVE, USED, True),
                ("not from another source", replace(MOVE, source=Location("vps3", "a")), USED, False),
            ],
        )

    def test_a_copy_does_not_excuse_another_data_folder(self):
        old = storage_plan.Layout(OLD, "postgres", "/data")
        for folder, expected in (("/data", Location("vps1", "b")), ("/data/18", None)):
            new = storage_plan.Layout(on("vps1", B), "postgres", folder)
            (change,) = storage_plan.detached(old, new)
            self.assertEqual(refusals.of_detached(old, new, change).destination, expected)

    def test_the_shared_folder_is_reached_from_the_nearest_node(self):
        move = replace(MOVE.back, target=Location("", "/srv/shared/a"))
        self.check(move_steps_plan.ends, [("its own", move, ALL, ("vps2", "vps2")), ("any", move, ["vps3"], ("vps2", "vps3"))])


FILL = r"""
mkdir -p same/deep gone/deep one two becomes-file 'a b*' links
for name in same/deep/file gone/deep/file becomes-file/file becomes-folder sly '#c' ';d' -e $'line\nbreak' $'\xff' 'a b*/[x]\'; do
    echo first >"./$name"
done
echo 1 >one/file; echo 2 >two/file; touch -r one/file two/file
ln same/deep/file one/link; echo x >links/a; ln links/a links/b; ln -s /nowhere dangling; ln -s same to-folder; mkfifo pipe
truncate -s 50M sparse; echo end >>sparse
[ "$(id -u)" != 0 ] || chown -hR 70001:70002 .
chmod 2750 .; chmod 4711 ./-e
"""
CHANGE = r"""
touch -r sly ../time; echo other >sly; touch -r ../time sly
for name in '#c' ';d' $'line\nbreak' $'\xff' 'a b*/[x]\' sparse; do echo more >>"./$name"; done
mv one three; mv two one; mv three two
rm -r gone becomes-file becomes-folder to-folder; echo file >becomes-file; mkdir becomes-folder to-folder; echo new >to-folder/new
cp -p links/a links/c; mv links/c links/b; chmod 600 ./-e
"""
END = """
import sys
from pathlib import Path
import stacks_fixture
from windlass_stacks.move import copy as move_copy
move_copy.QUIET = 0
step, root = move_copy.Pass(sys.argv[1]), Path(sys.argv[2])
"""


def listing(root):
    found = {}
    for path in (root, *root.rglob("*")):
        status = path.lstat()
        content = os.readlink(path) if path.is_symlink() else path.is_file() and (hash(path.read_bytes()), status.st_nlink)
        attributes = {name: os.getxattr(path, name) for name in os.listxattr(path, follow_symlinks=False) if "user" in name}
        found[path.relative_to(root)] = (status.st_mode, status.st_uid, status.st_gid, status.st_mtime_ns, content, attributes)
    return found


class Copies(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="move it", dir="/var/tmp")))
        self.enterContext(mock.patch.object(move_copy, "QUIET", 0))
        self.source, self.target = self.root / "source", self.root / "target"
        self.source.mkdir()
        self.target.mkdir()
        self.shell(FILL)
        os.setxattr(self.source / "sly", "user.note", b"\0one")
        with socket.socket(socket.AF_UNIX) as server:
            server.bind(str(self.source / "socket"))

    def shell(self, script):
        subprocess.run(["bash", "-ec", script], cwd=self.source, check=True)

    def here(self, step):
        move_copy.send(step, self.source, self.root, self.target)

    def between_tasks(self, step, expected=0):
        def start(call, **pipes):
            command = [sys.executable, "-Bc", f"{END}move_copy.{call}", step, self.root]
            return subprocess.Popen(command, cwd=Path(__file__).parent, stderr=subprocess.DEVNULL if expected else None, **pipes)

        sender = start("send(step, root / 'source', root, None, root / 'old')", stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        with sender.stdin, sender.stdout:
            receiver = start("receive(step, root / 'target')", stdin=sender.stdout, stdout=sender.stdin)
        self.assertEqual((sender.wait(60), receiver.wait(60)), (expected, expected))

    def move(self, copy):
        copy(Pass.COPY)
        self.shell("echo wrong >../target/same/deep/file; touch -r same/deep/file ../target/same/deep/file; echo >same/idle")
        copy(Pass.COMPARE)
        self.shell(CHANGE)
        os.setxattr(self.source / "sly", "user.note", b"two")
        for step in (Pass.FILES, Pass.FOLDERS, Pass.VERIFY):
            copy(step)
        self.assertEqual(listing(self.target), listing(self.source))
        self.assertLess((self.target / "sparse").stat().st_blocks, 2000)
        self.assertNotIn(b"idle", (self.root / Pass.FILES).read_bytes())

    def test_on_one_node(self):
        self.move(self.here)
        self.shell("echo wrong >../target/sly; touch -r sly ../target/sly")
        self.assertRaisesRegex(StepError, "differs", self.here, Pass.VERIFY)

    def test_between_nodes_with_an_older_copy(self):
        self.shell("cp -a . ../old; echo older >../old/sly")
        before = listing(self.root / "old")
        self.move(self.between_tasks)
        self.assertEqual(listing(self.root / "old"), before)

    def test_without_a_change(self):
        self.shell("cp -a . ../old")
        for step in list(Pass)[1:]:
            self.between_tasks(step)
        self.assertLess((self.target / "sparse").stat().st_blocks, 2000)
        self.assertEqual(listing(self.target), listing(self.source))

    def test_the_sender_ends_with_the_receiver(self):
        self.target.rmdir()
        self.between_tasks(Pass.COPY, expected=1)

    def test_targets_that_are_refused(self):
        self.enterContext(mock.patch.object(move_folders, "node", lambda: replace(NODE, shared_folder=str(self.root))))
        self.enterContext(mock.patch.object(move_folders, "tell"))
        for node, path, size, words in (
            ("vps1", self.source, 1, "is not empty"),
            ("vps1", self.target, 10**18, "the copy needs"),
            ("", self.target, 1, "is not mounted"),
        ):
            with self.assertRaisesRegex(StepError, words):
                move_folders.make_room(replace(MOVE, target=Location(node, str(path))), 1, size, 1)
