"""When Galera's only member bootstraps without Windlass. The suite `galera` has the real MariaDB and reboots."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from import_paths import COMPONENTS

ID = "0a1b2c3d-0000-11f0-8000-000000000001"
NO_ID = "00000000-0000-0000-0000-000000000000"


def bootstraps(scope: str, saved: tuple[str, int, int] | None, stopped_in_this_boot: bool) -> bool:
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        (folder / "my_print_defaults").write_text(f"#!/bin/sh\necho --datadir={folder}\n")
        (folder / "my_print_defaults").chmod(0o755)
        if saved:
            (folder / "grastate.dat").write_text("uuid:    {}\nseqno:   {}\nsafe_to_bootstrap: {}\n".format(*saved))
        if stopped_in_this_boot:
            (folder / "windlass-galera.clean-stop").touch()
        path = {"PATH": f"{folder}:{os.environ['PATH']}"}
        subprocess.run(["sh", COMPONENTS / "galera/only-member.sh", folder, scope], env=path, check=True)
        return (folder / "windlass-galera.env").exists()


class OnlyMember(unittest.TestCase):
    def test_it_needs_data_that_no_other_node_can_have_overtaken(self) -> None:
        for case, saved, stopped_in_this_boot, on_only_node, among_nodes in [
            ("a restart", (ID, 7, 1), True, True, True),
            ("a reboot", (ID, 7, 1), False, True, False),
            ("a power cut", (ID, -1, 1), False, True, False),
            ("a crash after a restart", (ID, -1, 1), True, True, False),
            ("a replaced machine", None, False, False, False),
            ("a replaced machine on which a start has failed", (NO_ID, -1, 1), True, False, False),
            ("a power cut after others have joined", (ID, -1, 0), False, False, False),
            ("it has left others behind", (ID, 7, 0), True, False, False),
        ]:
            with self.subTest(case):
                self.assertEqual(bootstraps("only-node", saved, stopped_in_this_boot), on_only_node)
                self.assertEqual(bootstraps("among-nodes", saved, stopped_in_this_boot), among_nodes)
