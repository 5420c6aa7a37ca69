#!/usr/bin/python3 -B
"""Measures the backup and restore of small files. The arguments are numbers of files; docs/sizing.md has the method."""

import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "components"))

from backup_machine import Machine

STEPS = {
    "First pull": "./program pull",
    "Pull without changes": "./program pull",
    "Drill": "./program drill",
    "Restore: transfer and preview": Machine.PREVIEW,
    "Restore: swap": Machine.APPLY,
}
# A fresh parent for each step, because a process remembers the peak of all its descendants.
PEAK = """
import resource, subprocess
subprocess.run("./step", check=True, stdout=subprocess.DEVNULL)
print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)
"""


def file(root: Path, number: int) -> tuple[Path, bytes]:
    return root / f"user{number // 10000}/files/Photos/album-{number // 100}/IMG_{number:08}.jpg", b"%08d" % number * 128


def measure(machine: Machine, count: int) -> None:
    for number in range(count):
        path, content = file(machine.data, number)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)
    # Younger files are always sent.
    machine.ok("sync --file-system .; sleep 2")
    for name, command in STEPS.items():
        machine.script("step", command)
        began = time.monotonic()
        peak = int(machine.ok(f"{sys.executable} -c '{PEAK}'"))
        print(f"{count:>8} files  {name:<30} {time.monotonic() - began:6.1f} s {peak / 1024:5.0f} MiB", flush=True)
    for number in range(count):
        path, content = file(machine.data, number)
        assert path.read_bytes() == content, path


for word in sys.argv[1:] or ("40000", "400000"):
    with tempfile.TemporaryDirectory(dir="/var/tmp", prefix="windlass-bench-files-") as folder:
        measure(Machine(Path(folder)), int(word))
