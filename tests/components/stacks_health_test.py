"""When an update has succeeded or failed, and when an instance is drained."""

from dataclasses import replace

from stacks_fixture import Tables
from windlass_lib.docker import Json
from windlass_stacks.handover import drain_plan
from windlass_stacks.swarm import spec, verdicts
from windlass_stacks.swarm.verdicts import Progress, Verdict

STARTING = Progress(wanted=1, up=0, crashes=0, stable_for=0, has_probe=False, probe_fails=False, is_new=False, is_late=False)
CRASH = "task: non-zero exit (3)"


def task(state: str, error: str = "", code: int = 0) -> Json:
    status = {"State": state, "Err": error, "ContainerStatus": {"ExitCode": code}}
    return {"Status": status, "Spec": {"ContainerSpec": {"Labels": {spec.STACK: "shop"}}}}


class Verdicts(Tables):
    def test_updates(self) -> None:
        probed = {"up": 1, "has_probe": True}
        crashed = probed | {"probe_fails": True, "is_late": True, "is_new": True, "crashes": 3}
        rows = [
            ("starting", {}, Verdict.UNDECIDED),
            ("never started", {"is_late": True}, Verdict.TASKS_FAILED),
            ("the probe passes", probed, Verdict.HEALTHY),
            ("the probe passes at the deadline", probed | {"is_late": True}, Verdict.HEALTHY),
            ("the probe fails", probed | {"probe_fails": True, "stable_for": 60}, Verdict.UNDECIDED),
            ("the probe fails at the deadline", probed | {"probe_fails": True, "is_late": True}, Verdict.PROBE_FAILED),
            ("without a probe, just started", {"up": 1, "stable_for": 2.9}, Verdict.UNDECIDED),
            ("without a probe, settled", {"up": 1, "stable_for": 3}, Verdict.HEALTHY),
            ("a replica is missing", {"wanted": 2, "up": 1, "stable_for": 60}, Verdict.UNDECIDED),
            ("no replica is wanted", {"wanted": 0}, Verdict.HEALTHY),
            ("one crash", {"crashes": 1}, Verdict.UNDECIDED),
            ("two crashes", {"crashes": 2}, Verdict.TASKS_FAILED),
            ("a new service may crash", {"crashes": 9, "is_new": True}, Verdict.UNDECIDED),
            ("the deadline falls between two crashes", crashed | {"stable_for": 1}, Verdict.TASKS_FAILED),
            ("it stopped crashing, but fails its probe", crashed | {"stable_for": 60}, Verdict.PROBE_FAILED),
            ("until the deadline", {"crashes": 9, "is_new": True, "is_late": True}, Verdict.TASKS_FAILED),
        ]
        self.check(lambda facts: verdicts.of_update(replace(STARTING, **facts)), rows)

    def test_which_task_is_up(self) -> None:
        rows = [
            ("running", task("running") | {"DesiredState": "running"}, True),
            ("its health check has not passed", task("starting") | {"DesiredState": "running"}, False),
            ("being replaced", task("running") | {"DesiredState": "shutdown"}, False),
        ]
        self.check(verdicts.is_up, rows)

    def test_recoveries(self) -> None:
        rows = [
            ("PostgreSQL", ["LOG:  redo in progress, elapsed time: 10.00 s, current LSN: 0/5"], True, True),
            ("MariaDB", ["[Note] InnoDB: To recover: 1200 pages"], True, True),
            ("no proof of progress", ["FATAL:  the database system is starting up"], False, True),
            ("and not for ever", ["FATAL:  the database system is starting up"], True, False),
            ("a wrong health check", ['FATAL:  role "root" does not exist'], False, False),
        ]
        self.check(verdicts.reports_recovery, rows)

    def test_statuses(self) -> None:
        rows = [
            ("listed", 302, [200, 302], True),
            ("between the listed", 301, [200, 302], False),
            ("the start of a range", 200, ["200-399"], True),
            ("the end of a range", 399, ["200-399"], True),
            ("beyond a range", 400, ["200-399"], False),
        ]
        self.check(verdicts.is_accepted, rows)

    def test_reasons(self) -> None:
        no_marker = task("rejected", "bind source path does not exist: /var/lib/windlass-stacks/data-is-here/shop")
        new_machine = "does not start on a new machine. Restore its volumes, then run `windlass run stacks moved shop`"
        rows = [
            ("a crash", [task("failed", CRASH, 3)], 0, 1, "exited with status 3"),
            ("a regular end", [task("complete")], 0, 1, "exited with status 0"),
            ("unhealthy", [task("failed", f"{CRASH}: unhealthy", 3)], 0, 1, f"is failed: {CRASH}: unhealthy"),
            ("a new machine", [no_marker], 0, 1, new_machine),
            ("the crash, not the restart", [task("failed", CRASH, 3), task("starting")], 0, 1, "exited with status 3"),
            ("replicas", [task("running"), task("pending", "no node")], 1, 2, "is pending: no node (1 of 2 replicas run)"),
            ("no task", [], 0, 1, "has no task"),
        ]
        self.check(verdicts.describe_shortfall, rows)


class Draining(Tables):
    def test_when_requests_have_ended(self) -> None:
        def connection(sent: int, received: int, queues: str = "0 0") -> str:
            return f"{queues} 172.18.0.3:8000 10.0.0.1:40000 cubic lastsnd:{sent} lastrcv:{received}"

        idle = connection(2000, 2010)
        rows = [
            ("no connection", [], False, True),
            ("an edge may reuse an idle connection", [idle], False, False),
            ("the edges have noticed", [idle], True, True),
            ("a request awaits its response", [idle, connection(9000, 5000)], True, False),
            ("a response is being streamed", [connection(1999, 5000)], True, False),
            ("a first request", [f"{connection(9000, 9000)} bytes_received:80"], True, False),
            ("answered at once", [f"{connection(9000, 9000)} bytes_sent:9 bytes_received:80"], True, True),
            ("a slow client", [connection(2000, 2010, "0 512")], True, False),
        ]
        self.check(drain_plan.is_clear, rows)

    def test_rules(self) -> None:
        def restore(*lines: str) -> str:
            return "\n".join(["*filter", ":WINDLASS-DRAIN - [0:0]", *lines, "COMMIT\n"])

        exempt = "-A WINDLASS-DRAIN -s 127.0.0.2 -j RETURN"
        reject = "-A WINDLASS-DRAIN -p tcp -m conntrack --ctorigdstport 9001 -j REJECT --reject-with tcp-reset"
        hook = "-I INPUT -p tcp --syn -j WINDLASS-DRAIN"
        docker_hook = "-I DOCKER-USER -p tcp --syn -m conntrack --ctstate DNAT -j WINDLASS-DRAIN"
        fresh = ["-P INPUT ACCEPT"]
        closed = [*fresh, "-N WINDLASS-DRAIN", "-A INPUT -p tcp -j WINDLASS-DRAIN", reject]
        rows = [
            ("the probe passes", [*fresh, "-N DOCKER-USER"], {9001}, "127.0.0.2", restore(exempt, reject, hook, docker_hook)),
            ("only chains that exist", fresh, {9001}, None, restore(reject, hook)),
            ("closed already", closed, {9001}, None, None),
            ("reopened, without a second hook", closed, set(), None, restore()),
            ("a kernel without IPv6", [], {9001}, None, None),
        ]
        self.check(drain_plan.rules, rows)
