"""Logs are masked as whole lines, and a search finds exactly what is shown."""

import random
import tempfile
from pathlib import Path
from unittest import mock

from log_fixture import CUT, parts, record
from stacks_fixture import Tables
from windlass_stacks.log_archive import files, lines_plan, records_plan
from windlass_stacks.log_archive.search_plan import Origin, Query
from windlass_stacks.masks_plan import Masks, folded

MASKS = Masks({"hunter2secret": "shop_db", "pä€ßwort": "other"}, ["of-the-blog"])
FILLER = "." * CUT
REPEATED = f"token={'a' * 500} hunter2secret;"


class Masking(Tables):
    def test_secrets_that_meet(self) -> None:
        masks = Masks({"shop": "user", "abcdef": "shop_a", "defghi": "b", "abcdefxyz": "long", "token": "c"})
        rows = [
            ("a placeholder has a secret", "abcdef shop", "${shop_a} ${user}"),
            ("they overlap", "abcdefghi", "${shop_a}${b}"),
            ("one has the other", "abcdefxyz", "${long}"),
            ("a secret is a credential's keyword", "token=unknown", "${c}=***"),
            ("a secret begins a credential", "password=shop1234", "password=***"),
        ]
        self.check(masks.shown, rows)
        self.check(lambda text: masks.shown(masks.shown(text)), rows)

    def test_the_rest_of_a_secret_is_masked_only_where_a_part_may_be_lost(self) -> None:
        rows = [
            ("the start", "r2secret and hunte", True, False, "${shop_db} and hunte"),
            ("the end", "r2secret and hunte", False, True, "r2secret and ${shop_db}"),
            ("too short to tell", "ret hun", True, True, "ret hun"),
        ]
        self.check(MASKS.shown, rows)


class Files(Tables):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, *contents: list[bytes]) -> None:
        self.paths = [str(self.folder / str(number)) for number in range(len(contents))]
        for path, records in zip(self.paths, contents, strict=True):
            Path(path).write_bytes(b"".join(records))

    def found(self, *texts: str, since: int = 0) -> list[str]:
        """Both directions must agree."""
        query, origin, results = Query("shop", texts=list(texts), since=since), Origin("web", "vps1"), []
        for step in (1, -1):
            entries = [
                entry.text
                for number, path in list(enumerate(self.paths))[::step]
                for entry in files.read(path, origin, query, step < 0, MASKS, self.paths[:number], path == self.paths[-1])
            ]
            results.append(entries[::step])
        self.assertEqual(sorted(results[0]), sorted(results[1]))
        return results[0]

    def test_a_search_finds_what_is_shown(self) -> None:
        rows = [
            ("colours", "\x1b[31merror\x1b[0m: disk full", "error: disk", True),
            ("a colour's code", "\x1b[31merror", "31m", False),
            ("control characters", "a\x07b\x7fc\x85d\u2028e\rf", "abcdef", True),
            ("Cyrillic", "Ошибка базы данных", "ошибка БАЗЫ", True),
            ("Greek", "ΟΔΟΣ", "οδοσ", True),
            ("German", "Straße", "STRASSE", True),
            ("Turkish", "İSTANBUL ILIK", "istanbul ılık", True),
            ("a tab", "a\tb", "a\tb", True),
            ("a logged escape", '{"a":"\\u003cb\\u001b[0m\\n"}', '"\\u003cB\\u001b[0m\\n"', True),
            ("only what Docker escapes", "a<&>b", "<&>", True),
            ("a secret", "a hunter2secret", "hunter2", False),
            ("a credential", "token=abcdef", "token=a", False),
            ("another stack's secret", "a of-the-blog", "the-blog", False),
            ("a secret's name", "a hunter2secret", "SHOP_DB", True),
            ("a coloured secret's name", "hunter2\x1b[1msecret", "${shop_db}", True),
            ("a word of many names", "a pä€ßwort", "$", True),
            ("around a secret", "key hunter2secret.", "y ${shop_db}.", True),
            ("into a secret", "key hunter2secret.", "key $", True),
            ("the other placeholders", "a of-the-blog token=x", "<secret> token=***", True),
        ]

        def is_found(text: str, wanted: str) -> bool:
            self.write([record(b"\n"), record(f"{text}\n".encode())])
            return bool(self.found(wanted))

        self.check(is_found, rows)

    def test_a_cut_at_any_byte_with_the_other_stream_and_a_rotation_between(self) -> None:
        for text, shown in [("hunter2secret", "${shop_db}"), ("pä€ßwort", "${other}"), ("a\x1b[1m token=abcdef", "a token=***")]:
            for offset in range(1, len(text.encode()) + 1):
                first, second = parts(FILLER[offset:] + text)
                records = [record(first), record(b"between\n", 1, "stderr"), record(second)]
                for contents in ([records], [records[:1], records[1:]], [records[:1], records[1:2], records[2:]]):
                    with self.subTest(text=text, offset=offset, files=len(contents)):
                        self.write(*contents)
                        self.assertEqual([line.lstrip(".") for line in self.found()], ["between", shown])
                        self.assertEqual([line.lstrip(".") for line in self.found(shown)], [shown])

    def test_a_line_whose_other_part_is_missing(self) -> None:
        self.write([record(b"r2secret and more\n"), record(b"a hunter2", 2, "stderr"), record(b"last\n", 3)])
        self.assertEqual(self.found(), ["${shop_db} and more", "a ${shop_db}", "last"])

    def test_an_old_last_part_hides_no_newer_line(self) -> None:
        self.write([record(FILLER.encode(), 1), record(b"new\n", 100, "stderr"), record(b"end\n", 1)])
        self.assertEqual(self.found(since=50 * 10**9), ["new"])

    def test_an_endless_line_is_shown_in_masked_pieces(self) -> None:
        self.write([record(part) for part in parts(REPEATED * 5000)])
        pieces = self.found()
        self.assertEqual("".join(pieces), MASKS.shown(REPEATED) * 5000)
        self.assertLess(max(map(len, pieces)), lines_plan.LONGEST)

    def test_random_logs_against_whole_lines(self) -> None:
        words = [
            "hunter2secret",
            "\x1b[1;31m",
            "Ärger",
            "ẞ",
            "\\",
            "\\n",
            '"',
            '"stderr"',
            "<",
            "\t",
            "token=",
            "a",
            "s",
            "ﬆ",
            "Т",
            "ı",
            " ",
            "u00",
        ]
        draw = random.Random(1)
        self.enterContext(mock.patch.object(files, "CHUNK", 500))
        # Every record is longer, so any may be a part.
        self.enterContext(mock.patch.object(records_plan, "CUT", 40))
        for _ in range(40):
            texts = {
                stream: ["".join(draw.choices(words, k=draw.randrange(9))) for _ in range(12)] for stream in ("stdout", "stderr")
            }
            queues = []
            for stream, own in texts.items():
                cuts = [(text, draw.randrange(1, 80)) for text in ["", *own]]
                pieces = [f"{text}\n"[start : start + size] for text, size in cuts for start in range(0, len(text) + 1, size)]
                queues.append([record(piece.encode(), 1, stream) for piece in pieces])
            records = [draw.choice([queue for queue in queues if queue]).pop(0) for _ in range(sum(map(len, queues)))]
            self.write(records[: (rotation := draw.randrange(len(records)))], records[rotation:])
            shown = ["", "", *(MASKS.shown(text) for own in texts.values() for text in own)]
            self.assertEqual(sorted(self.found()), sorted(shown))
            for text in draw.sample(shown, 5):
                wanted = text[(start := draw.randrange(len(text) + 1)) : start + draw.randrange(1, 9)].swapcase()
                self.assertEqual(sorted(self.found(wanted)), sorted(line for line in shown if folded(wanted) in folded(line)))


class Streams(Tables):
    """Docker's API serves `--follow`, other drivers, and the logs in reports."""

    def shown(self, *messages: tuple[str, bytes]) -> list[str]:
        lines = lines_plan.joined(lines_plan.part_of_message(stream, b"TIME " + data) for stream, data in messages)
        return [MASKS.shown(line.text, line.lacks_start, line.lacks_end).lstrip(".") for line in lines]

    def test_parts(self) -> None:
        first, second = parts(FILLER[2:] + "pä€ßwort")
        half = (FILLER[7:] + "hunter2").encode()
        rows = [
            ("both streams", ("1", first), ("2", b"between\n"), ("1", second), ["between", "${other}"]),
            ("a terminal", ("terminal", first + b"TIME " + second), ["${other}"]),
            ("a last part without a line break", ("1", first), ("1", second[:-1]), ("1", b"next\n"), ["${other}", "next"]),
            ("the end is not written yet", ("1", half), ["${shop_db}"]),
            ("the start is beyond the tail", ("1", b"2secret\n"), ("1", b"2secret\n"), ["${shop_db}", "2secret"]),
        ]
        self.check(self.shown, rows)

    def test_an_endless_line_is_shown_in_masked_pieces(self) -> None:
        pieces = self.shown(*(("1", part) for part in parts(REPEATED * 5000)))
        self.assertEqual((len(pieces), "".join(pieces)), (3, MASKS.shown(REPEATED) * 5000))

    def test_the_journal_cuts_lines_too(self) -> None:
        records = [{"MESSAGE": "a hunt", "_LINE_BREAK": "line-max"}, {"MESSAGE": list(b"er2\x1b[0m")}]
        lines = lines_plan.joined(lines_plan.part_of_journal(each | {"__REALTIME_TIMESTAMP": "1500000"}) for each in records)
        self.assertEqual([line[:2] for line in lines], [("1970-01-01T00:00:01.500000+00:00", "a hunter2\x1b[0m")])
