"""The plans of the real program, from a store with made-up snapshots. Times are seconds after `START`."""

import gzip
import json
import shutil
import tempfile
import time
import unittest
from pathlib import Path

from backup_machine import Machine
from backups_choice_test import START
from windlass_backups.units import parse_time, stamp

PAGES, DATABASE = "volume/wiki_pages", "postgres/wiki_db"


class Plans(unittest.TestCase):
    def setUp(self) -> None:
        self.machine = Machine(Path(self.enterContext(tempfile.TemporaryDirectory())))
        mount = {"stack": "wiki", "nodes": ["b"], "type": "volume", "kind": "internal", "engine": "", "data": "", "device": ""}
        mounts = [
            mount | {"service": "web", "source": "wiki_pages", "target": "/pages"},
            mount | {"service": "db", "source": "wiki_data", "target": "/data", "engine": "postgres", "data": "/data"},
        ]
        self.machine.configure("node", stacks={"wiki": ""}, mounts=mounts)
        self.machine.configure("restore", managers=["b"], databases=[], registries=[])
        self.store(DATABASE, 10)
        self.store(PAGES, 12)
        self.store(PAGES, 30)

    def store(self, name: str, second: int, origin: str = "old") -> None:
        path = self.machine.root / "store" / name / stamp(START + second)
        (path / "files" / path.name).mkdir(parents=True)
        (path / "snapshot.json").write_text(json.dumps({"node": "b", "origin": origin, "size": 9}))
        (path / "manifest.jsonl.gz").write_bytes(gzip.compress(b'{"path": "."}\n'))

    def planned(self, command: str) -> dict[str, int]:
        groups = json.loads(self.machine.ok(f"./program {command}"))["groups"]
        steps = [json.loads(step["value"]) for group in groups for step in group.get("prepare", [])]
        return {step["names"][0]: parse_time(Path(step["snapshot"]).name) - START for step in steps}

    def test_a_bare_name_means_the_stack_unless_galera_has_it(self) -> None:
        self.assertEqual(self.planned("plan wiki '' ''"), {DATABASE: 10, PAGES: 12})
        chain = self.machine.root / "store/galera/b" / stamp(START) / "files" / f"{stamp(START)}-000001"
        self.store("galera/b", 0)
        chain.mkdir()
        (chain / f"log-000001-{stamp(START)}.gz").touch()
        (chain / f"checksums-000001-{stamp(START)}.json").write_text('{"tables": {"wiki.pages": []}}')
        self.assertEqual(self.planned("plan wiki '' ''"), {})
        self.assertEqual(self.planned("plan stack/wiki '' ''"), {DATABASE: 10, PAGES: 12})

    def test_what_cannot_be_restored_whole_is_refused(self) -> None:
        for arguments, reason in (
            ("stack/blog ''", "There are: wiki"),
            (f"wiki {stamp(START + 11)}", f"{PAGES} had no backup"),
            ("wiki before-loss", "no loss"),
            ("wiki yesterday", "is not a time"),
        ):
            with self.subTest(arguments):
                self.assertIn(reason, self.machine.fails(f"./program plan {arguments} ''"))

    def test_the_loss_of_one_part_takes_the_others_back_too(self) -> None:
        self.store(PAGES, 70, "new")
        self.store(DATABASE, 70)
        self.assertIn("started anew", self.machine.fails("./program plan wiki '' ''"))
        self.assertEqual(self.planned("plan wiki before-loss ''"), {DATABASE: 10, PAGES: 12})

    def test_a_database_without_a_dump_returns_from_its_files(self) -> None:
        self.store("volume/wiki_data", 2)
        self.store(PAGES, 3)
        self.assertEqual(self.planned(f"plan wiki {stamp(START + 5)} ''"), {"volume/wiki_data": 2, PAGES: 3})

    def test_a_rebuild_takes_what_the_lost_machines_had_once(self) -> None:
        self.store(Machine.NAME, 20)
        for name in (PAGES, DATABASE):
            self.store(name, 70, "new")
        lost = f"b={START + 50}"
        self.assertEqual(self.planned(f"plan-rebuild plan '' {lost}"), {})
        self.assertEqual(self.planned(f"plan-rebuild late '' {lost}"), {DATABASE: 10, PAGES: 12})
        self.machine.ok(f"./program rebuild-step '{json.dumps({'verb': 'record', 'names': [PAGES, DATABASE]})}' 1 {lost}")
        self.assertEqual(self.planned(f"plan-rebuild late '' {lost}"), {})
        # Reinstalled once more, after the store has pulled the first attempt.
        self.assertIn("started anew", self.machine.fails(f"./program plan-rebuild late '' b={START + 90}"))
        self.assertEqual(self.planned(f"plan-rebuild late before-loss b={START + 90}"), {DATABASE: 10, PAGES: 12})

    def test_a_rebuild_replaces_no_data_that_has_survived(self) -> None:
        machine = self.machine
        machine.ok("echo saved >data/a; sleep 1; ./program pull 'folder/*'; echo newer >data/b")
        lost = f"a={int(time.time())}"
        group = json.loads(machine.ok(f"./program plan-rebuild early '' {lost}"))["groups"][0]
        steps = [f"./program rebuild-step '{step['value']}' 1 {lost}" for step in (*group["prepare"], *group["run"])]
        script = f"./program send '{group['prepare'][0]['value']}' | {'; '.join(steps)}"
        self.assertIn("is not being rebuilt", machine.fails(script))
        (machine.root / "windlass-rebuild").touch()
        self.assertIn("Left alone", machine.ok(script))
        self.assertEqual(machine.ok("cat data/*"), "saved\nnewer\n")
        shutil.rmtree(machine.data)
        machine.ok(script)
        self.assertEqual(machine.ok("cat data/*"), "saved\n")
