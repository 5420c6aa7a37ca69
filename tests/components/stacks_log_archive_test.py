"""How logs are kept, searched and merged."""

import os
import random
import tempfile
from pathlib import Path
from unittest import mock

from log_fixture import record
from stacks_fixture import NODE, Tables
from windlass_stacks.log_archive import archive, files, known_secrets, quota_plan, search, search_plan
from windlass_stacks.log_archive.archive import Container
from windlass_stacks.log_archive.quota_plan import Gap, LogFile, Loss
from windlass_stacks.log_archive.search_plan import SECOND, Entry, Origin, Query, Segment, Versions

WEB = Origin("web", "vps1", "1", 1)
DAY = 86400 * SECOND


def line(second: int, text: str) -> bytes:
    return record(f"{text}\n".encode(), second)


class Searches(Tables):
    def setUp(self) -> None:
        self.path = Path(self.enterContext(tempfile.TemporaryDirectory()), "web.log")

    def found(self, query: Query, is_reversed: bool = False) -> list[str]:
        return [entry.text for entry in files.read(str(self.path), WEB, query, is_reversed)]

    def test_a_text_is_no_pattern(self) -> None:
        texts = ['KeyError: "a<b"', "C:\\new 100%", "Ärger", "GET /a.b", "GET /axb", "tab\there"]
        self.path.write_bytes(b"".join(line(1, text) for text in texts))
        rows = [
            ("quotes and HTML", ['error: "A<b'], texts[:1]),
            ("a backslash", ["c:\\n"], texts[1:2]),
            ("another case outside of ASCII", ["ärger"], texts[2:3]),
            ("a dot", ["a.b"], texts[3:4]),
            ("a tab", ["b\th"], texts[5:]),
            ("alternatives, each line once", ["get", "/a"], texts[3:5]),
            ("Docker's own words", ["stdout", "1970"], []),
        ]
        self.check(lambda wanted: self.found(Query("shop", texts=wanted)), rows)

    def test_chunks_lose_no_line_in_either_direction(self) -> None:
        draw = random.Random(1)
        texts = [f"{number} {'x' * draw.randrange(150)}" for number in range(400)]
        self.path.write_bytes(b"".join(line(number, text) for number, text in enumerate(texts)))
        self.enterContext(mock.patch.object(files, "CHUNK", 300))
        period = Query("shop", since=100 * SECOND, until=200 * SECOND)
        self.assertEqual(self.found(Query("shop")), texts)
        self.assertEqual(self.found(Query("shop"), is_reversed=True), texts[::-1])
        self.assertEqual(self.found(period), texts[100:200])
        self.assertEqual(self.found(period, is_reversed=True), texts[199:99:-1])

    def test_a_damaged_line_hides_no_other(self) -> None:
        self.path.write_bytes(line(1, "before") + b"\0\0\xff\n[]\n" + line(2, "after") + b'{"log":"ha')
        self.assertEqual(self.found(Query("shop")), ["before", "after"])

    def test_probes(self) -> None:
        query = Query("shop", probe_paths=["/", "/up"])
        rows = [
            ("by their agent", '"GET / HTTP/1.1" 200 "-" "haproxy-check"', False),
            ("by their path", 'Started GET "/up" for 10.0.0.1', False),
            ("a longer path", "GET /uploads/up", True),
            ("the home page", '"GET / HTTP/1.1" 200 "-" "Firefox"', True),
        ]
        self.check(lambda text: query.accepts(Entry(1, WEB, text)), rows)

    def test_times(self) -> None:
        rows = [
            ("Docker drops zeros", "1970-01-01T00:00:01.5Z", 1_500_000_000),
            ("nanoseconds", "1970-01-01T00:00:01.000000007Z", 1_000_000_007),
            ("UTC by default", "1970-01-02", DAY),
            ("an offset", "1970-01-01T01:00:00+01:00", 0),
        ]
        self.check(search_plan.parse_time, rows)


class Merges(Tables):
    def test_only_overlapping_files_are_open(self) -> None:
        opened, counts = set(), []

        def entries(times: range):
            opened.add(times)
            counts.append(len(opened))
            yield from (Entry(time, WEB, "") for time in times)
            opened.remove(times)

        spans = [range(start, start + 15) for start in range(0, 5000, 10)]
        expected = sorted(time for span in spans for time in span)
        for is_reversed in (False, True):
            ordered = [span[::-1] if is_reversed else span for span in spans]
            segments = [Segment(span[0], lambda span=span: entries(span)) for span in ordered]
            times = [entry.time for entry in search_plan.merged(segments, is_reversed)]
            self.assertEqual(times, expected[::-1] if is_reversed else expected)
        self.assertEqual(max(counts), 2)

    def test_a_version_is_marked_once(self) -> None:
        new, restarted, back = Origin("web", "vps1", "2", 2), Origin("web", "vps1", "2", 3), Origin("web", "vps1", "1", 4)
        marks = map(Versions().change, [WEB, new, WEB, new, restarted, Origin("db", "vps1", "17", 1), back])
        self.assertEqual(list(filter(None, marks)), ["--- version 2 replaces 1 ---", "--- version 1 replaces 2 ---"])

    def test_a_kept_line_appears_only_if_no_node_has_it(self) -> None:
        own, kept, older = Entry(2, WEB, "a"), Entry(2, Origin("web", ""), "a"), Entry(1, Origin("web", ""), "b")
        self.assertEqual(list(search_plan.without_copies([older, own, kept])), [older, own])


class Quota(Tables):
    def test_shares(self) -> None:
        rows = [
            ("a tenth of the disk", 0, 1000, 500, 0, 2, 50),
            ("as configured", 300, 1000, 900, 0, 3, 100),
            ("a disk that fills up", 0, 1000, 10, 70, 1, 40),
        ]
        self.check(quota_plan.share, rows)

    def test_the_noisiest_service_loses_its_oldest_files(self) -> None:
        quiet, flood = LogFile("quiet", "web", 10, 0), [LogFile(str(time), "worker", 10, time) for time in range(1, 6)]
        self.check(quota_plan.excess, [("a flood", [*flood, quiet], 30, flood[:3]), ("room", [*flood, quiet], 60, [])])

    def test_gaps_stay_few(self) -> None:
        floods = [Gap(day * DAY, day * DAY + 1, Loss.FLOOD) for day in range(30)]
        kept = quota_plan.with_gaps([], floods, oldest=2 * DAY)
        self.assertEqual((len(kept), kept[0].start, kept[-1]), (quota_plan.MOST_GAPS, 2 * DAY, floods[-1]))
        quota = Gap(5 * DAY, 6 * DAY, Loss.QUOTA)
        self.assertEqual(quota_plan.with_gaps(floods[:1], [quota], 0), [Gap(0, 6 * DAY, Loss.QUOTA)])


class Archive(Tables):
    """With the files of a container that Docker rotates and removes."""

    def setUp(self) -> None:
        docker = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.multiple(archive, DOCKER=docker, ROOT=docker / "logs", LOCK=docker / "lock"))
        self.enterContext(mock.patch.multiple(archive, node=lambda: NODE, stack_names=lambda: ["shop"]))
        self.enterContext(mock.patch.object(Container, "origin", lambda _: WEB))
        self.secrets: dict[str, str] = {}
        self.enterContext(mock.patch.object(archive, "secret_names", lambda _: self.secrets))
        self.enterContext(mock.patch.object(known_secrets, "AGENT_RELEASES", docker / "releases"))
        self.web = Container("a" * 64, "shop", "web", "running")
        self.web.log.parent.mkdir(parents=True)
        self.now = int(self.web.log.parent.stat().st_mtime)

    def rotate(self, text: str) -> None:
        log = str(self.web.log)
        for old, new in ((f"{log}.1", f"{log}.2"), (log, f"{log}.1")):
            if os.path.exists(old):
                os.replace(old, new)
        self.now += 1
        self.web.log.write_bytes(line(self.now - 100, text))

    def texts(self, tail: int = 0) -> list[str]:
        return [entry.text for entry in search._archived(Query("shop", tail=tail), archive.masks("shop", self.secrets))]

    def test_lines_outlive_rotation_and_container_until_they_are_old(self) -> None:
        for text in "abcde":
            self.rotate(text)
            archive.collect([self.web])
        for path in self.web.log.parent.iterdir():
            path.unlink()
        archive.prune()
        self.assertEqual((self.texts(), self.texts(tail=2), archive.gaps(self.web.folder)), ([*"abcde"], ["d", "e"], []))
        for path in self.web.folder.iterdir():
            os.utime(path, (0, self.now - 15 * 86400))
        archive.prune()
        self.assertEqual(list(archive.ROOT.iterdir()), [])

    def test_former_secrets_are_masked_until_their_log_is_gone(self) -> None:
        self.secrets = {"first-value": "key"}
        archive.remember_secrets("shop")
        self.secrets = {"second-value": "key_2"}
        archive.remember_secrets("shop")
        archive.remember_secrets("shop", shared={"of-a-failed-roll": "key_3"})
        self.rotate("first-value second-value of-a-failed-roll")
        archive.collect([self.web])
        self.secrets = {}
        archive.prune()
        self.assertEqual((archive.ROOT / "shop" / known_secrets.FILE).stat().st_mode & 0o777, 0o600)
        # Its container still runs, so the file does not expire.
        with mock.patch.object(archive, "_oldest", return_value=(self.now + 60) * SECOND):
            archive.prune()
            self.assertEqual(self.texts(), ["${key} ${key_2} ${key_3}"])
            self.web.log.unlink()
            archive.prune()
        self.assertEqual(list(archive.ROOT.iterdir()), [])

    def test_each_secret_is_shared_once(self) -> None:
        self.secrets = {"first-value": "key"}
        archive.remember_secrets("shop")
        self.assertEqual(archive.unshared_secrets("shop"), self.secrets)
        archive.remember_secrets("shop", shared=self.secrets)
        self.secrets |= {"second-value": "other"}
        self.assertEqual(archive.unshared_secrets("shop"), {"second-value": "other"})

    def test_what_the_agent_would_mask_is_masked_before_the_search(self) -> None:
        (release := known_secrets.AGENT_RELEASES / "digest").mkdir(parents=True)
        (release / "secrets").write_text("of-the-blog\nown-value\n")
        self.secrets = {"own-value": "key"}
        self.rotate("of-the-blog own-value")
        archive.collect([self.web])
        self.assertEqual(self.texts(), ["<secret> ${key}"])

    def test_a_line_is_joined_across_a_rotation(self) -> None:
        self.secrets = {"own-value": "key"}
        for number, data in enumerate([b"a own-", b"value b\n"]):
            self.rotate("")
            self.web.log.write_bytes(record(data, self.now - 100))
            archive.collect([self.web])
            self.assertEqual([self.texts(), self.texts(tail=5)], [[["a ${key}", "a ${key} b"][number]]] * 2)

    def test_missed_files_are_reported(self) -> None:
        self.rotate("a")
        archive.collect([self.web])
        for text in "bcde":
            self.rotate(text)
        archive.collect([self.web])
        self.assertEqual((self.texts(), [gap.loss for gap in archive.gaps(self.web.folder)]), ([*"acde"], [Loss.FLOOD]))

    def test_an_own_logging_is_left_alone(self) -> None:
        self.rotate("a")
        with mock.patch.object(archive, "has_own_logging", return_value=True):
            archive.collect([self.web])
        self.assertEqual(self.texts(), [])
