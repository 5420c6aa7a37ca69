"""Remembers a stack's secrets for as long as its logs may have them: a replaced secret can still be valid.

They are stored beside the logs, readable by root only, like the stack's current secrets.
"""

import json
import os
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import asdict
from pathlib import Path

from .quota_plan import KnownSecret

# In a folder, because earlier releases take every entry of a stack's folder for a service.
FILE = ".secrets/known.json"
# The agent's lists of all secrets of this node.
AGENT_RELEASES = Path("/var/lib/windlass/releases")


def read(stack_folder: Path) -> dict[str, KnownSecret]:
    """By value."""
    try:
        return {value: KnownSecret(**entry) for value, entry in json.loads((stack_folder / FILE).read_text()).items()}
    except FileNotFoundError:
        return {}


def write(stack_folder: Path, secrets: Mapping[str, KnownSecret]) -> None:
    """The caller holds the archive's lock."""
    path = stack_folder / FILE
    if not secrets:
        path.unlink(missing_ok=True)
    elif secrets != read(stack_folder):
        path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        temporary = path.with_suffix(".new")
        with open(temporary, "w", opener=lambda name, flags: os.open(name, flags, 0o600)) as file:
            json.dump(secrets, file, default=asdict)
            file.flush()
            os.fsync(file.fileno())
        temporary.replace(path)


def of_node() -> set[str]:
    """The agent masks these in all output. A search must mask them first, or it would find what is not shown."""
    found: set[str] = set()
    for path in AGENT_RELEASES.glob("*/secrets"):
        with suppress(FileNotFoundError):
            found.update(path.read_bytes().decode(errors="replace").split("\n"))
    return found
