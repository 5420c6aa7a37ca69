"""Draws, writes and reads sequences of faults. No I/O."""

import random
import re
from dataclasses import dataclass

NODES = ["vps1", "vps2", "vps3"]
# The console's actions that begin and end each fault which lasts for a drawn time.
TIMED = {"power-off": ("power-off", "power-on"), "cut": ("cut", "join"), "freeze": ("freeze", "thaw")}
DRAWN = [*TIMED, "reboot", "replace"]
# These must cause no failover.
HARMLESS = ["pause", "bad-link"]
FORM = re.compile(r"(\S+) (vps[1-3]|primary|standby|spare)(?: (\d+)s)?(?: (\d+)s-into-release)?")


@dataclass(frozen=True)
class Fault:
    kind: str
    # A name, or its part in PostgreSQL: primary, the synchronous standby, or spare.
    node: str
    seconds: int = 0
    release_lead: int = 0

    def __str__(self) -> str:
        duration = f" {self.seconds}s" if self.seconds else ""
        return f"{self.kind} {self.node}{duration}" + (f" {self.release_lead}s-into-release" if self.release_lead else "")


def draw(seed: int, count: int) -> list[Fault]:
    """Every kind comes once before any comes again."""
    dice = random.Random(seed)
    faults: list[Fault] = []
    while len(faults) < count:
        for kind in dice.sample(DRAWN, len(DRAWN)):
            seconds = dice.randint(20, 180) if kind in TIMED else 0
            faults.append(Fault(kind, dice.choice(NODES), seconds, dice.choice([0, dice.randint(3, 30)])))
    return faults[:count]


def parse(text: str) -> list[Fault]:
    """Entries between commas: SEED:COUNT, or a fault as it is printed."""
    faults = []
    for entry in map(str.strip, text.split(",")):
        if drawn := re.fullmatch(r"(\d+):(\d+)", entry):
            faults += draw(int(drawn[1]), int(drawn[2]))
        elif (found := FORM.fullmatch(entry)) and found[1] in DRAWN + HARMLESS:
            faults.append(Fault(found[1], found[2], int(found[3] or 0), int(found[4] or 0)))
        else:
            raise ValueError(f"`{entry}` is neither SEED:COUNT nor a fault such as `cut vps2 110s 10s-into-release`")
    return faults
