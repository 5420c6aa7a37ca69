"""What a release shows while it waits, and what it does at the same time."""

import io
import json
import tarfile
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path
from unittest.mock import Mock, patch

from stacks_fixture import ALL, CACHE, MIGRATE, NODE, WEB, Tables, built, deployed, service, volume
from windlass_lib import docker
from windlass_stacks import progress
from windlass_stacks.builds import builds, peers, transfer
from windlass_stacks.builds.plan import MIB, Peer
from windlass_stacks.definitions import Service
from windlass_stacks.errors import StepError
from windlass_stacks.handover.plan import Usage
from windlass_stacks.log_archive import docker_logs
from windlass_stacks.log_archive.lines_plan import Line
from windlass_stacks.rendered import Server
from windlass_stacks.roll import deploy, worker_plan
from windlass_stacks.roll.plan import Deploy, DeployTogether, Switch
from windlass_stacks.roll.update_plan import Update
from windlass_stacks.swarm import patience, services, symptoms, verdicts


def changed(of: Service, **keys: object) -> Update:
    return Update(replace(of, starts_first=True, **keys), built(of), deployed(of, digest="older"))


BEAT, MAIL = changed(service("beat")), changed(service("mail"))


class Waiting(Tables):
    def lines(self, state: str, log: str, healthy_after: int) -> list[tuple[int, str]]:
        """The progress of a start that must succeed, with the second of each line."""
        clock, shown = Mock(), []
        clock.monotonic.return_value = 0

        def wait(_seconds: float) -> None:
            clock.monotonic.return_value += 1

        def probe() -> str | None:
            return "answers /health with 500" if clock.monotonic() < healthy_after else None

        def tasks(_existing: object) -> list[object]:
            status = {"State": state if probe() else "running", "ContainerStatus": {"ContainerID": "c"}}
            return [{"ID": "t", "DesiredState": "running", "Status": status}]

        results = [{"ExitCode": 1, "Output": "connecting\nhunter2 is wrong\n"}] if log else []
        details = {"State": {"Health": {"Log": results}}}
        with (
            patch.multiple(services, time=clock, tasks=tasks, start_time=lambda *_: 120, events=Mock(wait=wait)),
            patch.object(docker, "inspect", lambda _: details),
            patch.object(docker_logs, "of_task", Mock(return_value=[Line("2026-01-01T10:00:00Z", log)])),
            patch.object(symptoms, "time", clock),
            patch.object(patience, "time", clock),
            patch.object(progress, "step", lambda text: shown.append((clock.monotonic(), text))),
        ):
            services.await_tasks(WEB, deployed(WEB), False, services.Watch(probe, True))
        return [(second, text.removeprefix("shop: waiting for web, which ")) for second, text in shown]

    def test_the_cause_shows_once_and_a_slow_start_still_passes(self) -> None:
        rows = [
            ("an error", "running", "KeyError: hunter2", 110, [(3, "answers /health with 500: KeyError: ${password}")]),
            ("a slow start", "running", "loading", 110, [(9, "answers /health with 500")]),
            ("a usual start", "running", "loading", 7, []),
            ("Docker's check", "starting", "loading", 110, [(9, "fails its health check (${password} is wrong)")]),
            ("a rare check", "starting", "", 30, [(9, "has had no health check yet (a shorter `interval` brings it sooner)")]),
        ]
        self.check(self.lines, rows)

    def test_only_a_container_without_a_trusted_check_must_stay_up(self) -> None:
        def seconds(of: Service, check: object) -> int:
            clock = Mock()
            clock.monotonic.return_value = 0

            def wait(_seconds: float) -> None:
                clock.monotonic.return_value += 1

            tasks = [{"ID": "t", "DesiredState": "running", "Status": {"State": "running"}}]
            with (
                patch.multiple(services, time=clock, tasks=lambda _: tasks, node=lambda: NODE, events=Mock(wait=wait)),
                patch.object(docker, "inspect", return_value={"Config": {"Healthcheck": check}}),
            ):
                services.await_tasks(of, deployed(of), False, services.Watch(None, False))
            return clock.monotonic()

        check = {"Test": ["CMD", "ping"]}
        rows = [
            ("no check", CACHE, None, verdicts.SETTLE),
            ("a check", CACHE, check, 0),
            ("a database", replace(CACHE, server=Server("postgres")), check, verdicts.SETTLE),
        ]
        self.check(seconds, rows)

    def test_a_line_that_docker_has_cut_is_not_shown(self) -> None:
        state = {"Health": {"Log": [{"ExitCode": 1, "Output": "failed\n" * 584 + "a hunter..."}]}}
        self.assertEqual(verdicts.describe_check(state), "fails its health check (failed)")


class Workers(Tables):
    def test_which_are_updated_together(self) -> None:
        def order(planned: list[Update], available: int) -> str:
            def measure(due: list[Update]) -> list[Usage]:
                return [Usage([100 * MIB], available * MIB, update.service.name == "api") for update in due]

            steps = worker_plan.grouped(map(Deploy, planned), planned, measure)
            groups = [step.updates if isinstance(step, DeployTogether) else [step.update] for step in steps]
            return " ".join("+".join(update.service.name for update in group) for group in groups)

        mail = MAIL.service
        rows = [
            ("after all dependencies", [BEAT, changed(MIGRATE), changed(mail, needs=["migrate"])], 999, "migrate beat+mail"),
            ("a dependency", [BEAT, changed(mail, needs=["beat"])], 999, "beat mail"),
            ("a server", [BEAT, changed(service("api")), MAIL], 999, "api beat+mail"),
            ("memory for one", [BEAT, MAIL], 300, "beat mail"),
            ("a reservation", [BEAT, changed(service("mail", reservations={"memory": MIB}))], 999, "beat mail"),
            ("new", [BEAT, replace(MAIL, existing=None)], 999, "beat mail"),
            ("unchanged", [BEAT, replace(MAIL, existing=deployed(mail))], 999, "beat mail"),
            ("other storage", [BEAT, replace(MAIL, wanted=built(service("mail", mounts=[volume("v")])))], 999, "beat mail"),
            ("late", [BEAT, changed(mail, is_late=True)], 999, "beat mail"),
            ("another stack", [BEAT, changed(mail, stack="blog")], 999, "beat mail"),
        ]
        self.check(order, rows)

    def test_one_failure_fails_the_step(self) -> None:
        both, finished = threading.Barrier(2, timeout=60), []

        def update_one(update: Update, _stacks: object) -> None:
            both.wait()
            if update is BEAT:
                raise StepError("beat crashed")
            finished.append(update)

        memory = Mock(usage_of=lambda _: ("vps1", Usage([MIB], 999 * MIB, False)))
        with patch.multiple(deploy, _deploy=update_one, memory=memory, progress=Mock()):
            steps = [Switch(BEAT.service), Switch(MAIL.service)]
            self.assertRaisesRegex(StepError, "beat crashed", deploy._apply, steps, [], [BEAT, MAIL])
        self.assertEqual(finished, [MAIL])

    def test_no_further_worker_starts_after_a_failure(self) -> None:
        update_one = Mock(side_effect=StepError("beat crashed"))
        with patch.multiple(deploy, _deploy=update_one, WORKERS_AT_ONCE=1, progress=Mock()):
            self.assertRaisesRegex(StepError, "beat crashed", deploy._deploy_together, [BEAT, MAIL], [])
        update_one.assert_called_once_with(BEAT, [])


class Copies(Tables):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.verbs = []
        self.enterContext(patch.multiple(transfer, ON_DISK=self.folder, run=self.docker, require_disk=Mock()))

    def docker(self, command: list[str], _watch: object) -> None:
        self.verbs.append(command[1])
        if command[1] == "load":
            with tarfile.open(command[3]) as archive:
                return self.assertEqual(archive.getnames(), ["manifest.json", "c", "b"])
        files = {"manifest.json": b'[{"Config": "c", "Layers": ["a", "b"]}]', "c": b"{}", "a": bytes(MIB), "b": bytes(2 * MIB)}
        with tarfile.open(command[3], "w") as archive:
            for name, content in files.items():
                member = tarfile.TarInfo(name)
                member.size = len(content)
                archive.addfile(member, io.BytesIO(content))

    def test_all_nodes_fetch_at_once(self) -> None:
        both = threading.Barrier(2, timeout=60)

        def fetch(name: str, *_: object) -> Peer:
            both.wait()
            return Peer(name, "x", {"shop:1": []} if name == "vps2" else {})

        with patch.multiple(builds, _on=fetch, node=lambda: NODE, progress=Mock(), _delivered=set()):
            builds._deliver(WEB, ALL, ALL, [Peer("vps1", "x", {"shop:1": []}), Peer("vps2", "x", {}), Peer("vps3", "x", {})])
            self.assertEqual([builds.is_delivered(name, "shop:1") for name in ALL], [True, True, False])

    def test_senders_share_one_export_and_the_last_removes_it(self) -> None:
        both = threading.Barrier(2, timeout=60)
        with patch.object(peers, "write", lambda *_: both.wait()), ThreadPoolExecutor(2) as pool:
            list(pool.map(lambda skip: transfer.send("shop:1", skip, io.BytesIO(), Mock()), (0, 1)))
        self.assertEqual(self.verbs, ["save"])
        self.assertEqual({path.suffix for path in self.folder.iterdir()}, {".lock"})

    def test_the_total_is_that_of_the_missing_layers(self) -> None:
        def lines(is_older: bool) -> list[str]:
            stream, shown = io.BytesIO(), []
            transfer.send("shop:1", 1, stream, Mock())
            stream.seek(0)
            result = json.loads(stream.readline())["result"]
            with (
                patch.multiple(transfer, PACE=-1, layers=lambda _: {}, _reusable=lambda _: 1),
                patch.object(peers, "request", return_value=nullcontext(({} if is_older else result, stream))),
            ):
                transfer.fetch("shop:1", "vps1", ["a", "b"], shown.append)
            return list(filter(None, shown))[:2]

        rows = [
            ("this release", False, ["receiving 1 of 2 layers (2.0 MiB)", "2.0 MiB of 2.0 MiB so far"]),
            ("an older sender", True, ["receiving 1 of 2 layers (an unknown size)", "2.0 MiB of an unknown size so far"]),
        ]
        self.check(lines, rows)
