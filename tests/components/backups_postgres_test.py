"""What a restore does to PostgreSQL. The suite `backups` shows that the server accepts the statements."""

import unittest

import import_paths  # noqa: F401
from windlass_backups.servers import postgres_plan as plan
from windlass_backups.servers.postgres_plan import Load, OnFailure, Sql


def disconnect(digits: str) -> str:
    name = f"convert_from(decode('{digits}', 'hex'), 'UTF8')"
    return f"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = {name};"


class Databases(unittest.TestCase):
    def test_a_live_database_is_kept_before_anything_can_drop_its_name(self) -> None:
        for name, digits, quoted, kept in (
            ("wiki", "77696b69", '"wiki"', '"old_3_wiki"'),
            ("Ä \"'", "c384202227", '"Ä ""\'"', '"old_3_Ä ""\'"'),
        ):
            with self.subTest(name):
                self.assertEqual(
                    plan.replace(name, 3, "old_", ["postgres", name]),
                    [
                        Sql(f"{disconnect(digits)} ALTER DATABASE {quoted} RENAME TO {kept}", "template1"),
                        OnFailure(f"ALTER DATABASE {kept} RENAME TO {quoted}"),
                        OnFailure(f"{disconnect(digits)} DROP DATABASE IF EXISTS {quoted}"),
                        Load(),
                        Sql("ANALYZE", name),
                    ],
                )

    def test_no_other_database_is_renamed(self) -> None:
        expected = [OnFailure(f'{disconnect("77696b69")} DROP DATABASE IF EXISTS "wiki"'), Load(), Sql("ANALYZE", "wiki")]
        for existing in (["postgres"], ["Wiki", "wiki2"]):
            with self.subTest(existing):
                self.assertEqual(plan.replace("wiki", 0, "old_", existing), expected)


class Roles(unittest.TestCase):
    def test_missing_roles_return_and_existing_ones_keep_their_passwords(self) -> None:
        for line, is_run in (
            ("CREATE ROLE wiki;", False),
            ("ALTER ROLE wiki WITH LOGIN PASSWORD 'old';", False),
            ("GRANT reader TO wiki GRANTED BY postgres;", False),
            ('ALTER ROLE "A ""b" WITH LOGIN;', False),
            ("CREATE ROLE wiki2;", True),
            ("ALTER ROLE reader WITH LOGIN PASSWORD 'old';", True),
            ("GRANT wiki TO reader GRANTED BY postgres;", True),
            ('CREATE ROLE "A ""c";', True),
            ("-- CREATE ROLE reader;", False),
        ):
            with self.subTest(line):
                dumped = f"SET client_encoding = 'UTF8';\n{line}\n"
                self.assertEqual(plan.missing_roles(dumped, ["wiki", '"A ""b"']), [line] if is_run else [])
