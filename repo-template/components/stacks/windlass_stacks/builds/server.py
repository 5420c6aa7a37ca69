"""Answers one request of another node. systemd starts it for each connection, which is its standard input."""

import json
import socket
import time
from dataclasses import asdict
from io import BufferedRWPair

from ..diagnosis import data
from ..errors import RetryLater, StepError
from ..handover import handover, memory
from ..images import facts as image_facts, prefetch
from ..keep import alerts, layer, saved
from ..log_archive import archive, search
from ..log_archive.search_plan import Query
from ..one_off import containers as one_off
from ..rendered import parse
from ..status import usage
from ..trial.plan import Order
from . import builds, peers as build_peers, transfer as build_transfer

# Seconds between two signs of life. When one cannot be sent, the other node has given up, and the work ends.
HEARTBEAT = 2


def serve() -> None:
    with build_peers.secured(socket.socket(fileno=0), is_server=True) as stream:
        try:
            _answer(stream)
        except (StepError, OSError) as error:
            output = list(error.output) if isinstance(error, StepError) else []
            build_peers.write(stream, {"error": str(error), "output": output, "retry": isinstance(error, RetryLater)})


def _answer(stream: BufferedRWPair) -> None:
    sent = time.monotonic()

    def report(text: str) -> None:
        nonlocal sent
        if text or time.monotonic() - sent > HEARTBEAT:
            sent = time.monotonic()
            build_peers.write(stream, {"step": text})

    match json.loads(stream.readline()):
        case {"verb": "send", "image": image, "skip": skip}:
            build_transfer.send(image, skip, stream, report)
        case {"verb": "examine", "spec": spec}:
            image_facts.recorded(spec)
            build_peers.write(stream, {"result": {}})
        case {"verb": "pull", "pulls": orders, "is_untried": is_untried}:
            build_peers.write(stream, {"result": prefetch.answer(orders, is_untried, report)})
        case {"verb": "memory", "service": service}:
            build_peers.write(stream, {"result": asdict(memory.measure(service))})
        case {"verb": "start", "spec": spec, "order": order}:
            handover.start_early(spec, parse(Order, order))
            build_peers.write(stream, {"result": {}})
        case {"verb": "layer", "container": container}:
            build_peers.write(stream, {"result": layer.answer(container)})
        case {"verb": "save", "service": service}:
            build_peers.write(stream, {"result": saved.answer(service)})
        case {"verb": "unsaved", "stack": stack}:
            build_peers.write(stream, {"result": alerts.answer(stack)})
        case {"verb": "runs", "stack": stack, "is_ending": is_ending}:
            build_peers.write(stream, {"result": one_off.answer(stack, is_ending)})
        case {"verb": "tables", "stack": stack}:
            build_peers.write(stream, {"result": {"has_tables": data.has_tables(stack)}})
        case {"verb": "usage", "stack": stack}:
            build_peers.write(stream, {"result": asdict(usage.measure(stack))})
        case {"verb": "secrets", "stack": stack, "names": names}:
            archive.remember_secrets(stack, shared=names)
            build_peers.write(stream, {"result": {}})
        case {"verb": "logs", "query": query}:
            messages = search.messages(parse(Query, query))
            build_peers.write(stream, {"result": next(messages)})
            for found in messages:
                build_peers.write(stream, found)
        case message:
            build_peers.write(stream, {"result": builds.perform(message, report)})
