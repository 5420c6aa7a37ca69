"""The decisions about the PostgreSQL cluster's logs and base backups."""

import unittest
from dataclasses import asdict, replace
from pathlib import Path

import import_paths  # noqa: F401
from windlass_backups.restore import choice
from windlass_backups.store.store import Snapshot
from windlass_backups.wal import plan
from windlass_backups.wal.plan import Archive, Base, Due, Mark
from windlass_lib.errors import Failure

# Four of these fill one value of a name's middle part.
SEGMENT = 1 << 30
BASE = Base("label", 1, 2 * SEGMENT + 40, 2 * SEGMENT + 900, 1000, 5 << 30, "programs", "x86_64", "")
MARK = Mark("name", 4 * SEGMENT + 7, 2000, 2000, "9:9:", "77", 1, [], SEGMENT, "programs", ["shop"], 1)


def after_failovers(*positions: float) -> Mark:
    forks = [[timeline, int(position * SEGMENT)] for timeline, position in enumerate(positions, 1)]
    return replace(MARK, timeline=len(forks) + 1, forks=forks)


class Logs(unittest.TestCase):
    def test_needed_logs_follow_the_timelines(self) -> None:
        for mark, expected in (
            (MARK, "102 103 110"),
            (replace(MARK, position=4 * SEGMENT), "102 103"),
            (after_failovers(3.5), "2y 102 203 210"),
            (after_failovers(4), "2y 102 103 210"),
            (after_failovers(2.5, 2.6), "3y 302 303 310"),
            (after_failovers(2), ""),
            (replace(MARK, segment_size=1), ""),
        ):
            with self.subTest(expected):
                # The last character of each part of a name.
                self.assertEqual(" ".join(name[7::8] for name in plan.needed_logs(BASE, mark) or []), expected)

    def test_a_history_has_blank_lines_and_may_skip_timelines(self) -> None:
        self.assertEqual(plan.parse_history("1\t0/A0\tno target\n\n12\t1/0\tat 3 4/5\n"), [[1, 160], [12, 1 << 32]])

    def test_logs_of_another_history_are_not_appended(self) -> None:
        for later, expected in (
            (after_failovers(3), True),
            (after_failovers(3, 3.5), True),
            (after_failovers(3.1), False),
            (after_failovers(3.1, 3.5), False),
            (MARK, False),
            (replace(after_failovers(3), position=MARK.position - 1), False),
            (replace(after_failovers(3), system="78"), False),
        ):
            self.assertEqual(plan.continues(after_failovers(3), later), expected, later)

    def test_a_cluster_is_idle_until_it_commits_or_fills_a_log(self) -> None:
        server = asdict(MARK) | {"position": 5 * SEGMENT + 40}
        self.assertTrue(plan.is_idle(MARK, server))
        for change in ({"transactions": "10:10:"}, {"timeline": 2}, {"position": 6 * SEGMENT + 40}):
            self.assertFalse(plan.is_idle(MARK, server | change), change)

    def test_when_a_base_backup_is_due(self) -> None:
        stored = Archive(BASE, MARK, 1 << 30)
        for archive, expected in (
            (stored, None),
            (None, Due.FIRST),
            (replace(stored, mark=replace(MARK, system="76")), Due.FIRST),
            (replace(stored, mark=replace(MARK, time=1999)), Due.GAP),
            (replace(stored, base=replace(BASE, programs="older")), Due.PROGRAMS),
            (replace(stored, base=replace(BASE, time=500)), Due.AGE),
            (replace(stored, log_bytes=6 << 30), Due.LOGS),
            (Archive(replace(BASE, size=1), MARK, 1 << 20), None),
        ):
            self.assertEqual(plan.base_due(archive, MARK, False, 1500), expected)

    def test_a_member_limits_its_logs_by_age_share_and_reserve(self) -> None:
        logs = [(30.0, 10), (20.0, 10), (10.0, 10)]
        for keep, disk, room, expected in ((99, 300, 0, 0), (25, 300, 9, 1), (99, 100, 9, 2), (99, 300, -11, 2), (1, 300, 9, 3)):
            self.assertEqual(plan.surplus_logs(logs, keep, disk, room), expected)

    def test_a_later_snapshot_cannot_rewrite_a_covered_time(self) -> None:
        snapshot = Snapshot(Path("20260101T000000Z"))
        points = [choice.wal_point(snapshot, *span) for span in ((10, 20), (10, 30), (1, 15), (15, 40), (50, 1 << 60))]
        spans = [(point.start, point.end) for point in choice.first_received(points)]
        self.assertEqual(spans, [(10, 20), (20, 30), (30, 40), (50, snapshot.time)])

    def test_malformed_answers_are_refused(self) -> None:
        for change in ({"time": "2000"}, {"data_size": -1}, {"forks": None}):
            self.assertRaises(Failure, Mark.parse, asdict(MARK) | change)
