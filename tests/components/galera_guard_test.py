"""What Galera's guard decides. The suites `galera` and `galera-data` have the real MariaDB."""

import os
import runpy
import tempfile
import unittest
from pathlib import Path
from unittest.mock import Mock, patch

PROGRAM = Path(__file__).resolve().parents[2] / "repo-template/components/galera/guard.py"
GUARD = runpy.run_path(str(PROGRAM))["main"].__globals__


class Decisions(unittest.TestCase):
    def test_folders(self):
        for options, expected in [
            ([], "/var/lib/mysql /tmp"),
            (["--log_bin=mariadb-bin", "--log-error=/var/log/x", "--log-bin"], "/var/lib/mysql /tmp"),
            (["--datadir=/old", "--loose-datadir=/d", "--tmpdir=/a:/b", "--log-bin=/logs/bin"], "/d /a /b /logs"),
            (["--datad=/d", "--innodb-log-group-home-dir=redo"], "/d /tmp /d/redo"),
            (["--wsrep_provider_options=a=1; gcache.dir = /cache; b=2"], "/var/lib/mysql /tmp /cache"),
        ]:
            self.assertEqual(" ".join(map(str, GUARD["written_folders"](options))), expected)

    def test_full_disks(self):
        for name, mib, free_mib, inodes, free_inodes, leaves, stays_out in [
            ("room", 20000, 300, 10**6, 300, False, False),
            ("little room", 20000, 100, 10**6, 300, False, True),
            ("only root's reserve", 20000, 63, 10**6, 300, True, True),
            ("no inodes", 20000, 9000, 10**6, 3, True, True),
            ("Btrfs", 20000, 9000, 0, 0, False, False),
            ("a small, empty tmpfs", 32, 32, 50, 49, False, False),
        ]:
            disk = os.statvfs_result((2**20, 2**20, mib, mib, free_mib, inodes, free_inodes, free_inodes, 0, 255))
            self.assertEqual([GUARD["is_full"](disk, margin) for margin in (1, 4)], [leaves, stays_out], name)

    def test_who_may_leave(self):
        for name, members, present, votes, votes_left, state, leaves in [
            ("one of three", 3, 3, 3, 2, "4", True),
            ("one of two", 2, 2, 2, 1, "4", True),
            ("the second of five", 5, 4, 4, 3, "4", True),
            ("while another one leaves", 5, 5, 4, 3, "4", False),
            ("the only member", 1, 1, 1, 0, "4", False),
            ("the second of three", 3, 2, 2, 1, "4", False),
            ("two of three at once", 3, 3, 3, 1, "4", False),
            ("a donor", 3, 3, 3, 2, "2", False),
        ]:
            status = {
                "wsrep_cluster_status": "Primary",
                "wsrep_local_state": state,
                "wsrep_cluster_size": present,
                "wsrep_cluster_weight": votes_left,
            }
            sql = Mock(side_effect={"SELECT @@wsrep_provider_options": "pc.weight = 1;"}.get)
            with patch.dict(GUARD, sql=sql, wsrep_status=status.copy, VOTE_PAUSE=0):
                self.assertEqual(GUARD["give_up_vote"](members, {**status, "wsrep_cluster_weight": votes}), leaves, name)
            self.assertEqual("pc.weight=0" in str(sql.call_args), leaves, name)

    def test_the_weight_is_set_in_its_own_variable_where_there_is_one(self):
        sql = Mock(return_value="wsrep_provider_pc_weight\t1")
        with patch.dict(GUARD, sql=sql):
            GUARD["set_weight"](0)
        sql.assert_called_with("SET GLOBAL wsrep_provider_pc_weight = 0")

    def test_systemd_is_queried_until_a_start_has_finished(self):
        link = Path(self.enterContext(tempfile.TemporaryDirectory())) / "invocation"
        guard, state = GUARD["StartGuard"](), Mock()
        self.enterContext(patch.dict(guard.is_starting.__globals__, INVOCATION=link, unit_state=state))
        for start, state.return_value, queries in [
            (None, "active", 2),
            ("first", "activating", 2),
            ("first", "active", 1),
            ("second", "activating", 2),
        ]:
            state.reset_mock()
            link.unlink(missing_ok=True)
            if start:
                link.symlink_to(start)
            self.assertEqual([guard.is_starting(), guard.is_starting()], [state.return_value == "activating"] * 2)
            self.assertEqual(state.call_count, queries, start)

    def test_progress(self):
        transfer = ["mariadbd", "bash", "socat"]
        for names, moved, is_progress in [
            (transfer, [0, 0, 1], True),
            (transfer, [10**9, 10**9, 0], False),
            (["mariadbd", "bash", "mariadb-backup"], [0, 0, 4096], True),
            (["mariadbd"], [2 * 10**6], True),
            (["mariadbd"], [9000], False),
        ]:
            before, after = (list(map(GUARD["Process"], range(3), names, counts)) for counts in ([0, 0, 0], moved))
            self.assertEqual(GUARD["progress"](before) != GUARD["progress"](after), is_progress, (names, moved))


class BinaryLogs(unittest.TestCase):
    def test_they_take_half_as_much_as_is_free(self):
        sizes = {f"bin.{number}": 100 * 2**20 for number in range(999997, 1000003)}
        for free, oldest in [(1200, None), (1199, "bin.999998"), (300, "bin.1000000"), (0, "bin.1000001")]:
            self.assertEqual(GUARD["oldest_log_to_keep"](sizes, free * 2**20), oldest)
