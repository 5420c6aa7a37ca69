"""Decides which of Docker's events are crashes, and for how long they make a service unhealthy. No I/O."""

from collections.abc import Collection
from dataclasses import dataclass, field
from enum import StrEnum, auto
from signal import SIGHUP, SIGKILL, SIGUSR1, SIGUSR2
from statistics import median_low

HOUR = 3600
REMEMBERED = 6 * HOUR
# For each service.
MOST_REMEMBERED = 1000
# So many crashes are a loop. It has ended once it has missed QUIET_ROUNDS of them.
LOOP = 3
QUIET_ROUNDS = 6
# After so many crashes, a loop is more than a wait for another service's restart.
LASTING = 5
# Seconds that Swarm takes to replace a container.
RESTART = 5
# Docker may report one kill several times within these seconds.
SAME_KILL = 2
# Swarm begins with the container's stop signal, which is none of these.
NOT_STOPPING = {str(int(number)) for number in (SIGHUP, SIGKILL, SIGUSR1, SIGUSR2)}


class Kind(StrEnum):
    EXIT = auto()
    UNHEALTHY = auto()
    # Of any process in the container, which may keep running.
    MEMORY = auto()


@dataclass(frozen=True)
class Crash:
    kind: Kind
    time: float
    container: str
    task: str
    # Seconds since the container started.
    uptime: float


@dataclass
class Containers:
    """Tells a crash from a container that was asked to stop."""

    stopping: set[str] = field(default_factory=set)
    unhealthy: set[str] = field(default_factory=set)

    def judge(self, container: str, action: str, signal: str = "") -> Kind | None:
        match action:
            case "oom":
                return Kind.MEMORY
            case "kill" if signal not in NOT_STOPPING:
                self.stopping.add(container)
            case "health_status: unhealthy" if container not in self.stopping:
                self.unhealthy.add(container)
            case "die":
                kind = None if container in self.stopping else Kind.EXIT
                if container in self.unhealthy:
                    kind = Kind.UNHEALTHY
                self.stopping.discard(container)
                self.unhealthy.discard(container)
                return kind
        return None


def with_crash(known: dict[str, list[Crash]], name: str, new: Crash) -> dict[str, list[Crash]]:
    crashes = known.get(name, [])
    if any((old.kind, old.container) == (new.kind, new.container) and new.time - old.time < SAME_KILL for old in crashes):
        return known
    recent = {other: found for other, found in known.items() if new.time - found[-1].time < REMEMBERED}
    return recent | {name: [*crashes, new][-MOST_REMEMBERED:]}


def unsettled(crashes: list[Crash], now: float, verified: float, running: Collection[str]) -> list[Crash]:
    """At the time `verified`, a roll or restart found the service healthy. That settles all containers that had ended."""
    recent = [crash for crash in crashes if now - crash.time < REMEMBERED]
    return [crash for crash in recent if crash.time > verified or crash.container in running]


def ongoing(crashes: list[Crash], now: float, verified: float = 0, running: Collection[str] = ()) -> list[Crash]:
    """The crashes to report, also while the container is up between two of them."""
    recent = unsettled(crashes, now, verified, running)
    kills = [crash for crash in recent if crash.kind is Kind.MEMORY]
    if kills and now - kills[-1].time < HOUR:
        return kills
    ends = [crash for crash in recent if crash.kind is not Kind.MEMORY]
    if len(ends) < LOOP:
        return []
    # A quick loop, such as while a database was down, is soon known to be over. A slow loop is not.
    return ends if now - ends[-1].time < min(QUIET_ROUNDS * _period(ends), 3 * HOUR) else []


@dataclass(frozen=True)
class Release:
    """What a service runs during a roll."""

    roll_began: float
    # When the service was last found healthy, and when the last of the databases and services that it needs was.
    healthy: float
    providers_healthy: float
    # Those of its current specification.
    tasks: Collection[str]


def of_release(crashes: list[Crash], release: Release) -> Crash | None:
    """The first crash that speaks against the release. A container that started before its database may give up on it."""
    if release.healthy < release.roll_began:
        return None
    ends = (crash for crash in crashes if crash.kind is not Kind.MEMORY and crash.task in release.tasks)
    late = (crash for crash in ends if crash.time > release.healthy)
    return next((crash for crash in late if crash.time - crash.uptime >= release.providers_healthy), None)


def _period(crashes: list[Crash]) -> float:
    return median_low(crash.uptime for crash in crashes[-10:]) + RESTART


def is_lasting(crashes: list[Crash], now: float) -> bool:
    """Whether the loop has gone on for a while, and shows no sign of ending."""
    period = _period(crashes)
    return len(crashes) >= LASTING and now - crashes[-1].time < 2 * period and now - crashes[-LASTING].time < 3 * LASTING * period


def describe(crashes: list[Crash]) -> str:
    verb = {Kind.EXIT: "crashed", Kind.UNHEALTHY: "was restarted by its health check", Kind.MEMORY: "ran out of memory"}
    return verb[crashes[-1].kind] + (f" {len(crashes)} times" if len(crashes) > 1 else "")
