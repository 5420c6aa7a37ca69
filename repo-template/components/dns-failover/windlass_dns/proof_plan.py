"""Decides whether the machine at an edge's public address is that edge. No I/O.

A name server asks each edge a secret challenge, at its public address and in the mesh. The edge answers with an HMAC
whose key only its machine has. Nobody else can answer in the mesh, so the two answers must be equal.
"""

import re
from dataclasses import dataclass, field

# What the proxy of an earlier release says to the challenge.
EARLIER_RELEASE = "no such site here"


@dataclass
class Memory:
    """What outlives a restart, because a dead edge cannot be asked in the mesh again."""

    # One for each edge, so that whoever gets one edge's address cannot collect the others' answers.
    challenges: dict[str, str] = field(default_factory=dict)
    # Each edge's last proof in the mesh.
    expected: dict[str, str] = field(default_factory=dict)
    # The public addresses whose last answer was wrong.
    foreign: set[str] = field(default_factory=set)


def proof_in(response: str, name: str) -> str:
    """The proof of the edge with this name in an HTTP response, or else the empty string."""
    body = response.partition("\r\n\r\n")[2]
    return body if body == EARLIER_RELEASE or re.fullmatch(rf"{re.escape(name)} [0-9A-F]{{64}}", body) else ""


def is_ours(proof: str, expected: str | None, is_silent_in_mesh: bool) -> bool | None:
    """None while the mesh has yet to show the right proof. An edge that had no proof there needs none."""
    if expected is not None:
        return expected in ("", proof)
    # Where no mesh will ever show it, the edge must at least give its name.
    return None if proof and is_silent_in_mesh else bool(proof)
