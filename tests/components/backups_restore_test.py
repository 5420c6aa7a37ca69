"""A restore with several parts: their moments, the order of the steps, and the pause of a stack."""

import unittest
from unittest.mock import patch

from backups_choice_test import SHOP, START, WIKI, chain, dump, snapshot
from windlass_backups import swarm
from windlass_backups.restore import choice, plan as restore_plan
from windlass_backups.restore.choice import Choice, Point
from windlass_backups.restore.plan import Part, Step
from windlass_backups.restore.targets import Target
from windlass_backups.system import Json
from windlass_lib import docker
from windlass_lib.errors import Failure
from windlass_stacks import cli as stacks_cli
from windlass_stacks.roll import pauses

FILES = Target("volume/wiki_pages")


def copies(*times: int) -> list[Point]:
    return [Point(snapshot(time, FILES.name), ".", START + time, START + time) for time in times]


class Moments(unittest.TestCase):
    def test_all_parts_follow_the_one_that_is_furthest_behind(self) -> None:
        hourly, logs = [dump(0, pulled=1), dump(55, pulled=61)], [chain(0, 90, pulled=91)]
        gapped = [chain(0, 40, pulled=91), chain(58, 90, pulled=91)]
        for case, parts, limit, expected in (
            ("not each part's newest", {WIKI: hourly, FILES: copies(46, 61, 76, 91), SHOP: logs}, None, [55, 61, 55]),
            ("the nearer copy is earlier", {WIKI: hourly, FILES: copies(53, 68)}, None, [55, 53]),
            ("the logs end first", {FILES: copies(76, 91, 106), SHOP: logs}, None, [91, 90]),
            ("a time", {FILES: copies(46, 61), SHOP: logs}, START + 70, [61, 61]),
            ("a part is days behind", {FILES: copies(1), SHOP: [chain(0, 200000, pulled=200001)]}, None, [1, 200000]),
            ("Galera alone", {SHOP: logs}, START + 70, [70]),
            ("a gap in the logs", {WIKI: hourly, SHOP: gapped}, None, [55, 58]),
        ):
            with self.subTest(case):
                self.assertEqual([chosen.time - START for chosen in choice.match(parts, limit).values()], expected)

    def test_the_last_second_of_the_logs_counts_unless_it_was_named(self) -> None:
        for limit, stop in ((None, None), (START + 99, None), (START + 90, START + 90), (START + 5, START + 5)):
            with self.subTest(limit):
                self.assertEqual(choice.match({SHOP: [chain(0, 90, pulled=91)]}, limit)[SHOP].stop, stop)


class Steps(unittest.TestCase):
    def setUp(self) -> None:
        parts = [Part(target, ["vps1"], Choice(copies(0)[0], START)) for target in (FILES, SHOP, WIKI)]
        self.group, _ = restore_plan.together(parts, ["wiki"], ["vps1"], restore_plan.resuming(["wiki"], {}, ["vps1"]))

    def test_all_is_staged_before_the_stack_stops_and_swapped_before_it_starts(self) -> None:
        verbs = " ".join(Step.parse(step["value"]).verb for step in self.group["run"])
        self.assertEqual(verbs, "stage stage stage pause swap swap swap resume check")

    def test_a_failure_tells_the_state_of_each_part(self) -> None:
        texts = [step["on_failure"] for step in self.group["run"]]
        self.assertIn("Restored: postgres/wiki_db. Unfinished: shop. Unchanged: volume/wiki_pages.", texts[5])
        self.assertEqual([index for index, text in enumerate(texts) if "Nothing was changed" in text], [0, 1, 2, 3])
        self.assertEqual([index for index, text in enumerate(texts) if "backups resume wiki" in text], [3, 4, 5, 6, 7])
        self.assertEqual([index for index, text in enumerate(texts) if text.startswith("wiki is DOWN.")], [4, 5, 6, 7])

    def test_stacks_that_share_data_return_together(self) -> None:
        found = restore_plan.applications({"a": [SHOP], "b": [FILES], "c": [WIKI], "d": [SHOP, FILES], "e": []})
        self.assertEqual(found, [(["c"], [WIKI]), (["a", "b", "d"], [SHOP, FILES]), (["e"], [])])


class Pause(unittest.TestCase):
    def spec(self, kind: str, replicas: int | None) -> Json:
        mode: Json = {"Global": {}} if replicas is None else {"Replicated": {"Replicas": replicas}}
        return {"Labels": {pauses.KIND: kind}, "Mode": mode, "TaskTemplate": {"Placement": {"Constraints": ["a==b"]}}}

    def test_a_service_returns_as_it_was_but_a_job_is_not_repeated(self) -> None:
        for kind, before, after in (("internal", 3, 3), ("internal", None, None), ("published", 0, 0), ("scheduled", 1, 0)):
            with self.subTest(kind, replicas=before):
                paused = pauses.paused(self.spec(kind, before))
                self.assertFalse(paused["Mode"].get("Replicated", {}).get("Replicas"))
                self.assertIn(pauses.NOWHERE, paused["TaskTemplate"]["Placement"]["Constraints"])
                self.assertEqual(pauses.resumed(paused), self.spec(kind, after))

    def test_stacks_pauses_and_resumes_what_backups_chooses(self) -> None:
        deployed = {name: {"ID": name, "Spec": self.spec("internal", 1)} for name in ("web", "db")}
        for name, service in deployed.items():
            service["Spec"]["Labels"] |= {swarm.STACK: "shop", swarm.SERVICE: name}

        def paused() -> list[str]:
            return [name for name, service in deployed.items() if swarm.PAUSED in service["Spec"]["Labels"]]

        self.enterContext(patch.object(swarm, "_stacks", lambda *words: self.assertEqual(stacks_cli.main(list(words)), 0)))
        self.enterContext(patch.object(docker, "find", return_value=list(deployed.values())))
        self.enterContext(patch.object(pauses.services, "apply", lambda spec, existing: existing.update(Spec=spec)))
        self.enterContext(patch.object(pauses.definitions, "load_all", list))
        self.enterContext(patch.object(pauses.services, "save_data"))
        self.enterContext(patch.object(pauses, "await_stop"))
        with swarm.stopped(lambda user: user == ("shop", "web")):
            self.assertEqual(paused(), ["web"])
        self.assertEqual(paused(), [])

    def test_a_failure_of_stacks_arrives_without_its_log(self) -> None:
        with patch.object(swarm, "STACKS", "sh"), self.assertRaisesRegex(Failure, "^web crashed$"):
            swarm._stacks("-c", r"printf '  | error: private\nerror: web crashed\n' >&2; exit 1")
