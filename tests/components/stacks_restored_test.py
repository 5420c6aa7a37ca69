"""How a stack starts on restored data, and when a rebuild holds it."""

import contextlib
import io
import tempfile
from dataclasses import replace
from pathlib import Path
from unittest import mock

from stacks_fixture import NODE, Tables, built, service, shop
from windlass_lib import docker
from windlass_stacks import definitions, lock
from windlass_stacks.errors import StepError
from windlass_stacks.rendered import Server
from windlass_stacks.roll import new_machine, pauses, restored, restored_plan, updates
from windlass_stacks.roll.update_plan import Update
from windlass_stacks.swarm import job_history, jobs, records, services
from windlass_stacks.swarm.spec import PAUSED

WEB, WORKER, MIGRATE = service("web", "published"), service("worker"), service("migrate", "job")
DB = replace(service("db"), server=Server("postgres"), is_main=False)


class Order(Tables):
    def test_the_jobs_run_between_what_they_need_and_the_application(self) -> None:
        search, warm = replace(service("search"), is_main=False), replace(service("warm", "job"), needs=["web"], is_late=True)
        rows = [
            ("without depends_on", [WEB, WORKER, MIGRATE, search, DB], "search db migrate web worker"),
            ("a job that needs own code", [WEB, WORKER, replace(MIGRATE, needs=["worker"])], "worker migrate web"),
            ("a job that needs the site", [WEB, warm, MIGRATE], "migrate web warm"),
            ("a service that waits for the job", [DB, MIGRATE, replace(search, needs=["migrate"])], "db migrate search"),
        ]
        self.check(lambda given: " ".join(it.name for it in restored_plan.start_order(shop(*given))), rows)


class Start(Tables):
    """Docker is simulated."""

    def setUp(self) -> None:
        self.stack, self.records, self.deployed, self.events, self.error = shop(WEB, MIGRATE, DB), {}, {}, [], None
        self.mark = Path(self.enterContext(tempfile.TemporaryDirectory()), "mark")
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        for module, name, fake in (
            *((module, "node", lambda: replace(NODE, has_restorer=True)) for module in (definitions, new_machine, updates)),
            (new_machine, "REBUILDING", self.mark),
            (updates, "REBUILDING", self.mark),
            (restored, "load", lambda _name: self.stack),
            (definitions, "load_all", lambda: [self.stack]),
            (lock, "exclusive", contextlib.nullcontext),
            (updates, "plan", lambda it: Update(it, built(it), None, "vps1")),
            (docker, "find", lambda kind, **_: list(self.deployed.values()) if kind == "services" else []),
            (services, "apply", self.apply),
            (services, "await_healthy", mock.Mock()),
            (jobs, "run_once", self.run_job),
            (records, "digest", str),
            (records, "get", lambda kind, key: self.records.get((kind, key))),
            (records, "put", lambda kind, key, value, _stack="": self.records.update({(kind, key): value})),
            (records, "drop", lambda kind, key: self.records.pop((kind, key), None)),
            (updates.progress, "journal", mock.Mock()),
        ):
            self.enterContext(mock.patch.object(module, name, fake))

    def apply(self, spec, _existing) -> None:
        self.deployed[spec["Name"]] = {"ID": spec["Name"], "Spec": spec}
        self.events += [] if PAUSED in spec["Labels"] else [spec["Name"]]

    def run_job(self, job, spec, again=False) -> None:
        self.events.append(job.name)
        if self.error:
            raise self.error
        job_history.record_finish(job, spec)

    def pause(self) -> None:
        for it in (WEB, DB):
            self.apply(pauses.paused(built(it)), None)

    def test_a_failed_job_leaves_the_stack_up_but_not_healthy(self) -> None:
        self.pause()
        self.error = StepError("exited with status 1")
        restored.start("shop", 100, only_if_held=False)
        self.assertEqual(self.events, ["shop_db", "migrate", "shop_web_vps1"])
        self.assertRaisesRegex(StepError, "stacks migrate shop", restored.require_migrated, "shop")
        self.assertEqual([problem.detail for problem in jobs.unmigrated(self.stack)], ["exited with status 1"])
        job_history.record_finish(MIGRATE, built(MIGRATE))
        restored.require_migrated("shop")
        self.assertEqual(jobs.unmigrated(self.stack), [])

    def test_after_a_rollback_the_job_runs_only_on_data_from_before_the_newer_one(self) -> None:
        for image, time in (("shop:1@sha256:aaa", 100), ("shop:2", 200)):
            with mock.patch("time.time", return_value=time):
                job_history.record_finish(MIGRATE, built(MIGRATE, image))
        for moment, expected in ((300, []), (150, ["migrate"])):
            restored.start("shop", moment, only_if_held=False)
            self.assertEqual(self.events, expected)
            restored.require_migrated("shop")

    def test_a_rebuild_starts_nothing_before_the_restore(self) -> None:
        self.mark.write_text("1 false\n")
        for it in self.stack.services:
            updates.carry_out(updates.plan(it), [self.stack])
        self.assertEqual((self.events, len(self.deployed)), ([], 2))
        self.assertRaisesRegex(StepError, "once the data is restored", new_machine._require_data, [self.stack])
        restored.start("shop", 100, only_if_held=True)
        self.assertEqual((self.events, new_machine.is_held("shop")), (["shop_db", "migrate", "shop_web_vps1"], False))

    def test_a_replaced_node_holds_and_starts_no_stack_of_its_swarm(self) -> None:
        self.mark.write_text("1 false\n")
        self.pause()
        self.assertFalse(new_machine.is_held("shop"))
        restored.start("shop", 100, only_if_held=True)
        self.assertEqual(self.events, [])
