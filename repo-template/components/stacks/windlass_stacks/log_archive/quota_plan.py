"""Decides which of a node's log files and former secrets are deleted, and words what is missing since. No I/O."""

import heapq
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum, auto

# For each service.
MOST_GAPS = 20
# Nanoseconds. Gaps that are closer together are reported as one.
ADJACENT = 60 * 10**9
# Nanoseconds. Swarm can start a container of the former release until the roll has ended on all nodes.
LONGEST_ROLL = 86400 * 10**9


@dataclass(frozen=True)
class LogFile:
    path: str
    service: str
    size: int
    # Nanoseconds since 1970.
    modified: int


class Loss(StrEnum):
    QUOTA = auto()
    # Docker rotated the lines away before they were linked.
    FLOOD = auto()


@dataclass(frozen=True)
class Gap:
    """A period whose lines are missing, in nanoseconds since 1970."""

    start: int
    end: int
    loss: Loss

    def reason(self) -> str:
        if self.loss == Loss.QUOTA:
            return "the application's logs exceeded their share of `log_space`"
        return "the container logged faster than its files could be kept"


@dataclass(frozen=True)
class KnownSecret:
    name: str
    # When this node first found that the stack does not have it, in nanoseconds since 1970; otherwise 0.
    retired: int = 0
    # Whether the other nodes have been told.
    is_shared: bool = False


def with_secrets(
    known: Mapping[str, KnownSecret], current: Mapping[str, str], shared: Mapping[str, str], now: int
) -> dict[str, KnownSecret]:
    """All are by value. `current` and `shared` have names: of the stack's secrets, and of those that all nodes now know."""
    result = {value: replace(secret, retired=secret.retired or now) for value, secret in known.items()}
    result |= {value: KnownSecret(name, now, is_shared=True) for value, name in shared.items()}
    return result | {value: KnownSecret(name, 0, value in result and result[value].is_shared) for value, name in current.items()}


def needed_secrets(known: Mapping[str, KnownSecret], oldest: int, first_created: int | None) -> dict[str, KnownSecret]:
    """Lines from before `oldest` have expired. `first_created` is the time of the oldest container that has a log file."""
    limit = oldest if first_created is None else min(oldest, first_created - LONGEST_ROLL)
    return {value: secret for value, secret in known.items() if not secret.retired or secret.retired >= limit}


def share(configured: int, disk_size: int, free: int, used: int, stacks: int) -> int:
    """The bytes for one stack. Shares are fixed, so that a flood displaces no other stack's lines."""
    # On a disk that fills up, the logs yield.
    return min(configured or disk_size // 10, (free + used) // 2) // max(stacks, 1)


def prune_interval(last_seconds: float, is_flooded: bool) -> float:
    """Seconds. Pruning looks at every file, so the time that it last took limits how often it runs."""
    return max(1, 20 * last_seconds) if is_flooded else max(30, 500 * last_seconds)


def excess(files: Sequence[LogFile], allowed: int) -> list[LogFile]:
    """The oldest files of the stack's noisiest services, until the rest fits."""
    by_service: dict[str, list[LogFile]] = defaultdict(list)
    for file in sorted(files, key=lambda file: -file.modified):
        by_service[file.service].append(file)
    largest = [(-sum(file.size for file in own), service) for service, own in by_service.items()]
    heapq.heapify(largest)
    total, deleted = sum(file.size for file in files), []
    while total > allowed:
        negated, service = heapq.heappop(largest)
        file = by_service[service].pop()
        deleted.append(file)
        total -= file.size
        if by_service[service]:
            heapq.heappush(largest, (negated + file.size, service))
    return deleted


def with_gaps(known: Sequence[Gap], new: Sequence[Gap], oldest: int) -> list[Gap]:
    """The gaps that end after `oldest`. If there are too many, the earliest become one."""
    merged: list[Gap] = []
    for gap in sorted((gap for gap in (*known, *new) if gap.end >= oldest), key=lambda gap: gap.start):
        # The quota deletes a service's oldest file, so nothing before its end is left.
        if merged and (gap.start - merged[-1].end < ADJACENT or gap.loss == Loss.QUOTA):
            loss = gap.loss if gap.end >= merged[-1].end else merged[-1].loss
            merged[-1] = Gap(merged[-1].start, max(merged[-1].end, gap.end), loss)
        else:
            merged.append(gap)
    if len(merged) > MOST_GAPS:
        merged[: -MOST_GAPS + 1] = [replace(merged[-MOST_GAPS], start=merged[0].start)]
    return merged
