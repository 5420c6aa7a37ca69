#!/usr/bin/python3
"""delay.py INTERFACE MILLISECONDS [LOSS_PERCENT], in a lab's network: delays a machine's packets in each direction.

SIGTERM gives the machine its direct link back.

Not every kernel has netem, and vde's wirefilter stalled during large transfers.
"""

import fcntl
import os
import random
import select
import signal
import struct
import subprocess
import sys
import time
from collections import deque

TUNSETIFF, IFF_TAP = 0x400454CA, 2


def link(*words: str) -> None:
    subprocess.run(["ip", "link", *words], check=True)


def tap(name: str, bridge: str) -> int:
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TAP))
    link("set", name, "master", bridge, "up")
    return device


def forward(near: int, far: int, delay: float, loss: float) -> None:
    dice = random.Random(1)
    queue: deque[tuple[float, int, bytes]] = deque()
    while True:
        timeout = max(0, queue[0][0] - time.monotonic()) if queue else None
        for source in select.select([near, far], [], [], timeout)[0]:
            frame = os.read(source, 2048)
            if dice.random() >= loss:
                queue.append((time.monotonic() + delay, far if source == near else near, frame))
        while queue and queue[0][0] <= time.monotonic():
            _, target, frame = queue.popleft()
            os.write(target, frame)


interface, milliseconds, percent = [*sys.argv[1:], "0"][:3]
machine = interface.removeprefix("vb-")
# Otherwise a bridge's address changes with its ports.
link("set", "br-lab", "address", "02:77:6c:00:00:01")
# Without `arp off` it would answer for the lab's own address, ahead of the delay.
link("add", f"br-{machine}", "arp", "off", "up", "type", "bridge")
link("set", interface, "master", f"br-{machine}")
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
try:
    forward(tap(f"n-{machine}", "br-lab"), tap(f"f-{machine}", f"br-{machine}"), float(milliseconds) / 1000, float(percent) / 100)
finally:
    link("set", interface, "master", "br-lab")
    link("delete", f"br-{machine}")
