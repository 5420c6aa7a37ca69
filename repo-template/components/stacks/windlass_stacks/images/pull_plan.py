"""Decides why a pull failed, and for how long a roll waits for that to change. No I/O."""

import re
from dataclasses import dataclass
from enum import StrEnum, auto

MIB = 1 << 20
# Seconds after which a failure is forgotten. The worker retries at least hourly, so nothing waits for such an image.
FORGOTTEN = 3 * 3600
# A node downloads an image that no node has tried yet only with so many times the reserve.
AMPLE = 5
FIRST_DOCKER_WITH_ZSTD = 23


class Cause(StrEnum):
    RATE_LIMIT = auto()
    SERVER = auto()
    NETWORK = auto()
    NO_HOST = auto()
    REFUSED = auto()
    UNTRUSTED = auto()
    MISSING = auto()
    DENIED = auto()
    NO_ROOM = auto()
    ZSTD = auto()
    PLATFORM = auto()
    FORMAT = auto()
    NAME = auto()
    UNKNOWN = auto()


OUTAGES = {Cause.RATE_LIMIT, Cause.SERVER, Cause.NETWORK}
PERMANENT = {Cause.ZSTD, Cause.PLATFORM, Cause.FORMAT, Cause.NAME}
# The other causes may end in a node's own turn, which can bring a mirror, a route or a CA.
OUTLASTS_TURN = {*PERMANENT, Cause.RATE_LIMIT, Cause.SERVER, Cause.NO_ROOM}
# A stack's image may be pushed after its commit. A Dockerfile's base image should be there before.
FAILS_BUILD = {*PERMANENT, Cause.MISSING, Cause.DENIED}

_STATUS = r"(?:HTTP |status(?: code)?:? |: )"
# The words of Docker and BuildKit, who have no codes for these. The first match decides, and no image's name can match.
_PATTERNS = {
    Cause.NO_ROOM: r"no space left on device|disk quota exceeded",
    Cause.RATE_LIMIT: rf"toomanyrequests: |too many requests|{_STATUS}429(?: |$)",
    Cause.SERVER: rf"{_STATUS}(?:5\d\d|408)(?: |$)|unavailable: |service unavailable|internal server error|bad gateway"
    r"|certificate has expired",
    Cause.NO_HOST: r"no such host",
    Cause.REFUSED: r"connect: connection refused|tls: (?:certificate required|bad certificate|unrecognized name)",
    Cause.UNTRUSTED: r"x509: |HTTP response to HTTPS client",
    Cause.NETWORK: r"(?:dial|read|write) (?:tcp|udp)|connection (?:refused|reset)|(?:i/o|handshake) timeout|timeout exceeded"
    r"|timeout awaiting|deadline exceeded|request canceled|(?:^| )EOF$|stream error|http2: |remote error: tls",
    Cause.PLATFORM: r"no matching manifest|no match for platform|cannot be used on this platform|match the specified platform",
    Cause.ZSTD: r"invalid tar header",
    Cause.FORMAT: r"unsupported (?:media type|manifest)|encountered remote|schema 1|max depth exceeded|invalid rootfs"
    r"|don't match image configuration",
    Cause.NAME: r"invalid reference format|invalid checksum digest",
    Cause.DENIED: rf"unauthorized: |denied: |access denied|no basic auth|{_STATUS}40[13](?: |$)",
    Cause.MISSING: rf"(?:manifest|name|blob) unknown|unknown blob|not found|{_STATUS}404(?: |$)",
}
_ADVICE = {
    Cause.RATE_LIMIT: "the registry limits pulls; a login in registries/ may raise the limit",
    Cause.SERVER: "the registry has an outage",
    Cause.NETWORK: "the registry is unreachable; if that lasts, check its address",
    Cause.NO_HOST: "the registry's name does not resolve; correct it",
    Cause.REFUSED: "the registry refuses connections; start it, or correct its address",
    Cause.UNTRUSTED: "the registry has no trusted certificate; give it one, or list it in `insecure_registries`",
    Cause.MISSING: "push it, or correct its name",
    Cause.DENIED: "push it, or correct its name or its login in registries/",
    Cause.NO_ROOM: "it does not fit on the disk; make room, or lower `build_reserve`",
    Cause.ZSTD: "its zstd layers need Debian 13; upgrade the node, or use a tag with gzip layers",
    Cause.PLATFORM: "it is not built for this processor; use a tag that is",
    Cause.FORMAT: "Docker cannot read its format; use another tag, or build it again",
    Cause.NAME: "correct its name",
    Cause.UNKNOWN: "see `journalctl -u docker` there",
}


def cause_of(error: str, docker_version: int, is_known_registry: bool = False) -> Cause:
    cause = next((cause for cause, pattern in _PATTERNS.items() if re.search(pattern, error, re.IGNORECASE)), Cause.UNKNOWN)
    if cause in (Cause.NO_HOST, Cause.REFUSED) and is_known_registry:
        return Cause.NETWORK
    # A maintenance page in the place of JSON.
    if cause is Cause.UNKNOWN and "invalid character '<'" in error:
        return Cause.SERVER
    return Cause.FORMAT if cause is Cause.ZSTD and docker_version >= FIRST_DOCKER_WITH_ZSTD else cause


def is_final(cause: Cause, waited: float, image_wait: float, is_rebuilding: bool) -> bool:
    """Whether the roll fails instead of waiting. In a rebuild, the owner may have to push every image again."""
    return cause in PERMANENT or (cause not in OUTAGES and not is_rebuilding and waited >= image_wait)


def is_worth_trying(room: int, too_little: float | None) -> bool:
    """`room` is the free space above the reserve, and `too_little` the room that this image has exhausted before."""
    # Free space varies a little all the time.
    return room > (0 if too_little is None else too_little + 64 * MIB)


@dataclass(frozen=True)
class Failure:
    image: str
    node: str
    cause: Cause
    # Docker's error.
    detail: str

    def __str__(self) -> str:
        """The advice comes before the detail, because reports quote 300 characters."""
        # Registries redirect to signed addresses.
        detail = re.sub(r"\?[^\s\"]+", "", " ".join(self.detail.split()))[:300]
        return f"{self.image} cannot be pulled on {self.node} ({_ADVICE[self.cause]})" + (f": {detail}" if detail else "")
