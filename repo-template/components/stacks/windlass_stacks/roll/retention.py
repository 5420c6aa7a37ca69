"""Decides which images, records and networks can go, and which a rollback still needs. No I/O."""

import json
from collections import Counter
from datetime import datetime, timedelta

from windlass_lib.docker import Json

from ..definitions import Stack
from ..swarm.records import STACK, VALUE

# For each stack: how many pinned tags and finished jobs the swarm remembers.
REMEMBERED = 50
LOGS_KEPT = timedelta(days=7)
# For each stack the image lists of its last releases, the newest first.
History = dict[str, list[list[str]]]


def next_history(history: History, stacks: list[Stack], keep: int, is_rollback: bool) -> History:
    current = {stack.name: sorted({service.compose.image for service in stack.services}) for stack in stacks}
    result: History = {}
    for name in [*history, *current]:
        releases, images = history.get(name, []), current.get(name, [])
        # A release that failed must not push a good one out. A removed stack ages with every release.
        if releases[:1] != [images] or not images:
            releases = [images, *(releases[1:] if is_rollback else releases)]
        result[name] = releases[: keep + 1]
    return {name: releases for name, releases in result.items() if any(releases)}


def unused_images(pins: dict[str, str], history: History, is_rollback: bool) -> list[str]:
    if is_rollback:
        return []
    wanted = {image for releases in history.values() for images in releases for image in images}
    # Removing a repository's last tag removes its digests too, and with them an image that another tag was pinned to.
    wanted_digests = {pins.get(image) for image in wanted}
    return [image for image, digest in pins.items() if digest not in wanted_digests]


def outdated_records(newest_first: list[Json], stacks: list[Stack], in_use: set[str]) -> list[Json]:
    """Of the records of one kind. `in_use` has the names of records that must stay."""
    names = {stack.name for stack in stacks}
    seen: Counter[str] = Counter()
    outdated = []
    for record in newest_first:
        owner = record["Spec"]["Labels"][STACK]
        seen[owner] += 1
        is_remembered = owner in names and seen[owner] <= REMEMBERED
        if not is_remembered and record["Spec"]["Name"] not in in_use:
            outdated.append(record)
    return outdated


def outdated_logs(logs: list[Json], stacks: list[Stack], now: datetime) -> list[Json]:
    """A job may run only once a year, so its logs stay while it is defined."""
    jobs = {(job.stack, job.name) for stack in stacks for job in stack.services if job.kind in ("job", "scheduled")}
    old = [(log, log["Spec"]["Labels"]) for log in logs if now - datetime.fromisoformat(log["UpdatedAt"]) > LOGS_KEPT]
    return [log for log, labels in old if (labels[STACK], json.loads(labels[VALUE])["service"]) not in jobs]


def unused_networks(networks: list[Json], stacks: list[Stack]) -> list[Json]:
    wanted = {network.name for stack in stacks for service in stack.services for network in service.compose.networks}
    return [network for network in networks if network["Name"] not in wanted]
