"""Judges the orders and alerts of one fault. No I/O."""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import pairwise

# An outage has ended once no order has failed for so many seconds.
CALM = 8
# An orderly shutdown takes some seconds to reach the services.
LATEST_ONSET = 20
RESOLVED = "Resolved"
# A release that meets a reinstalled machine is refused, until the replacement has its host key.
IS_AWAY = re.compile(r"is unreachable|was not rolled out: vps\d presents an SSH host key")
ROLL_WAITS = "Waiting on "
# A new machine may take minutes to copy the shared files.
IS_HEALING = 'the check "no files wait for healing" fails'
WAS_AWAY = re.compile(r"stopped responding|was probably offline")


@dataclass(frozen=True)
class Order:
    edge: str
    began: float
    ended: float
    # Whether another node's name server listed the edge when the order began.
    was_listed: bool
    error: str


def failed_again(orders: Sequence[Order], node: str, began: float, ended: float) -> list[Order]:
    """The failures after the first outage of the other edges, and those through the node once it is back in DNS."""
    others = sorted((it for it in orders if it.edge != node and it.error), key=lambda it: it.began)
    limit = began + LATEST_ONSET
    while others and others[0].began <= limit:
        limit = max(limit, others.pop(0).ended + CALM)
    return others + [it for it in orders if it.edge == node and it.error and it.was_listed and it.began > max(ended, limit)]


def longest_gap(times: Sequence[float], began: float) -> tuple[float, float]:
    """The start and end of the longest wait for a success that began soon after the fault."""
    gaps = [(max(before, began), after) for before, after in pairwise([began, *times]) if before < began + 45 and after > began]
    return max(gaps, key=lambda gap: gap[1] - gap[0], default=(began, began))


def outage(orders: Sequence[Order], node: str, began: float, ended: float) -> float:
    """For how long the worse of the other edges acknowledged no order, or failed some."""
    late = failed_again(orders, node, began, ended)
    longest = 0.0
    for edge in {it.edge for it in orders} - {node}:
        acknowledged = [it.ended for it in orders if it.edge == edge and not it.error]
        start, end = longest_gap(acknowledged, began)
        if failed := [it for it in orders if it.edge == edge and it.error and it not in late]:
            start = min(start, max(began, failed[0].began))
            end = max(end, next((time for time in acknowledged if time > failed[-1].ended), failed[-1].ended))
        longest = max(longest, end - start)
    return longest


def false_alerts(titles: Sequence[str], node: str, sent_in_outage: int, *, is_replaced: bool, is_releasing: bool) -> list[str]:
    """Only this node had a fault, so an alert must say that it is away, or was, or that a release waits because of it."""

    def is_true(index: int, title: str) -> bool:
        # A replacement rolls out the new host key.
        if ROLL_WAITS in title and node in title and (is_releasing or is_replaced):
            return True
        if is_replaced and IS_HEALING in title:
            return True
        is_timely = WAS_AWAY.search(title) or IS_AWAY.search(title) and index < sent_in_outage
        return bool(is_timely) and set(re.findall(r"vps\d", title)) == {node}

    return [it for index, it in enumerate(titles) if RESOLVED not in it and not is_true(index, it)]


def are_resolved(titles: Sequence[str]) -> bool:
    """Most recoveries have their own words, so they are counted. A changed alert is still the same one."""
    about_reach = [it for it in titles if "reachable" in it]
    if about_reach and RESOLVED not in about_reach[-1]:
        return False
    openings = [it for it in titles if not re.search(rf"{RESOLVED}|Changed: |No longer urgent: |was probably offline", it)]
    return len(openings) <= sum(RESOLVED in it for it in titles)
