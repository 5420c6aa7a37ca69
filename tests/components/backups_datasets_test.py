"""Which data of a stack is dumped or copied, and after which restores its jobs run."""

import unittest
from unittest.mock import patch

import import_paths  # noqa: F401
from windlass_backups import cli, datasets
from windlass_backups.files import live_files
from windlass_backups.restore import migrations
from windlass_backups.restore.targets import Target
from windlass_lib.errors import Failure

HOME = "/var/lib/postgresql"
MARIADB = {"engine": "mariadb", "data": "/var/lib/mysql"}


def postgres(data: str) -> dict:
    return {"engine": "postgres", "data": data}


def service(*volumes: str, **facts: object) -> list[dict]:
    common = {"stack": "s", "service": "db", "nodes": ["a"], "device": ""}
    pairs = [volume.split(":") for volume in volumes]
    return [
        common | {"type": "bind" if source[0] == "/" else "volume", "source": source, "target": target} | facts
        for source, target in pairs
    ]


class DataSets(unittest.TestCase):
    def derive(self, mounts: list[dict], *excluded: str) -> str:
        """Each name, the folders that are left out, and `!` for a database that is copied in use."""
        patterns = [{"pattern": pattern} for pattern in excluded]
        settings = {"galera": [], "folders": [], "shared_folder": "/shared", "mounts": mounts, "excluded": patterns}
        settings["members"] = ["a", "b"]
        datasets.restorable.cache_clear()
        self.addCleanup(datasets.restorable.cache_clear)
        with patch.object(datasets, "settings", lambda: settings), patch.object(cli, "settings", lambda: settings):
            cli.COMMANDS["check"]()
            return ", ".join(" ".join([found.name, *found.databases]) + "!" * len(found.undumped) for found in datasets.defined())

    def test_only_the_data_folder_of_a_dumped_server_is_left_out(self) -> None:
        for mounts, expected in (
            (service("v:/var/lib/mysql/", **MARIADB), "mariadb/s_db"),
            (service("v:/srv/pg", **postgres("/srv/pg")), "postgres/s_db"),
            (service("v:/srv/pg", type="shared", nodes=["a", "b"], **postgres("/srv/pg")), "postgres/s_db"),
            (service("v:/srv/pg2", **postgres("/srv/pg")), "volume/v"),
            (service(f"v:{HOME}", **postgres(f"{HOME}/18/docker")), "postgres/s_db, volume/v ./18/docker"),
            (service(f"v:{HOME}/data", f"w:{HOME}/archive", **postgres(f"{HOME}/data")), "postgres/s_db, volume/w"),
            (service(f"w:{HOME}", f"v:{HOME}/data", **postgres(f"{HOME}/data")), "postgres/s_db, volume/w"),
            (service("/d/db:/var/lib/mysql", **MARIADB) + service("/d:/d", service="web"), "mariadb/s_db, volume/s_d ./db"),
            (service("v:/var/lib/mysql", **MARIADB) + service("v:/var/lib/mysql", service="tool"), "mariadb/s_db"),
            (service("v:/data/db", "w:/dumps", engine="mongo", data="/data/db"), "volume/v!, volume/w"),
            (service("v:/data", engine="redis", data="/data"), "volume/v"),
            # Unknown images.
            (service(f"w:{HOME}/exports", f"v:{HOME}/data"), "postgres/s_db, volume/w"),
            (service(f"v:{HOME}/odd"), "postgres/s_db, volume/v"),
            (service(f"v:{HOME}/odd", data=f"{HOME}/odd"), "postgres/s_db"),
            (service(f"v:{HOME}/data", kind="job"), "volume/v"),
            (service("v:/var/lib/mysql"), "mysql/s_db"),
            (service("/etc/app:/a", "/etc/localtime:/b", "/:/c", "/srv/a.sock:/d", "/lib/modules:/e"), "volume/s_etc_app"),
        ):
            with self.subTest(mounts):
                self.assertEqual(self.derive(mounts), expected)

    def test_a_volume_and_a_folder_of_one_name_are_both_copied(self) -> None:
        mounts = service("s_data:/a", f"{datasets.STACK_DATA}/s/data:/b")
        self.assertEqual(self.derive(mounts), "volume/s_data@a.volume, volume/s_data@a.folder")

    def test_a_namesake_neither_ends_nor_inherits_an_exclusion(self) -> None:
        mounts = service("s_data:/a", f"{datasets.STACK_DATA}/s/data:/b")
        with self.assertRaisesRegex(Failure, "write volume/s_data@a.volume or volume/s_data@a.folder instead"):
            self.derive(mounts, "volume/s_data")
        for excluded, expected in (
            (["volume/s_data@a.folder"], "volume/s_data@a.volume"),
            (["volume/s_data", "volume/s_data@a.volume"], "volume/s_data@a.folder"),
            (["volume/s_data@a"], ""),
            (["volume/s_*"], ""),
            (["volume/other"], "volume/s_data@a.volume, volume/s_data@a.folder"),
        ):
            with self.subTest(excluded):
                self.assertEqual(self.derive(mounts, *excluded), expected)

    def test_exclusions_keep_their_meaning(self) -> None:
        self.assertEqual(self.derive(service("v:/var/lib/mysql", **MARIADB), "mariadb/*"), "volume/v!")
        self.assertEqual(self.derive(service("v:/var/lib/mysql", **MARIADB), "volume/v"), "")
        self.assertEqual(self.derive(service(f"v:{HOME}/data"), "volume/*"), "postgres/s_db")

    def test_the_volume_of_a_dumped_server_can_still_be_restored(self) -> None:
        self.derive(service("v:/var/lib/mysql", **MARIADB))
        self.assertEqual(datasets.find("volume/v").users, [("s", "db")])

    def test_databases_are_recognised_by_their_files(self) -> None:
        for path, head, expected in (
            ("./pg/global/pg_control", b"", ("PostgreSQL", "./pg/")),
            ("./ibdata1", b"", ("MariaDB or MySQL", "./")),
            ("./queue/MANIFEST-000012", b"", ("LevelDB or RocksDB", "./queue/")),
            ("./app.mv.db", b"", ("H2", "./app.mv.db")),
            ("./graph/databases/neo4j/neostore", b"", ("Neo4j", "./graph/")),
            ("./1/0001-01.tsm", b"", ("InfluxDB", "./")),
            ("./state", bytes(16) + (0xED0CDAED).to_bytes(4, "little"), ("Bolt", "./state")),
            ("./state", b"SQLite format 3\0", ("SQLite", "./state")),
            ("./MANIFEST.in", b"", None),
            ("./about-ibdata1", b"", None),
            ("./dump.rdb", b"REDIS", None),
        ):
            with self.subTest(path):
                self.assertEqual(live_files.recognise(path, 4096, lambda head=head: head), expected)

    def test_a_restored_volume_runs_the_jobs_if_it_may_hold_their_work(self) -> None:
        web, job = service("v:/v", service="web"), service("v:/v", service="migrate", kind="job")
        for case, database, mounts, expected in (
            ("uploads beside a database", "s", web, None),
            ("beside a container's database", "", web + service("d:/var/lib/mysql", **MARIADB), None),
            ("files that a job writes", "s", web + job, migrations.PRESENT),
            ("SQLite", "", web + job, 5),
            ("MongoDB beside a database", "s", service("v:/data/db", engine="mongo", data="/data/db"), 5),
        ):
            known = {
                "galera": [],
                "folders": [],
                "shared_folder": "",
                "excluded": [],
                "mounts": mounts,
                "stacks": {"s": database},
            }
            datasets.restorable.cache_clear()
            self.addCleanup(datasets.restorable.cache_clear)
            with (
                self.subTest(case),
                patch.object(datasets, "settings", known.copy),
                patch.object(migrations, "settings", known.copy),
            ):
                self.assertEqual(migrations.of_one(Target("volume/v"), 5), {"s": expected})
