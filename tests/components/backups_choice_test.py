"""Which backup serves a restore. Times are seconds after `START`."""

import unittest
from dataclasses import replace
from pathlib import Path

import import_paths  # noqa: F401
from windlass_backups.galera.chains import Chain, Listing
from windlass_backups.restore import choice
from windlass_backups.restore.choice import History, LogsEndEarlier, NoBackup, NoLoss, NotCovered, Point, Request, UnacceptedLoss
from windlass_backups.restore.targets import Keyword, Kind, Target, parse_until
from windlass_backups.store.store import Loss, Measurement, Shrank, Snapshot, StartedAnew, find_losses
from windlass_backups.units import stamp
from windlass_lib.errors import Failure

# 2026-01-01 00:00:00 UTC
START, MIB = 1767225600, 1 << 20
SHOP, WIKI = Target("shop"), Target("postgres/wiki_db")


def snapshot(time: int, series: str = "galera/vps1") -> Snapshot:
    return Snapshot(Path("/store", series, stamp(START + time)))


def chain(start: int, end: int, *, pulled: int, node: str = "vps1") -> Point:
    within = snapshot(pulled, f"galera/{node}")
    return choice.chain_point(within, Chain(within.files / f"{stamp(START + start)}-000001", START + start, 1), START + end)


def dump(time: int, *, pulled: int) -> Point:
    return choice.dump_point(snapshot(pulled, WIKI.name), stamp(START + time))


class Requests(unittest.TestCase):
    def test_the_name_tells_the_kind(self) -> None:
        for name, kind in (
            ("shop", Kind.TABLES),
            ("shop.orders", Kind.TABLES),
            ("postgres", Kind.TABLES),
            ("shop.a/b", Kind.TABLES),
            ("stack/shop", Kind.STACK),
            ("galera/vps1", Kind.GALERA_NODE),
            ("postgres/wiki_db", Kind.DUMP),
            ("volume/postgres.data", Kind.FILES),
            ("folder/vps1_mail", Kind.FILES),
        ):
            with self.subTest(name):
                self.assertEqual(Target(name).kind, kind)

    def test_backticks_quote_a_name(self) -> None:
        for name, expected in (("a.b.c", ("a", "b.c")), ("`a.b`.`c``d`", ("a.b", "c`d")), ("a.odd `one", ("a", "odd `one"))):
            with self.subTest(name):
                self.assertEqual((Target(name).database, Target(name).table), expected)
        for name in ("a.b", "volume/x", "`", "a`.`b"):
            with self.subTest(name):
                target = Target.of_database(name)
                self.assertEqual((target.kind, target.database, target.table), (Kind.TABLES, name, ""))

    def test_system_databases_are_recognised(self) -> None:
        for name, expected in (("mysql", True), ("MySQL.user", True), ("sys", True), ("mysql2", False), ("shop.mysql", False)):
            with self.subTest(name):
                self.assertEqual(Target(name).is_system_database, expected)

    def test_a_time_is_in_utc_unless_it_has_an_offset(self) -> None:
        for text, expected in (
            ("", Keyword.OMITTED),
            ("latest", Keyword.LATEST),
            ("before-loss", Keyword.BEFORE_LOSS),
            ("2026-01-01 00:00:07", START + 7),
            ("2026-01-01T00:00:07", START + 7),
            ("2026-01-01 00:00:07 UTC", START + 7),
            ("20260101T000007Z", START + 7),
            ("2026-01-01 01:00+01:00", START),
            ("2026-01-01 00:00:07.9", START + 7),
        ):
            with self.subTest(text):
                self.assertEqual(parse_until(text), expected)

    def test_a_mistyped_time_is_not_taken_for_the_latest(self) -> None:
        for text in ("yesterday", "before_loss", "07:15", "2026-02-30", " "):
            with self.subTest(text), self.assertRaisesRegex(Failure, "is not a time"):
                parse_until(text)

    def test_only_the_named_data_set_and_node_are_searched(self) -> None:
        stored = ["galera/vps1", "galera/vps10", "volume/shop", "volume/shop_cache"]
        for name, node, expected in (
            ("shop.orders", "", ["galera/vps1", "galera/vps10"]),
            ("shop", "vps1", ["galera/vps1"]),
            ("shop", "vps2", []),
            ("volume/shop", "", ["volume/shop"]),
            ("volume/shop", "vps1", ["volume/shop"]),
        ):
            with self.subTest(name, node=node):
                request = Request(Target(name), Keyword.LATEST, node)
                self.assertEqual([series for series in stored if request.accepts_series(series)], expected)
        for node, expected in (("", True), ("vps1", True), ("vps10", False)):
            with self.subTest(node=node):
                self.assertEqual(Request(WIKI, Keyword.LATEST, node).accepts_node("vps1"), expected)


class Chains(unittest.TestCase):
    """The dump is from second 0 and continues in log 7. Log N was closed at second 10 * N."""

    def name(self, kind: str, number: int) -> str:
        return f"{kind}-{number:06}-{stamp(START + 10 * number)}.{'gz' if kind == 'log' else 'json'}"

    def test_logs_count_up_to_the_first_gap(self) -> None:
        others = ["dump.sql.gz", f".{self.name('log', 10)}.part", self.name("checksums", 10)]
        for present, usable, end, has_gap in (
            ([], [], 0, False),
            ([9, 7, 8], [7, 8, 9], 90, False),
            ([7, 9], [7], 70, True),
            ([8, 9], [], 0, True),
        ):
            with self.subTest(present):
                listing = Listing(START, 7, [*others, *(self.name("log", number) for number in present)])
                self.assertEqual(listing.logs(), [self.name("log", number) for number in usable])
                self.assertEqual((listing.end() - START, listing.has_gap()), (end, has_gap))

    def test_checksums_count_only_if_the_logs_reach_them(self) -> None:
        for logs, expected in (([], None), ([7], 7), ([7, 8], 7), ([7, 9], 7), ([7, 8, 9], 9)):
            with self.subTest(logs):
                names = [self.name("checksums", 7), self.name("checksums", 9), *(self.name("log", number) for number in logs)]
                self.assertEqual(Listing(START, 7, names).checksums(), expected and self.name("checksums", expected))


class Losses(unittest.TestCase):
    def test_what_counts_as_a_loss(self) -> None:
        """Each snapshot has a size, and a letter for its origin. A loss is given by the snapshot before it."""
        for case, sizes, origins, expected in (
            ("exactly half", [8 * MIB, 4 * MIB], "aa", {}),
            ("below half", [8 * MIB, 3 * MIB], "aa", {0: Shrank(8 * MIB, 3 * MIB)}),
            ("in steps", [8 * MIB, 5 * MIB, 3 * MIB], "aaa", {1: Shrank(8 * MIB, 3 * MIB)}),
            ("reported once", [8 * MIB, MIB, MIB], "aaa", {0: Shrank(8 * MIB, MIB)}),
            ("small data", [MIB - 1, 1], "aa", {}),
            ("small data, emptied", [5, 0], "aa", {0: Shrank(5, 0)}),
            ("a new machine", [5, 5, 9], "aab", {1: StartedAnew()}),
            ("nothing to lose", [0, 0, 5], "abc", {}),
        ):
            with self.subTest(case):
                measurements = [Measurement(snapshot(time), size, origins[time]) for time, size in enumerate(sizes)]
                losses = [Loss(snapshot(time), snapshot(time + 1), reason) for time, reason in expected.items()]
                self.assertEqual(find_losses(measurements), losses)

    def test_a_volume_that_moves_to_shared_storage_is_lost_only_if_it_shrinks(self) -> None:
        before, after = Measurement(snapshot(1, "volume/a"), 5, "machine 17"), snapshot(2, "volume/a")
        for size, origin, count in ((5, "gluster", 0), (0, "gluster", 1), (5, "machine 18", 1)):
            self.assertEqual(len(find_losses([before, Measurement(after, size, origin)])), count)

    def test_after_a_loss_the_operator_must_choose(self) -> None:
        before, after, other = snapshot(1), snapshot(2), snapshot(3, "galera/vps2")
        loss = Loss(before, after, StartedAnew())
        lost, intact = History("galera/vps1", [before, after], [loss]), History("galera/vps2", [other], [])
        later = Loss(snapshot(8), snapshot(9), Shrank(5, 0))
        for case, until, histories, expected in (
            ("no loss", Keyword.OMITTED, [intact], [other]),
            ("no time", Keyword.OMITTED, [intact, lost], UnacceptedLoss("galera/vps1", loss)),
            ("latest", Keyword.LATEST, [lost, intact], [before, after, other]),
            ("a time", START, [lost, intact], [before, after, other]),
            ("before the loss", Keyword.BEFORE_LOSS, [lost, intact], [before]),
            ("two losses", Keyword.BEFORE_LOSS, [History("a", [], [loss, later])], choice.SeveralLosses("a", [loss, later])),
            ("before no loss", Keyword.BEFORE_LOSS, [intact], NoLoss(SHOP)),
        ):
            with self.subTest(case):
                self.assertEqual(choice.choose_snapshots(Request(SHOP, until), histories), expected)


class Points(unittest.TestCase):
    def test_galera_needs_a_dump_before_the_time_and_logs_up_to_it(self) -> None:
        early, overlapping, after_gap = chain(10, 30, pulled=90), chain(20, 40, pulled=90), chain(60, 70, pulled=90)
        longest = chain(50, 80, pulled=85, node="vps2")
        for case, until, expected in (
            ("the logs that reach furthest", Keyword.LATEST, longest),
            ("before the first dump", START + 9, NotCovered(START + 9)),
            ("the second of a dump", START + 10, early),
            ("the later of two dumps", START + 25, overlapping),
            ("the last second of the logs", START + 40, overlapping),
            ("in a gap", START + 41, choice.LogsHaveGap(START + 40, START + 50)),
            ("another node fills a gap", START + 55, longest),
            ("the later dump of two nodes", START + 65, after_gap),
            ("the last second of all", START + 80, longest),
            ("after all logs", START + 81, LogsEndEarlier(START + 80)),
        ):
            with self.subTest(case):
                self.assertEqual(choice.choose_point(Request(SHOP, until), [early, overlapping, after_gap, longest]), expected)

    def test_no_pull_is_advised_when_a_log_is_missing(self) -> None:
        broken = replace(chain(10, 30, pulled=90), has_gap=True)
        self.assertEqual(choice.choose_point(Request(SHOP, START + 50), [broken]), choice.LogsHaveGap(START + 30, None))

    def test_other_data_returns_to_its_last_dump_before_the_time(self) -> None:
        first, second = dump(10, pulled=30), dump(20, pulled=30)
        for until, expected in (
            (Keyword.OMITTED, second),
            (START + 9, NotCovered(START + 9)),
            (START + 19, first),
            (START + 20, second),
            (START + 999, second),
        ):
            with self.subTest(until):
                self.assertEqual(choice.choose_point(Request(WIKI, until), [first, second]), expected)

    def test_the_newest_copy_of_a_dump_is_used(self) -> None:
        copies = [chain(10, 20, pulled=pulled) for pulled in (30, 50, 40)]
        for until in (Keyword.LATEST, START + 15):
            with self.subTest(until):
                self.assertEqual(choice.choose_point(Request(SHOP, until), copies), copies[1])

    def test_an_empty_store_is_refused(self) -> None:
        self.assertEqual(choice.choose_point(Request(SHOP, START), []), NoBackup(SHOP))

    def test_the_reported_time_is_no_later_than_the_data_or_its_snapshot(self) -> None:
        for case, point, limit, expected in (
            ("within the logs", chain(10, 30, pulled=40), START + 20, 20),
            ("all logs", chain(10, 30, pulled=40), None, 30),
            ("after a dump", dump(10, pulled=40), START + 20, 10),
            ("logs from the future", chain(10, 999, pulled=40), None, 40),
            ("a dump from the future", dump(999, pulled=40), None, 40),
        ):
            with self.subTest(case):
                self.assertEqual(point.as_of(limit) - START, expected)

    def test_a_refusal_names_the_way_on(self) -> None:
        loss = Loss(snapshot(1), snapshot(2), StartedAnew())
        for refusal, expected in (
            (
                UnacceptedLoss("galera/vps1", loss),
                "galera/vps1 was started anew after 2026-01-01 00:00:01 UTC. Add `before-loss`",
            ),
            (NoLoss(SHOP), "no loss of shop; name a time, or `latest`"),
            (NoBackup(WIKI), "no backup of postgres/wiki_db; see `windlass backup list`"),
            (LogsEndEarlier(START), "end at 2026-01-01 00:00:00 UTC. Name an earlier time"),
            (NotCovered(START), "no backup covers 2026-01-01 00:00:00 UTC; see `windlass backup list`"),
        ):
            with self.subTest(type(refusal).__name__):
                self.assertIn(expected, str(refusal))
