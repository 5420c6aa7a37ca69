"""Follows the advice of the backups' messages with the real program, and then looks for the data.

galera_restores.py, wal_restores.py and the lab's rebuild.sh do the same for the advice that needs servers.
"""

import os
import re
import time
from unittest.mock import Mock, patch

from backup_transfer_test import PULL, WithMachine
from windlass_backups import space, system
from windlass_backups.servers import dumps, servers
from windlass_backups.units import stamp

COPY = "./program copy"


class Advice(WithMachine):
    def setUp(self) -> None:
        super().setUp()
        self.machine.configure("store", keep={"last": 1, "daily": 1, "weekly": 0, "monthly": 0})
        self.machine.ok(f"echo precious >data/a; {PULL}")

    def assert_returns(self, until: str = "latest") -> None:
        preview = self.machine.PREVIEW.replace("latest", f"'{until}'")
        self.machine.ok(f"rm -f data/a; {preview}; {self.machine.APPLY}")
        self.assertEqual(self.machine.ok("cat data/a"), "precious\n")

    def delete_as_advised(self, command: str) -> None:
        os.unlink(re.search(r"delete (\S+)", self.machine.fails(command))[1])

    def test_accept_keeps_the_last_snapshot_of_the_lost_data(self) -> None:
        (before,) = self.machine.snapshots()
        self.machine.ok(f"rm data/a; {PULL}; ./program accept '*'; ./program losses")
        self.machine.ok(f"echo b >data/b; {PULL}; rm data/b; {PULL}; ./program accept '*'; {PULL}")
        self.assert_returns(before.name)

    def test_a_rebuild_holds_the_alert_back_for_some_hours(self) -> None:
        self.machine.ok(f"touch windlass-rebuild; rm data/a; {PULL}; ./program losses")
        self.machine.fails(f"rm windlass-rebuild; {PULL}; ./program losses")
        self.machine.ok(f"touch windlass-rebuild; {PULL}; ./program losses")
        age = """sed -i -E "s/[0-9.]{10,}/$(date -d '7 hours ago' +%s)/" state/rebuilds/*"""
        self.machine.fails(f"{age}; {PULL}; ./program losses")
        self.machine.fails(f"rm windlass-rebuild; {PULL}; touch windlass-rebuild; {PULL}; ./program losses")

    def test_latest_after_a_loss_keeps_the_replaced_files_and_the_snapshot(self) -> None:
        self.machine.ok(f"rm data/a; {PULL}; echo newer >data/b")
        self.assertIn("`before-loss`", self.machine.fails(f"./program extract {self.machine.NAME} '' ''"))
        self.machine.restore()
        self.assertEqual(self.machine.ok(f"{PULL} >&2; cat .windlass-replaced-*/b; rm -r .windlass-replaced-*"), "newer\n")
        self.assert_returns("before-loss")

    def test_exclude_keeps_the_snapshots(self) -> None:
        self.assertIn("to `exclude`", self.machine.fails(f"rm -r data; mkfifo data; {PULL}"))
        self.machine.configure("node", excluded=[{"pattern": self.machine.NAME}])
        self.assertIn("no longer backed up", self.machine.ok(f"{PULL}; rm data; ./program list ''"))
        self.machine.configure("node", excluded=[])
        self.assert_returns()

    def test_a_new_start_of_the_store_leaves_a_disk_that_returns_usable(self) -> None:
        self.delete_as_advised(f"mv store disk; {PULL}")
        self.assertIn("none yet of folder/a_data", self.machine.ok("./program summary"))
        self.machine.ok(f"rm data/a; {PULL}; mv store hidden; mv disk store; {PULL}")
        self.assert_returns("before-loss")

    def test_new_starts_of_store_and_repository_delete_no_off_site_copy(self) -> None:
        machine = self.machine
        machine.configure("offsite", repository=f"{machine.root}/restic", prune=True, keep={"daily": 1})
        machine.ok(f"echo secret >etc/offsite.password; {COPY}")
        (first,) = (machine.root / "restic/snapshots").iterdir()
        self.delete_as_advised(f"rm -r store data/a; {PULL}")
        # The repository only seems lost.
        self.delete_as_advised(f"{PULL}; echo wrong >etc/offsite.password; {COPY}")
        machine.fails(COPY)
        machine.fails("./program restic init")
        self.assertIn("backup-offsite fetch", machine.fails(f"echo secret >etc/offsite.password; {COPY}"))
        self.assertEqual([*first.parent.iterdir()], [first])
        machine.ok(f"./program fetch latest; {COPY}; test -e {first}")
        self.assertEqual(len(machine.snapshots()), 2)
        self.assert_returns("before-loss")

    def test_manual_dumps_keep_the_scheduled_dump_that_the_store_may_lack(self) -> None:
        folder, start = self.machine.root / "spool", time.time()
        facts = [{"time": start + second, "cluster": "1", "databases": []} for second in range(4)]
        server = {"connect": Mock(), "_dump_into": Mock(side_effect=facts), "_test": Mock()}
        self.enterContext(patch.object(space, "settings", return_value={"disk_percent": 100}))
        with patch.multiple(servers, **server), patch.object(system, "RUN", self.machine.root), patch.dict(os.environ):
            for is_scheduled, expected in ((True, [0]), (False, [0, 1]), (False, [0, 2]), (True, [3])):
                os.environ["INVOCATION_ID"] = "1"
                if not is_scheduled:
                    del os.environ["INVOCATION_ID"]
                servers._dump_and_test(Mock(), folder)
                self.assertEqual([path.name for path in dumps.dumps(folder)], [stamp(start + second) for second in expected])
