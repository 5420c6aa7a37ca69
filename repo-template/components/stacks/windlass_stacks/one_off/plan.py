"""Translates a service into a one-off container. No I/O."""

from dataclasses import dataclass

from windlass_lib.docker import Json

from ..definitions import Service, Stack
from ..rendered import COMMIT_VARIABLE
from ..swarm.spec import container_of
from .containers import DETACHED, STACK

KINDS = ("published", "internal", "scheduled", "job")


@dataclass(frozen=True)
class Request:
    words: list[str]
    node_name: str
    # Empty unless the run is detached.
    detached_id: str
    has_terminal: bool


def choose(stack: Stack, name: str) -> Service:
    """The named service, or else the one that serves the application's own image."""
    return min(stack.select(name), key=lambda service: (not service.is_main, KINDS.index(service.kind)))


def entrypoint(container: Json, image_config: Json) -> list[str]:
    """An entrypoint without a command is the application itself, which would start instead of the owner's command."""
    if container.get("Command"):
        return list(container["Command"]) if container.get("Args") else []
    has_command = container.get("Args") or image_config.get("Cmd")
    return list(image_config.get("Entrypoint") or []) if has_command else []


def body(service: Service, spec: Json, image_config: Json, file_mounts: list[Json], request: Request) -> Json:
    """For Docker's `/containers/create`. It has no ports, aliases or health check, so it gets no traffic."""
    container, compose, is_attached = container_of(spec), service.compose, not request.detached_id
    environment = {"WINDLASS_NODE": request.node_name} | ({COMMIT_VARIABLE: service.commit} if service.commit else {})
    environment |= {key: service.expand(value) for key, value in compose.environment.items()}
    limits = spec["TaskTemplate"]["Resources"]["Limits"]
    # An attached run's output is the caller's, and may be a dump or a secret.
    logging = {"Type": "none"} if is_attached else {"Type": "json-file", "Config": {"max-size": "10m", "max-file": "3"}}
    host = {
        "AutoRemove": is_attached,
        "Init": True,
        "LogConfig": logging,
        "NetworkMode": compose.networks[0].name if compose.networks else "default",
        "Mounts": [*container["Mounts"], *file_mounts],
        "ExtraHosts": ["{1}:{0}".format(*entry.split()) for entry in container["Hosts"]],
        "Dns": compose.dns,
        "DnsSearch": compose.dns_search,
        "DnsOptions": compose.dns_opt,
        "CapAdd": container["CapabilityAdd"],
        "CapDrop": container["CapabilityDrop"],
        "Ulimits": container["Ulimits"],
        "Sysctls": compose.sysctls,
        "GroupAdd": compose.group_add,
        "ReadonlyRootfs": bool(compose.read_only),
        "SecurityOpt": ["no-new-privileges"] if compose.no_new_privileges else [],
        "Memory": limits.get("MemoryBytes", 0),
        "NanoCpus": limits.get("NanoCPUs", 0),
        "PidsLimit": limits.get("Pids"),
        # If the node's memory runs out, the site must survive.
        "OomScoreAdj": 500,
    }
    return {
        "Image": container["Image"],
        # Docker takes an empty list for the image's entrypoint.
        "Entrypoint": entrypoint(container, image_config) or [""],
        "Cmd": request.words or ["sh"],
        "Env": [f"{key}={value}" for key, value in environment.items()],
        "User": compose.user or "",
        "WorkingDir": compose.working_dir or "",
        "Labels": {STACK: service.stack} | ({} if is_attached else {DETACHED: request.detached_id}),
        "Healthcheck": {"Test": ["NONE"]},
        "StopSignal": "SIGTERM",
        "Tty": request.has_terminal and is_attached,
        **dict.fromkeys(("OpenStdin", "StdinOnce", "AttachStdin", "AttachStdout", "AttachStderr"), is_attached),
        "HostConfig": host,
    }
