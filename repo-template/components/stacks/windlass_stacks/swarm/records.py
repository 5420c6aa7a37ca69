"""Facts that all nodes share, kept as labels of Swarm configs: the digest of a tag, a finished job, where a volume is."""

import hashlib
import hmac
import json
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import cache

from windlass_lib import docker
from windlass_lib.docker import DockerError, Json

from ..errors import NoQuorum

KIND, STACK, VALUE = "windlass.record", "windlass.record.stack", "windlass.record.value"


@cache
def swarm() -> Json:
    info: Json = docker.call("GET", "/info")["Swarm"]
    # Without a leader, Docker reports a cluster with empty fields.
    if not (info.get("Cluster") or {}).get("ID"):
        raise NoQuorum(f"this node is not a manager of a swarm with quorum: {info.get('Error') or info['LocalNodeState']}")
    return info


@contextmanager
def retried_without_quorum() -> Iterator[None]:
    """A node that is cut off fails at any call, which says nothing against the release."""
    try:
        yield
    except DockerError:
        swarm.cache_clear()
        with suppress(DockerError):
            swarm()
        raise


def digest(value: object) -> str:
    """Keyed, because values may hold secrets and digests become names."""
    key = swarm()["Cluster"]["ID"].encode()
    return hmac.new(key, json.dumps(value, sort_keys=True).encode(), hashlib.sha256).hexdigest()[:20]


def name_of(kind: str, key: str) -> str:
    return f"windlass-{kind}-{key if kind == 'node' else digest(key)}"


def get(kind: str, key: str) -> str | None:
    found = docker.inspect(f"/configs/{name_of(kind, key)}")
    return str(found["Spec"]["Labels"][VALUE]) if found else None


def put(kind: str, key: str, value: str, stack: str = "") -> None:
    found = docker.inspect(f"/configs/{name_of(kind, key)}")
    labels = {KIND: kind, STACK: stack, VALUE: value}
    if not found:
        try:
            docker.call("POST", "/configs/create", body={"Name": name_of(kind, key), "Labels": labels, "Data": "LQ=="})
        except DockerError:
            # Another node may have been faster.
            if get(kind, key) != value:
                raise
    elif found["Spec"]["Labels"][VALUE] != value:
        version = {"version": found["Version"]["Index"]}
        docker.call("POST", f"/configs/{found['ID']}/update", version, found["Spec"] | {"Labels": labels})


def drop(kind: str, key: str) -> None:
    docker.remove_unused(f"/configs/{name_of(kind, key)}")


def newest_first(kind: str) -> list[Json]:
    return sorted(docker.find("configs", label=f"{KIND}={kind}"), key=lambda config: config["CreatedAt"], reverse=True)


def forget(record: Json) -> None:
    docker.remove_unused(f"/configs/{record['ID']}")
