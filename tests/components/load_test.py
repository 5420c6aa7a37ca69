"""How dumps are split and adapted. `dump_loads.py` loads them into real servers."""

import import_paths  # noqa: F401
from stacks_fixture import Tables
from windlass_lib.errors import Failure
from windlass_load import mariadb_plan, order_plan, postgresql_plan
from windlass_load.order_plan import CODE_POINT, Order, Request, Sort
from windlass_load.statements import Script

SIZES = (1, 2, 7, 255, 300, 1 << 20)


def script(text: bytes, size: int = 1 << 20) -> Script:
    return Script(text[start : start + size] for start in range(0, len(text), size))


class Splitting(Tables):
    def test_mariadb_wherever_chunks_end(self) -> None:
        texts = [b"DO '" + b"\\';" * 400 + b"'", b"DO " + b"('a;','\\\\'),\n" * 300, b"DO `';`, \"\\\";\" -- ';\n/* '; */ 1--1"]
        for size in SIZES:
            found = script(b";\n".join(texts * 2) + b";\nDELIMITER $$\nDO 'a'; END$$\nDO 'b'$$", size).mariadb()
            self.assertEqual([text for _, text in found], [*texts, *texts, b"DO 'a'; END", b"DO 'b'"])

    def test_postgresql_wherever_chunks_end(self) -> None:
        texts = [b"SELECT E'''\\';', '\\', \"';\";", b"SELECT $a$" + b"$$;" * 200 + b"$a$, b$c$;", b"\\connect a"]
        for size in SIZES:
            self.assertEqual([text for _, text in script(b"\n".join(texts * 2), size).postgresql()], texts * 2)
            for rows in (b"", b"\n", b"\\\\.\n" * 300):
                dump = script(b"COPY t FROM stdin;\n" + rows + b"\\.\nSELECT 1;", size)
                next(statements := dump.postgresql())
                self.assertEqual((b"".join(dump.rows()), *statements), (rows, (rows.count(b"\n") + 3, b"SELECT 1;")))


class Sorting(Tables):
    def test_the_order_of_a_dump(self) -> None:
        rows = [
            ("the official image", "ENCODING = 'UTF8' LOCALE_PROVIDER = libc LOCALE = 'en_US.utf8';", Order("en_US")),
            ("PostgreSQL 12", "ENCODING = 'UTF8' LC_COLLATE = 'en_US.UTF-8' LC_CTYPE = 'C';", Order("en_US")),
            ("no language", "LOCALE = 'C.UTF-8';", CODE_POINT),
            ("ICU", "LOCALE_PROVIDER = icu LOCALE = 'C' ICU_LOCALE = 'de_DE';", Order("de-DE", is_icu=True)),
            ("PostgreSQL's own", "LOCALE_PROVIDER = builtin LOCALE = 'en_US.utf8' BUILTIN_LOCALE = 'C.UTF-8';", CODE_POINT),
            ("none", "TEMPLATE = template0 OWNER = shop;", None),
        ]
        self.check(order_plan.of_creation, rows)

    def test_whose_order_counts(self) -> None:
        def decide(source: Order, request: Request) -> Order | str:
            try:
                return order_plan.choose(source, english, request)
            except Failure as refusal:
                return str(refusal).split("run ` ")[1].partition("`")[0]

        english, german = Order("en_US"), Order("de_DE")
        rows = [
            ("the same", english, Request(Sort.UNDECIDED), english),
            ("another", CODE_POINT, Request(Sort.UNDECIDED), "sort=source"),
            ("another, kept", CODE_POINT, Request(Sort.SOURCE), CODE_POINT),
            ("another, changed", german, Request(Sort.TARGET), english),
            ("one that a standby would lack", german, Request(Sort.SOURCE), "sort=target"),
            ("against the definition", CODE_POINT, Request(Sort.SOURCE, is_fixed=True), "sort=target"),
        ]
        self.check(decide, rows)

    def test_only_the_chosen_database_counts(self) -> None:
        part = b"CREATE DATABASE %b WITH LOCALE = '%b';\n\\connect %b\nCREATE TABLE t ();\n"
        body = part % (b"a", b"C", b"a") + part % (b'"b c"', b"sv_SE.utf8", b"-reuse-previous=on \"dbname='b c'\"")
        dump = b"-- PostgreSQL database dump\n" + body + b"-- PostgreSQL database dump complete"
        for source, order in (("a", CODE_POINT), ("b c", Order("sv_SE"))):
            self.assertEqual([step.order for step in postgresql_plan.steps(script(dump).postgresql(), source)], [order, None])


class Adapting(Tables):
    def test_mariadb(self) -> None:
        def decide(text: bytes) -> bytes:
            steps = mariadb_plan.steps(script(text + b";\n-- Dump completed").mariadb(), "")
            return b"".join(step.text.removeprefix(mariadb_plan.NOT_STRICT) for step in steps)

        body = b"CREATE PROCEDURE p() UPDATE t SET definer = 1"
        rows = [
            ("an engine", b"CREATE TABLE `ENGINE=Aria` () ENGINE=Aria", b"CREATE TABLE `ENGINE=Aria` () ENGINE=InnoDB"),
            ("a definer", b"/*!50003 CREATE*/ /*!50017 DEFINER=`a`@`%`*/ TRIGGER", b"/*!50003 CREATE*/ /*!50017 */ TRIGGER"),
            ("a column of that name", body, body),
            ("replication", b"SET @@GLOBAL.GTID_PURGED=/*!80000 '+'*/ 'a:1'; SET @@SESSION.SQL_LOG_BIN= 0", b""),
            ("one transaction for a table", b"SET @OLD_AUTOCOMMIT=@@AUTOCOMMIT, @@AUTOCOMMIT=0; START TRANSACTION", b""),
            ("accounts", b"USE `mysql`; INSERT INTO user VALUES (1)", b""),
        ]
        self.check(decide, rows)

    def test_one_database_of_several(self) -> None:
        part = b"\\connect N\n-- PostgreSQL database dump\nALTER DATABASE N SET x = 'N';\nCREATE TABLE N ();\n"
        parts = (part.replace(b"N", name) + b"-- PostgreSQL database dump complete\n" for name in (b"a", b"b"))
        cut = b"-- PostgreSQL database cluster dump\n" + b"".join(parts)
        whole = cut + b"-- PostgreSQL database cluster dump complete"

        def texts(dump: bytes, source: str) -> list[bytes]:
            return [step.text for step in postgresql_plan.steps(script(dump).postgresql(), source)]

        self.assertEqual(texts(whole, "b"), [b"CREATE TABLE b ();", b"SET x = 'b';"])
        for dump, source in ((whole, ""), (whole, "c"), (cut, "a")):
            self.assertRaises(Failure, texts, dump, source)
