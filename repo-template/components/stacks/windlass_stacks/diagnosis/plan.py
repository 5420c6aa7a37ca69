"""A diagnosis, the commands that it may offer, and when it ends a wait. No I/O."""

import re
from dataclasses import dataclass

from ..definitions import Service

# Seconds for which a container must rest with the same diagnosis, and the share of a processor that still is rest.
REST, RESTING_LOAD = 15, 0.02
# After so many crashes, a container is not just waiting for something else to start.
CRASHES = 3
# The owner pastes a command into a shell, and a container controls some of its words.
WORD = re.compile(r"[A-Za-z0-9._/:=-]{1,100}")
LONGEST_COMMAND = 250


@dataclass(frozen=True)
class Diagnosis:
    # It follows the service's name.
    seen: str
    command: str = ""
    # A program that is still starting does not look like this for long.
    is_conclusive: bool = False
    # The log's error is its evidence.
    is_from_log: bool = False


@dataclass(frozen=True)
class Sample:
    container: str
    diagnosis: Diagnosis | None
    time: float
    processor_seconds: float
    # A script waits in `sleep`, and will go on.
    is_sleeping: bool = False


def has_lasted(before: Sample, now: Sample) -> bool:
    """Whether the container has done nothing but answer probes, and still has the same diagnosis."""
    seconds = now.time - before.time
    is_same = bool(now.diagnosis) and (before.container, before.diagnosis) == (now.container, now.diagnosis)
    has_rested = now.processor_seconds - before.processor_seconds <= seconds * RESTING_LOAD
    return is_same and seconds >= REST and has_rested and not (before.is_sleeping or now.is_sleeping)


def volume_command(service: Service, volumes: dict[str, str]) -> str:
    """`volumes` has words for the name of each path's volume. They become data folders, which any user can write to."""
    names = {path: "-".join(re.findall("[a-z0-9]+", words.lower())) for path, words in volumes.items()}
    options = [word for path, name in names.items() for word in ("--volume", f"./{name}:{path}")]
    return set_command(service, *options, *_selection(service))


def set_command(service: Service, *options: str) -> str:
    return _command("set", service.stack, *options)


def env_command(service: Service, *options: str) -> str:
    return _command("env", service.stack, *options, *_selection(service))


def _selection(service: Service) -> list[str]:
    return [] if service.is_main else ["--service", service.name]


def _command(*words: str) -> str:
    """Empty if a word is not safe."""
    command = " ".join(("windlass", "app", *words))
    return command if all(map(WORD.fullmatch, words)) and len(command) <= LONGEST_COMMAND else ""
