#!/usr/bin/python3
"""Measures the traffic and the processor time of idle lab machines.

    idle-node.py LAB_NUMBER SECONDS NODE...

Prints JSON, and to standard error the traffic by port and the processor time by unit.
"""

import json
import select
import socket
import struct
import subprocess
import sys
import time
from collections import Counter
from contextlib import suppress
from pathlib import Path

# Until the checks that follow a roll have ended, and the repeats of those that failed.
SETTLE_SECONDS = 60
MONTH = 30 * 86400
# These units of Windlass run another program's data path, and no check.
DATA_PATHS = {"windlass-wireguard.service", "windlass-tinc.service", "windlass-shared.service"}
PROTOCOLS = {6: "tcp", 17: "udp"}
ETH_P_IP, ETH_P_ALL = 0x800, 3


def capture(seconds: float) -> None:
    """Runs in a machine's network namespace. Counts bytes and packets by interface and port, without link headers."""
    sizes: Counter[str] = Counter()
    packets: Counter[str] = Counter()
    with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(ETH_P_ALL)) as tap:
        deadline = time.monotonic() + seconds
        while (left := deadline - time.monotonic()) > 0 and select.select([tap], [], [], left)[0]:
            packet, (interface, kind, *_) = tap.recvfrom(1 << 16)
            if kind == ETH_P_IP and packet[9] in PROTOCOLS and not interface.startswith(("lo", "veth", "docker")):
                port = min(struct.unpack_from(">HH", packet, 4 * (packet[0] & 15)))
                name = f"{interface} {port}/{PROTOCOLS[packet[9]]}"
                sizes[name] += len(packet)
                packets[name] += 1
    print(json.dumps([sizes, packets]))


class Machine:
    def __init__(self, lab: str, name: str, seconds: int) -> None:
        self.name, self.seconds = name, seconds
        unified = Path("/sys/fs/cgroup/unified")
        self.cgroup = (unified if unified.exists() else unified.parent) / f"windlass-lab-{lab}-{name}"
        self.root = next(self.cgroup.rglob("init.scope")).parent
        self.init = (self.root / "init.scope/cgroup.procs").read_text().split()[0]
        command = ["nsenter", f"--net=/proc/{self.init}/ns/net", sys.executable, __file__, "--capture", str(seconds)]
        self.capture = subprocess.Popen(command, stdout=subprocess.PIPE)
        self.bytes_before, self.times_before = self.traffic(), self.times()

    def traffic(self) -> int:
        """In and out, with all headers."""
        counters = Path(f"/proc/{self.init}/net/dev").read_text().split("host0:")[1].split()
        return int(counters[0]) + int(counters[8])

    def times(self) -> Counter[str]:
        """In microseconds."""
        names = ("system.slice", "system.slice/*.service", "system.slice/docker-*.scope", "init.scope", "user.slice")
        groups = {group.name: group for name in names for group in self.root.glob(name)} | {"total": self.cgroup}
        times: Counter[str] = Counter()
        for name, group in groups.items():
            # A timer's unit may have just ended.
            with suppress(OSError):
                times[name] = int((group / "cpu.stat").read_text().split()[1])
        return times

    def result(self) -> dict[str, object]:
        sizes, packets = map(Counter[str], json.loads(self.capture.communicate()[0]))
        traffic, times = self.traffic() - self.bytes_before, self.times() - self.times_before
        # A timer's unit has a cgroup only while it runs.
        running = sum(used for name, used in times.items() if name.endswith(".service") or name.startswith("docker-"))
        times["ended units"] = times.pop("system.slice") - running
        checks = {name for name in times if name.startswith("windlass-")} - DATA_PATHS
        checks |= {"ssh.service", "user.slice", "ended units"}
        # The mesh adds about 80 bytes to each packet, which is more than most heartbeats carry.
        for unit, scale, amounts in (("kB", 1000, sizes), ("packets", 1, packets), ("ms", 1000, times)):
            parts = (f"{name} {amount * 60 / self.seconds / scale:.0f}" for name, amount in amounts.most_common(20))
            print(f"{self.name}, {unit} a minute: {', '.join(parts)}", file=sys.stderr)
        return {
            "node": self.name,
            "gb_per_month": traffic / self.seconds * MONTH / 1e9,
            "windlass_cpu_percent": sum(times[name] for name in checks) / self.seconds / 1e4,
            "total_cpu_percent": times["total"] / self.seconds / 1e4,
        }


if sys.argv[1] == "--capture":
    capture(float(sys.argv[2]))
else:
    time.sleep(SETTLE_SECONDS)
    machines = [Machine(sys.argv[1], name, int(sys.argv[2])) for name in sys.argv[3:]]
    print(json.dumps([machine.result() for machine in machines]))
