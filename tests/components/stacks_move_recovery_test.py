"""The task `move` with a failure at each of its steps, in a simulated swarm whose services keep writing."""

import contextlib
import copy
import io
import json
import os
import time
import unittest
from dataclasses import replace
from unittest import mock

from stacks_fixture import ALL, NODE, Tables, bind, built, service, shop, volume
from windlass_lib import docker
from windlass_stacks import definitions, lock
from windlass_stacks.errors import StepError
from windlass_stacks.move import activity, folders, guard, move, plan as move_plan, redirect_plan, starts
from windlass_stacks.move.plan import Location, Move, State
from windlass_stacks.move.steps_plan import Pass
from windlass_stacks.roll import manual, pauses
from windlass_stacks.roll.update_plan import Update
from windlass_stacks.status import health
from windlass_stacks.storage import guard as storage_guard
from windlass_stacks.swarm import records, services, spec

SHARING = replace(NODE, sharing=ALL)
UPLOADS, SHARED = volume("shop_uploads"), volume("shop/uploads", type="shared")


def web(nodes, *mounts):
    return service("web", "published", nodes, mounts=list(mounts))


LOCAL, SPREAD = web(["vps1"], UPLOADS), web(ALL, SHARED)
ELSEWHERE, RENAMED = web(["vps2"], UPLOADS), web(["vps1"], volume("shop_files"))


class Swarm:
    """Has the guards and the steps of the product. Docker, rsync and the roll's order are simulated."""

    def __init__(self, contexts, release):
        self.release = self.commit = release
        self.deployed, self.records, self.data, self.staged, self.acknowledged = {}, {}, {}, {}, []
        self.roll_fails = self.is_shared_broken = False
        self.runs = self.rolls = 0
        self.dies = ""
        for module, name, fake in self.fakes():
            contexts.enter_context(mock.patch.object(module, name, fake))
        contexts.enter_context(mock.patch.dict(os.environ))
        self.deploy(release)

    def fakes(self):
        def nothing(*_arguments, **_options):
            return []

        yield from ((module, "node", lambda: SHARING) for module in (definitions, guard, move, starts))
        yield from ((move.writers, name, nothing) for name in ("describe", "await_jobs", "end"))
        yield from ((module, "tell", nothing) for module in (move, starts))
        yield from ((pauses, name, nothing) for name in ("await_stop", "await_edges"))
        yield from ((storage_guard, "unsaved", nothing), (health, "sites_of", nothing))
        yield lock, "exclusive", contextlib.nullcontext
        yield folders, "claimed", lambda *_arguments, **_options: contextlib.nullcontext()
        yield folders, "place", lambda it: self.data.update({it.target: self.staged.pop(it.target)})
        yield move, "_copy", self.copy
        yield move, "load", lambda _name: shop(self.release)
        yield starts, "load_all", lambda: [shop(self.release)]
        yield manual, "restart", lambda *_names: self.deploy(self.release)
        yield docker, "find", self.find
        yield services, "apply", lambda wanted, _existing: self.deployed.update({wanted["Name"]: copy.deepcopy(wanted)})
        yield services, "stop", lambda existing: services.apply(existing["Spec"], existing)
        yield services, "deployed", self.existing
        yield services, "ready_nodes", lambda: dict(zip(ALL, ALL, strict=True))
        yield services, "await_healthy", self.await_healthy
        yield records, "name_of", lambda kind, key: f"{kind} {key}"
        yield records, "get", lambda kind, key: self.records.get((kind, key))
        yield records, "put", lambda kind, key, value, _stack="": self.records.update({(kind, key): value})
        yield records, "drop", lambda kind, key: self.records.pop((kind, key), None)
        yield records, "newest_first", self.of_kind

    def of_kind(self, kind):
        return [{"Spec": {"Labels": {records.VALUE: value}}} for key, value in self.records.items() if key[0] == kind]

    def existing(self, name):
        return {"ID": name, "Spec": copy.deepcopy(self.deployed[name])} if name in self.deployed else None

    def find(self, kind, label="", **_filters):
        return [self.existing(name) for name, found in self.deployed.items() if kind == "services" and label in found["Labels"]]

    def copy(self, _verb, step, moved):
        if step in (Pass.COPY, Pass.FILES):
            self.staged[moved.target] = list(self.data.get(moved.source, []))

    def await_healthy(self, *_arguments):
        if self.is_shared_broken and any(not place.node for place in self.serving()):
            raise StepError("web crashed")

    def serving(self):
        return [move_plan.locations(found)["/data"] for found in self.deployed.values() if not spec.is_stopped(found)]

    def write(self):
        for place in self.serving():
            self.acknowledged.append(len(self.acknowledged))
            self.data.setdefault(place, []).append(self.acknowledged[-1])

    def updates(self, release):
        for name in release.nodes:
            wanted = spec.build(release, "shop:1", name, spec.Context(SHARING, [], []))
            wanted["Labels"][spec.DIGEST] = repr(release.compose)
            existing = self.existing(wanted["Name"])
            if not existing or existing["Spec"]["Labels"].get(spec.DIGEST) != wanted["Labels"][spec.DIGEST]:
                yield Update(release, guard.redirected(wanted), existing, name, list(self.deployed.values()), [wanted])

    def deploy(self, release, is_rollback=False):
        with mock.patch.dict(os.environ, {"WINDLASS_ROLLBACK": "yes" if is_rollback else ""}):
            for update in list(self.updates(release)):
                with contextlib.suppress(*([StepError] if is_rollback else [])):
                    if not (is_rollback and update.existing and spec.is_stopped(update.existing["Spec"])):
                        guard.before_start(update)
                        services.apply(update.wanted, update.existing)
        self.deployed = {name: found for name, found in self.deployed.items() if found["Labels"][spec.NODE] in release.nodes}

    def roll(self):
        """Is refused until the copy is complete. A failure comes after the new containers have written."""
        self.rolls += 1
        guard.forget_unsettled()
        settled = {known.key for known in guard.known()}
        needed = move_plan.needed(list(self.updates(self.commit)), list(self.deployed.values()), guard.known())
        for missing in (it for it in needed if it.key not in settled):
            guard.save(missing)
            raise StepError("refused")
        self.deploy(self.commit)
        self.write()
        if self.roll_fails:
            self.deploy(self.release, is_rollback=True)
            raise StepError("rolled back")
        self.release = self.commit

    def push(self, commit):
        self.commit = commit
        with contextlib.suppress(StepError):
            self.roll()

    def step(self, step):
        if step.get("retry"):
            return self.roll()
        os.environ["WINDLASS_STEP"] = step["value"]
        with mock.patch("sys.stdin", io.StringIO()):
            return move.step(is_input="peer" in step)

    def move(self, share="", breaks_at=None, is_killed=False):
        """As Windlass runs a plan. Twice `breaks_at` is before a step, and one more after it. Returns the last error."""
        self.runs += 1
        os.environ["WINDLASS_RUN"] = str(self.runs)
        with contextlib.redirect_stdout(io.StringIO()) as printed:
            move.plan("shop", share)
        (group,) = json.loads(printed.getvalue())["groups"]
        self.length = len(group["prepare"] + group["run"])
        for index, step in enumerate(group["prepare"] + group["run"]):
            try:
                self.write()
                if breaks_at != 2 * index:
                    self.step(step)
                if breaks_at in (2 * index, 2 * index + 1):
                    raise StepError("broken")
            except StepError as error:
                return str(error) if is_killed or index < len(group["prepare"]) else self.recover(group["recover"]) or str(error)
        return ""

    def recover(self, steps):
        for step in steps:
            try:
                self.write()
                if [self.dies] in (step["nodes"], step.get("peer", {}).get("nodes")):
                    raise StepError(f"{self.dies} is unreachable")
                self.step(step)
            except StepError as error:
                return str(error)
            except SystemExit:
                break
        return ""


# The deployed release, the commit, and the volumes that are moved before it is pushed.
STORIES = {
    "shared as planned": (LOCAL, SPREAD, "uploads"),
    "shared after a refusal": (LOCAL, SPREAD, ""),
    "renamed": (LOCAL, RENAMED, ""),
    "to another node": (LOCAL, ELSEWHERE, ""),
    "back to one node": (SPREAD, LOCAL, ""),
}


class Recoveries(unittest.TestCase):
    @contextlib.contextmanager
    def story(self, name, **details):
        release, commit, share = STORIES[name]
        with self.subTest(name, **details), contextlib.ExitStack() as contexts:
            swarm = Swarm(contexts, release)
            swarm.write()
            if not share:
                swarm.push(commit)
            yield swarm, commit, share

    def assert_serves_every_write(self, swarm):
        swarm.write()
        self.assertEqual(len(swarm.serving()), len(swarm.release.nodes))
        for place in swarm.serving():
            self.assertEqual(swarm.data[place], swarm.acknowledged)

    def complete(self, swarm, commit, share):
        """As an owner who repeats the command."""
        swarm.roll_fails = False
        if share:
            self.assertEqual(swarm.move(share), "")
            swarm.push(commit)
        elif swarm.release != commit:
            swarm.push(commit)
            if swarm.release != commit:
                self.assertEqual(swarm.move(), "")
        self.assertEqual(swarm.release, commit)
        self.assertFalse(any(map(move_plan.redirections, swarm.deployed.values())))
        self.assert_serves_every_write(swarm)

    def breaks(self):
        """Each story with each point at which it can break. Only the last points follow a roll."""
        for name in STORIES:
            with self.story(name) as (swarm, _, share):
                self.assertEqual(swarm.move(share), "")
            points = range(2 * swarm.length)
            yield from ((name, point, False) for point in points)
            yield from ((name, point, True) for point in points[-3:] if not share)

    def test_the_site_serves_after_a_failure_at_any_step(self):
        for name, point, roll_fails in self.breaks():
            with self.story(name, point=point, roll_fails=roll_fails) as (swarm, commit, share):
                swarm.roll_fails = roll_fails
                self.assertEqual(swarm.move(share, point), "rolled back" if roll_fails else "broken")
                self.assert_serves_every_write(swarm)
                self.complete(swarm, commit, share)

    def test_one_command_starts_the_site_after_the_task_was_killed(self):
        for name, point, roll_fails in self.breaks():
            with self.story(name, point=point, roll_fails=roll_fails) as (swarm, commit, share):
                swarm.roll_fails = roll_fails
                swarm.move(share, point, is_killed=True)
                if starts.stopped({"shop"}):
                    swarm.move()
                self.assert_serves_every_write(swarm)
                self.complete(swarm, commit, share)

    def test_the_source_serves_again_if_the_target_dies_in_the_final_copy(self):
        for planner in ("vps1", "vps2"):
            with self.story("to another node", planner=planner) as (swarm, _, _):
                swarm.dies = "vps2"
                with mock.patch.object(move, "node", return_value=replace(SHARING, name=planner)):
                    self.assertEqual(swarm.move(breaks_at=9), "broken")
                self.assert_serves_every_write(swarm)

    def test_a_planned_move_takes_one_roll(self):
        with self.story("shared as planned") as (swarm, commit, share):
            self.complete(swarm, commit, share)
            self.assertEqual(swarm.rolls, 1)

    def test_after_a_failed_roll_the_data_stays_shared_until_the_commit_is_reverted(self):
        for point in range(30):
            with self.story("shared as planned", point=point) as (swarm, commit, share):
                swarm.move(share)
                swarm.roll_fails = True
                swarm.push(commit)
                self.assertEqual(swarm.move(), "rolled back")
                self.assertEqual(swarm.serving(), [Location("", "/srv/shared/shop/uploads")])
                swarm.roll_fails, swarm.commit = False, LOCAL
                swarm.move(breaks_at=point)
                self.assert_serves_every_write(swarm)
                if starts.stale():
                    self.assertEqual(swarm.move(), "")
                self.complete(swarm, LOCAL, "")

    def test_releases_continue_on_the_copy_and_it_can_move_on(self):
        with self.story("shared as planned") as (swarm, _, share):
            swarm.move(share)
            swarm.push(release := service("web", "published", ["vps1"], mounts=[UPLOADS], image="shop:2"))
            self.assertEqual(swarm.release, release)
            self.assert_serves_every_write(swarm)
            swarm.push(ELSEWHERE)
            swarm.roll_fails = True
            self.assertEqual(swarm.move(), "rolled back")
            self.assert_serves_every_write(swarm)

    def test_a_new_service_cannot_use_the_old_volume_while_the_others_run_on_the_copy(self):
        with self.story("shared as planned") as (swarm, _, share):
            swarm.move(share)
            worker = service("worker", nodes=["vps1"], mounts=[UPLOADS], pinned=True)
            wanted, redirected = built(worker), list(swarm.deployed.values())

            def refused(previous, others):
                update = Update(worker, wanted, None, "vps1", previous, [wanted, *others])
                return [refusal.problem for refusal in guard.review([update], [])]

            self.assertRegex(refused([], redirected)[0], "^worker would start with outdated data in the volume shop_uploads")
            self.assertEqual(refused([wanted], redirected), [], "it has stayed with the source")
            self.assertEqual(refused([], [built(SPREAD)]), [], "the release names the copy")

    def test_the_data_returns_if_the_services_fail_on_the_shared_folder(self):
        with self.story("shared as planned") as (swarm, _, share):
            swarm.is_shared_broken = True
            self.assertIn("do not work", swarm.move(share))
            self.assertEqual(swarm.serving(), [Location("vps1", "shop_uploads")])
            self.assert_serves_every_write(swarm)

    def test_a_site_that_cannot_start_is_reported_as_down(self):
        with self.story("to another node") as (swarm, _, _):
            swarm.roll_fails = True
            with mock.patch.object(starts, "turn_back"):
                self.assertRegex(swarm.move(), "^shop is DOWN.*`windlass run stacks move shop`$")
            self.assertFalse(activity.is_under_way("shop"))

    def test_a_stop_is_planned_only_while_the_task_runs(self):
        with self.story("renamed") as (swarm, _, share):
            swarm.move(share, breaks_at=5)
            self.assertFalse(activity.is_under_way("shop"))
            swarm.move(share, breaks_at=9, is_killed=True)
            self.assertEqual([activity.is_under_way(name) for name in ("shop", "blog")], [True, False])
            with mock.patch("time.time", return_value=time.time() + activity.LIFETIME):
                self.assertFalse(activity.is_under_way("shop"))

    def test_a_shared_stack_raises_no_alert_while_the_next_is_copied(self):
        with self.story("shared as planned") as (swarm, _, share):
            with activity.announced(["blog"]):
                began = time.time()
            with mock.patch("time.time", return_value=began + activity.LIFETIME - 1):
                swarm.move(share, breaks_at=5)
            with mock.patch.object(docker, "find", return_value=[{"Labels": {spec.STACK: "blog", spec.SERVICE: "web"}}]):
                for lifetimes, alerts in ((1.5, 0), (2, 1)):
                    with mock.patch("time.time", return_value=began + lifetimes * activity.LIFETIME):
                        self.assertEqual(len(activity.unfinished("blog")), alerts)


class Redirections(Tables):
    def test_which_copy_a_release_reaches(self):
        def reached(mount, source, target, sharing=ALL):
            moved = Move(Location("vps1", source), Location(*target), (("shop", "web"),), State.USED)
            found = redirect_plan.redirected(built(web(["vps1"], mount)), [moved], replace(NODE, sharing=sharing))
            return move_plan.locations(found)["/data"].path

        self.check(
            reached,
            [
                ("the shared folder", UPLOADS, "shop_uploads", ("", "/srv/shared/a"), "/srv/shared/a"),
                ("not without GlusterFS", UPLOADS, "shop_uploads", ("", "/srv/shared/a"), ["vps2"], "shop_uploads"),
                ("not another node", UPLOADS, "shop_uploads", ("vps2", "b"), "shop_uploads"),
                ("a part of a folder", bind("/d/e"), "/d", ("vps1", "/f"), "/f/e"),
                ("no part of a volume", bind("/d/e"), "/d", ("vps1", "b"), "/d/e"),
            ],
        )

    def test_volumes_that_cannot_be_shared(self):
        database = service("db", nodes=["vps1"], mounts=[volume("shop_uploads", "/var/lib/mysql")])
        for defined, key, node, words in (
            (LOCAL, "other", SHARING, "has no volume other"),
            (database, "uploads", SHARING, "has a database"),
            (LOCAL, "uploads", NODE, "role gluster"),
        ):
            self.assertRaisesRegex(StepError, words, redirect_plan.to_shared, shop(defined), key, node)
        self.assertIsNone(redirect_plan.to_shared(shop(SPREAD), "uploads", SHARING))
