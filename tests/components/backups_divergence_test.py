"""Which of Galera's members serves a restore, and which differences between them are reported."""

import unittest
from dataclasses import replace

from backups_choice_test import SHOP, START, chain
from windlass_backups.galera import divergence_plan as plan
from windlass_backups.galera.divergence_plan import Checksum, Difference, RowCount
from windlass_backups.restore import choice
from windlass_backups.restore.targets import Keyword

FULL, OTHER, EMPTY = Checksum(201, "7"), Checksum(201, "8"), Checksum(0, "NULL")


class Writer(unittest.TestCase):
    def test_its_backup_is_preferred_unless_that_costs_writes(self) -> None:
        other = chain(5, 301, pulled=360, node="vps3")
        for case, writer, time, expected in (
            ("a second older", chain(0, 300, pulled=359), None, "vps1"),
            ("pulled a moment early", chain(0, 299, pulled=300), None, "vps1"),
            ("half a minute older", chain(0, 270, pulled=360), None, "vps3"),
            ("the same with MyISAM", replace(chain(0, 270, pulled=360), has_unreplicated_tables=True), None, "vps1"),
            ("a round older", chain(0, 1, pulled=360), None, "vps3"),
            ("down since the last round", chain(0, 292, pulled=293), None, "vps3"),
            ("with a gap", replace(chain(0, 300, pulled=360), has_gap=True), None, "vps3"),
            ("covers the time", chain(0, 200, pulled=210), 100, "vps1"),
            ("ends before the time", chain(0, 300, pulled=360), 301, "vps3"),
        ):
            with self.subTest(case):
                points, limit = choice.ranked([writer, other], ["vps1", "vps2", "vps3"]), time and START + time
                alone = choice.choose_point(choice.Request(SHOP, limit or Keyword.OMITTED), points)
                self.assertEqual(alone.snapshot.path.parent.name, expected)
                self.assertEqual(choice.match({SHOP: points}, limit)[SHOP].point, alone)

    def test_only_members_with_other_rows_are_named(self) -> None:
        counts = [RowCount("d.t", "a", 201, START), RowCount("d.t", "b", 0, START), RowCount("d.t", "c", 3, START)]
        (line,) = plan.rows_elsewhere({"d.t": 3}, [*counts, RowCount("e.t", "b", 9, START)])
        self.assertRegex(line, "^d.t had 201 rows on a .* has 3.*--from a")


class Differences(unittest.TestCase):
    def test_the_mark_is_the_newest_that_most_members_have(self) -> None:
        for marks, expected in ((["12", "123", "1234"], "2"), (["1", "23", "23"], "3"), (["1", "2"], None), ([], None)):
            with self.subTest(marks):
                self.assertEqual(plan.common_mark(marks), expected)

    def test_table_members_and_source_are_named(self) -> None:
        for checksums, sides, source in (
            ([EMPTY, FULL, EMPTY], "0 rows on a and c, 201 rows on b", "b"),
            ([OTHER, FULL, FULL], "201 rows on a, 201 rows on b and c", "a"),
            ([plan.MISSING, None, EMPTY], "missing on a, 0 rows on c", "c"),
        ):
            with self.subTest(sides):
                tables = [{"d.same": FULL} | ({} if it == plan.MISSING else {"d.a b": it}) for it in checksums]
                (found,) = plan.compare(dict(zip("abc", tables, strict=True)), [])
                self.assertEqual(str(found), f"d.a b differs: {sides}")
                self.assertEqual(found.repair, f"windlass backup restore 'd.a b' latest --from {source}")

    def test_a_difference_ends_only_with_evidence(self) -> None:
        earlier = [Difference("d.t", {"a": FULL, "b": EMPTY, "c": EMPTY})]
        self.assertEqual(plan.compare({name: {"d.t": EMPTY} for name in "bc"}, earlier), earlier)
        self.assertEqual(plan.compare({name: {"d.t": FULL} for name in "ab"}, earlier), [])
        self.assertEqual(plan.compare({name: {} for name in "abc"}, earlier), [])
        self.assertEqual(plan.among(earlier, ["b", "c"]), [])
