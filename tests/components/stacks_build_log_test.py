"""The logs that are kept of builds."""

from datetime import UTC, datetime, timedelta
from unittest import mock

from stacks_fixture import NODE, Tables, service
from windlass_stacks.builds import builds
from windlass_stacks.errors import StepError
from windlass_stacks.status import log_plan, logs
from windlass_stacks.swarm import records

WEB = service("web", image="localhost:0/shop-build:abc")
BUILT = {"architecture": "x86_64", "images": {}}


class BuildLogs(Tables):
    def setUp(self) -> None:
        kept: dict[tuple[str, str], str] = {}
        swarm = {
            "put": lambda kind, key, value, _stack: kept.update({(kind, key): value}),
            "get": lambda *key: kept.get(key),
            "drop": lambda *key: kept.pop(key, None),
            "newest_first": lambda _kind: [],
        }
        self.enterContext(mock.patch.multiple(records, **swarm))
        others = dict.fromkeys(("progress", "recipe_of", "reserve_of"), mock.DEFAULT)
        self.enterContext(mock.patch.multiple(builds, node=lambda: NODE, **others))

    def build(self, result: object) -> str:
        with mock.patch.object(builds, "_result", side_effect=[result]):
            builds._build(WEB, "vps2")
        return logs.of_build("shop", "abc")

    def test_failures_and_successes_are_kept_without_secrets(self) -> None:
        self.assertIn("No build log of shop abc", self.build(BUILT))
        with self.assertRaises(StepError):
            self.build(StepError("exit code: 1", ["#1 using hunter2"]))
        self.assertEqual(logs.of_build("shop", "abc"), "#1 using ${password}\nThe build failed on vps2: exit code: 1")
        for output in (["#1 hunter2"], []):
            self.assertEqual(self.build(BUILT | {"output": output}), "#1 ${password}\nBuilt on vps2.")

    def test_a_long_log_keeps_its_start_and_end(self) -> None:
        text = self.build(BUILT | {"output": [f"{number} {'ü' * 80}" for number in range(2000)]})
        self.assertLess(len(text.encode()), logs.KEPT_BUILD_BYTES)
        self.assertRegex(text, r"(?s)^0 .*lines omitted.*\n1999 ü+\nBuilt on vps2.$")

    def test_each_stack_keeps_its_newest_logs(self) -> None:
        now = datetime.now(UTC)
        found = [*[("shop", now)] * 21, ("wiki", now - timedelta(days=90)), ("wiki", now - timedelta(days=91))]
        self.assertEqual(log_plan.outdated_builds(found, now), [20, 22])
